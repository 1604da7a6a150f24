//! Tolerates the hints in a session that was copied from a terminal.
//!
//! A hint is advice that a tool shows to a human at a terminal, but keeps out of the output that `check` compares. So
//! [`blanked`] replaces the hints in the expected text by blank lines before the comparison, and [`restored`] puts them
//! back afterwards, so that an update leaves them in the file.

use std::borrow::Cow;
use std::sync::LazyLock;

use super::addresses::readdressed;
use crate::transcript::compare::whole::Change;

/// The hints that `check` cannot see given, one sentence on each line. The file's comments describe the notation.
const UNSEEN: &str = include_str!("unseen_hints.txt");

/// Stands for one word of an unseen hint.
const ANY_WORD: &str = "[..]";

/// Stands for a short list in an unseen hint, such as `servers 1,2`.
const ANY_WORDS: &str = "[words]";

/// The most words that [`ANY_WORDS`] stands for. A hint with a longer list would not fit its line.
const MAX_WORDS: usize = 8;

static UNSEEN_SENTENCES: LazyLock<Vec<Sentence>> = LazyLock::new(|| {
    let lines = UNSEEN.lines().filter(|line| !line.starts_with('#'));
    lines.flat_map(with_each_length).map(|line| Sentence::new(&line)).collect()
});

/// A line of a hint.
struct Sentence {
    /// The words that the line has on any cluster. Most expected texts lack one of these words, and need no further
    /// search.
    keywords: Vec<String>,
    /// The line, normalized by [`wording`].
    text: String,
}

impl Sentence {
    fn new(line: &str) -> Self {
        Self { keywords: plain_words(line), text: wording(line) }
    }
}

/// Returns the expected text with blank lines in place of hints: those that this run has given, and the unseen ones.
///
/// In the expected text, a hint may be wrapped at any word, and have its commands on lines of their own. It may also
/// have other addresses in place of those in `hsms`.
pub(crate) fn blanked<'e>(
    expected: &'e str,
    printed: &str,
    hints: &[String],
    hsms: &[String],
) -> Cow<'e, str> {
    let given: Vec<Sentence> = hints.iter().flat_map(|hint| hint.lines()).map(Sentence::new).collect();
    let candidates: Vec<&Sentence> = given
        .iter()
        .chain(&*UNSEEN_SENTENCES)
        .filter(|it| it.keywords.iter().all(|word| expected.contains(word)))
        .collect();
    if candidates.is_empty() {
        return expected.into();
    }

    let printed: Vec<String> = printed.lines().map(wording).collect();
    let mut lines: Vec<&str> = expected.lines().collect();
    let mut line_wordings: Vec<String> = lines.iter().map(|line| wording(line)).collect();

    // A line that was printed, too, is compared as output.
    for sentence in candidates.iter().filter(|sentence| find(&printed, &sentence.text, &[]).is_none()) {
        let Some((start, length)) = find(&line_wordings, &sentence.text, hsms) else { continue };
        for (line, text) in lines.iter_mut().zip(&mut line_wordings).skip(start).take(length) {
            *line = "";
            text.clear();
        }
    }

    if expected.lines().eq(lines.iter().copied()) {
        return expected.into();
    }
    lines.iter().flat_map(|line| [*line, "\n"]).collect::<String>().into()
}

/// Returns the words of a line that are the same on any cluster. That excludes wildcards, words with digits, and
/// everything from the first parenthesis on, where an HSM's address or name may stand.
fn plain_words(line: &str) -> Vec<String> {
    let text = wording(line.split('(').next().unwrap_or_default());
    let plain = text.split(' ').filter(|word| !word.contains(|it: char| it == '[' || it.is_ascii_digit()));
    plain.map(str::to_owned).collect()
}

/// Returns an unseen hint with each possible length of its list, the longest first.
fn with_each_length(line: &str) -> Vec<String> {
    let max_words = if line.contains(ANY_WORDS) { MAX_WORDS } else { 1 };
    (1..=max_words).rev().map(|count| line.replace(ANY_WORDS, &vec![ANY_WORD; count].join(" "))).collect()
}

/// Returns the words of a hint, without the word `then` and the commas that separate its commands. For example,
/// `exit, then listUsers` becomes `exit listUsers`.
fn wording(line: &str) -> String {
    let words = line.split_whitespace().map(|word| word.trim_end_matches(',')).filter(|word| *word != "then");
    words.collect::<Vec<_>>().join(" ")
}

/// Searches for consecutive lines that together make up the sentence. Returns the index of the first of these lines,
/// and how many there are.
fn find(lines: &[String], sentence: &str, hsms: &[String]) -> Option<(usize, usize)> {
    let first_word = sentence.split(' ').next().filter(|word| !word.is_empty())?;
    let count = sentence.split(' ').count();
    let may_begin = |line: &str| line.starts_with(first_word) || (first_word == ANY_WORD && !line.is_empty());
    for (start, _) in lines.iter().enumerate().filter(|(_, line)| may_begin(line)) {
        let mut shown: Vec<&str> = Vec::new();
        // The limit allows each word a line of its own, and a blank line after that.
        for (length, line) in (1..).zip(lines.iter().skip(start).take(2 * count)) {
            shown.extend(line.split_whitespace());
            if shown.len() < count {
                continue;
            }
            let fits = |(word, shown): (&str, &&str)| word == *shown || word == ANY_WORD;
            let is_same = shown.len() == count && sentence.split(' ').zip(&shown).all(fits);
            let shown = shown.join(" ");
            if is_same || readdressed(sentence, &shown, hsms).is_some_and(|it| it == shown) {
                return Some((start, length));
            }
            break;
        }
    }
    None
}

/// Converts the changes to the `blanked` text into changes to the `expected` text. A line that was blanked is put back,
/// and is never removed.
pub(crate) fn restored(changes: Vec<Change>, expected: &str, blanked: &str) -> Vec<Change> {
    if expected == blanked {
        return changes;
    }
    let mut lines = expected.split_inclusive('\n').zip(blanked.split_inclusive('\n'));
    let mut restored = Vec::new();
    for change in changes {
        let (Change::Same(text) | Change::Removed(text)) = &change else {
            restored.push(change);
            continue;
        };
        for (line, compared) in lines.by_ref().take(text.lines().count()) {
            let was_blanked = line != compared;
            let stays = matches!(change, Change::Same(_)) || was_blanked;
            restored.push(if stays {
                Change::Same(line.to_owned())
            } else {
                Change::Removed(line.to_owned())
            });
        }
    }
    restored
}

#[cfg(test)]
mod tests {
    use super::{ANY_WORD, UNSEEN_SENTENCES, blanked};

    #[test]
    fn an_unseen_hint_is_blanked_but_no_line_of_a_failure_beside_it() {
        for sentence in UNSEEN_SENTENCES.iter().map(|sentence| sentence.text.replace(ANY_WORD, "1")) {
            for failure in ["failed on server 1", "listUsers failed on server 1(hsm)", "listUsers failed"] {
                let rest = blanked(&format!("{failure}\n{sentence}\n{failure}\n"), "", &[], &[]).into_owned();
                assert_eq!(rest, format!("{failure}\n\n{failure}\n"), "{sentence}");
            }
        }
    }
}
