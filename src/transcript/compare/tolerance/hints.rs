//! Tolerates the hints in a session that was copied from a terminal.
//!
//! A hint is advice that a tool shows to a human at a terminal, but keeps out of the output that `check` compares. So
//! [`blanked`] replaces the hints in the expected text by blank lines before the comparison, and [`restored`] puts them
//! back afterwards, so that an update leaves them in the file.

use std::borrow::Cow;
use std::sync::LazyLock;

use super::addresses::readdressed;
use super::advice::without_second_factor;
use super::earlier_wording::with_earlier_wording;
use crate::transcript::compare::whole::Change;

/// The *retired* sentences, which earlier releases gave as hints, one on each line. The file's comments describe the
/// notation.
const RETIRED: &str = include_str!("retired_hints.txt");

/// Stands for one word of a retired sentence.
const ANY_WORD: &str = "[..]";

/// Stands for `server N` or `exit` in a retired sentence. These commands change the console's mode, and a hint lists
/// them only if the mode has to change.
const ANY_MODE: &str = "[mode]";

/// Begins a retired sentence that one command may have given several times.
const REPEATED: &str = "[repeated] ";

/// Ends a retired sentence, and stands for words with commas between them, such as `bob, carol`.
const ANY_NAMES: &str = "[names]";

/// The words between `{` and `}` in a retired sentence are the item of a list, mostly with one item for each server.
/// A list may have this many items, or one for each of the session's servers if there are more.
const MAX_CLUSTER_SIZE: usize = 32;

static RETIRED_SENTENCES: LazyLock<Vec<Sentence>> =
    LazyLock::new(|| RETIRED.lines().filter(|line| !line.starts_with('#')).map(Sentence::retired).collect());

/// A line of a hint.
struct Sentence {
    /// The words that every wording of the line has. Most expected texts lack one of these words, and need no further
    /// search.
    keywords: Vec<String>,
    text: Text,
    /// How often one command's output may have each wording.
    max_occurrences: usize,
}

enum Text {
    /// The line as this run has given it, and as earlier releases gave it.
    Given(Vec<String>),
    /// A line of [`RETIRED`].
    Retired(&'static str),
}

impl Sentence {
    /// Returns the sentence for a line of a hint that this run has given. A file may also have the line as earlier
    /// releases gave it.
    fn given(line: &str) -> Self {
        let earlier = without_later_additions(line);
        let mut wordings = vec![wording(line), wording(&earlier)];
        wordings.dedup();
        Self { keywords: plain_words(&earlier), text: Text::Given(wordings), max_occurrences: 1 }
    }

    fn retired(line: &'static str) -> Self {
        let (line, max_occurrences) =
            line.strip_prefix(REPEATED).map_or((line, 1), |line| (line, usize::MAX));
        Self {
            keywords: plain_words(&line.replace(['{', '}'], "")),
            text: Text::Retired(line),
            max_occurrences,
        }
    }

    /// Returns the forms in which a file may have the line, each normalized by [`wording`].
    fn wordings(&self, server_count: usize) -> Vec<String> {
        match &self.text {
            Text::Given(wordings) => wordings.clone(),
            Text::Retired(line) => {
                let lines = with_each_length(line, server_count.max(MAX_CLUSTER_SIZE));
                lines.iter().flat_map(|line| in_each_mode(line)).collect()
            }
        }
    }
}

/// Returns a line of a hint without the parts that earlier releases did not give. These hints list a command for each
/// server, so [`RETIRED`] cannot list all their forms.
fn without_later_additions(line: &str) -> String {
    // Earlier releases gave logins without `-2fa`. The hint on unlocking a CO spells that option `-2fa <file>`.
    let line = without_second_factor(line).replace(" -2fa <file>", "");
    // After a copy, the console may warn that a user's credentials differ between servers. Earlier releases gave
    // that warning without the clause `; if those on server N are right`.
    if let Some((finding, rest)) = line.split_once("; if those on server ")
        && let Some((_, steps)) = rest.split_once(" are right")
    {
        return format!("{finding}{steps}");
    }
    line
}

/// Returns the expected text with blank lines in place of hints: those that this run has given, and the retired ones.
///
/// In the expected text, a hint may be wrapped at any word, and have its commands on lines of their own. It may also
/// have other addresses in place of those in `hsms`.
pub(crate) fn blanked<'e>(
    expected: &'e str,
    printed: &str,
    hints: &[String],
    hsms: &[String],
    server_count: usize,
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
    let mut line_wordings: Vec<String> = lines.iter().map(|line| wording(line)).collect();

