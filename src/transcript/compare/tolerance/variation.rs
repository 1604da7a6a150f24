//! The details in which the output at AWS may differ from ours, although it says the same.

use super::addresses::readdressed;
use super::random::Unrepeatable;
use crate::transcript::compare::align::Fit;
use crate::transcript::compare::part::{Part, words};
use crate::transcript::compare::pattern::Bindings;

const NODE: &str = "Node id ";

/// How lists and `info` name user 1, today and on early HSMs.
const FIRST_OFFICER: [(&str, &str); 2] = [(" 1 CO ", " 1 PCO "), ("'admin(CO)'", "'admin(PCO)'")];

/// The variations that apply to one piece of output.
pub(crate) struct Variations<'a> {
    /// The names and addresses of the HSMs, for which any others may stand.
    hsms: &'a [String],
    /// Whether all nodes report success, shown and printed, so that only their count matters.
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

    /// Returns whether a printed line is the shown one, and binds the shown one's new names if so.
    pub(crate) fn fit(&self, shown: &Part<'_>, printed: &Part<'_>, bindings: &mut Bindings) -> Option<Fit> {
        if shown.matches(printed, bindings) {
            return Some(Fit::Exact);
        }
        let varied = self.varied(&printed.key, &shown.key);
        let is_match = bindings.attempt(|bindings| {
            let own =
                self.unrepeatable.as_shown(varied.as_deref().unwrap_or(&printed.key), &shown.key, bindings);
            own.or(varied).is_some_and(|line| line == shown.key || bindings.matches(&shown.key, &line))
        });
        is_match.then_some(Fit::Loose)
    }

    /// Returns whether two lines differ in exactly one word.
    pub(crate) fn is_near(&self, shown: &Part<'_>, printed: &Part<'_>) -> bool {
        let varied = self.varied(&printed.key, &shown.key);
        let shown: Vec<&str> = shown.key.split(' ').collect();
        let printed: Vec<&str> = varied.as_deref().unwrap_or(&printed.key).split(' ').collect();
        let differs = |(shown, printed): &(&&str, &&str)| {
            shown != printed && !Bindings::default().matches(shown, printed)
        };
        // With no other word, the lines differ in the value of a name.
        shown.len() == printed.len() && shown.iter().zip(&printed).filter(differs).count() <= 1
    }

    /// Returns the words of a printed line with the details of the shown one, or `None` if it has no such details.
    fn varied(&self, printed: &str, shown: &str) -> Option<String> {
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
