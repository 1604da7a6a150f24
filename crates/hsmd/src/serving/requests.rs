//! Counts an HSM's requests by operation and outcome, for monitoring.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};

use protocol::Request;
use protocol::message::Response;

/// Counts the requests served since the process started. The counters are atomic, so counting takes no lock.
pub struct Requests(BTreeMap<&'static str, Outcomes>);

/// The counters for one operation.
#[derive(Default)]
struct Outcomes {
    ok: AtomicU64,
    refused: AtomicU64,
    dry_run: AtomicU64,
}

/// The number of requests for one operation with one outcome.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "the names are self-explanatory")]
pub struct Count {
    /// The operation, as [`Request::name`] returns it.
    pub operation: &'static str,
    /// The outcome: `ok`, `refused`, or `rehearsed` for a successful dry run, in which the HSM only checks that it
    /// could make a change.
    pub outcome: &'static str,
    pub times: u64,
}

impl Default for Requests {
    /// Returns counters at zero for all operations.
    fn default() -> Self {
        Self(Request::NAMES.iter().map(|name| (*name, Outcomes::default())).collect())
    }
}

impl Requests {
    /// Counts a request under its operation's name and its outcome.
    pub fn count(&self, operation: &str, response: &Response) {
        let Some(outcomes) = self.0.get(operation) else { return };
        let counter = match response {
            Ok(Some(_)) => &outcomes.ok,
            Ok(None) => &outcomes.dry_run,
            Err(_) => &outcomes.refused,
        };
        counter.fetch_add(1, Ordering::Relaxed);
    }

    /// Returns every combination of operation and outcome, even at zero. If a counter first appeared with the value 1,
    /// monitoring would not see that as an increase.
    #[must_use]
    pub fn counts(&self) -> Vec<Count> {
        let counts_of = |(operation, outcomes): (&&'static str, &Outcomes)| {
            let Outcomes { ok, refused, dry_run } = outcomes;
            [("ok", ok), ("refused", refused), ("rehearsed", dry_run)].map(|(outcome, counter)| Count {
                operation,
                outcome,
                times: counter.load(Ordering::Relaxed),
            })
        };
        self.0.iter().flat_map(counts_of).collect()
    }
}
