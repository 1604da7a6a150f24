//! A session: the operations that a program makes in several calls.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::vec::IntoIter;

use aws_lc_rs::digest::Context;
use cryptoki_sys::CK_OBJECT_HANDLE;

use protocol::restriction::Rule;

use crate::buffer::Room;
use crate::certificates;
use crate::cipher::{Cipher, Way};
use crate::error::Error;
use crate::mechanism::Mechanism;
use crate::signing::{Purpose, Signing};
use crate::slot::Slot;
use crate::template::Criteria;

/// A session. Its lock is held for a whole call, as PKCS #11 gives each thread a session of its own.
pub(crate) struct Session {
    /// The number of its slot.
    pub(crate) place: usize,
    pub(crate) slot: Arc<Slot>,
    pub(crate) is_writable: bool,
    active: Mutex<Active>,
}

/// The operations that have begun and not ended.
#[derive(Default)]
struct Active {
    found: Option<IntoIter<CK_OBJECT_HANDLE>>,
    hashing: Option<(usize, Context)>,
    signing: Option<Signing>,
    verifying: Option<Signing>,
    encrypting: Option<Cipher>,
    decrypting: Option<Cipher>,
    /// Those that have had a part of their data.
    updated: BTreeSet<Operation>,
}

/// The kinds of operation that take data. A session can have one of each.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Operation {
    Digest,
    Sign,
    Verify,
    Encrypt,
    Decrypt,
}

/// A call after an operation's `Init`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Step {
    Single,
    Update,
    Final,
}

impl Session {
    pub(crate) fn new(place: usize, slot: Arc<Slot>, is_writable: bool) -> Self {
        Self { place, slot, is_writable, active: Mutex::default() }
    }

    /// Refuses to make or delete keys in a read-only session.
    pub(crate) fn must_write(&self) -> Result<(), Error> {
        if self.is_writable { Ok(()) } else { Err(Error::SessionReadOnly) }
    }

    /// Runs a call of an operation. As PKCS #11 demands, any error but a short buffer ends the operation.
    pub(crate) fn step(
        &self,
        operation: Operation,
        step: Step,
        call: impl FnOnce(&Self) -> Result<(), Error>,
    ) -> Result<(), Error> {
        let is_mixed = step == Step::Single && self.active().updated.contains(&operation);
        let allowed = if is_mixed {
            self.slot.enforce(Rule::SinglePartAfterUpdate, Error::SinglePartAfterUpdate)
        } else {
            Ok(())
        };
        let result = allowed.and_then(|()| call(self));
        let mut active = self.active();
        match &result {
            Ok(()) if step == Step::Update => _ = active.updated.insert(operation),
            Ok(()) | Err(Error::TooShort(_)) if active.has(operation) => {}
            Ok(()) | Err(_) => active.end(operation),
        }
        result
    }

    pub(crate) fn find(&self, criteria: &Criteria<'_>) -> Result<(), Error> {
        let mut active = self.active();
        must_be_free(active.found.as_ref())?;
        let keys = if self.slot.is_logged_in() { self.slot.find_keys(criteria)? } else { Vec::new() };
        active.found =
            Some([keys, certificates::find(&self.slot, criteria.template())?].concat().into_iter());
        Ok(())
    }

    /// The next keys that were found, as many as there is room for.
    pub(crate) fn found(&self, room: usize) -> Result<Vec<CK_OBJECT_HANDLE>, Error> {
        let mut active = self.active();
        let found = active.found.as_mut().ok_or(Error::OperationNotInitialized)?;
        Ok(found.by_ref().take(room).collect())
    }

    /// How many keys are still to come.
    pub(crate) fn left(&self) -> Result<usize, Error> {
        self.active().found.as_ref().map(IntoIter::len).ok_or(Error::OperationNotInitialized)
    }

    pub(crate) fn end_find(&self) -> Result<(), Error> {
        self.active().found.take().map(|_| ()).ok_or(Error::OperationNotInitialized)
    }

    pub(crate) fn begin_digest(&self, mechanism: &Mechanism) -> Result<(), Error> {
        let mut active = self.active();
        must_be_free(active.hashing.as_ref())?;
        let hash = mechanism.digest()?;
        active.hashing = Some((hash.bytes(), Context::new(crypto::digest::algorithm(hash))));
        Ok(())
    }

    pub(crate) fn update_digest(&self, part: &[u8]) -> Result<(), Error> {
        let mut active = self.active();
        active.hashing.as_mut().ok_or(Error::OperationNotInitialized)?.1.update(part);
        Ok(())
    }

    pub(crate) fn digest(&self, last: &[u8], room: Room) -> Result<Vec<u8>, Error> {
        let mut active = self.active();
        let (_, mut hashing) = take(&mut active.hashing, |(length, _)| room.must_fit(*length))?;
        hashing.update(last);
        Ok(hashing.finish().as_ref().to_vec())
    }

    pub(crate) fn begin_sign(&self, mechanism: &Mechanism, key: CK_OBJECT_HANDLE) -> Result<(), Error> {
        let mut active = self.active();
        must_be_free(active.signing.as_ref())?;
        active.signing = Some(self.signing(mechanism, key, Purpose::Sign)?);
        Ok(())
    }

