//! The rules for comparing the users and keys of HSMs without revealing their secrets.
//!
//! A *fingerprint*, or *print* for short, is a hash that stands for a value. The fingerprint of a secret is keyed, so
//! it can be compared only within a *clone family*, which is a cluster and the clusters that were made from its
//! backups. [`PrintUsers`] and [`PrintKeys`] request fingerprints.

use std::ops::Bound;
use std::sync::{Arc, OnceLock};

use postcard::serialized_size;

use super::hash::sha256;
use super::{
    Accepted, Context, Decide, Hsm, Key, PasswordHash, Record, RuleError, RuleResult, User, Work, WorkOutput,
};
use protocol::compare::Stamps;
use protocol::compare::{
    Fingerprint, KeyFingerprint, KeyFingerprints, PAGE, PrintKeys, PrintUsers, UserDetails, UserFingerprint,
    UserFingerprints,
};
use protocol::direction::Life;
use protocol::key::KeyHandle;
use protocol::right::Right;
use protocol::search::KeyRef;
use protocol::user::UserId;

/// A CO or the appliance user (AU) gets the fingerprints of all users. A CU gets only the IDs, types and names, as from
/// `listUsers`. A CU needs those because keys are compared by their owners' names.
impl Decide for PrintUsers {
    fn decide(&self, context: &Context<'_>) -> RuleResult<UserFingerprints> {
        let max_hashes = if context.is_co_or_au() { usize::MAX } else { 0 };
        let users = || context.hsm.users.iter();
        let hashes: Vec<PasswordHash> =
            users().take(max_hashes).map(|(_, user)| user.password.clone()).collect();
        let (family, prints) = match context.env.worked {
            Some(WorkOutput::Printed { of, family, prints }) if *of == hashes => (*family, prints),
            // Either no fingerprints were computed yet, or a password has changed since.
            _ => return Err(RuleError::Needs(Work::Fingerprint(hashes))),
        };
        // For a CU there are no fingerprints, so every user's `details` are `None`.
        let mut prints = prints.iter();
        let row = |(id, user): (&UserId, &User)| UserFingerprint {
            id: *id,
            user_type: user.user_type,
            name: user.name.as_str().to_owned(),
            details: prints
                .next()
                .map(|prints| details(user, *prints, context.hsm.stamps_of(*id), context.hsm.lives.of(*id))),
        };
        let certificates = context.hsm.certificate_prints();
        Ok(Accepted::read(UserFingerprints { family, users: users().map(row).collect(), certificates }))
    }
}

impl Decide for PrintKeys {
    fn decide(&self, context: &Context<'_>) -> RuleResult<KeyFingerprints> {
        let (caller, _) = context.user()?;
        let sees_all = context.is_co_or_au();
        let after = self.after.map_or(Bound::Unbounded, Bound::Excluded);
        let mut keys =
            context.hsm.keys.tokens_after(after).filter(|(_, key)| sees_all || key.owner == caller);
        let mut buffer = Vec::new();
        // The records are in the same order as the keys, so walking along them is quicker than looking each one up.
        let mut records = context.hsm.records.existing_after(after).peekable();
        let key_fingerprint = |(handle, key): (&KeyHandle, &Arc<Key>)| {
            while records.next_if(|(reference, _)| reference.handle < *handle).is_some() {}
            let record = records.next_if(|(reference, _)| reference.handle == *handle);
            context.hsm.key_fingerprint(*handle, key, record, &mut buffer)
        };
        // Allocate once, to avoid copying a growing list.
        let mut page = Vec::with_capacity(PAGE.min(context.hsm.keys.len()));
        page.extend(keys.by_ref().take(PAGE).map(key_fingerprint));
        // `unordered` lists the keys that conflict with those of another HSM. Only the replication code knows the other
        // HSMs, so it fills in the list later.
        let unordered = Vec::new();
        Ok(Accepted::read(KeyFingerprints { keys: page, is_last: keys.next().is_none(), unordered }))
    }
}

/// Returns a user's details. `method` is the fingerprint of the password hash's algorithm, cost and salt, and
/// `password` is the fingerprint of the whole hash.
fn details(
    user: &User,
    (method, password): (Fingerprint, Fingerprint),
    stamps: Stamps,
    life: Life,
) -> UserDetails {
    UserDetails {
        method,
        password,
        quorum_key: user.quorum_key.as_ref().map(|key| short_hash(&key.public_key.bytes())),
        second_factor: user.has_second_factor(),
        locked: user.is_locked_out(),
        stamps,
        life,
    }
}

/// The fingerprints of a key, computed on first use, because the list of all keys is requested repeatedly.
///
/// Cloning gives an empty cache, because the cloned key may then be modified. All caches are equal, so that the cache
/// has no effect on the `==` of keys.
#[derive(Default)]
pub struct FingerprintCache(OnceLock<CachedFingerprints>);

