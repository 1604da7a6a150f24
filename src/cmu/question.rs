//! Questions with few answers, and who gives one: an option beforehand, a person, or the next line of a script.

use super::{COMMANDS, Tally};
use crate::console::{Console, Input};
use client::cluster::Choice;

/// A question with few answers, each of which means a `T`.
pub(super) struct Question<T: 'static> {
    text: &'static str,
    answers: &'static [Answer<T>],
    /// The answer for a script that has none.
    safe: Answer<T>,
    /// Printed for anything else.
    complaint: &'static str,
}

/// An answer: its letter is enough.
#[derive(Clone, Copy)]
struct Answer<T> {
    letter: &'static str,
    word: &'static str,
    means: T,
}

/// Why a question has no answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Unanswered {
    /// The next line of the script is a command.
    NotExpected,
    /// Ctrl-C, or a line that is not text.
    Interrupted,
    /// The end of input.
    Ended,
}

/// The source of an answer, for `--output json`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum By {
    /// A person or a line of a script.
    Input,
    /// An option of the program.
    Option,
    /// Nobody, so the safe answer was taken.
    Nobody,
}

/// Whether to go on with a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Confirmed {
    Yes,
    No,
}

pub(super) const CONTINUE: Question<Confirmed> = Question {
    text: "Do you want to continue(y/n)?",
    answers: &[YES, NO],
    safe: NO,
    complaint: "Invalid option, please type 'y' or 'n'\n\n",
};

pub(super) const RETRY_IGNORE_ABORT: Question<Choice> = Question {
    text: "Retry/Ignore/Abort?(R/I/A):",
    answers: &[RETRY, IGNORE, ABORT],
    safe: ABORT,
    complaint: "Invalid option, please type 'R', 'I' or 'A'\n\n",
};

pub(super) const RETRY_ROLL_BACK_IGNORE: Question<Choice> = Question {
    text: "Retry/rollBack/Ignore?(R/B/I):",
    // A rollback and an abort are the same here, and every other prompt takes `A`.
    answers: &[RETRY, ROLL_BACK, IGNORE, ABORT],
    safe: ROLL_BACK,
    complaint: "Invalid option, please type 'R', 'B' or 'I'\n\n",
};

const YES: Answer<Confirmed> = Answer { letter: "y", word: "yes", means: Confirmed::Yes };
const NO: Answer<Confirmed> = Answer { letter: "n", word: "no", means: Confirmed::No };
const RETRY: Answer<Choice> = Answer { letter: "R", word: "retry", means: Choice::Retry };
const IGNORE: Answer<Choice> = Answer { letter: "I", word: "ignore", means: Choice::LeaveOut };
const ABORT: Answer<Choice> = Answer { letter: "A", word: "abort", means: Choice::Stop };
const ROLL_BACK: Answer<Choice> = Answer { letter: "B", word: "rollback", means: Choice::Stop };

impl<T: Copy + PartialEq> Question<T> {
    /// Asks until there is an answer.
    pub(super) fn ask(&self, console: &mut dyn Console, tally: &mut Tally) -> Result<T, Unanswered> {
        loop {
            match console.choose(self.text, &|line| self.read(line).is_some()) {
                None => {
                    // As if the script had the answer: its output can be played again.
                    console.print(&format!("{}\n", self.safe.letter));
                    tally.asked(self.text, self.safe.letter, By::Nobody);
                    return Err(Unanswered::NotExpected);
                }
                Some(Input::Given(line)) => match self.read(&line) {
                    Some(answer) => {
                        tally.asked(self.text, answer.letter, By::Input);
                        return Ok(answer.means);
                    }
                    None => console.print(self.complaint),
                },
                Some(Input::Interrupted) => return Err(self.dropped(tally, Unanswered::Interrupted)),
                Some(Input::Ended) => return Err(self.dropped(tally, Unanswered::Ended)),
            }
        }
    }

    /// Prints the question with an answer that was given beforehand, as when an operator gives it.
    pub(super) fn settle(&self, means: T, console: &mut dyn Console, tally: &mut Tally) -> T {
        let answer = self.answers.iter().find(|answer| answer.means == means).unwrap_or(&self.safe);
        console.print(&format!("{}{}\n", self.text, answer.letter));
        tally.asked(self.text, answer.letter, By::Option);
        answer.means
    }

    /// Returns the letter of the answer that changes nothing.
    pub(super) fn safe_letter(&self) -> &'static str {
        self.safe.letter
    }

    fn dropped(&self, tally: &mut Tally, why: Unanswered) -> Unanswered {
        tally.asked(self.text, self.safe.letter, By::Nobody);
        why
    }

    fn read(&self, line: &str) -> Option<&Answer<T>> {
        let is = |text: &str| line.trim().eq_ignore_ascii_case(text);
        self.answers.iter().find(|answer| is(answer.letter) || is(answer.word))
    }
}

/// Whether a line answers one of the questions, and is no command.
#[must_use]
pub fn is_answer(line: &str) -> bool {
    let answers = CONTINUE.read(line).is_some()
        || RETRY_IGNORE_ABORT.read(line).is_some()
        || RETRY_ROLL_BACK_IGNORE.read(line).is_some();
    answers && COMMANDS.find(line.trim()).is_err()
}

#[cfg(test)]
mod tests {
    use super::{CONTINUE, Choice, Confirmed, RETRY_IGNORE_ABORT, RETRY_ROLL_BACK_IGNORE, is_answer};

    #[test]
    fn letters_and_words_are_answers() {
        let confirmed = |line| CONTINUE.read(line).map(|answer| answer.means);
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
        assert_eq!(RETRY_IGNORE_ABORT.read("b").map(|answer| answer.means), None);
        assert_eq!(RETRY_ROLL_BACK_IGNORE.read("rollBack").map(|answer| answer.means), Some(Choice::Stop));
    }

    #[test]
    fn a_command_is_not_taken_for_an_answer() {
        assert!(["y", "no", "R", "I", "A", "B", "abort"].into_iter().all(is_answer));
        // `i` is short for info.
        assert!(!["i", "", "listUsers", "q"].into_iter().any(is_answer));
    }
}
