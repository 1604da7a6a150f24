//! The placeholders in a page's input, such as `<admin password>`, and their values.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::env;
use std::ops::Range;

use super::Page;
use crate::transcript::layout::Layout;
use crate::transcript::line::{CONTINUATION_PROMPT, directive, is_typed};
use crate::transcript::pattern::{ESCAPE, literal};

/// The beginning of the variables' names. Without one, `<user>` and `<path>` would silently get the shell's values.
const PREFIX: &str = "CLOUDHSM_VAR_";

/// The maximum length of a placeholder's name.
const LONGEST_NAME: usize = 64;

/// A value of this length, which is the shortest password's, is hidden even inside a longer word.
const UNMISTAKABLE: usize = 7;

/// The values of a page's placeholders.
pub(crate) struct Values {
    by_variable: HashMap<String, String>,
    /// Each spelling of each placeholder.
    pub(super) placeholders: Vec<String>,
    /// Each value and each of its longer words, with its placeholder. The longest comes first.
    hidden: Vec<(String, String)>,
}

impl Values {
    /// Looks up the page's placeholders in arguments of the form `NAME=VALUE`, and then in the environment.
    ///
    /// # Errors
    ///
    /// Returns a line number and a message for each placeholder that has no usable value.
    pub(crate) fn of(page: &Page, given: &[String]) -> Result<Self, Vec<(usize, String)>> {
        let given = given.iter().filter_map(|argument| argument.split_once('='));
        let given: HashMap<String, &str> = given.map(|(name, value)| (variable(name), value)).collect();
        let mut values = Self { by_variable: HashMap::new(), placeholders: Vec::new(), hidden: Vec::new() };
        let mut errors = Vec::new();
        for (number, line) in (1..).zip(&page.layout.lines).filter(|(_, line)| is_input(&line.played)) {
            for placeholder in placeholders(&line.played).filter_map(|range| line.played.get(range)) {
                values.placeholders.push(placeholder.to_owned());
                let variable = variable(placeholder);
                if values.by_variable.contains_key(&variable) {
                    continue;
                }
                let argument = given.get(&variable).map(|value| (*value).to_owned());
                let value = argument.or_else(|| env::var(&variable).ok()).unwrap_or_default();
                errors.extend(problem(placeholder, &variable, &value).map(|problem| (number, problem)));
                let words = value.split_whitespace().filter(|word| word.len() > 3).chain([value.as_str()]);
                values.hidden.extend(words.map(|word| (word.to_owned(), placeholder.to_owned())));
                values.by_variable.insert(variable, value);
            }
        }
        values.placeholders.sort();
        values.placeholders.dedup();
        values.hidden.sort_by_key(|(value, _)| Reverse(value.len()));
        if errors.is_empty() { Ok(values) } else { Err(errors) }
    }

    /// Puts the values into the input, and into the output that names the same placeholders.
    pub(super) fn fill(&self, layout: &mut Layout) {
        for line in &mut layout.lines {
            let is_input = is_input(&line.played);
            let mut filled = line.played.clone();
            for range in placeholders(&line.played).collect::<Vec<_>>().into_iter().rev() {
                let name = line.played.get(range.clone()).map(variable).unwrap_or_default();
                let Some(value) = self.by_variable.get(&name) else { continue };
                filled.replace_range(range, &if is_input { value.clone() } else { literal(value) });
            }
            line.played = if is_input { filled.replace(&format!("<{ESCAPE}"), "<") } else { filled };
        }
    }

    /// Returns the text with its placeholder in place of each value.
    pub(super) fn hide(&self, text: &str) -> String {
        let is_word = |character: Option<char>| character.is_some_and(char::is_alphanumeric);
        let mut shown = String::new();
        let mut rest = text;
        while let Some(first) = rest.chars().next() {
            let found = self.hidden.iter().find_map(|(value, placeholder)| {
                let after = rest.strip_prefix(value.as_str())?;
                let is_whole = !is_word(shown.chars().next_back()) && !is_word(after.chars().next());
                (is_whole || value.len() >= UNMISTAKABLE).then_some((placeholder.as_str(), after))
            });
            let (piece, after) = found.unwrap_or_else(|| rest.split_at(first.len_utf8()));
            shown.push_str(piece);
            rest = after;
        }
        shown
    }
}

fn problem(placeholder: &str, variable: &str, value: &str) -> Option<String> {
    let name = placeholder.trim_matches(['<', '>']);
    if value.trim().is_empty() {
        return Some(format!("{placeholder} has no value; pass --var '{name}=VALUE', or set {variable}"));
    }
    value.contains(['\n', '\r']).then(|| format!("the value of {placeholder} contains a line break"))
}

fn is_input(line: &str) -> bool {
    is_typed(line) || directive(line).is_some() || line.starts_with(CONTINUATION_PROMPT)
}

/// Returns the variable for a name, whose case and punctuation do not matter.
fn variable(name: &str) -> String {
    let words = name.split(|character: char| !character.is_alphanumeric()).filter(|word| !word.is_empty());
    format!("{PREFIX}{}", words.collect::<Vec<_>>().join("_").to_uppercase())
}

/// Finds the placeholders of a line, with their angle brackets.
fn placeholders(line: &str) -> impl Iterator<Item = Range<usize>> {
    let is_name = |character: char| character.is_alphanumeric() || " _-./'".contains(character);
    line.match_indices('<').filter_map(move |(start, _)| {
        let rest = line.get(start + 1..).filter(|rest| rest.starts_with(char::is_alphabetic))?;
        let (length, end) = rest.char_indices().take(LONGEST_NAME + 1).find(|(_, it)| !is_name(*it))?;
        (end == '>').then_some(start..start + length + 2)
    })
}
