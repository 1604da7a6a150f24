//! Sessions, and the operations that an application runs in several calls.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::vec::IntoIter;

use aws_lc_rs::digest::Context;
use cryptoki_sys::CK_OBJECT_HANDLE;

use client::ops::{Cipher, Direction, InputError, Signer, Verifier};
use protocol::attribute::Attributes;
use protocol::restriction::Rule;

use crate::abi::AttributeOut;
use crate::buffer::Capacity;
use crate::certificates;
use crate::cipher::ActiveCipher;
use crate::error::Error;
use crate::length_query::LengthQuery;
use crate::mechanism::Mechanism;
use crate::slot::Slot;
use crate::template::SearchCriteria;

/// A PKCS #11 session.
///
/// A method may hold the lock of `active` while it waits for an HSM. That delays no other thread, as long as each
/// thread has a session of its own, which PKCS #11 expects.
pub(crate) struct Session {
    pub(crate) slot: Arc<Slot>,
    pub(crate) is_writable: bool,
    active: Mutex<Active>,
}

/// The operations that have begun and not ended.
#[derive(Default)]
struct Active {
    /// The results of a search that `C_FindObjects` has not returned yet.
    found: Option<IntoIter<CK_OBJECT_HANDLE>>,
    hashing: Option<Context>,
    signing: Option<Signer>,
    verifying: Option<Verifier>,
    encrypting: Option<ActiveCipher>,
    decrypting: Option<ActiveCipher>,
    /// The operations that have had an `Update` call.
    updated: BTreeSet<Operation>,
    /// The last call of `C_GetAttributeValue`, if it requested lengths.
    length_query: Option<LengthQuery>,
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
    /// The single-part function, such as `C_Sign`.
    Single,
    Update,
    Final,
}

impl Session {
    pub(crate) fn new(slot: Arc<Slot>, is_writable: bool) -> Self {
        Self { slot, is_writable, active: Mutex::default() }
    }

    /// Runs `call`, which is one step of an operation, and then records whether the operation continues. As PKCS #11
    /// demands, any error but a short buffer ends the operation.
    pub(crate) fn step(
        &self,
        operation: Operation,
        step: Step,
        call: impl FnOnce(&Self) -> Result<(), Error>,
    ) -> Result<(), Error> {
        // `enforce` refuses a single-part call after an `Update` only if the cluster imitates one of AWS's HSM types.
        let is_single_after_update = step == Step::Single && self.active().updated.contains(&operation);
        let allowed = if is_single_after_update {
            self.slot.enforce(Rule::SinglePartAfterUpdate, Error::SinglePartAfterUpdate)
        } else {
            Ok(())
        };
        let result = allowed.and_then(|()| call(self));
        let mut active = self.active();
        match &result {
            Ok(()) if step == Step::Update => _ = active.updated.insert(operation),
            // The caller has only requested the output's length, or has passed too short a buffer, and will call again.
            Ok(()) | Err(Error::TooShort(_)) if active.has(operation) => {}
            Ok(()) | Err(_) => active.end(operation),
        }
        result
    }

