//! Selects the events of a decision that the store keeps on disk.
//!
//! Session keys are not stored. The store records only that a session key's handle was assigned, so that the HSM does
//! not assign the same handle again after a restart.

use super::{Event, Hsm};
use protocol::key::KeyHandle;

impl Hsm {
    /// Applies the events of a decision, and returns the events to store. Replaying the stored events gives the same
    /// state, except for what ends with a session.
    #[must_use]
    pub fn apply_decision(&mut self, events: Vec<Event>) -> Vec<Event> {
        let is_session_key =
            |handle: &KeyHandle| self.keys.token(*handle).is_err() && self.keys.get(*handle).is_ok();
        let mut session_keys: Vec<_> =
            events.iter().filter_map(Event::changed_key).filter(is_session_key).collect();
        self.apply_all(&events);
        // The decision may have made a token key of a session key.
        session_keys.retain(|handle| self.keys.token(*handle).is_err());
        let to_stored = |event: Event| match event {
            Event::KeyCreated { handle, session: Some(_), .. } => Some(Event::HandleAssigned(handle)),
            event if event.changed_key().is_some_and(|handle| session_keys.contains(&handle)) => None,
            event => event.is_lasting().then_some(event),
        };
        events.into_iter().filter_map(to_stored).collect()
    }
}

impl Event {
    /// Returns whether a stored event only records what sessions have done, such as a login or an audit record. Such an
    /// event changes nothing that a client can read.
    #[must_use]
    pub fn is_bookkeeping(&self) -> bool {
        matches!(
            self,
            Self::LoggedIn { .. }
                | Self::LoggedOut(_)
                | Self::HandleAssigned(_)
                | Self::KeyHasEncrypted(_)
                | Self::Performed(_)
                | Self::Recorded(_)
                | Self::KeyRecorded(_)
                | Self::ShareRecorded(_)
                | Self::Tallied(_)
        )
    }

    /// Returns whether an event of a rule stores more than that a session has logged in or out.
    pub(super) fn changes_contents(&self) -> bool {
        self.is_lasting() && !matches!(self, Self::LoggedIn { .. } | Self::LoggedOut(_))
    }

    /// Returns the existing key that the event changes or deletes.
    fn changed_key(&self) -> Option<KeyHandle> {
        let (Self::KeyDeleted(handle)
        | Self::KeyHasEncrypted(handle)
        | Self::KeyShared { handle, .. }
        | Self::AttributeSet { handle, .. }
        | Self::KeyPropertiesSet { handle, .. }) = self
        else {
            return None;
        };
        Some(*handle)
    }
}
