//! Tests whether a request violates one of AWS's restrictions. The limits in this file are AWS's, and the table in
//! `protocol::restriction` gives the source of each.
//!
//! A restriction on keys examines the keys that a request would create instead of the request itself, so that it covers
//! every way of creating a key.

use crate::{Event, Hsm};
use protocol::Request;
use protocol::amendment::Amendment;
use protocol::attribute::{Attribute, Attributes};
use protocol::cipher::{
    Authenticate, CipherMechanism, Decrypt, Encrypt, EncryptMore, MacMechanism, VerifyCode,
};
use protocol::creation::{CreateKeys, KeySource};
use protocol::key::{Hash, KeyClass, KeyHandle, KeyType, Sharing, Sign, Verify};
use protocol::quorum::Service;
use protocol::restriction::Rule;
use protocol::wrap::{UnwrapByTemplate, UnwrapHost, UnwrapKey, WrapForImport, WrapHost, WrapKey};
use protocol::wrapping::WrapMechanism;

/// The maximum number of users on AWS's older HSM type, hsm1.medium.
pub(super) const HSM1_USERS: usize = 250;

/// The maximum number of keys on hsm1.medium.
pub(super) const HSM1_KEYS: usize = 3_300;

const MAX_GENERIC_SECRET_BYTES: u32 = 800;
const MAX_ASYMMETRIC_KEYS: usize = 3_333;
const MAX_SHARED_USERS: usize = 7;

/// What the restrictions are tested against: a request that has passed all other checks, and the HSM before it.
pub(super) struct Facts<'a> {
    pub(super) hsm: &'a Hsm,
    pub(super) request: &'a Request,
    /// The changes that the request would make. This is empty while the request waits for slow work, such as generating
    /// a key or hashing a password.
    pub(super) events: &'a [Event],
}