    /// Returns the attributes of a key for `C_GetAttributeValue`. They are read from an HSM, unless this call fetches
    /// the values whose lengths the previous call has requested. In that case the cached attributes are returned.
    pub(crate) fn attributes(
        &self,
        key: CK_OBJECT_HANDLE,
        requested: &[AttributeOut<'_>],
    ) -> Result<Arc<Attributes>, Error> {
        let mut active = self.active();
        if active.length_query.take().is_some_and(|query| query.is_completed_by(key, requested)) {
            return Ok(self.slot.object(key)?.attributes);
        }
        let attributes = self.slot.attributes(key)?;
        active.length_query = LengthQuery::of(key, requested);
        Ok(attributes)
    }

    /// Begins a search, and collects all its results. Without a login, only certificates are found.
    pub(crate) fn find(&self, criteria: &SearchCriteria<'_>) -> Result<(), Error> {
        let mut active = self.active();
        check_inactive(active.found.as_ref())?;
        let keys = if self.slot.is_logged_in() { self.slot.find_keys(criteria)? } else { Vec::new() };
        active.found = Some([keys, certificates::find(&self.slot, &criteria.template)?].concat().into_iter());
        Ok(())
    }

    /// Returns up to `capacity` further objects of the search.
    pub(crate) fn next_found(&self, capacity: usize) -> Result<Vec<CK_OBJECT_HANDLE>, Error> {
        let mut active = self.active();
        let found = active.found.as_mut().ok_or(Error::OperationNotInitialized)?;
        Ok(found.by_ref().take(capacity).collect())
    }

    /// Returns how many objects of the search remain.
    pub(crate) fn remaining(&self) -> Result<usize, Error> {
        self.active().found.as_ref().map(IntoIter::len).ok_or(Error::OperationNotInitialized)
    }

    pub(crate) fn end_find(&self) -> Result<(), Error> {
        self.active().found.take().map(|_| ()).ok_or(Error::OperationNotInitialized)
    }

    pub(crate) fn begin_digest(&self, mechanism: &Mechanism) -> Result<(), Error> {
        let mut active = self.active();
        check_inactive(active.hashing.as_ref())?;
        active.hashing = Some(Context::new(crypto::digest::algorithm(mechanism.digest()?)));
        Ok(())
    }

    pub(crate) fn update_digest(&self, part: &[u8]) -> Result<(), Error> {
        let mut active = self.active();
        active.hashing.as_mut().ok_or(Error::OperationNotInitialized)?.update(part);
        Ok(())
    }

    /// Ends a digest. `last` is all the data for `C_Digest`, and is empty for `C_DigestFinal`. The methods `sign` and
    /// `verify` work in the same way.
    pub(crate) fn digest(&self, last: &[u8], capacity: Capacity) -> Result<Vec<u8>, Error> {
        let mut active = self.active();
        let fits = |context: &Context| capacity.check_fits(context.algorithm().output_len());
        let mut context = take_if_fits(&mut active.hashing, fits)?;
        context.update(last);
        Ok(context.finish().as_ref().to_vec())
    }

    pub(crate) fn begin_sign(&self, mechanism: &Mechanism, key: CK_OBJECT_HANDLE) -> Result<(), Error> {
        let mut active = self.active();
        check_inactive(active.signing.as_ref())?;
        let algorithm = mechanism.signature()?;
        active.signing = Some(self.slot.begin(key, |key| Ok(key.signer(algorithm)?))?);
        Ok(())
    }

    pub(crate) fn update_sign(&self, part: &[u8]) -> Result<(), Error> {
        Ok(self.active().signing.as_mut().ok_or(Error::OperationNotInitialized)?.update(part)?)
    }

    pub(crate) fn sign(&self, last: &[u8], capacity: Capacity) -> Result<Vec<u8>, Error> {
        let mut active = self.active();
        let signer = take_if_fits(&mut active.signing, |signer| capacity.check_fits(signer.signature_len()))?;
        Ok(self.slot.client.sign(signer, last)?)
    }

    pub(crate) fn begin_verify(&self, mechanism: &Mechanism, key: CK_OBJECT_HANDLE) -> Result<(), Error> {
        let mut active = self.active();
        check_inactive(active.verifying.as_ref())?;
        let algorithm = mechanism.signature()?;
        active.verifying = Some(self.slot.begin(key, |key| Ok(key.verifier(algorithm)?))?);
        Ok(())
    }

    pub(crate) fn update_verify(&self, part: &[u8]) -> Result<(), Error> {
        Ok(self.active().verifying.as_mut().ok_or(Error::OperationNotInitialized)?.update(part)?)
    }

    pub(crate) fn verify(&self, last: &[u8], signature: &[u8]) -> Result<(), Error> {
        let mut active = self.active();
        let verifier = take_if_fits(&mut active.verifying, |_| Ok(()))?;
        if signature.len() != verifier.signature_len() {
            return Err(Error::SignatureLength);
        }
        Ok(self.slot.client.verify(verifier, last, signature)?)
    }

    pub(crate) fn begin_cipher(
        &self,
        mechanism: &Mechanism,
        key: CK_OBJECT_HANDLE,
        direction: Direction,
    ) -> Result<(), Error> {
        let mut active = self.active();
        check_inactive(active.cipher(direction).as_ref())?;
        let mode = mechanism.cipher()?;
        *active.cipher(direction) =
            Some(self.slot.begin(key, |key| ActiveCipher::begin(mode.clone(), key, direction))?);
        Ok(())
    }

    pub(crate) fn update_cipher(
        &self,
        direction: Direction,
        part: &[u8],
        capacity: Capacity,
    ) -> Result<Vec<u8>, Error> {
        let mut active = self.active();
        let entry = active.cipher(direction);
        let fits = |active: &ActiveCipher| capacity.check_fits(active.cipher.update_len(part.len())?);
        // The operation is taken out of the session, and is put back only if the update succeeds.
        let mut cipher = take_if_fits(entry, fits)?;
        let updated = cipher.update(&self.slot, part)?;
        *entry = Some(cipher);
        Ok(updated)
    }

    /// Runs a single-part encryption or decryption.
    pub(crate) fn cipher(
        &self,
        direction: Direction,
        data: &[u8],
        capacity: Capacity,
    ) -> Result<Vec<u8>, Error> {
        self.end_cipher(direction, data, capacity, |cipher| cipher.output_len(data.len()))
    }

    /// Ends a multi-part encryption or decryption.
    pub(crate) fn finish_cipher(&self, direction: Direction, capacity: Capacity) -> Result<Vec<u8>, Error> {
        self.end_cipher(direction, &[], capacity, Cipher::finish_len)
    }

    /// Ends an encryption or decryption, unless the output does not fit. `max_output_len` gives an upper bound for the
    /// output's length.
    fn end_cipher(
        &self,
        direction: Direction,
        last: &[u8],
        capacity: Capacity,
        max_output_len: impl FnOnce(&Cipher) -> Result<usize, InputError>,
    ) -> Result<Vec<u8>, Error> {
        let mut active = self.active();
        let entry = active.cipher(direction);
        // Removing the padding shortens the plaintext, so it may fit in a buffer below the upper bound. A decryption
        // therefore runs with any buffer, and the length of its result is checked afterward.
        let fits = |active: &ActiveCipher| match (max_output_len(&active.cipher)?, direction, capacity) {
            (_, Direction::Decrypt, Capacity::Bytes(_)) => Ok(()),
            (max, ..) => capacity.check_fits(max),
        };
        let cipher = take_if_fits(entry, fits)?;
        // Finish a copy, so that the operation can be put back if the output does not fit.
        let output = cipher.clone().finish(&self.slot, last)?;
        if capacity.check_fits(output.len()).is_err() {
            *entry = Some(cipher);
            return Err(Error::TooShort(output.len()));
        }
        Ok(output)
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

    fn cipher(&mut self, direction: Direction) -> &mut Option<ActiveCipher> {
        match direction {
            Direction::Encrypt => &mut self.encrypting,
            Direction::Decrypt => &mut self.decrypting,
        }
    }
}

fn check_inactive<T>(operation: Option<&T>) -> Result<(), Error> {
    if operation.is_none() { Ok(()) } else { Err(Error::OperationActive) }
}

/// Removes an operation from the session and returns it. If `fits` fails, as it does when the caller's buffer is too
/// short for the output, the operation stays in the session.
fn take_if_fits<T>(
    operation: &mut Option<T>,
    fits: impl FnOnce(&T) -> Result<(), Error>,
) -> Result<T, Error> {
    if let Some(operation) = operation.as_ref() {
        fits(operation)?;
    }
    operation.take().ok_or(Error::OperationNotInitialized)
}
