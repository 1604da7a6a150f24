//! Matches a line that a Markdown page *shows* with a line that this run has *printed*.
//!
//! The page may come from a cluster at AWS, whose output says the same as ours, but differs in details. These
//! *variations* are the HSMs' addresses, the node numbers, the type of user 1, and the values that differ in every run.

use super::addresses::readdressed;
use super::random::Unrepeatable;
use crate::transcript::compare::align::Fit;
use crate::transcript::compare::part::{Part, words};
use crate::transcript::compare::pattern::{Bindings, required_words};
use crate::transcript::compare::word_set::WordSet;

const NODE: &str = "Node id ";

/// The two spellings of user 1's type, in a list of users and in the output of `info`. Each pair has the current
/// spelling first, and then that of early HSMs.
const FIRST_OFFICER: [(&str, &str); 2] = [(" 1 CO ", " 1 PCO "), ("'admin(CO)'", "'admin(PCO)'")];

/// The variations that apply to one piece of output.
pub(crate) struct Variations<'a> {
    /// The names and addresses of the HSMs, for which any others may stand.
    hsms: &'a [String],
    /// Whether every `Node id` line, shown or printed, reports success. Only the count of these lines then matters, and
    /// not their numbers.
    ignores_node_numbers: bool,
    unrepeatable: &'a Unrepeatable,
}

impl<'a> Variations<'a> {
    pub(crate) fn new(
        hsms: &'a [String],
        unrepeatable: &'a Unrepeatable,
        expected: &str,
        printed: &str,
    ) -> Self {
        let mut nodes =
            expected.lines().chain(printed.lines()).filter(|line| line.trim_start().starts_with(NODE));
        Self {
            hsms,
            unrepeatable,
            ignores_node_numbers: nodes.all(|line| line.trim_end().ends_with("SUCCESS")),
        }
    }

    /// Returns how well the printed line matches the shown line, or `None` if it does not match. After a match, each
    /// `[=name]` in the shown line has a value in `bindings`.
    pub(crate) fn fit(&self, shown: &Part<'_>, printed: &Part<'_>, bindings: &mut Bindings) -> Option<Fit> {
        if shown.key != printed.key && self.count_missing_words(shown, printed) > 0 {
            return None;
        }
        self.fit_text(shown, printed, bindings)
    }

    /// Matches as [`fit`](Self::fit) does, but without the shortcut that rules out most lines by their sets of words.
    fn fit_text(&self, shown: &Part<'_>, printed: &Part<'_>, bindings: &mut Bindings) -> Option<Fit> {
        if shown.matches(printed, bindings) {
            return Some(Fit::Exact);
        }
        let varied = self.varied(&printed.key, &shown.key);
        let is_match = bindings.attempt(|bindings| {
            let with_shown_values =
                self.unrepeatable.as_shown(varied.as_deref().unwrap_or(&printed.key), &shown.key, bindings);
            with_shown_values
                .or(varied)
                .is_some_and(|line| line == shown.key || bindings.matches(&shown.key, &line))
        });
        is_match.then_some(Fit::Loose)
    }

    /// Returns whether two lines have equally many words, and differ in at most one of them.
    pub(crate) fn is_near(&self, shown: &Part<'_>, printed: &Part<'_>) -> bool {
        if self.count_missing_words(shown, printed) > 1 {
            return false;
        }
        let varied = self.varied(&printed.key, &shown.key);
        let shown: Vec<&str> = shown.key.split(' ').collect();
        let printed: Vec<&str> = varied.as_deref().unwrap_or(&printed.key).split(' ').collect();
        let differs = |(shown, printed): &(&&str, &&str)| {
            shown != printed && !Bindings::default().matches(shown, printed)
        };
        // Each word is matched with empty bindings. So two lines that differ only in the value of a `[=name]` have no
        // differing word here, and count as near, too.
        shown.len() == printed.len() && shown.iter().zip(&printed).filter(differs).count() <= 1
    }

