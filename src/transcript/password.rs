//! Finds the passwords in scripts and transcripts: which lines have a password, which have only the stars that a
//! terminal showed, and when a password comes from `CLOUDHSM_PIN`.

use super::line::{LineKind, is_password_prompt};
use super::parsed::ParsedLine;
use super::read::turns::sections;
use crate::runner::PinUse;
use crate::tools::grammar::PROMPTED;
use crate::tools::{Intent, Tool, cli, redact_for_any_tool};
use crate::ui::{LineRules, redact_complete_line};
use protocol::user::FIRST_PASSWORD;

/// The most passwords that one command prompts for: a new password, and its repetition.
pub(super) const MAX_PASSWORD_PROMPTS: usize = 2;

/// Returns the numbers of the lines whose password is missing because a terminal showed stars or nothing. Lines are
/// counted from 1.
///
/// Replaying such a line would send a wrong password, and five wrong passwords lock the user.
#[must_use]
pub fn masked_passwords(transcript: &str) -> Vec<usize> {
    let parsed_lines = ParsedLine::of_lines(transcript.lines());
    // `number` counts from 1, so it is the index of the next line.
    let next_prompt = |number: usize| parsed_lines.get(number)?.answer().map(|(prompt, _)| prompt);
    let is_masked = |(number, parsed): &(usize, &ParsedLine)| match (parsed.command(), parsed.answer()) {
        (Some((tool, typed)), _) => has_stars(tool, typed),
        // An empty answer may also be an accidental Enter. The same prompt then follows, and the line is not reported.
        (None, Some((prompt, typed))) if is_password_prompt(prompt) => {
            is_masked_answer(typed) && next_prompt(*number) != Some(prompt)
        }
        (None, _) => false,
    };
    (1..).zip(&parsed_lines).filter(is_masked).map(|(number, _)| number).collect()
}

/// Returns the numbers of a script's lines that contain a password or read one from the next line, counted from 1.
/// A continued command has the number of its first line.
#[must_use]
pub fn typed_passwords(script: &str) -> Vec<usize> {
    lines_with_passwords(script).into_iter().map(|line| line.number).collect()
}

/// Returns whether a script types any password other than that of the *factory login*, which logs `admin` in with the
/// publicly known password of a new HSM.
pub(crate) fn has_secrets(script: &str) -> bool {
    lines_with_passwords(script).iter().any(|line| !line.is_factory_login)
}

/// Masks the passwords in the comments of a transcript, such as that of a command which was commented out.
pub(crate) fn with_masked_comments(transcript: &str) -> String {
    let masked = |line: &str| {
        if LineKind::of(line) == LineKind::Comment { redact_for_any_tool(line) } else { line.to_owned() }
    };
    transcript.lines().map(|line| masked(line) + "\n").collect()
}

struct PasswordLine {
    number: usize,
    is_factory_login: bool,
}

fn lines_with_passwords(script: &str) -> Vec<PasswordLine> {
    let lines: Vec<&str> = script.lines().collect();
    let mut found = Vec::new();
    for section in sections(&lines) {
        let (tool, _) = section.target;
        let body = section.body();
        let pin = pin_use(tool, &ParsedLine::of_script(tool, &body));
        let mut lines = tool.whole_lines(&body).peekable();
        while let Some((index, line)) = lines.next() {
            // A login that takes its password from `CLOUDHSM_PIN` reads no password from the script.
            let uses_pin = pin == PinUse::ForLogin && cli::is_login_by_pin(&line);
            if !uses_pin && !LineKind::of(&line).is_comment_or_directive() && has_password(tool, &line) {
                let next_line = lines.peek().map_or("", |(_, next)| next);
                found.push(PasswordLine {
                    number: section.body_offset() + index + 1,
                    is_factory_login: is_factory_login(tool, &line, next_line),
                });
            }
        }
    }
    found
}

/// Returns whether a command logs `admin` in with the password of a new HSM. If the command's line has no password, the
/// script's next line answers the prompt.
fn is_factory_login(tool: Tool, line: &str, next_line: &str) -> bool {
    // Redaction puts a star in place of each character of the password.
    let redacted = tool.redact()(line);
    let hidden: String = line
        .chars()
        .zip(redacted.chars())
        .filter(|(_, shown)| *shown == '*')
        .map(|(typed, _)| typed)
        .collect();
    let password = if hidden.is_empty() { next_line } else { &hidden };
    login_name(tool, line) == Some("admin") && password == FIRST_PASSWORD
}

