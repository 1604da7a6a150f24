//! Hides passwords in reports, which may quote any line of a file, including a line that cannot be parsed.
//!
//! Two methods are combined. [`mask_by_position`] hides whatever stands where a command or a prompt takes a password.
//! In addition, a [`Mask`] collects the passwords of a file, and hides those words wherever else they appear.

use std::collections::{HashMap, HashSet};

use crate::runner::Action;
use crate::tools::{Tool, cmu, redact_for_any_tool};
use crate::transcript::line::{
    LineKind, PROMPTS, answer, command, directive, is_password_prompt, redacted, tool_of, without_margin,
};
use crate::transcript::markdown::{PageDirective, before_comment_end, opens_comment};
use crate::transcript::password::{MAX_PASSWORD_PROMPTS, may_prompt};
use crate::ui::redact_complete_line;

/// What replaces a password. Its length is fixed, so that it does not reveal the length of the password.
const STARS: &str = "********";

/// The minimum length of a password that an HSM accepts.
const MIN_PASSWORD_LENGTH: usize = 7;

/// A password in prose may have punctuation around it, as in `**secret123**`. Up to this many punctuation characters
/// are ignored on each side.
const MAX_PUNCTUATION: usize = 4;

/// The passwords of one file.
#[derive(Clone, Default)]
pub(crate) struct Mask {
    passwords: HashSet<String>,
    /// The words that a command has outside the place of its password, such as the names of users.
    public: HashSet<String>,
    /// Whole lines that may be answers to a password prompt.
    answers: HashSet<String>,
    /// For each placeholder of a Markdown page, such as `<user name>`, a plain word that replaces it during masking.
    /// The command can then be parsed, so that its password is found in the right place.
    stand_ins: HashMap<String, String>,
}

impl Mask {
    pub(crate) fn of(transcript: &str) -> Self {
        Self::default().with_file(transcript)
    }

    /// Returns a mask that also hides the passwords of this text.
    pub(super) fn with_file(&self, text: &str) -> Self {
        let mut mask = self.clone();
        let text = self.with_stand_ins(text);
        // The words that may be passwords, unless they turn out to be public.
        let mut suspects = Vec::new();
        // How many of the next lines may answer a password prompt.
        let mut answers_due = 0_usize;
        let mut searched = HashSet::new();
        // Join continued lines, because a password may stand in the line below its flag.
        let text = files::with_line_feeds(&text).replace("\\\n>", " ").replace("\\\n", " ");

        for line in text.lines() {
            // Below a command that prompts for a password, a line with a single word may be the answer.
            if answers_due > 0
                && line.split_whitespace().count() == 1
                && LineKind::of(line.trim()) == LineKind::Output
            {
                suspects.push(line.trim());
            }
            answers_due = match command_in(line) {
                Some((tool, typed)) if may_prompt(tool, typed) => MAX_PASSWORD_PROMPTS,
                Some(_) => 0,
                None => answers_due.saturating_sub(1),
            };

            // Search each distinct line only once, since the output often repeats a line for each server.
            if !searched.insert(line) {
                continue;
            }
            let masked_words = removed_words(line, &mask_by_position(line));
            if let Some((prompt, typed)) = answer(line)
                && is_password_prompt(prompt)
            {
                mask.add(typed);
            }
            if let Some((tool, typed)) = command_in(line) {
                for password in removed_words(typed, &tool.redact()(typed)) {
                    mask.add(password);
                }
                let shown = typed.split(is_separator).filter(|word| !masked_words.contains(word));
                mask.public.extend(shown.map(str::to_owned));
            }
            suspects.extend(masked_words);
        }

        // In prose or in an invalid line, masking may also have removed harmless words. So a suspect counts as a
        // password only if no command shows it openly, for example as the name of a user.
        for word in suspects {
            if !mask.public.contains(word) {
                mask.add(word);
            }
        }
        mask
    }

    /// Registers the placeholders of a Markdown page, such as `<user name>`, so that each is parsed as one plain word.
    pub(crate) fn treat_as_words(&mut self, placeholders: &HashSet<String>) {
        let word =
            |(index, placeholder): (usize, &String)| (placeholder.clone(), format!("placeholder{index}_"));
        self.stand_ins = placeholders.iter().enumerate().map(word).collect();
    }

