//! Counts the copies that `syncHSM` has made so far, for the status line.

use std::cell::Cell;
use std::time::Duration;

/// The number of completed copies out of a known total.
pub(in crate::tools::cmu) struct TransferProgress {
    done: Cell<usize>,
    total: usize,
}

impl TransferProgress {
    pub(in crate::tools::cmu) fn new(total: usize) -> Self {
        Self { done: Cell::new(0), total }
    }

    pub(super) fn add(&self, count: usize) {
        self.done.set(self.done.get().saturating_add(count));
    }

    /// Formats the progress as, for example, `1200 of 16666 copies, 8000 a second, 2 s left`.
    pub(in crate::tools::cmu) fn text(&self, elapsed: Duration) -> String {
        let done = self.done.get();
        let total = self.total;
        let millis = usize::try_from(elapsed.as_millis()).unwrap_or(usize::MAX).max(1);
        let per_second = done.saturating_mul(1000).checked_div(millis).unwrap_or(0);
        let seconds_left = total.saturating_sub(done).checked_div(per_second);
        let estimate = seconds_left.map(|seconds| format!(", {per_second} a second, {seconds} s left"));
        format!("{done} of {total} copies{}", estimate.unwrap_or_default())
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::TransferProgress;

    #[test]
    fn the_time_left_follows_from_the_rate() {
        let progress = TransferProgress::new(1000);
        assert_eq!(progress.text(Duration::ZERO), "0 of 1000 copies");
        progress.add(200);
        assert_eq!(progress.text(Duration::from_secs(2)), "200 of 1000 copies, 100 a second, 8 s left");
    }
}
