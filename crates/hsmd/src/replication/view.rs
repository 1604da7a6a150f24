//! A *view* has the hashes of all records of an HSM, in a form that is quick to compare with another member's.
//!
//! The keys are divided into buckets by their handles, and the deleted users by their names. Each bucket has a digest,
//! and the root digest is the hash of all digests. If the roots of two HSMs differ, only the buckets with different
//! digests have to be compared.

use aws_lc_rs::digest::{Context, SHA256};
use serde::{Deserialize, Serialize};

use hsm::{Hsm, RecordHash};
use protocol::dots::Dots;
use protocol::search::KeyRef;

/// A hash that is equal on HSMs with equal records. No key's value goes into it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Digest([u8; 32]);

/// The number of buckets of each kind. With many buckets, a few differences are cheap to find.
const BUCKETS: usize = 256;

/// An HSM's records at one moment.
pub(super) struct View {
    /// A number that no other view of this HSM has.
    pub(super) number: u64,
    pub(super) hsm: Hsm,
    pub(super) root: Digest,
    pub(super) digests: Digests,
    /// The keys that members compare, by bucket.
    pub(super) buckets: Vec<Vec<ListedKey>>,
}

/// The digests below the root.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Digests {
    pub(super) keys: Vec<Digest>,
    pub(super) deleted_users: Vec<Digest>,
    pub(super) certificates: Digest,
}

/// A key, and the hash of its record. Tombstones sort first, because they may free a handle or make room.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct ListedKey {
    pub(super) exists: bool,
    pub(super) key: KeyRef,
    pub(super) hash: RecordHash,
}

impl View {
    /// Computes a view. The deleted users rarely change, so their digests are taken from the `previous` view if they
    /// have not.
    pub(super) fn of(hsm: Hsm, number: u64, previous: Option<&Self>) -> Self {
        let listed = hsm.compared_keys().filter_map(|key| ListedKey::of(&hsm, key));
        let buckets = into_buckets(listed, |listed| bucket_of_key(listed.key));
        let deleted_users = match previous.filter(|previous| previous.hsm.has_deleted_users_of(&hsm)) {
            Some(previous) => previous.digests.deleted_users.clone(),
            None => into_buckets(hsm.deleted_users(), |(name, _)| bucket_of_name(name))
                .iter()
                .map(digest)
                .collect(),
        };
        let keys = buckets.iter().map(digest).collect();
        let digests = Digests { keys, deleted_users, certificates: digest(&hsm.certificate_versions()) };
        Self { number, root: digest(&digests), digests, buckets, hsm }
    }

    /// Returns whether the view is still up to date for this state of the HSM.
    pub(super) fn is_of(&self, hsm: &Hsm) -> bool {
        self.hsm.has_keys_and_users_of(hsm)
    }

    /// Returns the tombstones that are not settled.
    pub(super) fn tombstones(&self) -> impl Iterator<Item = ListedKey> {
        self.buckets.iter().flatten().copied().filter(|listed| !listed.exists)
    }
}

impl ListedKey {
    pub(super) fn of(hsm: &Hsm, key: KeyRef) -> Option<Self> {
        hsm.record(key).map(|record| Self { exists: record.exists(), key, hash: record.hash() })
    }
}

/// Returns the keys of one bucket, without hashing any record.
pub(super) fn keys_in(hsm: &Hsm, bucket: usize) -> impl Iterator<Item = KeyRef> {
    hsm.compared_keys().filter(move |key| bucket_of_key(*key) == bucket)
}

pub(super) fn deleted_users_in(hsm: &Hsm, bucket: usize) -> Vec<(String, Dots)> {
    let in_bucket = hsm.deleted_users().filter(|(name, _)| bucket_of_name(name) == bucket);
    in_bucket.map(|(name, dots)| (name.clone(), dots.clone())).collect()
}

/// Returns the numbers of the buckets whose digests differ.
pub(super) fn differing(own: &[Digest], theirs: &[Digest]) -> Vec<usize> {
    (0..BUCKETS).filter(|bucket| own.get(*bucket) != theirs.get(*bucket)).collect()
}

fn bucket_of_key(key: KeyRef) -> usize {
    key.handle.0 as usize % BUCKETS
}

fn bucket_of_name(name: &str) -> usize {
    name.bytes().fold(0_usize, |hash, byte| hash.wrapping_mul(31).wrapping_add(byte.into())) % BUCKETS
}

fn into_buckets<T>(items: impl Iterator<Item = T>, bucket_of: impl Fn(&T) -> usize) -> Vec<Vec<T>> {
    let mut buckets: Vec<Vec<T>> = (0..BUCKETS).map(|_| Vec::new()).collect();
    for item in items {
        if let Some(bucket) = buckets.get_mut(bucket_of(&item)) {
            bucket.push(item);
        }
    }
    buckets
}

fn digest(value: &impl Serialize) -> Digest {
    let mut hash = Context::new(&SHA256);
    // These types can always be encoded.
    hash.update(&postcard::to_vec(value).unwrap_or_default());
    Digest(<[u8; 32]>::try_from(hash.finish().as_ref()).unwrap_or_default())
}