    /// Adds the answer to a prompt, which may be a password.
    pub(crate) fn add_answer(&mut self, answer: &str) {
        self.add_line(answer);
        self.add(answer);
    }

    /// Adds a line that may have been meant as a password, unless it is an ordinary answer such as `y`. Only the whole
    /// line is masked, because its single words may be common ones.
    pub(crate) fn add_line(&mut self, line: &str) {
        if !cmu::is_answer(line) {
            self.answers.insert(line.to_owned());
        }
    }

    fn add(&mut self, password: &str) {
        // The factory default is public, and also an ordinary word.
        let words = password
            .split(is_separator)
            .filter(|word| word.len() >= MIN_PASSWORD_LENGTH && *word != "password");
        self.passwords.extend(words.map(str::to_owned));
    }

    /// Returns a line without the file's passwords, and without whatever stands where a command has one.
    pub(crate) fn line(&self, line: &str) -> String {
        if self.answers.contains(without_margin(line).trim_end()) {
            return line.replacen(without_margin(line).trim_end(), STARS, 1);
        }
        let parsable = self.with_stand_ins(line);
        let mut masked = self.without_passwords(&mask_by_position(&parsable), &parsable);
        for (placeholder, word) in self.placeholders_in(line) {
            masked = masked.replace(word, placeholder);
        }
        masked
    }

    /// Returns a tool's message without the file's passwords. The tool has left out those that it can recognize.
    pub(crate) fn message(&self, message: &str) -> String {
        self.without_passwords(message, message)
    }

    /// Replaces the known passwords in `text` with [`STARS`]. `text` is `original` after any earlier masking, which may
    /// have written one star for each character. Those stars are replaced too, so that they do not reveal the length.
    fn without_passwords(&self, text: &str, original: &str) -> String {
        let mask = |piece: &str| {
            let word = piece.trim_end_matches(is_separator);
            // Stars that the line already had, such as a banner's frame, keep their length.
            let new_stars =
                if original.contains(word) { None } else { word.find('*').and_then(|at| word.get(at..)) };
            match self.password_in(word).or(new_stars) {
                Some(secret) => piece.replacen(secret, STARS, 1),
                None => piece.to_owned(),
            }
        };
        text.split_inclusive(is_separator).map(mask).collect()
    }

    /// If a word is a known password, perhaps with punctuation around it, returns the password.
    fn password_in<'w>(&self, word: &'w str) -> Option<&'w str> {
        let before = word.bytes().take(MAX_PUNCTUATION).take_while(u8::is_ascii_punctuation).count();
        let after = word.bytes().rev().take(MAX_PUNCTUATION).take_while(u8::is_ascii_punctuation).count();
        let mut parts = (0..=before)
            .flat_map(|start| (0..=after).filter_map(move |cut| word.get(start..word.len() - cut)));
        parts.find(|part| self.passwords.contains(*part))
    }

    fn with_stand_ins(&self, text: &str) -> String {
        let replace_in = |line: &str| {
            self.placeholders_in(line)
                .fold(line.to_owned(), |line, (placeholder, word)| line.replace(placeholder, word))
        };
        text.split_inclusive('\n').map(replace_in).collect()
    }

    /// Returns each placeholder of a line, with the word that stands in for it.
    fn placeholders_in<'m>(&'m self, line: &'m str) -> impl Iterator<Item = (&'m String, &'m String)> {
        let names = line.split('<').skip(1).filter_map(|piece| piece.split_once('>'));
        names.filter_map(|(name, _)| self.stand_ins.get_key_value(&format!("<{name}>")))
    }
}

/// Returns the command of a line, which has it after a prompt, `#! setup` or `#! run`.
fn command_in(line: &str) -> Option<(Tool, &str)> {
    if let Some((prompt, typed)) = command(without_margin(line)) {
        return Some((tool_of(prompt), typed));
    }
    let (_, directive_text, _) = split_directive(line)?;
    let ((Some(Action::Setup(typed)), _) | (_, Some(PageDirective::Run(typed)))) =
        (Action::in_line(directive_text), PageDirective::parse(directive_text))
    else {
        return None;
    };
    Some((Tool::intended(typed)?, typed))
}