impl Clone for FingerprintCache {
    fn clone(&self) -> Self {
        Self::default()
    }
}

impl PartialEq for FingerprintCache {
    fn eq(&self, _other: &Self) -> bool {
        true
    }
}

impl Eq for FingerprintCache {}

#[derive(Clone, Copy)]
struct CachedFingerprints {
    handle: KeyHandle,
    value: Fingerprint,
    attributes: Fingerprint,
    /// The approximate number of bytes that the attributes, the fingerprint and the names of the key's record take in
    /// the key's masked object, which is the encrypted form in which HSMs copy the key.
    size: usize,
}

impl CachedFingerprints {
    /// Computes the fingerprints of a key's value and of its attributes. `buffer` is scratch space, which is reused
    /// because there are many keys.
    ///
    /// Both hashes include `material.fingerprint`, a keyed hash of the value that only HSMs of this clone family can
    /// compute. The hash of the value also includes the handle. Otherwise anyone who can create keys could find a short
    /// value by creating a key for every candidate, and comparing the fingerprints.
    fn of(hsm: &Hsm, handle: KeyHandle, key: &Key, buffer: &mut Vec<u8>) -> Self {
        let fingerprint = &key.material.fingerprint;
        fill(buffer, &[b"value", &handle.0.to_be_bytes(), fingerprint]);
        let value = short_hash(buffer);
        fill(buffer, &[b"attributes", fingerprint]);
        // Encoding these types cannot fail.
        postcard::to_extend(&(&key.attributes, &key.properties), buffer).unwrap_or_default();
        let rights = hsm.records.of(handle).into_iter().flat_map(Record::known_rights);
        // A share has its user's name once more, with the stamp of the user's creation.
        let size = |name: &str| name.len().saturating_mul(2).saturating_add(SHARE_OVERHEAD);
        let names = rights.filter_map(Right::user).map(size).sum();
        Self { handle, value, attributes: short_hash(buffer), size: buffer.len().saturating_add(names) }
    }
}

impl Hsm {
    fn key_fingerprint(
        &self,
        handle: KeyHandle,
        key: &Key,
        record: Option<(KeyRef, &Record)>,
        buffer: &mut Vec<u8>,
    ) -> KeyFingerprint {
        let cached = *key.prints.0.get_or_init(|| CachedFingerprints::of(self, handle, key, buffer));
        // The cached fingerprints depend on the handle. A key normally has only one handle, but if this one differs,
        // they must be computed again.
        let cached =
            if cached.handle == handle { cached } else { CachedFingerprints::of(self, handle, key, buffer) };
        let owner = self.users.get(&key.owner).map_or(0, |user| user.name.as_str().len());
        let (dots, withdrawals) = record.map_or_default(|(_, record)| summarize_dots(record));
        let size =
            [cached.size, key.material.wrapped.0.len(), owner, dots, OVERHEAD].into_iter().sum::<usize>();
        KeyFingerprint {
            handle,
            identity: record.map_or_default(|(reference, _)| reference.identity),
            owner: key.owner,
            shared_with: key.shared_with.iter().copied().collect(),
            value: cached.value,
            attributes: cached.attributes,
            m_value: key.m_value,
            approved: key.approved,
            withdrawals,
            size: u32::try_from(size).unwrap_or(u32::MAX),
        }
    }
}

/// Returns the number of bytes that the dots which a copy carries take in its masked object, and a digest of the
/// withdrawals. A stamp counts microseconds, so the sum of each right's latest stamp is digest enough. The number
/// of shares is added, because the fingerprint does not show a share that waits for its user.
fn summarize_dots(record: &Record) -> (usize, u64) {
    let of_copies = serialized_size(&record.copies().open_by_copy()).unwrap_or_default();
    let shares = record.known_rights().filter(|right| right.user().is_some() && record.holds(right));
    record.withdrawals().fold((of_copies, shares.map(|_| 1).sum()), |(size, digest), entry @ (_, dots)| {
        (
            size.saturating_add(serialized_size(entry).unwrap_or_default()),
            digest.wrapping_add(dots.latest_stamp()),
        )
    })
}

/// The size of the rest of a masked object, in bytes: header, nonce, tag, handle and lengths. Names,
/// attributes, dots, encrypted value and fingerprint are counted separately.
const OVERHEAD: usize = 80;

/// The bytes that accompany each share in a masked object: the user's type, two lengths of the name, and a stamp.
const SHARE_OVERHEAD: usize = 12;

/// Replaces the contents of `buffer` with the concatenation of `parts`.
fn fill(buffer: &mut Vec<u8>, parts: &[&[u8]]) {
    buffer.clear();
    parts.iter().for_each(|part| buffer.extend_from_slice(part));
}

fn short_hash(bytes: &[u8]) -> Fingerprint {
    sha256(bytes).first_chunk().copied().unwrap_or_default()
}
