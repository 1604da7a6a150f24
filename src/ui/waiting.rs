//! Blocks on a future while reporting progress.

use std::future::{Future, poll_fn};
use std::pin::{Pin, pin};
use std::time::Duration;

use tokio::runtime::Runtime;
use tokio::task::yield_now;
use tokio::time::{Instant, MissedTickBehavior, interval_at};

/// Runs `work` to completion, and calls `report` periodically with the elapsed time.
pub(crate) fn watched<T>(
    runtime: &Runtime,
    work: impl Future<Output = T>,
    mut report: impl FnMut(Duration),
) -> T {
    let mut work = pin!(work);
    let mut output = None;
    // The loop runs only once, because `wait_until` returns only after `work` has stored its output.
    loop {
        // Erase the future's type, so that the waiting code is compiled once instead of once for each command.
        let finished =
            pin!(poll_fn(|context| work.as_mut().poll(context).map(|result| output = Some(result))));
        runtime.block_on(wait_until(finished, &mut report));
        if let Some(output) = output {
            return output;
        }
    }
}

/// Waits for `finished`: first by polling for `SPIN_TIME`, and then by sleeping between reports.
async fn wait_until(mut finished: Pin<&mut dyn Future<Output = ()>>, report: &mut dyn FnMut(Duration)) {
    let start = Instant::now();
    while start.elapsed() < SPIN_TIME {
        tokio::select! {
            biased;
            () = &mut finished => return,
            () = yield_now() => {}
        }
    }
    let mut ticks = interval_at(start + REPORT_INTERVAL, REPORT_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        tokio::select! {
            biased;
            () = &mut finished => return,
            _ = ticks.tick() => report(start.elapsed()),
        }
    }
}

/// How long to poll before sleeping. A local HSM responds within this time, which is about the cost of a sleep and a
/// wake-up.
const SPIN_TIME: Duration = Duration::from_micros(100);

/// The interval between reports. A caller may check the keyboard in its report, so the interval is short enough that a
/// key press seems to take effect at once.
const REPORT_INTERVAL: Duration = Duration::from_millis(100);
