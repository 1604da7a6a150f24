//! The restrictions of AWS's HSM types and cluster modes.
//!
//! The table in this file says which cluster types reject which operation. HSMs and clients enforce it, `hsmd exec`
//! reports violations from it, and the manual lists it. The code that detects a violation is elsewhere: in the `hsm`
//! crate or in the clients, as the row's [`Checker`] says.

use super::ClusterType::{self, Hsm1, Hsm2mFips, Hsm2mNonFips};
use super::Refusal;
use Checker::{Client, Hsm};

/// An operation that clusters of some types reject.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Restriction {
    /// The identifier of the restriction.
    pub rule: Rule,
    /// The cluster types that enforce the restriction.
    pub types: &'static [ClusterType],
    /// The component that detects a violation.
    pub checker: Checker,
    /// The rejected operation.
    pub operation: &'static str,
    /// What to do instead, such as "use AES".
    pub remedy: &'static str,
    /// How we know that AWS has this restriction. "User guide" is AWS's user guide, and "observed" means that a user of
    /// a real cluster has published the result.
    pub evidence: &'static str,
}

/// The component that detects the violation of a rule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Checker {
    /// The HSM checks the rule for every client, and responds with this refusal.
    Hsm(Refusal),
    /// `cloudhsm-cli` or the PKCS #11 library checks the rule, as Client SDK 5 does.
    Client,
}

impl Restriction {
    /// Returns whether only hsm1.medium enforces the restriction. AWS no longer creates clusters of that
    /// type.
    #[must_use]
    pub fn is_hsm1_only(&self) -> bool {
        self.types == HSM1
    }
}

/// All of AWS's cluster types, which excludes this project's own `Unrestricted`.
const ALL: &[ClusterType] = &[Hsm1, Hsm2mFips, Hsm2mNonFips];
const FIPS: &[ClusterType] = &[Hsm1, Hsm2mFips];
const HSM1: &[ClusterType] = &[Hsm1];
const HSM2M: &[ClusterType] = &[Hsm2mFips, Hsm2mNonFips];