    pub(crate) fn update_sign(&self, part: &[u8]) -> Result<(), Error> {
        self.active().signing.as_mut().ok_or(Error::OperationNotInitialized)?.update(part)
    }

    pub(crate) fn sign(&self, last: &[u8], room: Room) -> Result<Vec<u8>, Error> {
        let mut active = self.active();
        take(&mut active.signing, |signing| room.must_fit(signing.length()))?.sign(&self.slot, last)
    }

    pub(crate) fn begin_verify(&self, mechanism: &Mechanism, key: CK_OBJECT_HANDLE) -> Result<(), Error> {
        let mut active = self.active();
        must_be_free(active.verifying.as_ref())?;
        active.verifying = Some(self.signing(mechanism, key, Purpose::Verify)?);
        Ok(())
    }

    pub(crate) fn update_verify(&self, part: &[u8]) -> Result<(), Error> {
        self.active().verifying.as_mut().ok_or(Error::OperationNotInitialized)?.update(part)
    }

    pub(crate) fn verify(&self, last: &[u8], signature: &[u8]) -> Result<(), Error> {
        let mut active = self.active();
        take(&mut active.verifying, |_| Ok(()))?.verify(&self.slot, last, signature)
    }

    pub(crate) fn begin_cipher(
        &self,
        mechanism: &Mechanism,
        key: CK_OBJECT_HANDLE,
        way: Way,
    ) -> Result<(), Error> {
        let mut active = self.active();
        must_be_free(active.cipher(way).as_ref())?;
        let mode = mechanism.cipher()?;
        *active.cipher(way) = Some(
            self.slot.begin(key, |key, attributes| Cipher::begin(mode.clone(), (key, attributes), way))?,
        );
        Ok(())
    }

    pub(crate) fn update_cipher(&self, way: Way, part: &[u8], room: Room) -> Result<Vec<u8>, Error> {
        let mut active = self.active();
        let place = active.cipher(way);
        let fits = |cipher: &Cipher| {
            cipher.length_of_part(Some(part.len())).and_then(|length| room.must_fit(length))
        };
        let mut cipher = take(place, fits)?;
        let updated = cipher.update(&self.slot, part)?;
        *place = Some(cipher);
        Ok(updated)
    }

    /// Ends with all of the data.
    pub(crate) fn cipher(&self, way: Way, data: &[u8], room: Room) -> Result<Vec<u8>, Error> {
        self.end_cipher(way, data, room, |cipher| cipher.length_of_all(data))
    }

    /// Ends after some parts.
    pub(crate) fn finish_cipher(&self, way: Way, room: Room) -> Result<Vec<u8>, Error> {
        self.end_cipher(way, &[], room, |cipher| cipher.length_of_part(None))
    }

    fn end_cipher(
        &self,
        way: Way,
        last: &[u8],
        room: Room,
        most: impl FnOnce(&Cipher) -> Result<usize, Error>,
    ) -> Result<Vec<u8>, Error> {
        let mut active = self.active();
        let place = active.cipher(way);
        // Padding may make decrypted data shorter: only the result says whether there is room.
        let fits = |cipher: &Cipher| match (most(cipher)?, way, room) {
            (_, Way::Decrypt, Room::Bytes(_)) => Ok(()),
            (most, ..) => room.must_fit(most),
        };
        let cipher = take(place, fits)?;
        let done = cipher.clone().finish(&self.slot, last)?;
        if room.must_fit(done.len()).is_err() {
            *place = Some(cipher);
            return Err(Error::TooShort(done.len()));
        }
        Ok(done)
    }

    fn signing(
        &self,
        mechanism: &Mechanism,
        key: CK_OBJECT_HANDLE,
        purpose: Purpose,
    ) -> Result<Signing, Error> {
        let algorithm = mechanism.signature()?;
        self.slot.begin(key, |key, attributes| Signing::begin(algorithm, (key, attributes), purpose))
    }

    fn active(&self) -> MutexGuard<'_, Active> {
        self.active.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Active {
    fn has(&self, operation: Operation) -> bool {
        match operation {
            Operation::Digest => self.hashing.is_some(),
            Operation::Sign => self.signing.is_some(),
            Operation::Verify => self.verifying.is_some(),
            Operation::Encrypt => self.encrypting.is_some(),
            Operation::Decrypt => self.decrypting.is_some(),
        }
    }

    fn end(&mut self, operation: Operation) {
        self.updated.remove(&operation);
        match operation {
            Operation::Digest => self.hashing = None,
            Operation::Sign => self.signing = None,
            Operation::Verify => self.verifying = None,
            Operation::Encrypt => self.encrypting = None,
            Operation::Decrypt => self.decrypting = None,
        }
    }

    fn cipher(&mut self, way: Way) -> &mut Option<Cipher> {
        match way {
            Way::Encrypt => &mut self.encrypting,
            Way::Decrypt => &mut self.decrypting,
        }
    }
}

fn must_be_free<T>(operation: Option<&T>) -> Result<(), Error> {
    if operation.is_none() { Ok(()) } else { Err(Error::OperationActive) }
}

/// Takes an operation to end it, unless the check fails.
fn take<T>(operation: &mut Option<T>, fits: impl FnOnce(&T) -> Result<(), Error>) -> Result<T, Error> {
    operation.as_ref().map(fits).transpose()?;
    operation.take().ok_or(Error::OperationNotInitialized)
}