    /// Returns a lower bound for the number of shown words that no variation of the printed line has. This has to be
    /// cheap, because each shown line may be tried against each printed line.
    fn count_missing_words(&self, shown: &Part<'_>, printed: &Part<'_>) -> u32 {
        let available = printed.word_set.get_or_init(|| {
            if self.may_vary(&printed.key) {
                return WordSet::ALL;
            }
            WordSet::of(printed.key.split_whitespace().chain(printed.text.split_whitespace()))
        });
        shown.word_set.get_or_init(|| required_words(&shown.key)).count_missing_in(*available)
    }

    /// Returns whether any variation could apply to a printed line. A new variation needs its condition here, too.
    fn may_vary(&self, printed: &str) -> bool {
        FIRST_OFFICER.iter().any(|(current, _)| format!(" {printed}").contains(current))
            || printed.starts_with(NODE)
            || self.hsms.iter().any(|hsm| printed.contains(hsm.as_str()))
            || self.unrepeatable.may_be_in(printed)
    }

    /// Returns the words of the printed line, with the shown line's type of user 1, node number and addresses. Returns
    /// `None` if none of these variations applies.
    fn varied(&self, printed: &str, shown: &str) -> Option<String> {
        // The leading blank lets a pattern such as ` 1 CO ` match at the beginning of the line.
        let mut line = format!(" {printed}");
        for (current, early) in FIRST_OFFICER {
            if line.contains(current) && format!(" {shown}").contains(early) {
                line = line.replacen(current, early, 1);
            }
        }
        if self.ignores_node_numbers
            && let Some((_, rest)) = printed.strip_prefix(NODE).and_then(|it| it.split_once(' '))
            && let Some((number, _)) = shown.strip_prefix(NODE).and_then(|it| it.split_once(' '))
            && number.parse::<u32>().is_ok()
        {
            return Some(format!("{NODE}{number} {rest}"));
        }
        if self.hsms.iter().any(|hsm| printed.contains(hsm.as_str())) {
            line = readdressed(&line, shown, self.hsms).unwrap_or(line);
        }
        (line.trim_start() != printed).then(|| words(&line))
    }
}

#[cfg(test)]
mod tests {
    use super::{Bindings, Unrepeatable, Variations};
    use crate::transcript::compare::part::{Strictness, printed_parts};

    /// Pieces of a shown line, each with a printed one that it may stand for.
    const PIECES: [(&str, &str); 15] = [
        ("", ""),
        ("key", "key"),
        (" ", "\t"),
        (" user ", "  user "),
        ("[..]", "any text"),
        ("[=a b c]", "7"),
        ("[\\]", ""),
        ("[\\]", "[\\]"),
        ("[ x ]", "[ x ]"),
        (" 1 PCO ", " 1 CO "),
        ("Node id 3 SUCCESS", "Node id 0 SUCCESS"),
        ("Node id 27 SUCCESS", "Node id 1 SUCCESS"),
        (" 0(my own hsm)", " 0(127.0.1.1)"),
        ("Firmware Major : 2", "Firmware Major : 1"),
        ("[..] Major : 1", "Firmware Major : 1"),
    ];

    #[test]
    fn the_word_sets_rule_out_no_line_that_fits() {
        let hsms = ["127.0.1.1".to_owned()];
        let unrepeatable = Unrepeatable::default();
        let pairs = PIECES.into_iter().flat_map(|a| PIECES.map(|b| (a, b)));
        for pieces in pairs.flat_map(|(a, b)| PIECES.map(|c| [a, b, c])) {
            let (shown, printed): (String, String) = pieces.into_iter().unzip();
            let variations = Variations::new(&hsms, &unrepeatable, &shown, &printed);
            let [shown, printed] = [&shown, &printed].map(|line| printed_parts(line, Strictness::AsSaved));
            for (shown, printed) in shown.iter().zip(&printed) {
                let by_text = variations.fit_text(shown, printed, &mut Bindings::default());
                assert!(variations.fit(shown, printed, &mut Bindings::default()) == by_text, "{pieces:?}");
            }
        }
    }
}
