//! The kinds of objects that can be copied, each with its requests to extract and insert them.
//!
//! Users are copied one at a time, because each copy may need its own quorum approvals. Keys are copied in batches or
//! one at a time.

use crate::cluster::{ServerError, ServerResult};
use protocol::Operation;
use protocol::key::KeyHandle;
use protocol::masked::{
    ExtractKey, ExtractKeys, ExtractUser, HandleChoice, InsertKey, InsertKeys, InsertOutcome, InsertUser,
    KeyCopy, MaskedObject, Rows,
};
use protocol::user::UserId;

/// A kind of object that one HSM extracts in encrypted (*masked*) form, and that other HSMs insert.
pub trait Copyable {
    /// The ID of an object on the source.
    type Id: Copy + Ord;
    /// The operation that masks objects.
    type Extract: Operation;
    /// The operation that inserts masked objects.
    type Insert: Operation;

    /// Returns the request that masks these objects.
    fn extract(ids: &[Self::Id]) -> Self::Extract;

    /// Converts the source's response into one result for each of the `count` objects, in the order of the request.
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

    /// Converts a destination's response into one result for each of the `count` copies.
    ///
    /// # Errors
    ///
    /// Returns any error of the destination other than a refusal.
    fn inserted(
        result: ServerResult<<Self::Insert as Operation>::Reply>,
        count: usize,
    ) -> ServerResult<Rows<InsertOutcome<Self::Id>>>;
}

/// Users, one at a time. Each batch must consist of exactly one user.
pub struct User;

/// Keys, one at a time. Each batch must consist of exactly one key. A copy has the handle of its original, and
/// takes no plan.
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
        refusal_per_object(result.map(|object| vec![Ok(object)]), count)
    }

    fn insert(copies: Vec<KeyCopy>) -> Option<InsertUser> {
        let KeyCopy { object, existing, planned } = copies.into_iter().next()?;
        Some(InsertUser { object, existing, planned })
    }

    fn inserted(
        result: ServerResult<InsertOutcome<UserId>>,
        count: usize,
    ) -> ServerResult<Rows<InsertOutcome<UserId>>> {
        refusal_per_object(result.map(|inserted| vec![Ok(inserted)]), count)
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
        refusal_per_object(result.map(|object| vec![Ok(object)]), count)
    }

    fn insert(copies: Vec<KeyCopy>) -> Option<InsertKey> {
        let KeyCopy { object, existing, .. } = copies.into_iter().next()?;
        Some(InsertKey { object, place: HandleChoice::SameHandle, existing })
    }

    fn inserted(
        result: ServerResult<InsertOutcome<KeyHandle>>,
        count: usize,
    ) -> ServerResult<Rows<InsertOutcome<KeyHandle>>> {
        refusal_per_object(result.map(|inserted| vec![Ok(inserted)]), count)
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
        refusal_per_object(result, count)
    }

    fn insert(copies: Vec<KeyCopy>) -> Option<InsertKeys> {
        (!copies.is_empty()).then_some(InsertKeys { copies })
    }

    fn inserted(
        result: ServerResult<Rows<InsertOutcome<KeyHandle>>>,
        count: usize,
    ) -> ServerResult<Rows<InsertOutcome<KeyHandle>>> {
        refusal_per_object(result, count)
    }
}

/// Turns the refusal of a whole request into a refusal of each of its objects.
fn refusal_per_object<R: Clone>(result: ServerResult<Rows<R>>, count: usize) -> ServerResult<Rows<R>> {
    match result {
        Err(ServerError::Refused(refusal)) => Ok(vec![Err(refusal); count]),
        result => result,
    }
}
