//! Password masking for reports, which may quote any line of a file, including one that cannot be parsed.

use std::collections::{HashMap, HashSet};

use crate::cmu;
use crate::console::redact_complete_line;
use crate::shell::{Tool, redact_for_any_tool};
use crate::testbed::Directive;
use crate::transcript::line::{
    LineKind, PROMPTS, answer, command, directive, is_password_prompt, redacted, tool_of, without_margin,
};
use crate::transcript::markdown::{PageDirective, before_comment_end, opens_comment};
use crate::transcript::password::may_prompt;

/// The mask has a fixed length, so that it does not reveal the password's.
const STARS: &str = "********";

/// The minimum length of a password that an HSM accepts.
const SHORTEST: usize = 7;

/// The number of marks on each side of a word, as in `**`, that are looked past.
const MAX_PUNCTUATION: usize = 4;

/// The passwords of one file.
#[derive(Clone, Default)]
pub(crate) struct Mask {
    passwords: HashSet<String>,
    /// The words that a valid command shows, such as the names of users.
    public: HashSet<String>,
    /// The answers to password prompts that stand on lines of their own.
    answers: HashSet<String>,
    /// The placeholders of a page, each with a word that stands for it, so that its line is valid.
    words: HashMap<String, String>,
}

impl Mask {
    pub(crate) fn of(transcript: &str) -> Self {
        Self::default().with_file(transcript)
    }

    /// Returns a mask that also hides the passwords of this text.
    pub(super) fn with_file(&self, text: &str) -> Self {
        let mut mask = self.clone();
        let text = self.with_words(text);
        let mut suspects = Vec::new();
        let mut answers_due = 0;
        let mut searched = HashSet::new();
        // A password may follow its flag in the next line.
        let text = text.replace("\r\n", "\n").replace("\\\n>", " ").replace("\\\n", " ");

        for line in text.lines() {
            if answers_due > 0
                && line.split_whitespace().count() == 1
                && LineKind::of(line.trim()) == LineKind::Output
            {
                suspects.push(line.trim());
            }
            answers_due = match command_in(line) {
                Some((tool, typed)) if may_prompt(tool, typed) => 2,
                Some(_) => 0,
                None => 0.max(answers_due - 1),
            };

            // Each server prints the same lines.
            if !searched.insert(line) {
                continue;
            }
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

    pub(crate) fn treat_as_words(&mut self, placeholders: &HashSet<String>) {
        let word =
            |(index, placeholder): (usize, &String)| (placeholder.clone(), format!("placeholder{index}_"));
        self.words = placeholders.iter().enumerate().map(word).collect();
    }

    /// Adds the answer to a prompt, which may be a password.
    pub(crate) fn add_answer(&mut self, answer: &str) {
        self.add_line(answer);
        self.add(answer);
    }

    /// Adds a line that may have been meant as a password. It is masked only as a whole, as its words may be any.
    pub(crate) fn add_line(&mut self, line: &str) {
        if !cmu::is_answer(line) {
            self.answers.insert(line.to_owned());
        }
    }

    fn add(&mut self, password: &str) {
        // The factory default is public, and also an ordinary word.
        let words = password.split(is_separator).filter(|word| word.len() >= SHORTEST && *word != "password");
        self.passwords.extend(words.map(str::to_owned));
    }

    /// Returns a line without the file's passwords, and without whatever stands where a command has one.
    pub(crate) fn line(&self, line: &str) -> String {
        if self.answers.contains(without_margin(line).trim_end()) {
            return line.replacen(without_margin(line).trim_end(), STARS, 1);
        }
        let with_words = self.with_words(line);
        let mut masked = self.without_passwords(&hidden(&with_words), &with_words);
        for (placeholder, word) in self.placeholders_in(line) {
            masked = masked.replace(word, placeholder);
        }
        masked
    }

    /// Returns a tool's message without the file's passwords. The tool has left out those that it can recognize.
    pub(crate) fn message(&self, message: &str) -> String {
        self.without_passwords(message, message)
    }

    fn without_passwords(&self, text: &str, original: &str) -> String {
        let mask = |piece: &str| {
            let word = piece.trim_end_matches(is_separator);
            // Stars that the line already had, such as a banner's frame, keep their length.
            let stars =
                if original.contains(word) { None } else { word.find('*').and_then(|at| word.get(at..)) };
            match self.password_in(word).or(stars) {
                Some(secret) => piece.replacen(secret, STARS, 1),
                None => piece.to_owned(),
            }
        };
        text.split_inclusive(is_separator).map(mask).collect()
    }

    /// Returns the password that a word is, perhaps with the punctuation of prose around it.
    fn password_in<'w>(&self, word: &'w str) -> Option<&'w str> {
        let before = word.bytes().take(MAX_PUNCTUATION).take_while(u8::is_ascii_punctuation).count();
        let after = word.bytes().rev().take(MAX_PUNCTUATION).take_while(u8::is_ascii_punctuation).count();
        let mut parts = (0..=before)
            .flat_map(|start| (0..=after).filter_map(move |cut| word.get(start..word.len() - cut)));
        parts.find(|part| self.passwords.contains(*part))
    }

