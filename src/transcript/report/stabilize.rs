//! Writes printed lines as expected lines that the next run matches, too: with wildcards for the values that commands
//! have named as unstable, and with nothing that could be read as syntax. Such a value is written out if its
//! [origin](crate::testbed::Origins) is stable, or as a digest if it may be secret.

use std::collections::{HashMap, HashSet};

use crate::outcome::Unstable;
use crate::testbed::is_encoded;
use crate::transcript::compare::pattern::{ANY, Bindings, ESCAPE, digest_of, literal};
use crate::transcript::compare::tolerance::random::{SHORTEST_DISTINCT, forms, without_numbers};
use crate::transcript::compare::tolerance::release::without_release;
use crate::transcript::line::{LineKind, answer, is_ellipsis, is_password_prompt};

/// The kinds of values that tell nothing about a key or a plaintext.
const PUBLIC: [&str; 4] = ["hash", "iv", "kcv", "signature"];

/// Chooses the wildcards of one transcript.
#[derive(Default)]
pub(crate) struct Wildcards {
    /// The kind of each random value of the run, such as `kcv`.
    kinds: HashMap<String, &'static str>,
    /// The values that the next run prints, too.
    stable: HashSet<String>,
    /// The name of each value that has one.
    names: HashMap<String, String>,
    taken: HashSet<String>,
    /// The last number in a name of each kind.
    numbers: HashMap<&'static str, usize>,
    /// The random values that are too short for a name.
    short: HashSet<String>,
    /// The labels of the current command's measured numbers.
    labels: Vec<&'static str>,
}

impl Wildcards {
    /// Continues with the names that the transcript has.
    pub(crate) fn new(bindings: &Bindings, stable: &HashSet<String>) -> Self {
        let mut wildcards =
            Self { stable: stable.iter().flat_map(|text| forms(text)).collect(), ..Self::default() };
        for (name, value) in bindings.iter() {
            wildcards.taken.insert(name.to_owned());
            wildcards.names.entry(value.to_owned()).or_insert_with(|| name.to_owned());
        }
        wildcards
    }

    /// Begins the output of a command. Its random values stay known: a file may show them later.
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
        if let Some(line) = without_release(printed) {
            return line;
        }
        let whole = printed.trim();
        if self.short.contains(whole) {
            let wildcard = if self.stable.contains(whole) { digest_of(whole) } else { ANY.to_owned() };
            return printed.replacen(whole, &wildcard, 1);
        }
        // `#! file` has already replaced this file's content by a digest.
        if whole.strip_prefix("sha256:").is_some_and(|digest| self.stable.contains(digest)) {
            return printed.to_owned();
        }
        if let Some(wildcard) = self.wildcard(whole) {
            return printed.replacen(whole, &wildcard, 1);
        }
        let escape = if is_syntax(printed) { ESCAPE } else { "" };
        let line = escape.to_owned() + &self.with_names(&literal(printed));
        self.labels.iter().fold(line, |line, label| without_numbers(&line, label))
    }

    fn with_names(&mut self, line: &str) -> String {
        let is_separator = |character: char| !is_encoded(character);
        let mut named = String::with_capacity(line.len());
        for piece in line.split_inclusive(is_separator) {
            let (word, separator) = piece.split_at(piece.trim_end_matches(is_separator).len());
            let (prefix, value) = word.split_at(if word.starts_with("0x") { 2 } else { 0 });
            // Base64 may begin with 0x, too.
            let wildcard = self.wildcard(word).or_else(|| Some(prefix.to_owned() + &self.wildcard(value)?));
            named.extend([wildcard.as_deref().unwrap_or(word), separator]);
        }
        named
    }

    fn wildcard(&mut self, value: &str) -> Option<String> {
        let kind = *self.kinds.get(value)?;
        if self.stable.contains(value) {
            return Some(if PUBLIC.contains(&kind) { value.to_owned() } else { digest_of(value) });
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
        // The console prints a confirmation with the answer that an option gave, and `check` must type that answer.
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
