//! The requests that copy keys and users between HSMs.
//!
//! A client extracts a key or user from one HSM, and inserts it into another. The copy travels as a *masked object*,
//! which is encrypted under a key that only one *clone family* has: a cluster, and the clusters that were created from
//! its backups.

use serde::{Deserialize, Serialize};

use super::Refusal;
use super::direction::Planned;
use super::key_handle::KeyHandle;
use super::metadata::RequestMetadata;
use super::right::Right;
use super::user::UserId;

/// An encrypted, authenticated copy, readable by HSMs of one clone family only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MaskedObject(#[serde(with = "serde_bytes")] pub Vec<u8>);

/// Exports a key as a masked object. A crypto user may export only their own keys. A crypto officer or the appliance
/// user may export any key.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ExtractKey {
    /// A token key.
    pub handle: KeyHandle,
}

impl RequestMetadata for ExtractKey {
    fn key(&self) -> Option<KeyHandle> {
        Some(self.handle)
    }
}

/// Exports a user as a masked object.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ExtractUser {
    /// The user's ID on the HSM that receives the request.
    pub id: UserId,
}

impl RequestMetadata for ExtractUser {}

/// Inserts a copied key.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct InsertKey {
    /// The result of an [`ExtractKey`].
    pub object: MaskedObject,
    /// The handle that the key gets.
    pub place: HandleChoice,
    /// The policy if the handle is in use.
    pub existing: OnConflict,
}

impl RequestMetadata for InsertKey {}

/// The handle that an inserted key gets.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum HandleChoice {
    /// The copy gets the handle of the original, and counts as the same key.
    SameHandle,
    /// The copy gets the next free handle, and counts as a separate key. It lacks the rights that [`ListLeftOut`]
    /// lists on this HSM, and also these, which the client has found to be withdrawn on other members.
    NewHandle(Vec<Right>),
}

/// Lists the rights that a masked key has, but would not get under a new handle.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ListLeftOut {
    /// The result of an [`ExtractKey`].
    pub object: MaskedObject,
}

impl RequestMetadata for ListLeftOut {}

/// The reply to [`ListLeftOut`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeftOut {
    /// The rights that were withdrawn from the key or from an earlier insertion of it, and the shares of deleted users.
    pub withdrawn: Vec<Right>,
    /// The shares of other users whom the HSM lacks.
    pub missing: Vec<Right>,
}

/// The result for each object of a batch, in order.
pub type Rows<R> = Vec<Result<R, Refusal>>;

/// Exports several keys, each as [`ExtractKey`] does.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ExtractKeys {
    /// At most [`MAX_BATCH`] token keys.
    pub handles: Vec<KeyHandle>,
}

impl RequestMetadata for ExtractKeys {}

/// The maximum number of keys in a batch. The response then fits in one frame, even with the largest masked objects.
pub const MAX_BATCH: usize = 768;

/// The maximum total size of the masked objects in one request. This is below the size limit of a frame, to leave space
/// for the request's other fields.
pub const MAX_BATCH_BYTES: usize = 180_000;

/// Inserts several keys in one change, each as [`InsertKey`] does with [`HandleChoice::SameHandle`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct InsertKeys {
    /// The keys, in the order of insertion.
    pub copies: Vec<KeyCopy>,
}

impl RequestMetadata for InsertKeys {}

/// One key of an [`InsertKeys`] batch.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct KeyCopy {
    /// The result of an [`ExtractKeys`].
    pub object: MaskedObject,
    /// The policy if the handle is in use.
    pub existing: OnConflict,
    /// What the copy may give back. Without a plan, the key gets exactly the rights of the copy, and is restored if it
    /// was deleted.
    pub planned: Option<Planned>,
}

/// Inserts a copied user. If the HSM has no user of that type and name, the user gets the next free ID.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct InsertUser {
    /// The result of an [`ExtractUser`].
    pub object: MaskedObject,
    /// The policy if a user of that type and name exists.
    pub existing: OnConflict,
    /// Which deletions the copy may undo. Without a plan, it undoes any.
    pub planned: Option<Planned>,
}

impl RequestMetadata for InsertUser {}

/// The policy for an object that already exists and differs from the copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum OnConflict {
    /// Leaves the object unchanged, and reports the differences.
    Compare,
    /// Overwrites the object with the copy.
    Replace,
    /// Like `Compare`, for the last step of creating a key, in which the client inserts the new key on every HSM. If
    /// the key was deleted before that request arrives, the other policies would bring the key back. With this policy,
    /// the request fails with [`Refusal::KeySuperseded`].
    Commit,
    /// Fails with [`Refusal::CopyDiffers`]. Unlike the report of `Compare`, that stops a change in its dry run.
    Refuse,
}

/// The result of inserting a copy. `I` is the key's handle or the user's ID.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum InsertOutcome<I> {
    /// The object did not exist, and was created.
    Created(I),
    /// The object exists, and equals the copy.
    Equal(I),
    /// The object exists and has these differences. Nothing was changed.
    Differs(I, Vec<Difference>),
    /// The object existed, and was overwritten.
    Replaced(I),
}

impl<I> InsertOutcome<I> {
    /// Returns the object's handle or ID on the responding HSM.
    #[must_use]
    pub fn id(&self) -> &I {
        let (Self::Created(id) | Self::Equal(id) | Self::Differs(id, _) | Self::Replaced(id)) = self;
        id
    }
}

/// An aspect in which an object differs from its copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Difference {
    /// A user's password.
    Password,
    /// A key's owner.
    Owner,
    /// The users with whom a key is shared.
    Sharing,
    /// A key's attributes.
    Attributes,
    /// A key's M value (the number of approvals that it requires), or the number of approved changes that it has had.
    MValue,
    /// The public key that a user has registered for quorum approvals, or its use as a second factor.
    QuorumKey,
    /// The user's credentials, which differ, were set later than those of the copy.
    NewerCredentials,
}
