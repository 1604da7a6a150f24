//! The servers, users and keys that Tab can complete.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::{Duration, Instant};

use protocol::key::KeyHandle;
use protocol::user::UserRow;

/// The time for which a list of users is reused.
const CACHE_TTL: Duration = Duration::from_secs(3);

/// A handle to the session's completion data, which is shared with the console.
#[derive(Clone, Default)]
pub struct CompletionData(Rc<RefCell<Cache>>);

#[derive(Default)]
struct Cache {
    server_count: usize,
    /// The server that commands go to in server mode. Only its users are then offered, since IDs may differ by server.
    selected_server: Option<usize>,
    /// The latest user list of each server, by its number.
    users: BTreeMap<usize, Vec<UserRow>>,
    source: Option<UserSource>,
    list_keys: Option<Box<dyn Fn() -> KeyLabels>>,
    /// The keys, once they have been listed for the current line.
    keys: KeyLabels,
}

/// A callback that fetches the servers' users, and the time of its last call.
struct UserSource {
    fetch: Box<dyn Fn() -> UserLists>,
    fetched_at: Option<Instant>,
}

/// The users of each server in order, or `None` if it did not respond.
type UserLists = Vec<Option<Vec<UserRow>>>;

/// Keys with their labels.
type KeyLabels = BTreeMap<KeyHandle, String>;

impl CompletionData {
    /// Sets the callback that fetches the servers' users when a user's name or ID is to be completed.
    pub fn fetch_users_with(&self, fetch: impl Fn() -> UserLists + 'static) {
        self.0.borrow_mut().source = Some(UserSource { fetch: Box::new(fetch), fetched_at: None });
    }

    /// Sets the callback that lists the keys when a handle is to be completed.
    pub(crate) fn list_keys_with(&self, list: impl Fn() -> KeyLabels + 'static) {
        self.0.borrow_mut().list_keys = Some(Box::new(list));
    }

    /// Sets the number of servers.
    pub fn servers(&self, count: usize) {
        self.0.borrow_mut().server_count = count;
    }

    pub(crate) fn server_count(&self) -> usize {
        self.0.borrow().server_count
    }

    /// Prepares for a new line. Records the server of server mode, or `None` if commands go to all servers. Drops the
    /// cached keys, which the last command may have changed or made invisible.
    pub(crate) fn start_line(&self, selected_server: Option<usize>) {
        let mut cache = self.0.borrow_mut();
        cache.selected_server = selected_server;
        cache.keys.clear();
    }

    /// Replaces the cached users of a server.
    pub fn users(&self, server: usize, users: Vec<UserRow>) {
        self.0.borrow_mut().users.insert(server, users);
    }

    /// Returns the users of the servers that commands go to, except those whose names cannot be typed as one word.
    pub(super) fn users_in_scope(&self) -> Vec<UserRow> {
        self.refresh();
        let cache = self.0.borrow();
        let lists = cache
            .users
            .iter()
            .filter(|(number, _)| cache.selected_server.is_none_or(|selected| selected == **number));
        let users = lists.flat_map(|(_, users)| users);
        users.filter(|user| user.name.bytes().all(|byte| byte.is_ascii_graphic())).cloned().collect()
    }

    /// Returns the keys that the logged-in user can see.
    pub(super) fn keys(&self) -> KeyLabels {
        let Cache { keys, list_keys, .. } = &mut *self.0.borrow_mut();
        if keys.is_empty()
            && let Some(list) = list_keys
        {
            *keys = list();
        }
        keys.clone()
    }

    /// Fetches the users unless the cache is fresh. A server that does not respond keeps its previous list.
    fn refresh(&self) {
        let Cache { users, source, .. } = &mut *self.0.borrow_mut();
        let Some(UserSource { fetch, fetched_at }) = source else { return };
        if fetched_at.is_some_and(|fetched_at| fetched_at.elapsed() < CACHE_TTL) {
            return;
        }
        let listed = fetch().into_iter().enumerate().filter_map(|(server, list)| Some((server, list?)));
        users.extend(listed);
        *fetched_at = Some(Instant::now());
    }
}
