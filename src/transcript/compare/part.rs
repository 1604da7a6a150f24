//! The units in which output is compared: a line, or the whole banner before a change.

use std::borrow::Cow;
use std::cell::OnceCell;

use super::pattern::Bindings;
use super::tolerance::release::without_release;
use super::word_set::WordSet;

/// The line that stands for [`CAUTION`].
pub(crate) const SHORTHAND: &str = "[caution]\n";

/// The key of a banner, which differs from that of any line.
const BANNER: &str = "\n\n";

/// The caution banner, including its trailing spaces and the blank line after it. This is a deliberate copy, so that
/// the console's own text is compared with it.
pub(crate) const CAUTION: &str = "\
*************************CAUTION********************************
This is a CRITICAL operation, should be done on all nodes in the
cluster. AWS does NOT synchronize these changes automatically with the \n\
nodes on which this operation is not executed or failed, please \n\
ensure this operation is executed on all nodes in the cluster.  \n\
****************************************************************

";

/// The maximum number of lines in any build's banner, even with a blank line after each.
const LONGEST_BANNER: usize = 16;

/// The prefixes of the messages that a terminal mixes into a session: those on standard error, and those about a paste.
const NOTICES: [&str; 4] =
    ["hint: ", "FAULT ON PURPOSE: ", "The paste waits here: ", "The paste stops here: "];

/// How closely output is compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Strictness {
    /// Output must match byte for byte.
    Exact,
    /// Only words are compared, because terminals expand tabs, and editors remove trailing spaces and blank lines.
    /// Banners, advice and help may have the wording of an earlier build.
    AsSaved,
}

/// A line, or the banner.
#[derive(Default)]
pub(crate) struct Part<'t> {
    pub(crate) text: &'t str,
    /// A normalized form, which is equal for parts that match without a wildcard.
    pub(crate) key: Cow<'t, str>,
    /// The words that a shown line requires, or that a printed one can supply. Only a page's comparison needs them.
    pub(super) word_set: OnceCell<WordSet>,
}

/// Returns the words of a line, with one blank between them.
pub(crate) fn words(line: &str) -> String {
    line.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Splits the expected text, in which a line may stand for the banner.
pub(super) fn expected_parts(text: &str, strictness: Strictness) -> Vec<Part<'_>> {
    let mut parts = printed_parts(text, strictness);
    parts.iter_mut().filter(|part| part.is_shorthand()).for_each(|part| part.key = BANNER.into());
    parts
}

pub(super) fn printed_parts(text: &str, strictness: Strictness) -> Vec<Part<'_>> {
    let mut parts = Vec::new();
    let mut rest = text;
    while let Some(line) = rest.split_inclusive('\n').next() {
        let (length, key) = match (banner(rest, strictness), strictness) {
            (Some(length), _) => (length, Cow::Borrowed(BANNER)),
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
        if self.is_banner() || printed.is_banner() {
            // A pasted key label may look like the shorthand.
            return self.key == printed.key || self.text == printed.text;
        }
        self.key == printed.key
            || bindings.matches(self.text, printed.text)
            || bindings.matches(&self.key, &printed.key)
    }

    pub(super) fn is_banner(&self) -> bool {
        self.key == BANNER
    }

    pub(super) fn is_shorthand(&self) -> bool {
        self.text.trim() == SHORTHAND.trim()
    }

    /// Returns whether a pasted session may have or lack this line.
    pub(super) fn is_optional(&self) -> bool {
        self.key.is_empty()
    }

    /// Returns whether this expected line may have come from standard error, which is not compared.
    pub(super) fn is_notice(&self) -> bool {
        NOTICES.iter().any(|notice| self.text.starts_with(notice))
    }
}

/// Returns the length of the banner that the text begins with.
fn banner(text: &str, strictness: Strictness) -> Option<usize> {
    if !text.trim_start_matches([' ', '\t']).starts_with('*') {
        return None;
    }
    let mut lines = text.split_inclusive('\n');
    if strictness == Strictness::Exact {
        return CAUTION.split_inclusive('\n').try_fold(0_usize, |length, printed| {
            let line = lines.next()?;
            (line == printed || Bindings::default().matches(line, printed))
                .then(|| length.saturating_add(line.len()))
        });
    }
    let is_frame =
        |line: &str, title: &str| line.contains("***") && line.trim().trim_matches('*').trim() == title;
    let mut length = lines.next().filter(|line| is_frame(line, "CAUTION"))?.len();
    lines.by_ref().take(LONGEST_BANNER).find(|line| {
        length = length.saturating_add(line.len());
        is_frame(line, "")
    })?;
    Some(length.saturating_add(lines.next().filter(|line| line.trim().is_empty()).map_or(0, str::len)))
}
