//! Password masking for reports, which may quote any line of a file, including one that cannot be parsed.

use std::collections::HashSet;

use super::line::{answer, command, directive, is_password_prompt, redacted, tool_of, without_margin};
use super::markdown::PageDirective;
use crate::cmu;
use crate::console::entered;
use crate::shell::{Tool, masked};
use crate::testbed::Directive;

/// The mask has a fixed length, so that it does not reveal the password's.
const STARS: &str = "********";

/// The minimum length of a password that an HSM accepts.
const SHORTEST: usize = 7;

/// The passwords of one file.
#[derive(Clone, Default)]
pub(super) struct Mask {
    passwords: HashSet<String>,
    /// The words that a valid command shows, such as the names of users.
    public: HashSet<String>,
    /// The placeholders of a page. Each counts as one word, so that its line is valid.
    pub(super) placeholders: Vec<String>,
}

impl Mask {
    pub(super) fn of(transcript: &str) -> Self {
        Self::default().with_file(transcript)
    }

    /// Returns a mask that also hides the passwords of this text.
    pub(super) fn with_file(&self, text: &str) -> Self {
        let mut mask = self.clone();
        let text = self.with_words(text);
        let mut suspects = Vec::new();
        for line in text.lines() {
            let words = differing(line, &hidden(line));
            if let Some((prompt, typed)) = answer(line)
                && is_password_prompt(prompt)
            {
                mask.add(typed);
            }
            if let Some((tool, typed)) = command_in(line) {
                for password in differing(typed, &tool.redact()(typed)) {
                    mask.add(password);
                }
                let shown = typed.split(is_separator).filter(|word| !words.contains(word));
                mask.public.extend(shown.map(str::to_owned));
            }
            suspects.extend(words);
        }
        // Any word of an invalid line or of prose may be a password, unless a command shows that it is a name.
        for word in suspects {
            if !mask.public.contains(word) {
                mask.add(word);
            }
        }
        mask
    }

    pub(super) fn add(&mut self, password: &str) {
        // The factory default is public, and also an ordinary word.
        let words = password.split(is_separator).filter(|word| word.len() >= SHORTEST && *word != "password");
        self.passwords.extend(words.map(str::to_owned));
    }

    /// Returns a line without the file's passwords, and without whatever stands where a command has one.
    pub(super) fn line(&self, line: &str) -> String {
        let line = self.with_words(line);
        let mut masked = self.without_passwords(&hidden(&line), &line);
        for (index, placeholder) in self.placeholders.iter().enumerate() {
            masked = masked.replace(&word_for(index), placeholder);
        }
        masked
    }

    /// Returns a tool's message without the file's passwords. The tool has left out those that it can recognize.
    pub(super) fn message(&self, message: &str) -> String {
        self.without_passwords(message, message)
    }

    fn without_passwords(&self, text: &str, original: &str) -> String {
        let mask = |piece: &str| {
            let word = piece.trim_end_matches(is_separator);
            // Stars that the line already had, such as a banner's frame, keep their length.
            let stars =
                if original.contains(word) { None } else { word.find('*').and_then(|at| word.get(at..)) };
            let bare = word.trim_matches(|it: char| "`,.;:()".contains(it));
            match self.passwords.get(word).or(self.passwords.get(bare)).map(String::as_str).or(stars) {
                Some(secret) => piece.replacen(secret, STARS, 1),
                None => piece.to_owned(),
            }
        };
        text.split_inclusive(is_separator).map(mask).collect()
    }

    fn with_words(&self, text: &str) -> String {
        let replace = |text: String, (index, placeholder): (usize, &String)| {
            text.replace(placeholder, &word_for(index))
        };
        self.placeholders.iter().enumerate().fold(text.to_owned(), replace)
    }
}

fn word_for(placeholder: usize) -> String {
    format!("placeholder{placeholder}_")
}

/// Returns the command of a line, which has it after a prompt, `#! setup` or `#! run`.
fn command_in(line: &str) -> Option<(Tool, &str)> {
    if let Some((prompt, typed)) = command(without_margin(line)) {
        return Some((tool_of(prompt), typed));
    }
    let (_, remark, _) = split_directive(line)?;
    let ((Some(Directive::Setup(typed)), _) | (_, Some(PageDirective::Run(typed)))) =
        (Directive::in_line(remark), PageDirective::parse(remark))
    else {
        return None;
    };
    Some((Tool::intended(typed)?, typed))
}

