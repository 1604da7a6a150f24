//! Waits that say what they wait for.

use std::io::{self, Write};
use std::panic::Location;
use std::time::{Duration, Instant};
use std::{env, thread};

/// How long a wait is silent.
const NOTICE_AFTER: Duration = Duration::from_secs(10);

/// Generous, so that a loaded machine fails no test.
const DEFAULT_LIMIT: Duration = Duration::from_secs(300);

/// Replaces [`DEFAULT_LIMIT`].
pub(crate) const LIMIT_VARIABLE: &str = "TEST_WAIT_SECONDS";

const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// Returns the time after which a wait fails. Use it for every timeout that a passing test never reaches.
pub fn wait_limit() -> Duration {
    env::var(LIMIT_VARIABLE).map_or(DEFAULT_LIMIT, |seconds| Duration::from_secs(seconds.parse().unwrap()))
}

/// Returns the delay that `TEST_LAG_MS` adds to each poll and to each read of a program's output, to imitate a busy
/// machine.
pub(crate) fn lag() -> Duration {
    Duration::from_millis(env::var("TEST_LAG_MS").map_or(0, |millis| millis.parse().unwrap()))
}

/// Waits until the condition holds. Panics after the timeout of [`poll`].
#[track_caller]
pub fn wait_until(mut condition: impl FnMut() -> bool) {
    assert!(poll(|| condition().then_some(())).is_some(), "timed out waiting for a condition");
}

/// Calls `check` until it returns a value, or the limit of a wait has passed.
#[track_caller]
pub fn poll<T>(check: impl FnMut() -> Option<T>) -> Option<T> {
    wait_for("a condition", check)
}

/// Does what [`poll`] does. If that takes long, it names what is `awaited`, and the line that waits.
#[track_caller]
pub(crate) fn wait_for<T>(awaited: &str, mut check: impl FnMut() -> Option<T>) -> Option<T> {
    let limit = wait_limit();
    let found = poll_for(limit.min(NOTICE_AFTER), &mut check);
    if found.is_some() || limit <= NOTICE_AFTER {
        return found;
    }
    let caller = Location::caller();
    let seconds = limit.as_secs();
    let notice = format!(
        "{caller}: still waiting for {awaited}, for up to {seconds} s ({LIMIT_VARIABLE} sets that)\n"
    );
    // `cargo test` would hold back the output of `eprintln!` until the test has failed.
    io::stderr().write_all(notice.as_bytes()).unwrap();
    poll_for(limit - NOTICE_AFTER, check)
}

/// Calls `check` until it returns a value or the timeout expires.
pub fn poll_for<T>(timeout: Duration, mut check: impl FnMut() -> Option<T>) -> Option<T> {
    let start = Instant::now();
    loop {
        let found = check();
        if found.is_some() || start.elapsed() > timeout {
            return found;
        }
        thread::sleep(POLL_INTERVAL + lag());
    }
}
