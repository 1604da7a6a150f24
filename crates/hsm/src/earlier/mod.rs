//! Reads what releases before 2.0.0 have stored, and converts it.
//!
//! Those releases had no [records](crate::Record). They ordered the changes of a key by its *history*, which they
//! derived while they applied events. So their events are replayed with that `tracking`, and the HSM is converted
//! before the first event of a later release. The conversion uses no clock and no random number, and writes nothing.
//! It therefore gives the same result at every start, until a snapshot replaces the earlier data.

mod conversion;
mod formats;
mod history;
mod tracking;

pub use formats::HsmWithoutCredentials;
pub use history::History;

use crate::stored::{EVENTS, SNAPSHOT, StoredFormatError, decode_exact};
use crate::{Event, Hsm};
use tracking::Tracking;

// The formats of release 2.0.0. Later formats have only added sections and variants.
const FIRST_SNAPSHOT_WITH_RECORDS: u8 = 11;
const FIRST_EVENTS_WITH_RECORDS: u8 = 5;

/// An HSM that is being rebuilt from a snapshot and the later events, of any format.
#[derive(Default)]
pub struct Replay {
    hsm: Hsm,
    /// The histories, for as long as the data is of an earlier release.
    tracking: Option<Tracking>,
    is_migrated: bool,
}

impl Replay {
    /// Starts from a snapshot, which begins with its format byte.
    ///
    /// # Errors
    ///
    /// Fails if the value is corrupt, or in a later format.
    pub fn from_snapshot(stored: &[u8]) -> Result<Self, StoredFormatError> {
        let replay = match stored.split_first() {
            Some((FIRST_SNAPSHOT_WITH_RECORDS..=SNAPSHOT, snapshot)) => {
                Hsm::from_snapshot(snapshot).map(|hsm| Self { hsm, ..Self::default() })
            }
            Some((&format @ ..FIRST_SNAPSHOT_WITH_RECORDS, snapshot)) => formats::snapshot(format, snapshot)
                .map(|(hsm, tracking)| Self { hsm, tracking: Some(tracking), is_migrated: true }),
            Some(_) => return Err(StoredFormatError::Newer),
            None => None,
        };
        replay.ok_or(StoredFormatError::Damaged)
    }

    /// Applies the events of one decision, which begin with their format byte, and returns them.
    ///
    /// # Errors
    ///
    /// Fails if the value is corrupt, or in a later format.
    pub fn apply(&mut self, stored: &[u8]) -> Result<Vec<Event>, StoredFormatError> {
        let events = Event::read_stored(stored)?;
        if stored.first() >= Some(&FIRST_EVENTS_WITH_RECORDS) {
            self.convert();
            self.hsm.apply_all(&events);
        } else {
            self.is_migrated = true;
            let tracking = self.tracking.get_or_insert_default();
            events.iter().for_each(|event| tracking.apply(&mut self.hsm, event));
        }
        Ok(events)
    }

    /// Returns whether any of the data was of a release before 2.0.0.
    #[must_use]
    pub fn is_migrated(&self) -> bool {
        self.is_migrated
    }

    /// Returns the HSM.
    #[must_use]
    pub fn finish(mut self) -> Hsm {
        self.convert();
        self.hsm
    }

    fn convert(&mut self) {
        if let Some(tracking) = self.tracking.take() {
            tracking.convert(&mut self.hsm);
        }
    }
}

impl Hsm {
    /// Decodes a snapshot of any format, starting with the format byte.
    ///
    /// # Errors
    ///
    /// Fails if the value is corrupt, or in a later format.
    pub fn read_snapshot(stored: &[u8]) -> Result<Self, StoredFormatError> {
        Replay::from_snapshot(stored).map(Replay::finish)
    }

    /// Converts an HSM that was deserialized from a backup of the first format, which has no snapshot.
    #[must_use]
    pub fn migrated(mut self) -> Self {
        Tracking::default().convert(&mut self);
        self
    }
}

impl Event {
    /// Decodes the events of one decision, starting with the format byte.
    ///
    /// # Errors
    ///
    /// Fails if the value is corrupt, or in a later format.
    pub fn read_stored(stored: &[u8]) -> Result<Vec<Self>, StoredFormatError> {
        match stored.split_first() {
            Some((2..=EVENTS, events)) => decode_exact(events),
            Some((1, events)) => decode_exact(events).or_else(|| formats::events_without_credentials(events)),
            Some((0, _)) | None => None,
            Some(_) => return Err(StoredFormatError::Newer),
        }
        .ok_or(StoredFormatError::Damaged)
    }
}
