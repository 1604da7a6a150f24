//! Turns printed lines into expected lines that the next run matches, too.
//!
//! Commands report which of their printed values may be random, such as a key check value. Such a value becomes a named
//! wildcard such as `[=kcv-1]`, which matches the same text wherever it appears. A very short value gets no name.
//!
//! A *stable* value needs no wildcard, because its [origin](crate::runner::Origins) makes the next run print it again.
//! A stable value is written out, or written as a digest if it may be secret.
//!
//! Printed text that would be read as a comment, a prompt or a wildcard is escaped.

use std::collections::{HashMap, HashSet};

use crate::runner::is_encoded;
use crate::tools::outcome::Unstable;
use crate::transcript::compare::pattern::{ANY, Bindings, ESCAPE, digest_of, literal};
use crate::transcript::compare::tolerance::random::{SHORTEST_DISTINCT, forms, without_numbers};
use crate::transcript::compare::tolerance::release::without_release;
use crate::transcript::line::{LineKind, answer, is_ellipsis, is_password_prompt};

/// The kinds of values that tell nothing about a key or a plaintext.
const PUBLIC_KINDS: [&str; 4] = ["hash", "iv", "kcv", "signature"];

/// Chooses the wildcards of one transcript.
#[derive(Default)]
pub(crate) struct Wildcards {
    /// The kind of each random value of the run, such as `kcv`.
    kinds: HashMap<String, &'static str>,
    /// The values that the next run prints, too.
    stable: HashSet<String>,
    /// The wildcard's name for each value that has been given a name.
    names: HashMap<String, String>,
    /// The names that the transcript already uses.
    taken: HashSet<String>,
    /// For each kind, the number in the last name that was generated: 2 after `kcv-2`.
    numbers: HashMap<&'static str, usize>,
    /// The random values that are too short for a named wildcard, because short values are often equal by chance.
    short: HashSet<String>,
    /// The labels in the current command's output after which a number varies from run to run, such as a duration.
    labels: Vec<&'static str>,
}

impl Wildcards {
    /// `bindings` has the names that the transcript already uses, with their values in this run. `stable` has the
    /// values that the next run prints, too.
    pub(crate) fn new(bindings: &Bindings, stable: &HashSet<String>) -> Self {
        let mut wildcards =
            Self { stable: stable.iter().flat_map(|text| forms(text)).collect(), ..Self::default() };
        for (name, value) in bindings.iter() {
            wildcards.taken.insert(name.to_owned());
            wildcards.names.entry(value.to_owned()).or_insert_with(|| name.to_owned());
        }
        wildcards
    }

    /// Registers the unstable values of the command whose output comes next. The random values of earlier commands stay
    /// known, because `#! file` may show them later.
    pub(crate) fn begin(&mut self, unstable: &[Unstable]) {
        self.labels.clear();
        for value in unstable {
            match value {
                Unstable::Random { name, text } => forms(text).for_each(|form| self.add_random(name, form)),
                Unstable::Measured(label) => self.labels.push(label),
                Unstable::Origin(_) => {}
            }
        }
    }

    fn add_random(&mut self, kind: &'static str, value: String) {
        if value.len() < SHORTEST_DISTINCT {
            self.short.insert(value);
        } else {
            self.kinds.entry(value).or_insert(kind);
        }
    }

    /// Returns the expected line for a printed one.
    pub(crate) fn expected(&mut self, printed: &str) -> String {
        // The firmware version of an HSM is this project's release number, so it always becomes a wildcard.
        if let Some(line) = without_release(printed) {
            return line;
        }
        let trimmed = printed.trim();
        if self.short.contains(trimmed) {
            let wildcard = if self.stable.contains(trimmed) { digest_of(trimmed) } else { ANY.to_owned() };
            return printed.replacen(trimmed, &wildcard, 1);
        }
        // `#! file` has already replaced this file's content by a digest.
        if trimmed.strip_prefix("sha256:").is_some_and(|digest| self.stable.contains(digest)) {
            return printed.to_owned();
        }
        if let Some(wildcard) = self.wildcard(trimmed) {
            return printed.replacen(trimmed, &wildcard, 1);
        }
        let escape = if is_syntax(printed) { ESCAPE } else { "" };
        let line = escape.to_owned() + &self.with_names(&literal(printed));
        self.labels.iter().fold(line, |line, label| without_numbers(&line, label))
    }

    /// Replaces each random value in a line. A value is a run of hex or Base64 characters, perhaps after `0x`.
    fn with_names(&mut self, line: &str) -> String {
        let is_separator = |character: char| !is_encoded(character);
        let mut named = String::with_capacity(line.len());
        for piece in line.split_inclusive(is_separator) {
            let (word, separator) = piece.split_at(piece.trim_end_matches(is_separator).len());
            let (prefix, value) = word.split_at(if word.starts_with("0x") { 2 } else { 0 });
            // Try the whole word before the part after `0x`, because Base64 may begin with `0x`, too.
            let wildcard = self.wildcard(word).or_else(|| Some(prefix.to_owned() + &self.wildcard(value)?));
            named.extend([wildcard.as_deref().unwrap_or(word), separator]);
        }
        named
    }

    /// Returns the text to expect in place of a value, or `None` if no command has reported the value as random.
    fn wildcard(&mut self, value: &str) -> Option<String> {
        let kind = *self.kinds.get(value)?;
        if self.stable.contains(value) {
            return Some(if PUBLIC_KINDS.contains(&kind) { value.to_owned() } else { digest_of(value) });
        }
        let name = self.names.entry(value.to_owned()).or_insert_with(|| {
            let number = self.numbers.entry(kind).or_default();
            loop {
                *number += 1;
                let name = format!("{kind}-{number}");
                if !self.taken.contains(&name) {
                    return name;
                }
            }
        });
        Some(format!("[={name}]"))
    }
}

/// Returns whether a printed line would be read as anything but output.
fn is_syntax(line: &str) -> bool {
    match LineKind::of(line) {
        LineKind::Blank => false,
        LineKind::Output => is_ellipsis(line),
        // When an option such as `--yes` answers a prompt, the tool prints the prompt with that answer. The line is not
        // escaped, so that `check` reads it as input and types the answer.
        LineKind::Answer => answer(line).is_some_and(|(prompt, _)| is_password_prompt(prompt)),
        LineKind::Comment
        | LineKind::Directive
        | LineKind::Command(_)
        | LineKind::Continuation
        | LineKind::Unanswered
        | LineKind::Input
        | LineKind::Unrecognized
        | LineKind::Shell => true,
    }
}
