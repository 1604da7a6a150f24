//! Caches the servers' users for a few seconds.
//!
//! After `syncKey` has copied a key, it compares the credentials of the users on both servers, in order to warn of
//! differences. A script may have many `syncKey` lines in a row, and the cache saves fetching the users for
//! each line. Any other command clears the cache. So does a directive, which is a line such as `#! server 1 is down`
//! that instructs a test cluster.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use super::inventory::Inventory;
use crate::tools::cmu::Session;
use protocol::compare::PrintUsers;

/// How long a change by another client may go unnoticed.
const MAX_AGE: Duration = Duration::from_secs(5);

/// The users that a session has fetched lately.
#[derive(Default)]
pub(crate) struct RecentUsers {
    /// The number of directives that have run, which the test cluster counts. A directive can change HSMs without the
    /// session's knowledge.
    pub(crate) directives: Arc<AtomicU64>,
    by_server: BTreeMap<usize, Fetched>,
}

struct Fetched {
    users: Rc<Inventory>,
    requested_at: Instant,
    /// The number of directives that had run when the users were requested.
    directives: u64,
}

impl RecentUsers {
    pub(in crate::tools::cmu) fn forget(&mut self) {
        self.by_server.clear();
    }
}

/// Returns the users of two servers, or `None` if either server does not respond.
pub(super) fn users_of_both(session: &mut Session<'_>, servers: [usize; 2]) -> Option<[Rc<Inventory>; 2]> {
    let mut users = users_of_each(session, &servers);
    let [first, second] = servers.map(|number| users.remove(&number));
    Some([first?, second?])
}

/// Returns the users of each of these servers that responds, by the server's number. Users that are not in the
/// cache are requested from their servers concurrently.
pub(in crate::tools::cmu) fn users_of_each(
    session: &mut Session<'_>,
    servers: &[usize],
) -> BTreeMap<usize, Rc<Inventory>> {
    let requested_at = Instant::now();
    let recent = &mut session.recent_users;
    let directives = recent.directives.load(Ordering::Relaxed);
    recent
        .by_server
        .retain(|_, known| known.directives == directives && known.requested_at.elapsed() < MAX_AGE);

    let unknown: Vec<usize> =
        servers.iter().copied().filter(|number| !recent.by_server.contains_key(number)).collect();
    if !unknown.is_empty() {
        for (number, users) in session.replies_without_fault_count(&unknown, PrintUsers) {
            let users = Rc::new(Inventory::new(number, users));
            session.recent_users.by_server.insert(number, Fetched { users, requested_at, directives });
        }
    }

    let known = session.recent_users.by_server.iter().filter(|(number, _)| servers.contains(number));
    known.map(|(number, fetched)| (*number, Rc::clone(&fetched.users))).collect()
}
