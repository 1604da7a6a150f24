//! Multiple-choice prompts. The answer comes from a command-line option, a person, or the next line of a script.

use super::{COMMANDS, Caution, Tally};
use crate::ui::{Console, Input, InputKind, Verbosity};
use client::cluster::Choice;

/// A prompt with a fixed set of answers, each of which maps to a `T`.
pub(super) struct Prompt<T: 'static> {
    text: &'static str,
    answers: &'static [PromptAnswer<T>],
    /// The answer that changes nothing, which applies if a script gives none.
    safe: PromptAnswer<T>,
    /// The message for an invalid answer.
    invalid_message: &'static str,
}

/// An answer, which can be given as its letter or its word.
#[derive(Clone, Copy)]
pub(super) struct PromptAnswer<T> {
    pub(super) letter: &'static str,
    word: &'static str,
    value: T,
}

/// The reason why a prompt got no answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PromptError {
    /// The script does not expect the prompt: its next line is not an answer, and so is left to run as a command.
    NotExpected,
    /// Ctrl-C, or a line that is not valid text.
    Interrupted,
    /// The end of input.
    Ended,
}

/// The source of an answer, for `--output json`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum AnswerSource {
    /// A person or a line of a script.
    Input,
    /// A command-line option.
    Option,
    /// Nobody answered, so the safe answer applied.
    Nobody,
}

/// The answer to a confirmation prompt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Confirmed {
    Yes,
    No,
}

pub(super) const CONTINUE: Prompt<Confirmed> = Prompt {
    text: "Do you want to continue(y/n)?",
    answers: &[YES, NO],
    safe: NO,
    invalid_message: "Invalid option, please type 'y' or 'n'\n\n",
};

pub(super) const RETRY_IGNORE_ABORT: Prompt<Choice> = Prompt {
    text: "Retry/Ignore/Abort?(R/I/A):",
    answers: &[RETRY, IGNORE, ABORT],
    safe: ABORT,
    invalid_message: "Invalid option, please type 'R', 'I' or 'A'\n\n",
};

pub(super) const RETRY_ROLL_BACK_IGNORE: Prompt<Choice> = Prompt {
    text: "Retry/rollBack/Ignore?(R/B/I):",
    // The text does not offer `A`, but the prompt accepts it, because a rollback is the same as an abort here.
    answers: &[RETRY, ROLL_BACK, IGNORE, ABORT],
    safe: ROLL_BACK,
    invalid_message: "Invalid option, please type 'R', 'B' or 'I'\n\n",
};

const YES: PromptAnswer<Confirmed> = PromptAnswer { letter: "y", word: "yes", value: Confirmed::Yes };
const NO: PromptAnswer<Confirmed> = PromptAnswer { letter: "n", word: "no", value: Confirmed::No };
const RETRY: PromptAnswer<Choice> = PromptAnswer { letter: "R", word: "retry", value: Choice::Retry };
pub(super) const IGNORE: PromptAnswer<Choice> =
    PromptAnswer { letter: "I", word: "ignore", value: Choice::LeaveOut };
const ABORT: PromptAnswer<Choice> = PromptAnswer { letter: "A", word: "abort", value: Choice::Stop };
const ROLL_BACK: PromptAnswer<Choice> = PromptAnswer { letter: "B", word: "rollback", value: Choice::Stop };

