//! Foresees that a command will fail because the file does not answer its prompt. A deleting directive above that prompt
//! would run before the failure could stop it.

use super::Player;
use crate::tools::cmu;
use crate::transcript::compare::failure_words::shows_failure;
use crate::transcript::line::{LineKind, is_confirmation, option_answer};
use crate::transcript::parsed::ParsedLine;
use crate::transcript::stage::Stage;

impl<S: Stage> Player<S> {
    /// Returns whether the prompt below the directive at this index gets no answer, and the file does not show the
    /// failure that must follow.
    pub(super) fn will_fail_unexpectedly_below(&self, directive: usize) -> bool {
        let prompt_line = (directive..self.end).find(|at| !self.kind(*at).is_blank_comment_or_directive());
        let Some(at) = prompt_line.filter(|at| self.kind(*at) == LineKind::Answer) else { return false };
        let Some((prompt, typed)) = self.parsed_lines.get(at).and_then(ParsedLine::answer) else {
            return false;
        };
        if !self.is_no_answer(prompt, typed.trim()) {
            return false;
        }

        let rest = (at + 1..self.end).take_while(|below| !matches!(self.kind(*below), LineKind::Command(_)));
        let is_asked_again = rest.clone().any(|below| self.kind(below) == LineKind::Answer);
        let shown: String = rest.flat_map(|below| [self.line_at(below), "\n"]).collect();
        !is_asked_again && !shows_failure(&shown, "")
    }

    /// Only at a confirmation is it known which text is an answer. There, `^C` declines on purpose, and after an invalid
    /// answer, an option such as `--yes` may still answer.
    fn is_no_answer(&self, prompt: &str, typed: &str) -> bool {
        let is_answered =
            cmu::is_answer(typed) || typed.ends_with("^C") || option_answer(prompt, self.options).is_some();
        typed == "^D" || (is_confirmation(prompt) && !is_answered)
    }
}
