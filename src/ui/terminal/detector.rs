//! Distinguishes a person from a program that drives the terminal, before any editing key is pressed.
//!
//! Both of these conditions must hold, because a program can meet either one:
//!
//! * The console runs as a job of a shell. expect and pexpect start their child as the leader of a new session, so they
//!   are never mistaken for a person, however they type.
//! * A line was typed by hand: it began some time after its prompt, and its characters arrived one at a time and
//!   unevenly. This excludes programs that type into a shell, often on another machine. They respond to a prompt at
//!   once, even if they then type slowly (`send -s`) or like a person (`send -h`).
//!
//! [`Terminal`](super::Terminal) then confirms the guess with a status query, which only a real terminal answers.

use std::time::{Duration, Instant};

use nix::unistd::{getpgrp, getsid};

/// Guesses from the timing of keystrokes whether a person is typing.
pub(super) struct HumanDetector {
    guess: Guess,
    /// The time at which the prompt was shown.
    prompted_at: Instant,
    /// The arrival time of each character of the line.
    key_times: Vec<Instant>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Guess {
    /// No line has been conclusive so far.
    Undecided,
    /// A program. Later lines do not change this guess, because their timing would make a script work only sometimes.
    Program,
    /// A person, unless the terminal fails to reply to the status query.
    Person,
}

impl HumanDetector {
    pub(super) fn new() -> Self {
        let guess = if is_job_of_a_shell() { Guess::Undecided } else { Guess::Program };
        Self { guess, prompted_at: Instant::now(), key_times: Vec::new() }
    }

    /// Records that a prompt has been shown.
    pub(super) fn prompt_shown(&mut self) {
        self.prompted_at = Instant::now();
        self.key_times.clear();
    }

    /// Records the arrival of a character.
    pub(super) fn key_pressed(&mut self) {
        if self.guess == Guess::Undecided {
            self.key_times.push(Instant::now());
        }
    }

    /// Evaluates the line that was typed since the last prompt, and returns whether it reveals a person. The result is
    /// `true` at most once in a session.
    pub(super) fn detects_person(&mut self) -> bool {
        if self.guess != Guess::Undecided {
            return false;
        }
        let previous_times = [self.prompted_at].into_iter().chain(self.key_times.iter().copied());
        let gaps: Vec<Duration> = previous_times
            .zip(&self.key_times)
            .map(|(previous, time)| time.duration_since(previous))
            .collect();
        self.guess = classify_by_delays(&gaps);
        self.guess == Guess::Person
    }
}

/// Returns whether a shell with job control started this process. Such a shell gives each job its own process group.
pub(crate) fn is_job_of_a_shell() -> bool {
    // Inside a container, a process group or session that began outside it has the ID 0. rustix cannot represent that
    // ID, so these calls come from nix.
    getsid(None).is_ok_and(|session| session != getpgrp())
}

/// Classifies a line by the delay before each of its characters. The first delay is the time since the prompt.
fn classify_by_delays(gaps: &[Duration]) -> Guess {
    let Some((reaction, key_gaps)) = gaps.split_first() else { return Guess::Undecided };
    if *reaction < MIN_REACTION_TIME {
        return Guess::Program;
    }
    let mut key_gaps = key_gaps.to_vec();
    key_gaps.sort_unstable();
    let (Some(shortest), Some(longest)) = (key_gaps.first(), key_gaps.last()) else {
        return Guess::Undecided;
    };
    let median = key_gaps.get(key_gaps.len() / 2);
    let is_slow = median.is_some_and(|median| *median >= MIN_KEY_GAP);
    let is_uneven = *longest >= shortest.saturating_mul(2);
    let is_by_hand = key_gaps.len() >= MIN_GAPS && is_slow && is_uneven;
    if is_by_hand { Guess::Person } else { Guess::Undecided }
}

/// The minimum time that a person needs to read a prompt and start typing. Programs are faster, even pexpect, which
/// waits 50 ms before it sends.
const MIN_REACTION_TIME: Duration = Duration::from_millis(300);

/// The minimum median gap between a person's keystrokes. Pasted input has no gaps.
const MIN_KEY_GAP: Duration = Duration::from_millis(30);

/// The minimum number of gaps needed to judge whether they are uneven.
const MIN_GAPS: usize = 3;

#[cfg(test)]
mod tests {
    use super::{Duration, Guess, classify_by_delays};

    fn guess_millis(gaps: &[u64]) -> Guess {
        classify_by_delays(&gaps.iter().map(|gap| Duration::from_millis(*gap)).collect::<Vec<_>>())
    }

    #[test]
    fn uneven_typing_after_a_delay_indicates_a_person() {
        assert_eq!(guess_millis(&[900, 110, 95, 180, 260, 120, 90, 140, 105]), Guess::Person);
        // Fast typing, with two keys hit at once.
        assert_eq!(guess_millis(&[400, 60, 0, 70, 95, 50, 45]), Guess::Person);
    }

    #[test]
    fn an_immediate_response_indicates_a_program() {
        for gaps in [&[0, 0, 0, 0, 0][..], &[51, 0, 0, 0], &[2, 110, 95, 180, 260, 120], &[120]] {
            assert_eq!(guess_millis(gaps), Guess::Program, "{gaps:?}");
        }
    }

    /// Covers programs that send a line after a delay, such as `sleep 1`.
    #[test]
    fn pasted_even_and_short_lines_are_inconclusive() {
        for gaps in [
            &[][..],
            &[1000],
            &[1000, 0, 0, 0, 0, 0],
            &[1000, 100, 101, 100, 104, 100],
            &[1000, 0, 0, 0, 0, 1000, 0, 0, 0],
            &[1000, 80, 200],
        ] {
            assert_eq!(guess_millis(gaps), Guess::Undecided, "{gaps:?}");
        }
    }
}
