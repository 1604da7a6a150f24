//! Rate limiting for log lines that any client can cause.

use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// A rate limiter that allows a few log lines a minute.
#[derive(Default)]
pub struct Throttle(Mutex<State>);

#[derive(Default)]
struct State {
    /// The start of the current period.
    began: Option<Instant>,
    lines: u32,
    unsaid: u64,
}

/// The number of lines suppressed before this one.
#[derive(Clone, Copy)]
pub(super) struct Unsaid(u64);

const PERIOD: Duration = Duration::from_secs(60);

/// The maximum number of lines in a period.
const MAX: u32 = 10;

impl Throttle {
    /// Accounts for one line. Returns `None` if it must be suppressed.
    pub(super) fn take(&self) -> Option<Unsaid> {
        self.take_at(Instant::now())
    }

    fn take_at(&self, now: Instant) -> Option<Unsaid> {
        let mut state = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if state.began.is_none_or(|began| now.saturating_duration_since(began) >= PERIOD) {
            state.began = Some(now);
            state.lines = 0;
        }
        if state.lines >= MAX {
            state.unsaid = state.unsaid.saturating_add(1);
            return None;
        }
        state.lines = state.lines.saturating_add(1);
        Some(Unsaid(std::mem::take(&mut state.unsaid)))
    }
}

impl Unsaid {
    /// Returns the count, or `None` for zero, so that the log line omits the field.
    pub(super) fn get(self) -> Option<u64> {
        (self.0 > 0).then_some(self.0)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use super::{MAX, PERIOD, Throttle};

    #[test]
    fn what_was_left_out_is_counted_in_the_next_period() {
        let (throttle, start) = (Throttle::default(), Instant::now());
        let said = (0..1000).filter(|_| throttle.take_at(start).is_some()).count();
        assert_eq!(said, MAX as usize);
        assert_eq!(throttle.take_at(start + PERIOD).unwrap().get(), Some(990));
        assert_eq!(throttle.take_at(start + PERIOD).unwrap().get(), None);
    }
}
