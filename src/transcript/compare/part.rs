//! Splits output into *parts*, the units in which it is compared. A part is one line, or the whole caution banner,
//! which the console prints before it asks to confirm a change.

use std::borrow::Cow;
use std::cell::OnceCell;

use super::pattern::Bindings;
use super::tolerance::release::without_release;
use super::word_set::WordSet;

/// The line that a file may have in place of the whole [`CAUTION`] banner.
pub(crate) const SHORTHAND: &str = "[caution]\n";

/// The [`key`](Part::key) of every caution banner. No line has this key, because it has two line feeds.
const CAUTION_KEY: &str = "\n\n";

/// The caution banner, including its trailing spaces and the blank line after it. This deliberately repeats the
/// console's text and does not import it, so that an exact comparison notices a change to that text.
pub(crate) const CAUTION: &str = "\
*************************CAUTION********************************
This is a CRITICAL operation, should be done on all nodes in the
cluster. AWS does NOT synchronize these changes automatically with the \n\
nodes on which this operation is not executed or failed, please \n\
ensure this operation is executed on all nodes in the cluster.  \n\
****************************************************************

";

/// The most lines that the banner has in any build of the console, even with a blank line after each.
const LONGEST_CAUTION: usize = 16;

/// The prefixes of the messages that a terminal shows among a session's output, and that a copied session may therefore
/// have. They come from standard error, or are about pasted input.
const NOTICES: [&str; 4] =
    ["hint: ", "FAULT ON PURPOSE: ", "The paste waits here: ", "The paste stops here: "];

/// How closely output is compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Strictness {
    /// Output must match byte for byte.
    Exact,
    /// Only words are compared, because terminals expand tabs, and editors remove trailing spaces and blank lines.
    /// Banners may be worded differently, and help is not compared.
    AsSaved,
}

/// A line, or the caution banner.
#[derive(Default)]
pub(crate) struct Part<'t> {
    pub(crate) text: &'t str,
    /// A normalized form, which is equal for parts that match without a wildcard.
    pub(crate) key: Cow<'t, str>,
    /// The words that an expected line requires, or that a printed line has. Only the comparison of a Markdown page
    /// needs them, to rule out pairs of lines quickly.
    pub(super) word_set: OnceCell<WordSet>,
}

/// Returns the words of a line, with one blank between them.
pub(crate) fn words(line: &str) -> String {
    line.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Splits the text that a file expects. There, the line [`SHORTHAND`] counts as the banner.
pub(super) fn expected_parts(text: &str, strictness: Strictness) -> Vec<Part<'_>> {
    let mut parts = printed_parts(text, strictness);
    parts.iter_mut().filter(|part| part.is_shorthand()).for_each(|part| part.key = CAUTION_KEY.into());
    parts
}

/// Splits the text that a tool has printed.
pub(super) fn printed_parts(text: &str, strictness: Strictness) -> Vec<Part<'_>> {
    let mut parts = Vec::new();
    let mut rest = text;
    while let Some(line) = rest.split_inclusive('\n').next() {
        let (length, key) = match (caution_length(rest, strictness), strictness) {
            (Some(length), _) => (length, Cow::Borrowed(CAUTION_KEY)),
            (None, Strictness::Exact) => (line.len(), Cow::Borrowed(line)),
            (None, Strictness::AsSaved) => {
                (line.len(), Cow::Owned(words(without_release(line).as_deref().unwrap_or(line))))
            }
        };
        let Some((text, after)) = rest.split_at_checked(length) else { break };
        parts.push(Part { text, key, word_set: OnceCell::new() });
        rest = after;
    }
    parts
}

impl Part<'_> {
    /// Returns whether the printed part is this expected one, with some text for each wildcard.
    pub(crate) fn matches(&self, printed: &Part<'_>, bindings: &mut Bindings) -> bool {
        if self.is_caution() || printed.is_caution() {
            // A tool may print the very text `[caution]`, as part of a key's label. So equal texts match too.
            return self.key == printed.key || self.text == printed.text;
        }
        self.key == printed.key
            || bindings.matches(self.text, printed.text)
            || bindings.matches(&self.key, &printed.key)
    }

    pub(super) fn is_caution(&self) -> bool {
        self.key == CAUTION_KEY
    }

    pub(super) fn is_shorthand(&self) -> bool {
        self.text.trim() == SHORTHAND.trim()
    }

    /// Returns whether this is a blank line under [`Strictness::AsSaved`], which a saved session may have or lack.
    pub(super) fn is_optional(&self) -> bool {
        self.key.is_empty()
    }

    /// Returns whether this expected line may have come from standard error, which is not compared.
    pub(super) fn is_notice(&self) -> bool {
        NOTICES.iter().any(|notice| self.text.starts_with(notice))
    }
}

/// Returns the length in bytes of the caution banner that the text begins with, or `None` if it begins with none.
fn caution_length(text: &str, strictness: Strictness) -> Option<usize> {
    if !text.trim_start_matches([' ', '\t']).starts_with('*') {
        return None;
    }
    let mut lines = text.split_inclusive('\n');
    if strictness == Strictness::Exact {
        return CAUTION.split_inclusive('\n').try_fold(0_usize, |length, caution_line| {
            let line = lines.next()?;
            (line == caution_line || Bindings::default().matches(line, caution_line))
                .then(|| length.saturating_add(line.len()))
        });
    }
    // A saved session may word the banner differently. So any text counts between a line of stars with `CAUTION` and a
    // line of only stars. A blank line below belongs to the banner.
    let is_frame =
        |line: &str, title: &str| line.contains("***") && line.trim().trim_matches('*').trim() == title;
    let mut length = lines.next().filter(|line| is_frame(line, "CAUTION"))?.len();
    for _ in 0..LONGEST_CAUTION {
        let line = lines.next()?;
        length = length.saturating_add(line.len());
        if is_frame(line, "") {
            let blank_below = lines.next().filter(|line| line.trim().is_empty());
            return Some(length.saturating_add(blank_below.map_or(0, str::len)));
        }
    }
    None
}
