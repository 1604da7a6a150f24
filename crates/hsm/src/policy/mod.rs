//! The restrictions of AWS's HSM types and cluster modes: one table, checked for every request of every client.

mod facts;

use super::{Event, Hsm, MAX_KEYS, MAX_USERS};
use facts::Facts;
use protocol::ClusterType::{Hsm1, Hsm2mFips, Hsm2mNonFips};
use protocol::attribute::Attributes;
use protocol::key::KeyType;
use protocol::{ClusterType, Refusal, Request};

/// Something that clusters of some types reject.
#[non_exhaustive]
pub struct Restriction {
    /// The rejected operation.
    pub operation: &'static str,
    /// The types that reject it.
    pub types: &'static [ClusterType],
    /// The alternative, as an imperative.
    pub remedy: &'static str,
    /// The source of this row.
    pub evidence: &'static str,
    /// The HSM's response.
    pub refusal: Refusal,
    applies: fn(&Facts<'_>) -> bool,
}

const ALL: &[ClusterType] = &[Hsm1, Hsm2mFips, Hsm2mNonFips];
const FIPS: &[ClusterType] = &[Hsm1, Hsm2mFips];
const HSM1: &[ClusterType] = &[Hsm1];
const HSM2M: &[ClusterType] = &[Hsm2mFips, Hsm2mNonFips];

const HSM1_USERS: usize = 250;
const HSM1_KEYS: usize = 3_300;

/// The policy table. The manual's table is generated from it.
pub static RESTRICTIONS: &[Restriction] = &[
    Restriction {
        operation: "3DES key generation",
        types: FIPS,
        remedy: "use AES",
        evidence: "user guide (since January 2024)",
        refusal: Refusal::NotInFipsMode,
        applies: |facts| {
            !facts.is_copy() && facts.new_keys().any(|key| key.key_type == KeyType::TripleDes && key.local)
        },
    },
    Restriction {
        operation: "3DES encryption",
        types: FIPS,
        remedy: "use AES; 3DES decryption is still allowed",
        evidence: "user guide (since January 2024)",
        refusal: Refusal::NotInFipsMode,
        applies: |facts| facts.encrypts_with_triple_des(),
    },
    Restriction {
        operation: "RSA PKCS #1 v1.5 encryption, decryption, wrapping or unwrapping",
        types: FIPS,
        remedy: "use RSA-OAEP",
        evidence: "user guide (since January 2024); observed for decryption",
        refusal: Refusal::RsaPkcs1InFipsMode,
        applies: |facts| facts.uses_rsa_pkcs1_encryption(),
    },
    Restriction {
        operation: "ECDSA signing with a hash weaker than the curve",
        types: FIPS,
        remedy: "use a hash as long as the curve, or the option --enable-ecdsa-with-weak-hash-function",
        evidence: "user guide (since SDK 5.16); observed for SHA-1",
        refusal: Refusal::WeakHash,
        applies: |facts| facts.signs_weak_hash(),
    },
    Restriction {
        operation: "Ed25519 keys and signatures",
        types: FIPS,
        remedy: "use ECDSA, or a NON_FIPS cluster",
        evidence: "user guide",
        refusal: Refusal::NotInFipsMode,
        applies: |facts| facts.new_keys().chain(facts.signature_key()).any(Attributes::is_ed25519),
    },
    Restriction {
        operation: "AES-GCM with more than 16,224 bytes",
        types: ALL,
        remedy: "encrypt large data locally, with a data key that the HSM wraps",
        evidence: "user guide",
        refusal: Refusal::DataTooLong,
        applies: |facts| facts.exceeds_gcm_limit(),
    },
    Restriction {
        operation: "Unpadded CBC with more than 16,272 bytes (3DES: 16,280) in one call",
        types: ALL,
        remedy: "pass the data in smaller parts",
        evidence: "user guide",
        refusal: Refusal::DataTooLong,
        applies: |facts| facts.exceeds_cbc_limit(),
    },
    Restriction {
        operation: "HMAC of more than 16,288 bytes (SHA-224: 16,256; SHA-384, SHA-512: 16,224)",
        types: ALL,
        remedy: "authenticate a digest of the data",
        evidence: "user guide",
        refusal: Refusal::DataTooLong,
        applies: |facts| facts.exceeds_hmac_limit(),
    },
    Restriction {
        operation: "Generic secrets of more than 800 bytes",
        types: ALL,
        remedy: "use a shorter key",
        evidence: "user guide",
        refusal: Refusal::PolicyViolation,
        applies: |facts| {
            facts.new_keys().any(|key| key.key_type == KeyType::GenericSecret && key.value_len > 800)
        },
    },
    Restriction {
        operation: "More than 3,333 asymmetric keys",
        types: HSM2M,
        remedy: "delete unused keys, or store them wrapped",
        evidence: "user guide; that a pair counts once is assumed",
        refusal: Refusal::TooManyKeys,
        applies: |facts| facts.exceeds_asymmetric_keys(3_333),
    },
    Restriction {
        operation: "More than 3,300 keys",
        types: HSM1,
        remedy: "delete unused keys, or store them wrapped",
        evidence: "user guide",
        refusal: Refusal::TooManyKeys,
        applies: |facts| facts.exceeds_keys(HSM1_KEYS),
    },
    Restriction {
        operation: "More than 250 users",
        types: HSM1,
        remedy: "delete unused users",
        evidence: "user guide",
        refusal: Refusal::TooManyUsers,
        applies: |facts| facts.exceeds_users(HSM1_USERS),
    },
    Restriction {
        operation: "ML-DSA keys and signatures",
        types: HSM1,
        remedy: "use hsm2m.medium",
        evidence: "user guide",
        refusal: Refusal::NeedsHsm2m,
        applies: |facts| {
            facts.new_keys().chain(facts.signature_key()).any(|key| key.key_type == KeyType::MlDsa)
        },
    },
    Restriction {
        operation: "Mutual TLS and its quorum service",
        types: HSM1,
        remedy: "use hsm2m.medium",
        evidence: "user guide",
        refusal: Refusal::NeedsHsm2m,
        applies: |facts| facts.configures_mutual_tls(),
    },
    Restriction {
        operation: "Certificate storage",
        types: HSM1,
        remedy: "use hsm2m.medium, or keep certificates in files",
        evidence: "user guide",
        refusal: Refusal::NeedsHsm2m,
        applies: |facts| matches!(facts.request, Request::StoreCertificate(_)),
    },
    Restriction {
        operation: "Changing CKA_ID, CKA_EXTRACTABLE, or CKA_DERIVE of an RSA key",
        types: HSM1,
        remedy: "set the attribute when the key is created",
        evidence: "user guide",
        refusal: Refusal::AttributeReadOnly,
        applies: |facts| facts.sets_attribute_fixed_on_hsm1(),
    },
    Restriction {
        operation: "A CKA_ID that another key of the same class has",
        types: HSM1,
        remedy: "give each key or pair its own CKA_ID",
        evidence: "user guide for hsm1.medium; unknown for hsm2m.medium",
        refusal: Refusal::DuplicateKeyId,
        applies: |facts| facts.repeats_key_id(),
    },
];

impl Hsm {
    /// The type whose restrictions it enforces.
    #[must_use]
    pub fn cluster_type(&self) -> ClusterType {
        self.cluster_type
    }

    /// The restrictions of any type that a request with these events violates.
    #[must_use]
    pub fn violations(&self, request: &Request, events: &[Event]) -> Vec<&'static Restriction> {
        let facts = Facts { hsm: self, request, events };
        RESTRICTIONS.iter().filter(|row| (row.applies)(&facts)).collect()
    }

    /// Refuses a request that its own type does not allow.
    pub(super) fn enforce_policy(&self, request: &Request, events: &[Event]) -> Result<(), Refusal> {
        let facts = Facts { hsm: self, request, events };
        let is_violated =
            |row: &&Restriction| row.types.contains(&self.cluster_type) && (row.applies)(&facts);
        RESTRICTIONS.iter().find(is_violated).map_or(Ok(()), |row| Err(row.refusal))
    }

    /// How many users and keys it can hold.
    pub(super) fn quotas(&self) -> (usize, usize) {
        if self.cluster_type == Hsm1 { (HSM1_USERS, HSM1_KEYS) } else { (MAX_USERS, MAX_KEYS) }
    }
}
