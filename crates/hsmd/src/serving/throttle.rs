//! Rate limiting for log lines that any client can cause.

use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// A rate limiter that allows a few log lines a minute.
#[derive(Default)]
pub struct Throttle(Mutex<State>);

#[derive(Default)]
struct State {
    /// The start of the current period.
    period_start: Option<Instant>,
    /// The number of lines logged in the current period.
    lines: u32,
    /// The number of lines suppressed since the last logged line, in whatever period.
    suppressed: u64,
}

/// The number of lines that were suppressed between the last logged line and the line that may now be logged.
#[derive(Clone, Copy)]
pub(super) struct Suppressed(u64);

const PERIOD: Duration = Duration::from_secs(60);

/// The maximum number of lines in a period.
const MAX_LINES: u32 = 10;

impl Throttle {
    /// Asks for permission to log one line. Returns `None` if the caller must suppress the line.
    pub(super) fn take(&self) -> Option<Suppressed> {
        self.take_at(Instant::now())
    }

    fn take_at(&self, now: Instant) -> Option<Suppressed> {
        let mut state = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if state.period_start.is_none_or(|period_start| now.saturating_duration_since(period_start) >= PERIOD)
        {
            state.period_start = Some(now);
            state.lines = 0;
        }
        if state.lines >= MAX_LINES {
            state.suppressed = state.suppressed.saturating_add(1);
            return None;
        }
        state.lines = state.lines.saturating_add(1);
        Some(Suppressed(std::mem::take(&mut state.suppressed)))
    }
}

impl Suppressed {
    /// Returns the count, or `None` for zero, so that the log line omits the field.
    pub(super) fn get(self) -> Option<u64> {
        (self.0 > 0).then_some(self.0)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use super::{MAX_LINES, PERIOD, Throttle};

    #[test]
    fn suppressed_lines_are_reported_in_the_next_period() {
        let throttle = Throttle::default();
        let start = Instant::now();
        let logged = (0..1000).filter(|_| throttle.take_at(start).is_some()).count();
        assert_eq!(logged, MAX_LINES as usize);
        assert_eq!(throttle.take_at(start + PERIOD).unwrap().get(), Some(990));
        assert_eq!(throttle.take_at(start + PERIOD).unwrap().get(), None);
    }
}
