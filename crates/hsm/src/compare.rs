//! The rules for comparing HSMs: fingerprints of users and keys, without their secrets.

use std::ops::Bound;
use std::sync::{Arc, OnceLock};

use super::hash::sha256;
use super::{Case, Decide, Decided, Hsm, Key, No, PasswordHash, Ruling, User, Work, Worked};
use protocol::compare::{
    KeyPrint, KeyPrints, PAGE, Print, PrintKeys, PrintUsers, UserDetails, UserPrint, UserPrints,
};
use protocol::key::KeyHandle;
use protocol::user::UserId;

/// A CU gets only the names, as from `listUsers`, because keys are compared by their owners' names.
impl Decide for PrintUsers {
    fn decide(&self, case: &Case<'_>) -> Ruling<UserPrints> {
        let compared = if case.is_overseer() { usize::MAX } else { 0 };
        let users = || case.hsm.users.iter();
        let hashes: Vec<PasswordHash> =
            users().take(compared).map(|(_, user)| user.password.clone()).collect();
        let (family, prints) = match case.env.worked {
            Some(Worked::Printed { of, family, prints }) if *of == hashes => (*family, prints),
            // Either no fingerprints were computed yet, or a password has changed since.
            _ => return Err(No::Needs(Work::Print(hashes))),
        };
        let mut prints = prints.iter();
        let row = |(id, user): (&UserId, &User)| UserPrint {
            id: *id,
            user_type: user.user_type,
            name: user.name.as_str().to_owned(),
            details: prints.next().map(|prints| details(user, *prints)),
        };
        Ok(Decided::read(UserPrints { family, users: users().map(row).collect() }))
    }
}

impl Decide for PrintKeys {
    fn decide(&self, case: &Case<'_>) -> Ruling<KeyPrints> {
        let (caller, _) = case.user()?;
        let sees_all = case.is_overseer();
        let after = self.after.map_or(Bound::Unbounded, Bound::Excluded);
        let mut keys = case.hsm.keys.tokens_after(after).filter(|(_, key)| sees_all || key.owner == caller);
        let mut buffer = Vec::new();
        let printed = |(handle, key): (&KeyHandle, &Arc<Key>)| case.hsm.printed(*handle, key, &mut buffer);
        // Allocate once, to avoid copying a growing list.
        let mut page = Vec::with_capacity(PAGE.min(case.hsm.keys.len()));
        page.extend(keys.by_ref().take(PAGE).map(printed));
        // Replication fills this in, as it knows the other HSMs.
        let unordered = Vec::new();
        Ok(Decided::read(KeyPrints { keys: page, is_last: keys.next().is_none(), unordered }))
    }
}

fn details(user: &User, (method, password): (Print, Print)) -> UserDetails {
    UserDetails {
        method,
        password,
        quorum_key: user.quorum_key.as_ref().map(|key| short(&key.public_key.bytes())),
        second_factor: user.has_second_factor(),
        locked: user.is_locked_out(),
    }
}

/// The fingerprints of a key, computed on first use, because the list of all keys is requested repeatedly.
///
/// A clone starts empty, since it may be modified. The cache is ignored when keys are compared.
#[derive(Default)]
pub struct Prints(OnceLock<Made>);

impl Clone for Prints {
    fn clone(&self) -> Self {
        Self::default()
    }
}

impl PartialEq for Prints {
    fn eq(&self, _other: &Self) -> bool {
        true
    }
}

impl Eq for Prints {}

#[derive(Clone, Copy)]
struct Made {
    handle: KeyHandle,
    value: Print,
    attributes: Print,
    /// The size of the attributes and the fingerprint in a masked object.
    size: usize,
}

impl Made {
    /// Computes the fingerprints. `buffer` is reused, as there are many keys.
    ///
    /// Both include the key's own fingerprint, which only this family can compute. That of the value also
    /// includes the handle: otherwise anyone who can create keys could find a short value by creating every
    /// candidate.
    fn of(handle: KeyHandle, key: &Key, buffer: &mut Vec<u8>) -> Self {
        let fingerprint = &key.material.fingerprint;
        fill(buffer, &[b"value", &handle.0.to_be_bytes(), fingerprint]);
        let value = short(buffer);
        fill(buffer, &[b"attributes", fingerprint]);
        // Encoding these types cannot fail.
        *buffer = postcard::to_extend(&key.attributes, std::mem::take(buffer)).unwrap_or_default();
        if let Some(templates) = &key.properties.templates {
            *buffer = postcard::to_extend(templates, std::mem::take(buffer)).unwrap_or_default();
        }
        buffer.extend(key.properties.unmodifiable.then_some(1));
        if let Some(rest) = key.properties.of_list_only() {
            *buffer = postcard::to_extend(&rest, std::mem::take(buffer)).unwrap_or_default();
        }
        Self { handle, value, attributes: short(buffer), size: buffer.len() }
    }
}

impl Hsm {
    fn printed(&self, handle: KeyHandle, key: &Key, buffer: &mut Vec<u8>) -> KeyPrint {
        let made = *key.prints.0.get_or_init(|| Made::of(handle, key, buffer));
        // A key has only one handle. Under another one, the cached fingerprints would be wrong.
        let made = if made.handle == handle { made } else { Made::of(handle, key, buffer) };
        let named =
            |id: &UserId| self.users.get(id).map_or(0, |user| user.name.as_str().len().saturating_add(2));
        let names = [&key.owner].into_iter().chain(&key.shared_with).map(named).sum::<usize>();
        let size = [made.size, key.material.wrapped.0.len(), names, OVERHEAD].into_iter().sum::<usize>();
        KeyPrint {
            handle,
            owner: key.owner,
            shared_with: key.shared_with.iter().copied().collect(),
            value: made.value,
            attributes: made.attributes,
            m_value: key.m_value,
            approved: key.approved,
            size: u32::try_from(size).unwrap_or(u32::MAX),
        }
    }
}

/// The size of the rest of a masked object, in bytes: header, nonce, tag, handle and lengths. Names,
/// attributes, encrypted value and fingerprint are counted separately.
const OVERHEAD: usize = 60;

fn fill(buffer: &mut Vec<u8>, parts: &[&[u8]]) {
    buffer.clear();
    parts.iter().for_each(|part| buffer.extend_from_slice(part));
}

fn short(bytes: &[u8]) -> Print {
    sha256(bytes).first_chunk().copied().unwrap_or_default()
}
