//! Words for Tab that only the servers know.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::{Duration, Instant};

use protocol::key::KeyHandle;
use protocol::user::UserRow;

/// How long the servers' answers are good.
const FRESH: Duration = Duration::from_secs(3);

/// Facts of the session that can be completed; shared with the console.
#[derive(Clone, Default)]
pub struct Known(Rc<RefCell<Facts>>);

#[derive(Default)]
struct Facts {
    servers: usize,
    /// In server mode, the server whose user IDs count.
    pinned: Option<usize>,
    /// As each server listed them last, by its number.
    users: BTreeMap<usize, Vec<UserRow>>,
    source: Option<Source>,
    list_keys: Option<Box<dyn Fn() -> Labels>>,
    /// The keys, once they have been listed for the current line.
    keys: Labels,
}

/// The way to ask the servers for their users.
struct Source {
    ask: Box<dyn Fn() -> Lists>,
    asked: Option<Instant>,
}

/// The users of each server, in the order of their numbers; `None` if it did not answer.
type Lists = Vec<Option<Vec<UserRow>>>;

/// Keys with their labels.
type Labels = BTreeMap<KeyHandle, String>;

impl Known {
    /// From now on asks the servers this way when a user is to be completed.
    pub fn ask_for_users(&self, ask: impl Fn() -> Lists + 'static) {
        self.0.borrow_mut().source = Some(Source { ask: Box::new(ask), asked: None });
    }

    /// From now on calls `list` when a key handle is to be completed.
    pub(crate) fn list_keys_with(&self, list: impl Fn() -> Labels + 'static) {
        self.0.borrow_mut().list_keys = Some(Box::new(list));
    }

    /// Sets the number of servers.
    pub fn servers(&self, count: usize) {
        self.0.borrow_mut().servers = count;
    }

    pub(crate) fn server_count(&self) -> usize {
        self.0.borrow().servers
    }

    /// Forgets the keys, which the last command may have changed or hidden, and notes the mode.
    pub(crate) fn start_line(&self, pinned: Option<usize>) {
        let mut facts = self.0.borrow_mut();
        facts.pinned = pinned;
        facts.keys.clear();
    }

    /// Takes what a server lists, in place of what it listed before.
    pub fn users(&self, server: usize, users: Vec<UserRow>) {
        self.0.borrow_mut().users.insert(server, users);
    }

    /// The users of the servers in scope whose names are words that a line can hold.
    pub(super) fn users_in_scope(&self) -> Vec<UserRow> {
        self.refresh();
        let facts = self.0.borrow();
        let lists =
            facts.users.iter().filter(|(number, _)| facts.pinned.is_none_or(|pinned| pinned == **number));
        let users = lists.flat_map(|(_, users)| users);
        users.filter(|user| user.name.bytes().all(|byte| byte.is_ascii_graphic())).cloned().collect()
    }

    /// The keys that the logged-in user can see.
    pub(super) fn keys(&self) -> Labels {
        let Facts { keys, list_keys, .. } = &mut *self.0.borrow_mut();
        if let Some(list) = list_keys.as_ref().filter(|_| keys.is_empty()) {
            *keys = list();
        }
        keys.clone()
    }

    /// Asks all servers, unless that was done just now. What a server listed stays known while it does not answer.
    fn refresh(&self) {
        let Facts { users, source, .. } = &mut *self.0.borrow_mut();
        let Some(Source { ask, asked }) = source else { return };
        if asked.is_some_and(|asked| asked.elapsed() < FRESH) {
            return;
        }
        let listed = ask().into_iter().enumerate().filter_map(|(server, list)| Some((server, list?)));
        users.extend(listed);
        *asked = Some(Instant::now());
    }
}