/// Returns how a session of a script or a transcript uses `CLOUDHSM_PIN`. Only `cloudhsm-cli` uses the variable.
///
/// If the session has `login` commands, the variable supplies their password, unless the file types a password below
/// one of them. If the session has no `login`, the variable logs in at the start. But if the file shows the error
/// `Nobody is logged in` with no `logout` above it, the session began without a login, and the variable is ignored.
pub(super) fn pin_use(tool: Tool, parsed_lines: &[ParsedLine]) -> PinUse {
    if tool != Tool::Cli {
        return PinUse::Ignored;
    }
    let is_named = |parsed: &ParsedLine, name| {
        parsed.command().is_some_and(|(_, typed)| typed.split_whitespace().next() == Some(name))
    };
    let has_answer_below = |at: usize| {
        let mut below = parsed_lines.iter().skip(at + 1);
        let next = below
            .find(|parsed| parsed.kind != LineKind::Continuation && !parsed.kind.is_comment_or_directive());
        next.is_some_and(|next| next.kind == LineKind::Input || next.answer().is_some())
    };
    let mut logins =
        parsed_lines.iter().enumerate().filter(|(_, parsed)| is_named(parsed, "login")).peekable();
    if logins.peek().is_some() {
        let types_password =
            logins.any(|(at, parsed)| !parsed.text.contains("--password") && has_answer_below(at));
        return if types_password { PinUse::Ignored } else { PinUse::ForLogin };
    }
    let mut before_logout = parsed_lines.iter().take_while(|parsed| !is_named(parsed, "logout"));
    // A transcript has no structured results, so search its text for the error message of `cloudhsm-cli`.
    if before_logout.any(|parsed| parsed.text.contains("Nobody is logged in")) {
        PinUse::Ignored
    } else {
        PinUse::AtStart
    }
}

/// Returns whether the text after a password prompt is what a terminal shows there: stars or nothing.
pub(super) fn is_masked_answer(typed: &str) -> bool {
    typed.trim().bytes().all(|character| character == b'*')
}

/// Returns the name of the user whom a command logs in, or `None` for other commands.
pub(super) fn login_name(tool: Tool, line: &str) -> Option<&str> {
    let mut words = line.split(|it: char| it.is_whitespace() || it == '=').filter(|word| !word.is_empty());
    match tool {
        // The console's form is `loginHSM TYPE NAME`.
        Tool::Cmu if tool.intent(line) == Some(Intent::LogIn) => words.nth(2),
        Tool::Kmu if tool.intent(line) == Some(Intent::LogIn) => {
            words.skip_while(|word| *word != "-s").nth(1)
        }
        Tool::Cli if words.next() == Some("login") => {
            words.skip_while(|word| *word != "--username").nth(1).map(|name| name.trim_matches(['\'', '"']))
        }
        Tool::Cmu | Tool::Kmu | Tool::Cli => None,
    }
}

/// Returns whether a line prompts for a password, or has one that a piped script would mask.
fn has_password(tool: Tool, line: &str) -> bool {
    let is_stray_password = !tool.names_command(line) && tool.resembles_password(line);
    may_prompt(tool, line) || is_stray_password || redact_complete_line(tool.redact(), line) != line
}

/// Returns whether a command may prompt for a password. A command of `cloudhsm-cli` counts even if its line already has
/// the password.
pub(super) fn may_prompt(tool: Tool, line: &str) -> bool {
    let words: Vec<&str> = line.split_ascii_whitespace().collect();
    match (tool, words.as_slice()) {
        (Tool::Cli, ["login", ..] | ["cluster", "activate", ..]) => true,
        (Tool::Cli, ["user", "create" | "change-password" | "change-mfa", ..]) => true,
        (_, words) => words.contains(&PROMPTED),
    }
}

/// Returns whether a command has stars in place of its password.
pub(super) fn has_stars(tool: Tool, typed: &str) -> bool {
    // Redaction turns a password into stars, and so reveals which word is the password. Replace the typed stars by
    // letters first, so that other stars, as in `getAttribute * *`, are not mistaken for redacted ones.
    let letters = typed.replace('*', "x");
    let redacted = tool.redact()(&letters);
    let is_star = |word: &str| word.bytes().all(|character| character == b'*');
    typed
        .split_ascii_whitespace()
        .zip(redacted.split_ascii_whitespace())
        .any(|(word, shown)| is_star(word) && is_star(shown))
}

#[cfg(test)]
mod tests {
    use super::{masked_passwords, typed_passwords};

    #[test]
    fn masked_passwords_are_found_however_they_were_typed() {
        let saved = "\
aws-cloudhsm>loginHSM CO admin ********
aws-cloudhsm>createUser CU alice -hpswd
Enter password: 
Enter password: alicepw1
Re-enter password: 
server0>loginHSM CO admin *** -2fa x
aws-cloudhsm>loginHSM CO admin -env X
aws-cloudhsm>getAttribute * *
Key Hash: ***
";
        assert_eq!(masked_passwords(saved), [1, 5, 6]);
        assert!(masked_passwords(include_str!("../../examples/runbook.transcript")).is_empty());
    }

    #[test]
    fn a_password_from_the_environment_is_not_typed() {
        let script = "# loginHSM CO admin x\nloginHSM CO admin -env X\ny\nloginHSM CO admin x\nloginHSM CO admin -hpswd\n";
        assert_eq!(typed_passwords(script), [4, 5]);
    }
}
