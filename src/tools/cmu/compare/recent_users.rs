//! Caches the servers' users for a few seconds.
//!
//! `syncKey` checks whether a user of its key has the name of a deleted user, and afterwards compares the credentials
//! of the users on both servers. A script may have many `syncKey` lines in a row, and the cache saves fetching the
//! users for each line. Any other command clears the cache. So does a directive, which is a line such as
//! `#! server 1 is down` that instructs a test cluster.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use super::inventory::{Inventory, Name};
use crate::tools::advice::KeyVersion;
use crate::tools::cmu::Session;
use protocol::amendment::InspectKey;
use protocol::compare::PrintUsers;
use protocol::key::KeyHandle;

/// How long a change by another client may go unnoticed.
const MAX_AGE: Duration = Duration::from_secs(5);

/// How long to wait for an HSM's list of users. The list is requested on a separate connection. On the session's own
/// connection, an HSM that hangs would keep the operator waiting for longer, and the timeout would end the login.
pub(in crate::tools::cmu) const LOOK_UP_TIMEOUT: Duration = Duration::from_secs(2);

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
    /// The users who have the name of a deleted user, once the server has been asked for that.
    successors: Option<Vec<Name>>,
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

/// Returns a key's owner and the users with whom it is shared, or none if the server does not show them.
pub(in crate::tools::cmu) fn users_of_key(
    session: &mut Session<'_>,
    number: usize,
    handle: KeyHandle,
) -> Vec<Name> {
    inspect_key(session, number, handle)
        .map_or_default(|key| [key.owner].into_iter().chain(key.sharees).collect())
}

/// A key as one server has it.
pub(super) struct InspectedKey {
    pub(super) owner: Name,
    pub(super) sharees: Vec<Name>,
    pub(super) version: KeyVersion,
}

/// Returns a key with the names of its users, or `None` if the server does not show it.
pub(super) fn inspect_key(
    session: &mut Session<'_>,
    number: usize,
    handle: KeyHandle,
) -> Option<InspectedKey> {
    let users = users_of_each(session, &[number]).remove(&number)?;
    let version = session.reply_without_fault_count(number, InspectKey { handle })?.into_parts();
    let (key, _) = &version;
    let sharees = key.shared_with.iter().filter_map(|id| users.name(*id)).cloned().collect();
    Some(InspectedKey { owner: users.name(key.owner)?.clone(), sharees, version })
}

/// Returns a server's users, and those among them who have the name of a deleted user. If the cache lacks the latter,
/// `find` selects them from all names.
pub(super) fn successors_on(
    session: &mut Session<'_>,
    number: usize,
    find: impl FnOnce(&mut Session<'_>, &[Name]) -> Vec<Name>,
) -> Option<(Rc<Inventory>, Vec<Name>)> {
    let users = users_of_each(session, &[number]).remove(&number)?;
    let known = session.recent_users.by_server.get(&number)?.successors.clone();
    let names = known.unwrap_or_else(|| find(session, &Vec::from_iter(users.users.keys().cloned())));
    session.recent_users.by_server.get_mut(&number)?.successors = Some(names.clone());
    Some((users, names))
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
            let fetched = Fetched { users, successors: None, requested_at, directives };
            session.recent_users.by_server.insert(number, fetched);
        }
    }

    let known = session.recent_users.by_server.iter().filter(|(number, _)| servers.contains(number));
    known.map(|(number, fetched)| (*number, Rc::clone(&fetched.users))).collect()
}
