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
    /// When the members' lists were last requested.
    pub(crate) refreshed: Option<Instant>,
    pub(crate) login: Option<Arc<SharedLogin>>,
    /// The number of logins that have ended. A connection from an earlier epoch reconnects.
    pub(crate) epoch: u64,
    /// The number of connections that were created.
    pub(crate) connections: usize,
    /// The member that gets new session keys, once one has been created.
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

    /// Poisoning is ignored, because no code panics between two related updates.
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