impl Facts<'_> {
    pub(super) fn violates(&self, rule: Rule) -> bool {
        let new_or_signature_keys = || self.new_keys().chain(self.signature_key());
        match rule {
            Rule::TripleDesGeneration => {
                !self.is_copy() && self.new_keys().any(|key| key.key_type == KeyType::TripleDes && key.local)
            }
            Rule::TripleDesEncryption => self.encrypts_with_triple_des(),
            Rule::RsaPkcs1Encryption => self.uses_rsa_pkcs1_encryption(),
            Rule::Ed25519 => new_or_signature_keys().any(Attributes::is_ed25519),
            Rule::GcmDataSize => self.exceeds_gcm_limit(),
            Rule::CbcDataSize => self.exceeds_cbc_limit(),
            Rule::HmacDataSize => self.exceeds_hmac_limit(),
            Rule::GenericSecretSize => self.new_keys().any(|key| {
                key.key_type == KeyType::GenericSecret && key.value_len > MAX_GENERIC_SECRET_BYTES
            }),
            Rule::AsymmetricKeyQuota => self.exceeds_asymmetric_keys(MAX_ASYMMETRIC_KEYS),
            Rule::SharingQuota => self.exceeds_shared_users(MAX_SHARED_USERS),
            Rule::Hsm1KeyQuota => self.exceeds_keys(HSM1_KEYS),
            Rule::Hsm1UserQuota => self.exceeds_users(HSM1_USERS),
            Rule::MlDsa => new_or_signature_keys().any(|key| key.key_type == KeyType::MlDsa),
            Rule::MutualTls => self.configures_mutual_tls(),
            Rule::CertificateStorage => {
                matches!(self.request, Request::StoreCertificate(_) | Request::CopyCertificate(_))
            }
            Rule::FixedAttribute => self.sets_attribute_fixed_on_hsm1(),
            Rule::DuplicateKeyId => self.repeats_key_id(),
            // Clients check these.
            Rule::WeakEcdsaHash
            | Rule::LabelLength
            | Rule::TrustAnchorSize
            | Rule::SinglePartAfterUpdate
            | Rule::RedundantParameter
            | Rule::KdfFieldWidth
            | Rule::FlagOfOtherClass
            | Rule::CipherUsageOfImportedEcKey
            | Rule::UnlistedAttribute => false,
        }
    }

    /// Returns whether the request inserts copies of keys that some HSM has created before.
    fn is_copy(&self) -> bool {
        matches!(self.request, Request::InsertKey(_) | Request::InsertKeys(_))
    }

    /// Returns the attributes of the keys that the events add, under handles that the HSM does not have yet.
    fn new_keys(&self) -> impl Iterator<Item = &Attributes> {
        self.events.iter().filter_map(|event| match event {
            Event::KeyCreated { handle, key, .. } => self.key(*handle).is_none().then_some(&key.attributes),
            _ => None,
        })
    }

    /// Returns the attributes of the key with which the request signs or verifies.
    fn signature_key(&self) -> Option<&Attributes> {
        let (Request::Sign(Sign { handle, .. }) | Request::Verify(Verify { handle, .. })) = self.request
        else {
            return None;
        };
        self.key(*handle)
    }

    fn encrypts_with_triple_des(&self) -> bool {
        let (Request::Encrypt(encrypt) | Request::EncryptMore(EncryptMore(encrypt))) = self.request else {
            return false;
        };
        encrypt.mechanism.key_type() == KeyType::TripleDes
    }

    fn uses_rsa_pkcs1_encryption(&self) -> bool {
        match self.request {
            Request::WrapKey(WrapKey { mechanism, .. })
            | Request::WrapHost(WrapHost { mechanism, .. })
            | Request::WrapForImport(WrapForImport(WrapHost { mechanism, .. }))
            | Request::UnwrapHost(UnwrapHost { mechanism, .. })
            | Request::UnwrapKey(UnwrapKey { mechanism, .. })
            | Request::UnwrapByTemplate(UnwrapByTemplate { mechanism, .. })
            | Request::CreateKeys(CreateKeys {
                source: KeySource::Unwrap(UnwrapByTemplate { mechanism, .. }),
                ..
            }) => *mechanism == WrapMechanism::RsaPkcs,
            _ => matches!(self.cipher(), Some((CipherMechanism::RsaPkcs, _))),
        }
    }

    fn exceeds_gcm_limit(&self) -> bool {
        matches!(self.cipher(), Some((CipherMechanism::AesGcm(_), length)) if length > 16_224)
    }

    fn exceeds_cbc_limit(&self) -> bool {
        match self.cipher() {
            Some((CipherMechanism::AesCbc(_), length)) => length > 16_272,
            Some((CipherMechanism::TripleDesCbc(_), length)) => length > 16_280,
            _ => false,
        }
    }

    fn exceeds_hmac_limit(&self) -> bool {
        let (Request::Authenticate(Authenticate { mechanism, data, .. })
        | Request::VerifyCode(VerifyCode { mechanism, data, .. })) = self.request
        else {
            return false;
        };
        let limit = match mechanism {
            MacMechanism::Hmac(Hash::Sha1 | Hash::Sha256) => 16_288,
            MacMechanism::Hmac(Hash::Sha224) => 16_256,
            MacMechanism::Hmac(Hash::Sha384 | Hash::Sha512) => 16_224,
            MacMechanism::AesCmac => return false,
        };
        data.expose().len() > limit
    }

    fn exceeds_keys(&self, quota: usize) -> bool {
        self.new_keys().count() > quota.saturating_sub(self.hsm.keys.len())
    }

    /// Counts only private keys, so that a pair counts once.
    fn exceeds_asymmetric_keys(&self, quota: usize) -> bool {
        let is_private = |key: &&Attributes| key.class == KeyClass::Private;
        let new = self.new_keys().filter(is_private).count();
        // Counting the existing private keys scans all keys, so two cheap conditions come first. If all keys together
        // fit the quota, the private keys do, too.
        new > 0 && self.exceeds_keys(quota) && self.old_keys().filter(is_private).count() + new > quota
    }

    /// Returns whether a key would be shared with more than `quota` users. Copies are exempt: hsm1.medium has no such
    /// quota, and a key from there must still reach every member of the cluster.
    fn exceeds_shared_users(&self, quota: usize) -> bool {
        let has_too_many =
            |event: &Event| matches!(event, Event::KeyCreated { key, .. } if key.shared_with.len() > quota);
        match self.request {
            Request::ShareKey(share) => {
                share.sharing == Sharing::Share && self.hsm.exceeds_shares(share, quota)
            }
            _ => !self.is_copy() && self.events.iter().any(has_too_many),
        }
    }

    fn exceeds_users(&self, quota: usize) -> bool {
        let is_new = |event: &Event| matches!(event, Event::UserCreated { id, .. } if !self.hsm.users.contains_key(id));
        // A dry run of `CreateUser` does not hash the password, so it has no event yet. Look at the request, too.
        let adds_user = matches!(self.request, Request::CreateUser(_)) || self.events.iter().any(is_new);
        adds_user && self.hsm.users.len() >= quota
    }

    fn configures_mutual_tls(&self) -> bool {
        self.request.service() == Some(Service::Cluster)
            || matches!(self.request, Request::SetMValue(set) if set.service == Service::Cluster)
    }

    /// Returns whether the request changes `CKA_DERIVE` of an RSA key, or `CKA_ID` or `CKA_EXTRACTABLE` of any key.
    fn sets_attribute_fixed_on_hsm1(&self) -> bool {
        match self.request {
            Request::SetAttribute(set) if set.attribute == Attribute::Derive => {
                self.key(set.handle).is_some_and(|key| key.key_type == KeyType::Rsa)
            }
            // The other amendments are the changes of `CKA_ID` and `CKA_EXTRACTABLE`.
            Request::AmendKey(amend) => amend.amendment != Amendment::Unmodifiable,
            _ => false,
        }
    }

    /// Returns whether a new key has the `CKA_ID` of an existing key of the same class. Copies are exempt, because a
    /// key that one member of the cluster has accepted must reach the others.
    fn repeats_key_id(&self) -> bool {
        let is_taken =
            |new: &Attributes| self.old_keys().any(|old| old.id == new.id && old.class == new.class);
        !self.is_copy() && self.new_keys().any(|new| !new.id.is_empty() && is_taken(new))
    }

    /// Returns the cipher mechanism of the request, and the length of the plaintext.
    fn cipher(&self) -> Option<(&CipherMechanism, usize)> {
        match self.request {
            Request::Encrypt(Encrypt { mechanism, data, .. }) => Some((mechanism, data.expose().len())),
            Request::Decrypt(Decrypt { mechanism, encrypted, .. }) => {
                let tag_len = if let CipherMechanism::AesGcm(gcm) = mechanism { gcm.tag.bytes() } else { 0 };
                Some((mechanism, encrypted.bytes.len().saturating_sub(tag_len)))
            }
            _ => None,
        }
    }

    fn old_keys(&self) -> impl Iterator<Item = &Attributes> {
        self.hsm.keys.all().map(|(_, key)| &key.attributes)
    }

    fn key(&self, handle: KeyHandle) -> Option<&Attributes> {
        self.hsm.keys.get(handle).ok().map(|key| &key.attributes)
    }
}
