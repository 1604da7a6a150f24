//! The kinds of objects that can be copied. Users are copied one at a time, because each copy may need its own
//! approvals. Keys are copied one at a time or in batches, which HSMs of the first releases do not support.

use crate::cluster::{ServerError, ServerResult};
use protocol::Operation;
use protocol::key::KeyHandle;
use protocol::masked::{
    ExtractKey, ExtractKeys, ExtractUser, HandleChoice, InsertKey, InsertKeys, InsertOutcome, InsertUser,
    KeyCopy, MaskedObject, Rows,
};
use protocol::user::UserId;

/// A kind of object that one HSM masks and others of its clone family insert.
pub trait Copyable {
    /// The ID of an object on the source.
    type Id: Copy + Ord;
    /// The operation that masks objects.
    type Extract: Operation;
    /// The operation that inserts masked objects.
    type Insert: Operation;

    /// Returns the request that masks these objects.
    fn extract(ids: &[Self::Id]) -> Self::Extract;

    /// Returns the masked objects, in the order of the request.
    ///
    /// # Errors
    ///
    /// Returns any error of the source other than a refusal.
    fn extracted(
        result: ServerResult<<Self::Extract as Operation>::Reply>,
        count: usize,
    ) -> ServerResult<Rows<MaskedObject>>;

    /// Returns the request that inserts these copies, or `None` if there are none.
    fn insert(copies: Vec<KeyCopy>) -> Option<Self::Insert>;

    /// Returns the result for each copy.
    ///
    /// # Errors
    ///
    /// Returns any error of the destination other than a refusal.
    fn inserted(
        result: ServerResult<<Self::Insert as Operation>::Reply>,
        count: usize,
    ) -> ServerResult<Rows<InsertOutcome<Self::Id>>>;
}

/// Users.
pub struct User;

/// Keys, one at a time. A copy has the handle of its original.
pub struct Key;

/// Keys in batches.
pub struct Keys;

impl Copyable for User {
    type Id = UserId;
    type Extract = ExtractUser;
    type Insert = InsertUser;

    fn extract(ids: &[UserId]) -> ExtractUser {
        ExtractUser { id: ids.first().copied().unwrap_or(UserId(0)) }
    }

    fn extracted(result: ServerResult<MaskedObject>, count: usize) -> ServerResult<Rows<MaskedObject>> {
        rows(result.map(|object| vec![Ok(object)]), count)
    }

    fn insert(copies: Vec<KeyCopy>) -> Option<InsertUser> {
        let KeyCopy { object, existing } = copies.into_iter().next()?;
        Some(InsertUser { object, existing })
    }

    fn inserted(
        result: ServerResult<InsertOutcome<UserId>>,
        count: usize,
    ) -> ServerResult<Rows<InsertOutcome<UserId>>> {
        rows(result.map(|inserted| vec![Ok(inserted)]), count)
    }
}

impl Copyable for Key {
    type Id = KeyHandle;
    type Extract = ExtractKey;
    type Insert = InsertKey;

    fn extract(ids: &[KeyHandle]) -> ExtractKey {
        ExtractKey { handle: ids.first().copied().unwrap_or(KeyHandle(0)) }
    }

    fn extracted(result: ServerResult<MaskedObject>, count: usize) -> ServerResult<Rows<MaskedObject>> {
        rows(result.map(|object| vec![Ok(object)]), count)
    }

    fn insert(copies: Vec<KeyCopy>) -> Option<InsertKey> {
        let KeyCopy { object, existing } = copies.into_iter().next()?;
        Some(InsertKey { object, place: HandleChoice::SameHandle, existing })
    }

    fn inserted(
        result: ServerResult<InsertOutcome<KeyHandle>>,
        count: usize,
    ) -> ServerResult<Rows<InsertOutcome<KeyHandle>>> {
        rows(result.map(|inserted| vec![Ok(inserted)]), count)
    }
}

impl Copyable for Keys {
    type Id = KeyHandle;
    type Extract = ExtractKeys;
    type Insert = InsertKeys;

    fn extract(ids: &[KeyHandle]) -> ExtractKeys {
        ExtractKeys { handles: ids.to_vec() }
    }

    fn extracted(result: ServerResult<Rows<MaskedObject>>, count: usize) -> ServerResult<Rows<MaskedObject>> {
        rows(result, count)
    }

    fn insert(copies: Vec<KeyCopy>) -> Option<InsertKeys> {
        (!copies.is_empty()).then_some(InsertKeys { copies })
    }

    fn inserted(
        result: ServerResult<Rows<InsertOutcome<KeyHandle>>>,
        count: usize,
    ) -> ServerResult<Rows<InsertOutcome<KeyHandle>>> {
        rows(result, count)
    }
}

/// Turns the refusal of a whole request into a refusal of each of its objects.
fn rows<R: Clone>(result: ServerResult<Rows<R>>, count: usize) -> ServerResult<Rows<R>> {
    match result {
        Err(ServerError::Refused(refusal)) => Ok(vec![Err(refusal); count]),
        result => result,
    }
}
