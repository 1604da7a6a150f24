//! Keys, and the operations on them.

use serde::{Deserialize, Serialize};

pub use super::attribute::{ReadAttributes, SetAttribute};
pub use super::curve::Curve;
pub use super::key_handle::{HANDLES_PER_NODE, KeyHandle};
pub use super::key_type::{KeyClass, KeyType};
use super::metadata::RequestMetadata;
pub use super::parameter_set::ParameterSet;
pub use super::signature::{Hash, MAX_MESSAGE, Sign, SignMechanism, SignScheme, Signature, Verify};
pub use super::template::{KeyTemplate, Lifetime, MAX_ID, MAX_TEXT, Template};
use super::user::UserId;

/// The maximum number of keys on an HSM.
pub const MAX_KEYS: usize = 16_666;

/// The type and size of a key to generate.
///
/// New variants must be appended: their order is the wire format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "the fields are the sizes that the variants speak of")]
pub enum KeySpec {
    /// An AES key of 16, 24 or 32 bytes.
    Aes { bytes: u32 },
    /// A generic secret of 1 to 3584 bytes.
    GenericSecret { bytes: u32 },
    /// A triple DES key of 24 bytes, parity bits set.
    TripleDes,
    /// An RSA pair with a modulus of 2048, 3072 or 4096 bits and the public exponent 65537.
    Rsa { bits: u32 },
    /// An EC pair.
    Ec(Curve),
    /// An RSA pair of 2048 to 4096 bits in steps of 256, with an odd public exponent from 65537 to 2147483647.
    RsaWithExponent { bits: u32, exponent: u32 },
    /// A DSA pair with a prime of 2048 bits and a subgroup of 256.
    Dsa { bits: u32 },
    /// An ML-DSA pair.
    MlDsa(ParameterSet),
}

/// Generates a key, or a pair with the public key first.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct GenerateKey {
    /// The key's type and size.
    pub spec: KeySpec,
    /// The remaining attributes of the new key.
    pub template: Template,
}

impl RequestMetadata for GenerateKey {
    fn opcode(&self, listed: Option<u16>) -> Option<u16> {
        opcode(self.spec, listed)
    }
}

/// Generates a key, or a pair with the public key first, with a template for each key.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct GenerateByTemplate {
    /// The key's type and size.
    pub spec: KeySpec,
    /// One template, or two for a pair.
    pub templates: Vec<KeyTemplate>,
}

impl RequestMetadata for GenerateByTemplate {
    fn opcode(&self, listed: Option<u16>) -> Option<u16> {
        opcode(self.spec, listed)
    }
}

/// The opcode in the audit log for generating a pair. AWS has another opcode for a single key.
const CN_GENERATE_KEY_PAIR: u16 = 0x19;

/// Returns the opcode in the audit log for generating this key or pair.
fn opcode(spec: KeySpec, single_key_opcode: Option<u16>) -> Option<u16> {
    match spec {
        KeySpec::Aes { .. } | KeySpec::GenericSecret { .. } | KeySpec::TripleDes => single_key_opcode,
        KeySpec::Rsa { .. }
        | KeySpec::RsaWithExponent { .. }
        | KeySpec::Dsa { .. }
        | KeySpec::Ec(_)
        | KeySpec::MlDsa(_) => Some(CN_GENERATE_KEY_PAIR),
    }
}

/// Deletes a key. The other key of a pair is not affected.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct DeleteKey {
    /// The key, which the caller must own.
    pub handle: KeyHandle,
}

impl RequestMetadata for DeleteKey {
    fn key(&self) -> Option<KeyHandle> {
        Some(self.handle)
    }
}

/// Finds keys that the caller may use: own, shared and public ones. All criteria must match.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[expect(missing_docs, reason = "criteria are named after what they are compared with")]
pub struct FindKeys {
    pub class: Option<KeyClass>,
    pub key_type: Option<KeyType>,
    /// The exact label.
    pub label: Option<String>,
    /// The exact ID.
    pub id: Option<String>,
    pub lifetime: Option<Lifetime>,
    /// Other users, each of whom must also be able to use the key.
    pub users: Vec<UserId>,
    /// The modulus of an RSA key.
    pub modulus: Option<Vec<u8>>,
    pub kcv: Option<Vec<u8>>,
}

impl RequestMetadata for FindKeys {}

/// Like [`FindKeys`], but omits other users' public keys. Finds the keys that the caller owns or that are shared with
/// the caller, and the public keys of those pairs.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct FindHeldKeys {
    /// The search criteria.
    pub find: FindKeys,
}

