//! A *view* has the versions of all keys of an HSM, in a form that is quick to compare with another member's.
//!
//! The keys are divided into buckets by their handles. Each bucket has a digest, and the root digest is the hash of the
//! buckets' digests. If the roots of two HSMs differ, only the buckets with different digests have to be compared.

use std::collections::BTreeMap;

use aws_lc_rs::digest::{Context, SHA256};
use serde::{Deserialize, Serialize};

use hsm::{Hsm, Version};
use protocol::key::KeyHandle;

/// A hash of versions, which is equal on HSMs with equal keys. No key goes into it directly, because a version has only
/// a hash of its key.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Digest([u8; 32]);

/// The number of buckets for keys. With many buckets, a few differences are cheap to find.
pub(super) const BUCKETS: u32 = 256;

/// An HSM's keys at one moment.
pub(super) struct View {
    /// A number that no other view of this HSM has.
    pub(super) number: u64,
    pub(super) hsm: Hsm,
    pub(super) root: Digest,
    pub(super) buckets: Vec<Digest>,
    /// The version of each key, by the number of its bucket and its handle.
    versions: BTreeMap<(u32, KeyHandle), Version>,
}

impl View {
    pub(super) fn of(hsm: Hsm, number: u64) -> Self {
        let versions: BTreeMap<_, _> =
            hsm.versions().map(|(handle, version)| ((bucket_of(handle), handle), version)).collect();
        let in_bucket = |number| versions.range((number, KeyHandle(0))..=(number, KeyHandle(u32::MAX)));
        let mut buckets: Vec<Digest> = (0..BUCKETS).map(|number| digest(in_bucket(number))).collect();
        // If the HSM stores certificates, they have one more bucket.
        let certificates = hsm.certificate_versions();
        buckets.extend((!certificates.is_empty()).then(|| digest(certificates.iter())));
        Self { root: digest(buckets.iter()), number, buckets, versions, hsm }
    }

    /// Returns whether the view is still up to date for this state of the HSM.
    pub(super) fn is_of(&self, hsm: &Hsm) -> bool {
        self.hsm.has_keys_and_users_of(hsm)
    }

    pub(super) fn bucket(&self, number: u32) -> impl Iterator<Item = (KeyHandle, Version)> {
        let in_bucket = self.versions.range((number, KeyHandle(0))..=(number, KeyHandle(u32::MAX)));
        in_bucket.map(|((_, handle), version)| (*handle, *version))
    }

    pub(super) fn all(&self) -> impl Iterator<Item = (KeyHandle, Version)> {
        self.versions.iter().map(|((_, handle), version)| (*handle, *version))
    }
}

/// Returns what [`View::bucket`] would, without hashing the keys of the other buckets.
pub(super) fn versions_in_bucket(hsm: &Hsm, number: u32) -> Vec<(KeyHandle, Version)> {
    let mut versions: Vec<_> = hsm.versions_where(|handle| bucket_of(*handle) == number).collect();
    versions.sort_by_key(|(handle, _)| *handle);
    versions
}

fn bucket_of(handle: KeyHandle) -> u32 {
    handle.0 % BUCKETS
}

fn digest<T: Serialize>(parts: impl Iterator<Item = T>) -> Digest {
    let mut hash = Context::new(&SHA256);
    for part in parts {
        // These types can always be encoded.
        hash.update(&postcard::to_stdvec(&part).unwrap_or_default());
    }
    Digest(<[u8; 32]>::try_from(hash.finish().as_ref()).unwrap_or_default())
}