/// Defines a variant of [`Rule`] and an entry of [`RESTRICTIONS`] for each row.
macro_rules! restrictions {
    ($($rule:ident: $types:expr, $checker:expr, $operation:literal, $remedy:literal, $evidence:literal;)*) => {
        /// The name of a [`Restriction`].
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Rule { $(#[doc = $operation] $rule,)* }

        /// All restrictions. If a request violates several, the first decides the response.
        pub static RESTRICTIONS: &[Restriction] = &[$(Rule::$rule.restriction(),)*];

        impl Rule {
            /// Returns the rule's row of the table.
            #[must_use]
            pub const fn restriction(self) -> Restriction {
                match self {$(
                    Self::$rule => Restriction {
                        rule: self,
                        types: $types,
                        checker: $checker,
                        operation: $operation,
                        remedy: $remedy,
                        evidence: $evidence,
                    },
                )*}
            }

            /// Returns the name of the variant.
            #[must_use]
            pub fn name(self) -> &'static str {
                match self { $(Self::$rule => stringify!($rule),)* }
            }
        }
    };
}

restrictions! {
    TripleDesGeneration: FIPS, Hsm(Refusal::NotInFipsMode),
        "3DES key generation",
        "use AES",
        "user guide (since January 2024)";
    TripleDesEncryption: FIPS, Hsm(Refusal::NotInFipsMode),
        "3DES encryption",
        "use AES; 3DES decryption is still allowed",
        "user guide (since January 2024)";
    RsaPkcs1Encryption: FIPS, Hsm(Refusal::RsaPkcs1InFipsMode),
        "RSA PKCS #1 v1.5 encryption, decryption, wrapping or unwrapping",
        "use RSA-OAEP",
        "user guide (since January 2024); observed for decryption";
    Ed25519: FIPS, Hsm(Refusal::NotInFipsMode),
        "Ed25519 keys and signatures",
        "use ECDSA, or a NON_FIPS cluster",
        "user guide";
    GcmDataSize: ALL, Hsm(Refusal::DataTooLong),
        "AES-GCM with more than 16,224 bytes",
        "encrypt large data locally, with a data key that the HSM wraps",
        "user guide";
    CbcDataSize: ALL, Hsm(Refusal::DataTooLong),
        "Unpadded CBC with more than 16,272 bytes (3DES: 16,280) in one call",
        "pass the data in smaller parts",
        "user guide";
    HmacDataSize: ALL, Hsm(Refusal::DataTooLong),
        "HMAC of more than 16,288 bytes (SHA-224: 16,256; SHA-384, SHA-512: 16,224)",
        "authenticate a digest of the data",
        "user guide";
    GenericSecretSize: ALL, Hsm(Refusal::PolicyViolation),
        "Generic secrets of more than 800 bytes",
        "use a shorter key",
        "user guide";
    AsymmetricKeyQuota: HSM2M, Hsm(Refusal::TooManyKeys),
        "More than 3,333 asymmetric keys",
        "delete unused keys, or store them wrapped",
        "user guide; that a pair counts once is assumed";
    SharingQuota: HSM2M, Hsm(Refusal::InvalidInput),
        "Sharing a key with more than 7 users",
        "share it with fewer users",
        "user guide";
    Hsm1KeyQuota: HSM1, Hsm(Refusal::TooManyKeys),
        "More than 3,300 keys",
        "delete unused keys, or store them wrapped",
        "user guide";
    Hsm1UserQuota: HSM1, Hsm(Refusal::TooManyUsers),
        "More than 250 users",
        "delete unused users",
        "user guide";
    MlDsa: HSM1, Hsm(Refusal::NeedsHsm2m),
        "ML-DSA keys and signatures",
        "use hsm2m.medium",
        "user guide";
    MutualTls: HSM1, Hsm(Refusal::NeedsHsm2m),
        "Mutual TLS and its quorum service",
        "use hsm2m.medium",
        "user guide";
    CertificateStorage: HSM1, Hsm(Refusal::NeedsHsm2m),
        "Certificate storage",
        "use hsm2m.medium, or keep certificates in files",
        "user guide";
    FixedAttribute: HSM1, Hsm(Refusal::AttributeReadOnly),
        "Changing CKA_ID, CKA_EXTRACTABLE, or CKA_DERIVE of an RSA key",
        "set the attribute when the key is created",
        "user guide";
    DuplicateKeyId: HSM1, Hsm(Refusal::DuplicateKeyId),
        "A CKA_ID that another key of the same class has",
        "give each key or pair its own CKA_ID",
        "user guide for hsm1.medium; unknown for hsm2m.medium";
    WeakEcdsaHash: FIPS, Client,
        "ECDSA signing with a hash weaker than the curve",
        "use a hash as long as the curve, or the option --enable-ecdsa-with-weak-hash-function",
        "user guide (Client SDK 5 only, since 5.16); observed for SHA-1";
    LabelLength: ALL, Client,
        "A cloudhsm-cli label of more than 127 characters",
        "use a shorter label",
        "user guide";
    TrustAnchorSize: ALL, Client,
        "An mTLS trust anchor file of more than 6,980 bytes",
        "use a shorter chain, and remove other text from the file",
        "user guide";
    SinglePartAfterUpdate: ALL, Client,
        "A single-part function, such as C_Sign, after Update",
        "end the operation with its Final function",
        "user guide, which calls the result undefined";
    RedundantParameter: ALL, Client,
        "A parameter that must be NULL: the IV of CKM_CLOUDHSM_AES_GCM or of RFC 5649, or that of pure Ed25519",
        "pass NULL",
        "user guide";
    KdfFieldWidth: ALL, Client,
        "A KDF counter of other than 16 or 32 bits, or a length field of other than 8, 16, 32 or 64",
        "use one of these widths, which derives a different key",
        "AWS's samples";
    FlagOfOtherClass: ALL, Client,
        "A template with a flag that the key's class lacks, such as CKA_SIGN for a public key",
        "remove the flag, even if it is false",
        "user guide";
    CipherUsageOfImportedEcKey: ALL, Client,
        "Encryption or wrapping usage for an imported or unwrapped EC key",
        "remove the flag from the template",
        "user guide";
    UnlistedAttribute: ALL, Client,
        "Reading an attribute that AWS's tables do not list for the key",
        "do not read it, or accept CKR_ATTRIBUTE_TYPE_INVALID for it",
        "user guide";
}