impl RequestMetadata for FindHeldKeys {}

/// Requests the owner of a key that the caller may use, and the users that it is shared with.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct DescribeKey {
    /// The key, which must be the caller's own, shared with the caller, or public.
    pub handle: KeyHandle,
}

impl RequestMetadata for DescribeKey {}

/// The reply to [`DescribeKey`]: who may use a key, and how long it lives.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyDescription {
    /// The user who created the key.
    pub owner: UserId,
    /// The other CUs who may use the key.
    pub shared_with: Vec<UserId>,
    /// Whether the key is a token key or a session key.
    pub lifetime: Lifetime,
    /// The number of users who must approve a use or change of the key; 0 and 1 mean no approval. If the key has a
    /// [`use_quorum`](crate::key_properties::KeyProperties::use_quorum), this number applies only to changes.
    pub m_value: u8,
}

/// Shares one of the caller's keys with other CUs, or stops sharing it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ShareKey {
    /// A secret or private key.
    pub handle: KeyHandle,
    /// CUs other than the owner.
    pub users: Vec<UserId>,
    /// Whether to share or unshare.
    pub sharing: Sharing,
    /// For [`Sharing::UnshareIfShared`], the names of further CUs, in lower case, whom the HSM lacks. A share waits
    /// for such a user, unless it is ended too.
    pub absent: Vec<String>,
}

impl ShareKey {
    /// Returns the request for users whom the HSM has.
    #[must_use]
    pub fn new(handle: KeyHandle, users: Vec<UserId>, sharing: Sharing) -> Self {
        Self { handle, users, sharing, absent: Vec::new() }
    }
}

impl RequestMetadata for ShareKey {
    fn key(&self) -> Option<KeyHandle> {
        Some(self.handle)
    }
}

/// A request that every HSM refuses, because a key gets its quorum when it is created. The operation keeps its place in
/// the table, on whose order stores depend.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SetKeyQuorum {
    /// The key.
    pub handle: KeyHandle,
    /// The number of approvals.
    pub m: u8,
}

impl RequestMetadata for SetKeyQuorum {
    fn key(&self) -> Option<KeyHandle> {
        Some(self.handle)
    }
}

/// Whether to grant or revoke the use of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Sharing {
    /// Grants it.
    Share,
    /// Revokes it. An HSM that lacks the share refuses that.
    Unshare,
    /// Revokes it even if this HSM lacks the share, so that a share which another member has granted ends too.
    UnshareIfShared,
}

/// Lists the keys of one user, or of all users.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ListKeys {
    /// The user, or `None` for all users.
    pub user: Option<UserId>,
    /// Whether to also hash all keys of the HSM, with their owners and sharing.
    pub hash: bool,
}

impl RequestMetadata for ListKeys {}

/// The keys of a user.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyList {
    /// The keys, ordered by handle. If a user was named, each has its relation to that user.
    pub keys: Vec<(KeyHandle, Option<KeyRelation>)>,
    /// The hash, which is equal on HSMs with the same keys, owners and sharing.
    pub hash: Option<[u8; 32]>,
}

/// The relation of a user to a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum KeyRelation {
    /// The user owns the key.
    Owned,
    /// The key is shared with the user.
    Shared,
}

/// Imports a public key, which any CU may then use.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct CreatePublicKey {
    /// The public key: RSA, DSA or EC.
    pub key: PublicKeyInfo,
    /// The label, which need not be unique.
    pub label: String,
    /// The ID, or an empty string. No other public key of the HSM may have it.
    pub id: String,
    /// Whether the key is a token key or a session key.
    pub lifetime: Lifetime,
}

impl RequestMetadata for CreatePublicKey {}

/// Like [`CreatePublicKey`], with a PKCS #11 template.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct CreatePublicByTemplate {
    /// The public key: RSA, DSA or EC.
    pub key: PublicKeyInfo,
    /// The remaining attributes of the new key.
    pub template: KeyTemplate,
}

impl RequestMetadata for CreatePublicByTemplate {}

/// Requests the value of a public key.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ReadPublicKey {
    /// Any user's public key.
    pub handle: KeyHandle,
}

impl RequestMetadata for ReadPublicKey {}

/// A public key: a SubjectPublicKeyInfo in DER.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PublicKeyInfo(pub Vec<u8>);

#[cfg(test)]
mod tests {
    use super::KeyType;

    #[test]
    fn key_types_have_the_numbers_of_pkcs_11() {
        assert_eq!(KeyType::ALL.map(KeyType::number), [0, 1, 3, 16, 21, 31, 74]);
    }
}
