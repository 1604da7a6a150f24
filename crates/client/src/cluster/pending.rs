//! The servers that a command is waiting for, so that a progress indicator can name them.

use std::collections::BTreeMap;
use std::future::Future;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use super::Dial;

/// The servers that have been sent a request and have not responded yet, by number. All clones of this value share one
/// list.
#[derive(Clone, Default)]
pub struct PendingServers(Arc<Mutex<BTreeMap<usize, PendingCall>>>);

struct PendingCall {
    dial: Arc<Dial>,
    since: Instant,
}

impl PendingServers {
    /// Returns the names of the pending servers, in the order of their numbers. `name` builds each name from the
    /// server's number and address.
    pub fn names(&self, name: impl Fn(usize, &Dial) -> String) -> Vec<String> {
        self.lock().iter().map(|(number, call)| name(*number, &call.dial)).collect()
    }

    /// Returns the longest wait for any of the servers; zero if there are none.
    #[must_use]
    pub fn waited(&self) -> Duration {
        let waited = self.lock().values().map(|call| call.since.elapsed()).max();
        waited.unwrap_or_default()
    }

    /// Runs `work`, and keeps this server in the list until `work` ends or is cancelled.
    pub(super) async fn track<T>(self, number: usize, dial: Arc<Dial>, work: impl Future<Output = T>) -> T {
        self.lock().insert(number, PendingCall { dial, since: Instant::now() });
        // An interrupt drops this future in the middle of `work`, so only a guard can be relied on to remove the
        // server.
        let _guard = PendingGuard { pending: &self, number };
        work.await
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<usize, PendingCall>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Removes the server from the list when dropped.
struct PendingGuard<'a> {
    pending: &'a PendingServers,
    number: usize,
}

impl Drop for PendingGuard<'_> {
    fn drop(&mut self) {
        self.pending.lock().remove(&self.number);
    }
}
