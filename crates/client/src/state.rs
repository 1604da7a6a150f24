//! The state that all connections of a client share.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use crate::Settings;
use crate::login::Joinable;
use crate::membership::Membership;

/// The part of a client that its connections use.
pub(crate) struct Shared {
    pub(crate) settings: Settings,
    state: Mutex<State>,
}

pub(crate) struct State {
    pub(crate) membership: Membership,
    /// When the members were last asked for their lists.
    pub(crate) refreshed: Option<Instant>,
    pub(crate) login: Option<Arc<Joinable>>,
    /// Counts the logins that have ended. A connection of an earlier one starts anew.
    pub(crate) epoch: u64,
    /// How many were made.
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

    /// A thread that panics leaves it whole: nothing here panics between two changes.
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