/// If a line has a directive, splits it into the text before the directive, the directive, and the text after it. For
/// `<!-- #! clone 1 -->`, these are `<!-- `, `#! clone 1` and ` -->`.
fn split_directive(line: &str) -> Option<(&str, &str, &str)> {
    let (before, rest) = line.split_at(line.find("#!")?);
    let is_at_start = without_margin(before).is_empty() || opens_comment(before);
    let directive_text = before_comment_end(rest).trim_end();
    (is_at_start && directive(directive_text).is_some()).then_some((
        before,
        directive_text,
        rest.strip_prefix(directive_text)?,
    ))
}

fn is_separator(character: char) -> bool {
    character.is_whitespace() || matches!(character, '"' | '\'' | '=')
}

/// Returns the words of `line` that are missing from `masked`. A password may be only a part of such a word, so the
/// result also has `secret` for `-psecret` and for `alice:secret`.
fn removed_words<'l>(line: &'l str, masked: &str) -> Vec<&'l str> {
    if line == masked {
        return Vec::new();
    }
    let shown: HashSet<&str> = masked.split(is_separator).collect();
    let words = line.split(is_separator).filter(|word| !shown.contains(word));
    let within =
        |word: &'l str| [Some(word), word.strip_prefix("-p"), word.split_once(':').map(|(_, it)| it)];
    words.flat_map(within).flatten().collect()
}

/// Hides whatever stands in the place of a password.
fn mask_by_position(line: &str) -> String {
    if let Some((before, directive_text, after)) = split_directive(line) {
        return format!(
            "{}{}{}",
            redact_for_any_tool(before),
            mask_directive(directive_text),
            redact_for_any_tool(after)
        );
    }
    let line = match line.split_at(line.len().saturating_sub(without_margin(line).len())) {
        _ if answer(line).is_some() => redact_for_any_tool(line),
        (indent, text) if command(text).is_some() => {
            indent.to_owned() + &redact_for_any_tool(&redacted(text))
        }
        _ => redact_for_any_tool(&redacted(line)),
    };
    // The prompt for a password may be indented, or follow other text.
    let without_answer = PROMPTS.into_iter().filter(|prompt| is_password_prompt(prompt)).find_map(|prompt| {
        // Other programs begin the prompt with a small letter, or with another verb. So search only for its tail, such
        // as `nter password:` or `new password:`.
        let tail = prompt.get(prompt.find("new ").unwrap_or(1)..)?;
        let (before, typed) = line.split_once(tail)?;
        (!typed.trim().is_empty()).then(|| format!("{before}{tail} {STARS}"))
    });
    without_answer.unwrap_or(line)
}

/// Hides whatever may be a password in a directive.
fn mask_directive(directive_text: &str) -> String {
    match PageDirective::parse(directive_text) {
        None => redact_for_any_tool(&redacted(directive_text)),
        Some(PageDirective::Run(typed)) => match Tool::intended(typed) {
            Some(tool) => {
                format!("#! run {}", redact_for_any_tool(&redact_complete_line(tool.redact(), typed)))
            }
            None if cmu::is_answer(typed) => directive_text.to_owned(),
            // The text looks like a shell command, or like options that continue a command.
            None if typed.contains("cloudhsm") || typed.starts_with(['$', '-']) => {
                format!("#! run {}", mask_by_position(typed))
            }
            // The text may be the answer to a password prompt.
            None => format!("#! run {STARS}"),
        },
        // The value of any variable may be a password, so no report shows it.
        Some(PageDirective::Variable(Some((name, _)))) => format!("#! var {name}={STARS}"),
        Some(PageDirective::Variable(None)) => "#! var …".to_owned(),
        Some(
            PageDirective::Skip | PageDirective::RunBlock | PageDirective::Output | PageDirective::Shell(_),
        ) => directive_text.to_owned(),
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
