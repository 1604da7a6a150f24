//! The users of the servers, kept for a few seconds, so that a run of `syncKey` lines does not fetch them for each key.
//!
//! Any other command or directive makes the next `syncKey` fetch them again. While the credentials of any CU differ,
//! each line also takes a third round trip, which finds the key's users.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use super::inventory::Inventory;
use crate::cmu::Session;
use protocol::compare::PrintUsers;

/// How long a change by another client may go unnoticed.
const MAX_AGE: Duration = Duration::from_secs(5);

/// The users that a session has fetched lately.
#[derive(Default)]
pub(crate) struct RecentUsers {
    /// The number of directives that have run. They change HSMs without the session's knowledge.
    pub(crate) directives: Arc<AtomicU64>,
    by_server: BTreeMap<usize, Fetched>,
}

struct Fetched {
    users: Rc<Inventory>,
    requested_at: Instant,
    directives: u64,
}

impl RecentUsers {
    pub(in crate::cmu) fn forget(&mut self) {
        self.by_server.clear();
    }
}

/// Returns the users of two servers, or `None` if either server does not respond.
pub(super) fn users_of_both(session: &mut Session<'_>, servers: [usize; 2]) -> Option<[Rc<Inventory>; 2]> {
    let mut users = users_of_each(session, &servers);
    let [first, second] = servers.map(|number| users.remove(&number));
    Some([first?, second?])
}

/// Returns the users of each of these servers that responds, by the server's number. The servers whose users have not been
/// fetched lately get their requests concurrently.
pub(in crate::cmu) fn users_of_each(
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
        let responses = session.uncounted(async |cluster| cluster.read(&unknown, PrintUsers).await);
        for (number, response) in unknown.into_iter().zip(responses.unwrap_or_default()) {
            let Ok(users) = response else { continue };
            let users = Rc::new(Inventory::new(number, users));
            session.recent_users.by_server.insert(number, Fetched { users, requested_at, directives });
        }
    }

    let known = session.recent_users.by_server.iter().filter(|(number, _)| servers.contains(number));
    known.map(|(number, fetched)| (*number, Rc::clone(&fetched.users))).collect()
}