impl<T: Copy + PartialEq> Prompt<T> {
    /// Repeats the prompt until it gets a valid answer.
    pub(super) fn ask(
        &self,
        caution: Caution,
        console: &mut dyn Console,
        verbosity: Verbosity,
        tally: &mut Tally,
    ) -> Result<T, PromptError> {
        // `--yes` answers a confirmation without reading a line, so a script's own `y` may still be unread. An
        // unread `n` is not skipped: the script has meant to decline, so this prompt gets its safe answer.
        let is_leftover = |line: &str| {
            caution == Caution::Taken
                && CONTINUE.parse(line).is_some_and(|answer| answer.value == Confirmed::Yes)
        };
        loop {
            match console.choose(
                self.text,
                InputKind::Choice {
                    is_answer: &|line| self.parse(line).is_some(),
                    is_leftover: &is_leftover,
                },
            ) {
                None => {
                    // The script's next line is not an answer. Print the safe answer as if the script had given it, so
                    // that the output can be replayed.
                    verbosity.print_unless_quiet(console, &format!("{}\n", self.safe.letter));
                    tally.record_prompt(self.text, self.safe.letter, AnswerSource::Nobody);
                    return Err(PromptError::NotExpected);
                }
                Some(Input::Given(line)) => match self.parse(&line) {
                    Some(answer) => {
                        tally.record_prompt(self.text, answer.letter, AnswerSource::Input);
                        return Ok(answer.value);
                    }
                    None => console.print(self.invalid_message),
                },
                Some(Input::Interrupted) => {
                    return Err(self.record_unanswered(tally, PromptError::Interrupted));
                }
                Some(Input::Ended) => {
                    let is_confirmation = self.text == CONTINUE.text;
                    // If a signal has ended the input, the script is not at fault.
                    if is_confirmation && console.status().signal.is_none() {
                        console.report_failure("to confirm, put y on the next line, or pass --yes");
                    }
                    return Err(self.record_unanswered(tally, PromptError::Ended));
                }
            }
        }
    }

    /// Prints the prompt with an answer that a command-line option has given, as if the operator had typed it.
    pub(super) fn answer_with(
        &self,
        value: T,
        console: &mut dyn Console,
        verbosity: Verbosity,
        tally: &mut Tally,
    ) -> T {
        let answer = self.answers.iter().find(|answer| answer.value == value).unwrap_or(&self.safe);
        verbosity.print_unless_quiet(console, &format!("{}{}\n", self.text, answer.letter));
        tally.record_prompt(self.text, answer.letter, AnswerSource::Option);
        answer.value
    }

    /// Returns the letter of the answer that changes nothing.
    pub(super) fn safe_letter(&self) -> &'static str {
        self.safe.letter
    }

    fn record_unanswered(&self, tally: &mut Tally, error: PromptError) -> PromptError {
        tally.record_prompt(self.text, self.safe.letter, AnswerSource::Nobody);
        error
    }

    fn parse(&self, line: &str) -> Option<&PromptAnswer<T>> {
        let is = |text: &str| line.trim().eq_ignore_ascii_case(text);
        self.answers.iter().find(|answer| is(answer.letter) || is(answer.word))
    }
}

/// Returns whether a line is an answer to one of the prompts, and not also a command.
#[must_use]
pub(crate) fn is_answer(line: &str) -> bool {
    answers_a_prompt(line) && COMMANDS.find(line.trim()).is_err()
}

/// Returns whether a line is an answer to one of the prompts.
pub(crate) fn answers_a_prompt(line: &str) -> bool {
    CONTINUE.parse(line).is_some()
        || RETRY_IGNORE_ABORT.parse(line).is_some()
        || RETRY_ROLL_BACK_IGNORE.parse(line).is_some()
}

#[cfg(test)]
mod tests {
    use super::{CONTINUE, Choice, Confirmed, RETRY_IGNORE_ABORT, RETRY_ROLL_BACK_IGNORE, is_answer};

    #[test]
    fn letters_and_words_are_answers() {
        let confirmed = |line| CONTINUE.parse(line).map(|answer| answer.value);
        for (line, expected) in [
            ("y", Some(Confirmed::Yes)),
            (" Yes ", Some(Confirmed::Yes)),
            ("NO", Some(Confirmed::No)),
            ("n", Some(Confirmed::No)),
            ("", None),
            ("yesterday", None),
            ("y y", None),
        ] {
            assert_eq!(confirmed(line), expected, "{line}");
        }
        assert_eq!(RETRY_IGNORE_ABORT.parse("b").map(|answer| answer.value), None);
        assert_eq!(RETRY_ROLL_BACK_IGNORE.parse("rollBack").map(|answer| answer.value), Some(Choice::Stop));
    }

    #[test]
    fn a_command_is_not_taken_for_an_answer() {
        assert!(["y", "no", "R", "I", "A", "B", "abort"].into_iter().all(is_answer));
        // `i` is short for info.
        assert!(!["i", "", "listUsers", "q"].into_iter().any(is_answer));
    }
}
