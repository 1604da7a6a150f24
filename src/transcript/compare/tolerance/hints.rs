//! The hints in a session that was copied from a terminal. They are no output, so they are blanked for the comparison,
//! and stay in the file.

use std::borrow::Cow;

use super::addresses::readdressed;
use crate::transcript::compare::part::words;
use crate::transcript::compare::whole::Change;

/// The beginning of a hint, and the earlier hint that it has replaced. Add an entry before you reword one.
const REPLACED: [(&str, &str); 1] = [(
    "Unlike server ",
    "There is more on [..] [..] in the same cluster as server [..] which a removal could change.\n\
     If a deletion was missed there, repeat it. If server [..] has missed a creation, choose another source.",
)];

/// Stands for one word of an earlier hint.
const ANY_WORD: &str = "[..]";

/// Returns the expected text with blank lines in place of the hints that this run has given, or of those that they have
/// replaced, each at most once. A hint may be wrapped at any word, and have its commands on lines of their own. `hsms`
/// may have other addresses there.
pub(crate) fn blanked<'e>(
    expected: &'e str,
    printed: &str,
    hints: &[String],
    hsms: &[String],
) -> Cow<'e, str> {
    if hints.is_empty() {
        return expected.into();
    }
    let mut lines: Vec<&str> = expected.lines().collect();
    let mut texts: Vec<String> = lines.iter().map(|line| wording(line)).collect();
    let replaced = REPLACED.iter().filter(|(start, _)| hints.iter().any(|hint| hint.starts_with(start)));
    let accepted = hints.iter().map(String::as_str).chain(replaced.map(|(_, earlier)| *earlier));
    for sentence in accepted.flat_map(str::lines) {
        // A line that was printed, too, is compared as output.
        if printed.lines().any(|line| words(line) == words(sentence)) {
            continue;
        }
        let Some((start, length)) = find(&texts, &wording(sentence), hsms) else { continue };
        for (line, text) in lines.iter_mut().zip(&mut texts).skip(start).take(length) {
            *line = "";
            text.clear();
        }
    }
    lines.iter().flat_map(|line| [*line, "\n"]).collect::<String>().into()
}

/// Returns the words of a hint, without those that only separate its steps.
fn wording(line: &str) -> String {
    let words = line.split_whitespace().filter(|word| *word != "then").map(|word| word.trim_end_matches(','));
    words.collect::<Vec<_>>().join(" ")
}

/// Returns the index and the number of the consecutive lines that make up a sentence.
fn find(lines: &[String], sentence: &str, hsms: &[String]) -> Option<(usize, usize)> {
    let first_word = sentence.split(' ').next().filter(|word| !word.is_empty())?;
    let count = sentence.split(' ').count();
    for (start, _) in lines.iter().enumerate().filter(|(_, line)| line.starts_with(first_word)) {
        let mut shown: Vec<&str> = Vec::new();
        for (length, line) in (1..).zip(lines.iter().skip(start).take(2 * count)) {
            shown.extend(line.split_whitespace());
            if shown.len() < count {
                continue;
            }
            let is_same = shown.len() == count
                && sentence.split(' ').zip(&shown).all(|(word, shown)| word == *shown || word == ANY_WORD);
            let shown = shown.join(" ");
            if is_same || readdressed(sentence, &shown, hsms).is_some_and(|it| it == shown) {
                return Some((start, length));
            }
            break;
        }
    }
    None
}

/// Turns the changes to a text with blanked lines into those to the expected text.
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
            let stays = matches!(change, Change::Same(_)) || line != compared;
            restored.push(if stays {
                Change::Same(line.to_owned())
            } else {
                Change::Removed(line.to_owned())
            });
        }
    }
    restored
}