    fn with_words(&self, text: &str) -> String {
        let with_words = |line: &str| {
            self.placeholders_in(line)
                .fold(line.to_owned(), |line, (placeholder, word)| line.replace(placeholder, word))
        };
        text.split_inclusive('\n').map(with_words).collect()
    }

    /// Returns each placeholder of a line, with its word.
    fn placeholders_in<'m>(&'m self, line: &'m str) -> impl Iterator<Item = (&'m String, &'m String)> {
        let names = line.split('<').skip(1).filter_map(|piece| piece.split_once('>'));
        names.filter_map(|(name, _)| self.words.get_key_value(&format!("<{name}>")))
    }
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

/// Splits a line into a directive, and the margin and the marks of a comment around it.
fn split_directive(line: &str) -> Option<(&str, &str, &str)> {
    let (before, rest) = line.split_at(line.find("#!")?);
    let is_framed = without_margin(before).is_empty() || opens_comment(before);
    let remark = before_comment_end(rest).trim_end();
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
        return format!(
            "{}{}{}",
            redact_for_any_tool(before),
            hidden_directive(remark),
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
    let prompt = PROMPTS.into_iter().filter(|prompt| is_password_prompt(prompt)).find_map(|prompt| {
        // Other programs begin it with a small letter, or with another verb.
        let prompt = prompt.get(prompt.find("new ").unwrap_or(1)..)?;
        let (before, typed) = line.split_once(prompt)?;
        (!typed.trim().is_empty()).then(|| format!("{before}{prompt} {STARS}"))
    });
    prompt.unwrap_or(line)
}

fn hidden_directive(remark: &str) -> String {
    match PageDirective::parse(remark) {
        None => redact_for_any_tool(&redacted(remark)),
        Some(PageDirective::Run(typed)) => match Tool::intended(typed) {
            Some(tool) => {
                format!("#! run {}", redact_for_any_tool(&redact_complete_line(tool.redact(), typed)))
            }
            None if cmu::is_answer(typed) => remark.to_owned(),
            None if typed.contains("cloudhsm") || typed.starts_with(['$', '-']) => {
                format!("#! run {}", hidden(typed))
            }
            None => format!("#! run {STARS}"),
        },
        // No report shows a value.
        Some(PageDirective::Variable(Some((name, _)))) => format!("#! var {name}={STARS}"),
        Some(PageDirective::Variable(None)) => "#! var …".to_owned(),
        Some(
            PageDirective::Skip | PageDirective::RunBlock | PageDirective::Output | PageDirective::Shell(_),
        ) => remark.to_owned(),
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