    for candidate in candidates {
        let wordings = candidate.wordings(server_count);
        // A line that was printed, too, is compared as output.
        for sentence in wordings.iter().filter(|sentence| find(&printed, sentence, &[]).is_none()) {
            for _ in 0..candidate.max_occurrences {
                let Some((start, mut length)) = find(&line_wordings, sentence, hsms) else { break };
                if sentence.ends_with(ANY_NAMES) {
                    let Some(with_names) = length_with_names(lines.iter().skip(start).copied(), sentence)
                    else {
                        break;
                    };
                    length = with_names;
                }
                for (line, text) in lines.iter_mut().zip(&mut line_wordings).skip(start).take(length) {
                    *line = "";
                    text.clear();
                }
            }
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

/// Returns a retired sentence with each possible length of its list, the longest first. For example, `Run {a b}` gives
/// `Run a b a b` and `Run a b`, among others.
fn with_each_length(sentence: &str, max_items: usize) -> Vec<String> {
    let parts = sentence.split_once('{').and_then(|(before, rest)| Some((before, rest.split_once('}')?)));
    let Some((before, (item, after))) = parts else { return vec![sentence.to_owned()] };
    (1..=max_items).rev().map(|count| format!("{before}{}{after}", vec![item; count].join(" "))).collect()
}

/// Returns the wordings of a retired sentence, the longest first. Each [`ANY_MODE`] becomes `server [..]`, `exit` or
/// nothing.
fn in_each_mode(sentence: &str) -> Vec<String> {
    let Some((before, after)) = sentence.split_once(ANY_MODE) else { return vec![wording(sentence)] };
    ["server [..]", "exit", ""]
        .iter()
        .flat_map(|step| in_each_mode(&format!("{before}{step}{after}")))
        .collect()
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
            let fits = |(word, shown): (&str, &&str)| word == *shown || word == ANY_WORD || word == ANY_NAMES;
            let is_same = (shown.len() == count || sentence.ends_with(ANY_NAMES))
                && sentence.split(' ').zip(&shown).all(fits);
            let shown = shown.join(" ");
            if is_same || readdressed(sentence, &shown, hsms).is_some_and(|it| it == shown) {
                return Some((start, length));
            }
            break;
        }
    }
    None
}

/// Returns how many of `lines` a sentence with [`ANY_NAMES`] takes up, or `None` if other text stands in place of the
/// names. Each name has a comma after it, except the last, which ends its line.
fn length_with_names<'l>(lines: impl Iterator<Item = &'l str>, sentence: &str) -> Option<usize> {
    let words_before_names = sentence.split(' ').count().saturating_sub(1);
    let mut words = Vec::new();
    for (length, line) in (1..).zip(lines) {
        words.extend(line.split_whitespace());
        if let Some([others @ .., last]) = words.get(words_before_names..)
            && !last.ends_with(',')
        {
            return others.iter().all(|name| name.ends_with(',')).then_some(length);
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
    use super::{ANY_NAMES, ANY_WORD, RETIRED_SENTENCES, blanked};

    #[test]
    fn a_retired_sentence_is_blanked_but_no_line_of_a_failure_beside_it() {
        for sentence in RETIRED_SENTENCES.iter().flat_map(|sentence| sentence.wordings(1)) {
            let sentence = sentence.replace(ANY_WORD, "1").replace(ANY_NAMES, "bob, carol");
            for failure in ["failed on server 1", "listUsers failed on server 1(hsm)", "listUsers failed"] {
                let rest =
                    blanked(&format!("{failure}\n{sentence}\n{failure}\n"), "", &[], &[], 1).into_owned();
                assert_eq!(rest, format!("{failure}\n\n{failure}\n"), "{sentence}");
            }
        }
    }

    #[test]
    fn wrapped_names_are_blanked_up_to_the_last() {
        let expected = "On servers 0,1, the key is\nshared with bob,\ncarol, dave,\nerin\nfailed\n";
        assert_eq!(blanked(expected, "", &[], &[], 1), "\n\n\n\nfailed\n");
    }

    #[test]
    fn output_is_not_taken_for_names() {
        for names in ["", "bob ", "bob,\n"] {
            let expected = format!("On server 0, the key is shared with {names}shareKey failed\n");
            assert_eq!(blanked(&expected, "", &[], &[], 1), expected);
        }
    }
}
