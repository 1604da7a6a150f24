//! The hints in a session that was copied from a terminal. They are no output, so they are blanked for the comparison,
//! and stay in the file.

use std::borrow::Cow;
use std::sync::LazyLock;

use super::addresses::readdressed;
use super::advice::without_second_factor;
use super::earlier_wording::with_earlier_wording;
use crate::transcript::compare::whole::Change;

/// The sentences that earlier releases gave as hints, one on each line. The file's comments describe the notation.
const RETIRED: &str = include_str!("retired_hints.txt");

/// Stands for one word of a retired sentence.
const ANY_WORD: &str = "[..]";

/// Stands for the step that changes the console's mode, which a hint has only where it is needed.
const ANY_MODE: &str = "[mode]";

static RETIRED_SENTENCES: LazyLock<Vec<Sentence>> =
    LazyLock::new(|| RETIRED.lines().filter(|line| !line.starts_with('#')).map(Sentence::retired).collect());

/// A line of a hint.
struct Sentence {
    /// The words that each copy of it has. Most output lacks one of them, and needs no further search.
    keywords: Vec<String>,
    wordings: Vec<String>,
}

impl Sentence {
    fn given(line: &str) -> Self {
        let earlier = without_second_factor(line);
        let mut wordings = vec![wording(line), wording(&earlier)];
        wordings.dedup();
        Self { keywords: plain_words(&earlier), wordings }
    }

    fn retired(line: &str) -> Self {
        Self { keywords: plain_words(line), wordings: in_each_mode(line) }
    }
}

/// Returns the expected text with blank lines in place of the hints that this run has given, and of the retired ones,
/// each at most once. A hint may be wrapped at any word, and have its commands on lines of their own. `hsms` may have
/// other addresses there.
pub(crate) fn blanked<'e>(
    expected: &'e str,
    printed: &str,
    hints: &[String],
    hsms: &[String],
) -> Cow<'e, str> {
    let given: Vec<Sentence> = hints.iter().flat_map(|hint| hint.lines()).map(Sentence::given).collect();
    let candidates: Vec<&Sentence> = given
        .iter()
        .chain(&*RETIRED_SENTENCES)
        .filter(|it| it.keywords.iter().all(|word| expected.contains(word)))
        .collect();
    if candidates.is_empty() {
        return expected.into();
    }

    let printed: Vec<String> = with_earlier_wording(expected, printed).lines().map(wording).collect();
    let mut lines: Vec<&str> = expected.lines().collect();
    let mut texts: Vec<String> = lines.iter().map(|line| wording(line)).collect();

    for sentence in candidates.iter().flat_map(|sentence| &sentence.wordings) {
        let Some((start, length)) = find(&texts, sentence, hsms) else { continue };
        // A line that was printed, too, is compared as output.
        if find(&printed, sentence, &[]).is_some() {
            continue;
        }
        for (line, text) in lines.iter_mut().zip(&mut texts).skip(start).take(length) {
            *line = "";
            text.clear();
        }
    }

    if expected.lines().eq(lines.iter().copied()) {
        return expected.into();
    }
    lines.iter().flat_map(|line| [*line, "\n"]).collect::<String>().into()
}

/// Returns the words that are neither wildcards nor part of an HSM's address or name, which stands in parentheses.
fn plain_words(line: &str) -> Vec<String> {
    let text = wording(line.split('(').next().unwrap_or_default());
    let plain = text.split(' ').filter(|word| !word.contains(|it: char| it == '[' || it.is_ascii_digit()));
    plain.map(str::to_owned).collect()
}

/// Returns the wordings of a retired sentence, the longest first.
fn in_each_mode(sentence: &str) -> Vec<String> {
    let Some((before, after)) = sentence.split_once(ANY_MODE) else { return vec![wording(sentence)] };
    ["server [..]", "exit", ""]
        .iter()
        .flat_map(|step| in_each_mode(&format!("{before}{step}{after}")))
        .collect()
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
    let may_begin = |line: &str| line.starts_with(first_word) || (first_word == ANY_WORD && !line.is_empty());
    for (start, _) in lines.iter().enumerate().filter(|(_, line)| may_begin(line)) {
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

#[cfg(test)]
mod tests {
    use super::{ANY_WORD, RETIRED_SENTENCES, blanked};

    #[test]
    fn a_retired_sentence_is_blanked_but_no_line_of_a_failure_beside_it() {
        for sentence in RETIRED_SENTENCES.iter().flat_map(|sentence| &sentence.wordings) {
            let sentence = sentence.replace(ANY_WORD, "1");
            for failure in ["failed on server 1", "listUsers failed on server 1(hsm)", "listUsers failed"] {
                let rest = blanked(&format!("{failure}\n{sentence}\n{failure}\n"), "", &[], &[]).into_owned();
                assert_eq!(rest, format!("{failure}\n\n{failure}\n"), "{sentence}");
            }
        }
    }
}