/// Splits a line into a directive, and the margin and the marks of an HTML comment around it.
fn split_directive(line: &str) -> Option<(&str, &str, &str)> {
    let (before, rest) = line.split_at(line.find("#!")?);
    let is_framed = without_margin(before).is_empty() || before.trim_end().ends_with("<!--");
    let remark = rest.split_once("-->").map_or(rest, |(remark, _)| remark).trim_end();
    (is_framed && directive(remark).is_some()).then_some((before, remark, rest.strip_prefix(remark)?))
}

fn is_separator(character: char) -> bool {
    character.is_whitespace() || matches!(character, '"' | '\'' | '=')
}

/// Returns the words that masking has removed from a line, and the passwords within them: what follows `-p` in
/// `-psecret`, and the colon in `alice:secret`.
fn differing<'l>(line: &'l str, hidden: &str) -> Vec<&'l str> {
    if line == hidden {
        return Vec::new();
    }
    let shown: HashSet<&str> = hidden.split(is_separator).collect();
    let words = line.split(is_separator).filter(|word| !shown.contains(word));
    let within =
        |word: &'l str| [Some(word), word.strip_prefix("-p"), word.split_once(':').map(|(_, it)| it)];
    words.flat_map(within).flatten().collect()
}

/// Hides whatever stands in the place of a password.
fn hidden(line: &str) -> String {
    if let Some((before, remark, after)) = split_directive(line) {
        return format!("{}{}{}", masked(before), hidden_directive(remark), masked(after));
    }
    let line = match line.split_at(line.len().saturating_sub(without_margin(line).len())) {
        _ if answer(line).is_some() => masked(line),
        (indent, text) if command(text).is_some() => indent.to_owned() + &masked(&redacted(text)),
        _ => masked(&redacted(line)),
    };
    // The prompt for a password may be indented, or follow other text.
    let prompt = ["nter password:", "new password:", "Confirm password:"].into_iter().find_map(|prompt| {
        let (before, typed) = line.split_once(prompt)?;
        (!typed.trim().is_empty()).then(|| format!("{before}{prompt} {STARS}"))
    });
    prompt.unwrap_or(line)
}

fn hidden_directive(remark: &str) -> String {
    match PageDirective::parse(remark) {
        None => masked(&redacted(remark)),
        Some(PageDirective::Run(typed)) => match Tool::intended(typed) {
            Some(tool) => format!("#! run {}", masked(&entered(tool.redact(), typed))),
            None if cmu::is_answer(typed) => remark.to_owned(),
            None if typed.contains(char::is_whitespace) => format!("#! run {}", hidden(typed)),
            None => format!("#! run {STARS}"),
        },
        // No report shows a value.
        Some(PageDirective::Variable(Some((name, _)))) => format!("#! var {name}={STARS}"),
        Some(PageDirective::Variable(None)) => "#! var …".to_owned(),
        Some(PageDirective::Skip | PageDirective::RunBlock | PageDirective::Output) => remark.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::Mask;

    #[test]
    fn passwords_are_masked_in_every_position() {
        let mask = Mask::of("aws-cloudhsm>loginHSM CO admin officer123\nEnter password: typed1234\n");
        for line in [
            "aws-cloudhsm>createUser CU alice secret123",
            "cloudhsm>loginHSM CO admin secret123",
            "  aws-cloudhsm>createUsr CU alice secret123",
            "Command:  loginHSM -u CU -s alice -p secret123",
            "$ key_mgmt_util singlecmd loginHSM -u CU -s alice -p secret123 findKey",
            "aws-cloudhsm > login --username a --pasword secret123",
            "> --password=secret123",
            "# was: changePswd CU alice secret123",
            "#! setup user create --username a --role admin --password 'secret123'",
            "<!-- #! run loginHSM CU ann secret123 -->",
            "<!-- #! run $ cloudhsm-cli user create --password secret123 -->",
            "<!-- #! run secret123 -->",
            "#! var new password=secret123 -->",
            "Log in with `officer123`.",
            "# ADMIN_PWD=secret123",
            "# tool --pin secret123",
            "#! stup createUser CU alice secret123",
            "#!setup loginHSM admin secret123",
            "Confirm password:secret123",
            "  Enter password: secret123",
            "error: unexpected argument 'officer123' found",
            "typed1234",
        ] {
            let shown = mask.line(line);
            assert!(!shown.contains("123"), "{shown}");
        }
        for line in [
            "loginHSM success on server 0(127.0.1.1)",
            "         1\t\tCO\t\tadmin                           \t NO               0\t\t  NO",
            "Changing password for admin(PRECO) on 2 nodes",
            "****************************************************************",
            "aws-cloudhsm>deleteUser CU alice",
            "loginHSM CO admin -hpswd",
            "<!-- #! run deleteUser CO officer2 -->",
        ] {
            assert_eq!(mask.line(line), line);
        }
    }
}
