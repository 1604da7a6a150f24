//! The state that all connections of a client share.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use crate::Settings;
use crate::login::SharedLogin;
use crate::membership::Membership;

/// The part of a client that its connections use.
pub(crate) struct Shared {
    pub(crate) settings: Settings,
    state: Mutex<State>,
}

pub(crate) struct State {
    pub(crate) membership: Membership,
    /// When the HSMs were last asked for their lists of members. `None` means that the next call must ask.
    pub(crate) refreshed: Option<Instant>,
    /// The current login, which every connection joins.
    pub(crate) login: Option<Arc<SharedLogin>>,
    /// The number of logins that have ended. Each connection remembers this number. If the number has changed, the
    /// connection may still have an old login, and so reconnects.
    pub(crate) epoch: u64,
    /// The number of connections that were created.
    pub(crate) connections: usize,
    /// The number of the member that all connections prefer for new session keys, so that the keys can be used
    /// together. It is `None` until a session key has been created with that preference.
    pub(crate) session_home: Option<usize>,
}

impl Shared {
    pub(crate) fn new(settings: Settings) -> Self {
        let membership = Membership::of(&settings.seeds);
        let state = Mutex::new(State {
            membership,
            refreshed: None,
            login: None,
            epoch: 0,
            connections: 0,
            session_home: None,
        });
        Self { settings, state }
    }

    /// Locks the state. Poisoning is ignored, because no code panics between two related updates.
    pub(crate) fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    pub(crate) fn end_login(&mut self) {
        if self.login.take().is_some() {
            self.epoch = self.epoch.wrapping_add(1);
        }
    }
}
