//! Plaintext keys that are not yet stored in an HSM.

use aws_lc_rs::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};
use zeroize::Zeroizing;

use protocol::attribute::Attributes;
use protocol::key::{KeyClass, KeyType};

/// A key's value in plaintext, and its default attributes.
pub struct PlaintextKey {
    /// The defaults for the key type: an extractable token key without label or ID.
    pub attributes: Attributes,
    /// The raw bytes of a secret key, PKCS #8 of a private key, or SubjectPublicKeyInfo of a public key.
    pub value: Zeroizing<Vec<u8>>,
}

impl PlaintextKey {
    pub(super) fn new(attributes: Attributes, value: &[u8]) -> Self {
        Self { attributes, value: Zeroizing::new(value.to_vec()) }
    }

    /// Marks the key as generated in the HSM. A secret or private key starts as `never_extractable`, which the HSM
    /// clears later if the caller's template makes the key extractable.
    pub(in crate::cryptography) fn mark_generated(self) -> Self {
        let is_sensitive = self.attributes.sensitive;
        let attributes = Attributes {
            local: true,
            always_sensitive: is_sensitive,
            never_extractable: is_sensitive,
            ..self.attributes
        };
        Self { attributes, ..self }
    }
}

/// Returns default attributes with no permitted uses.
pub(super) fn default_attributes(class: KeyClass, key_type: KeyType) -> Attributes {
    Attributes {
        class,
        key_type,
        token: true,
        label: String::new(),
        id: String::new(),
        trusted: false,
        sensitive: class != KeyClass::Public,
        encrypt: false,
        decrypt: false,
        wrap: false,
        unwrap: false,
        sign: false,
        verify: false,
        derive: false,
        extractable: true,
        local: false,
        never_extractable: false,
        always_sensitive: false,
        destroyable: true,
        wrap_with_trusted: false,
        value_len: 0,
        kcv: None,
        modulus: None,
        modulus_bits: None,
        public_exponent: None,
        unmodifiable: false,
    }
}

/// Returns the default attributes of one key of a pair: a private key may sign, and a public key may verify.
///
/// Both keys have the same key check value (KCV): the first three bytes of the SHA-1 of `spki`, the public key in DER,
/// as `openssl pkey -pubout -outform DER` writes it.
pub(super) fn pair_defaults(class: KeyClass, key_type: KeyType, spki: &[u8]) -> Attributes {
    Attributes {
        sign: class == KeyClass::Private,
        verify: class == KeyClass::Public,
        kcv: digest(&SHA1_FOR_LEGACY_USE_ONLY, spki).as_ref().first_chunk::<3>().copied(),
        ..default_attributes(class, key_type)
    }
}
