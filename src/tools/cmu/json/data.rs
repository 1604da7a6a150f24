//! Converts HSM responses to the `data` field of `--output json`.
//!
//! The field names and types are a stable interface. They are written out instead of derived, so that renaming a field
//! of the protocol cannot change them.

use data_encoding::HEXLOWER;
use serde_json::{Map, Value, json};

use protocol::attestation::Attestation;
use protocol::attribute::{self, Attribute, Attributes};
use protocol::certificate::Certificate;
use protocol::compare::{KeyFingerprints, UserFingerprints};
use protocol::device::{HsmDescription, Member, PartitionDescription};
use protocol::key::{KeyDescription, KeyHandle, KeyList, KeyRelation, Lifetime, PublicKeyInfo, Signature};
use protocol::key_templates::KeyTemplates;
use protocol::masked::{InsertOutcome, MaskedObject, Rows};
use protocol::mutual_tls::{MutualTls, TrustAnchor};
use protocol::quorum::{Service, Token, TokenInfo, TokenRow};
use protocol::random::RandomBytes;
use protocol::search::KeyRef;
use protocol::second_factor::Digest;
use protocol::session::Ticket;
use protocol::stored_certificate::{CertificateId, StoredCertificate};
use protocol::user::{UserId, UserRow};
use protocol::wrap::{SealedBytes, WrappedBytes};
use protocol::{Reply, Visit};

/// Returns the data of a response, or `null` if the response has nothing to report.
pub(in crate::tools::cmu) fn reply_data(reply: &Reply) -> Value {
    reply.visit(&Json)
}

/// Calls [`Data::data`] on the concrete response inside a [`Reply`]. So every type of response must implement [`Data`].
struct Json;

impl<R: Data> Visit<R> for Json {
    type Output = Value;

    fn visit(&self, reply: &R) -> Value {
        reply.data()
    }
}

/// A response that can be converted to the `data` field. An empty `impl` yields `null`.
trait Data {
    fn data(&self) -> Value {
        Value::Null
    }
}

impl Data for () {}
impl Data for protocol::fence::Fenced {}
impl Data for protocol::import::ImportedKey {}

// These are cryptographic values, such as a signature or a wrapped key, and are not reported.
impl Data for MaskedObject {}
impl Data for Digest {}
impl Data for Signature {}
impl Data for WrappedBytes {}
impl Data for SealedBytes {}
impl Data for PublicKeyInfo {}
impl Data for Attestation {}
impl Data for Ticket {}
impl Data for RandomBytes {}

// No console command reports these as a server's data. `compareHSM` and `syncKey` request some of them, but only to
// compare the servers.
impl Data for Vec<CertificateId> {}
impl Data for Box<StoredCertificate> {}
impl Data for KeyTemplates {}
impl Data for protocol::key_properties::KeyProperties {}
impl Data for protocol::amendment::KeyDetails {}
impl Data for Vec<KeyRef> {}
impl Data for Vec<protocol::key_summary::KeySummary> {}
impl Data for protocol::obstacles::Obstacles {}

// The commands that request these report an aggregated result instead.
impl Data for UserFingerprints {}
impl Data for KeyFingerprints {}
impl Data for protocol::key_summary::KeySummaries {}
impl Data for protocol::direction::Lives {}
impl Data for protocol::direction::Past {}
impl Data for protocol::masked::LeftOut {}
impl Data for protocol::mirror::DeletionProof {}
impl Data for Rows<()> {}
impl Data for Rows<MaskedObject> {}
impl Data for Rows<InsertOutcome<KeyHandle>> {}

impl Data for HsmDescription {
    fn data(&self) -> Value {
        let (firmware_major, firmware_minor) = self.firmware;
        json!({
            "serial_number": self.serial_number,
            "total_public_memory": self.total_public_memory,
            "free_public_memory": self.free_public_memory,
            "firmware_major": firmware_major,
            "firmware_minor": firmware_minor,
            "build": self.build,
        })
    }
}

impl Data for PartitionDescription {
    fn data(&self) -> Value {
        let (min_password, max_password) = self.password_lengths;
        let m_value = |(service, m): &(Service, u8)| (service.name().to_owned(), json!(m));
        json!({
            "name": self.name,
            "node_id": self.node_id,
            "max_users": self.max_users,
            "available_users": self.available_users,
            "max_keys": self.max_keys,
            "token_keys": self.token_keys,
            "session_keys": self.session_keys,
            "sessions": self.sessions,
            "max_connections": self.max_connections,
            "min_password_length": min_password,
            "max_password_length": max_password,
            "block_delete_user_with_keys": self.block_delete_user_with_keys,
            "cert_auth": self.cert_auth,
            "two_key_backup": self.two_key_backup,
            "cloning_method": self.cloning_method,
            "kek_method": self.kek_method,
            "approvers": self.approvers,
            "m_values": self.m_values.iter().map(m_value).collect::<Map<_, _>>(),
        })
    }
}

impl Data for Vec<Member> {
    fn data(&self) -> Value {
        let member = |member: &Member| json!({ "node_id": member.node_id, "hostname": member.hostname, "port": member.port });
        json!({ "members": self.iter().map(member).collect::<Vec<_>>() })
    }
}

impl Data for Vec<UserRow> {
    fn data(&self) -> Value {
        let user = |user: &UserRow| {
            json!({
                "id": user.id.0,
                "type": user.user_type.to_string(),
                "name": user.name,
                "quorum_key": user.quorum_key,
                "login_failures": user.login_failures,
                "second_factor": user.second_factor,
            })
        };
        json!({ "users": self.iter().map(user).collect::<Vec<_>>() })
    }
}

impl Data for UserId {
    fn data(&self) -> Value {
        json!({ "user_id": self.0 })
    }
}

impl Data for Vec<KeyHandle> {
    fn data(&self) -> Value {
        json!({ "key_handles": self.iter().map(|handle| handle.0).collect::<Vec<_>>() })
    }
}

impl Data for KeyHandle {
    fn data(&self) -> Value {
        json!({ "key_handle": self.0 })
    }
}

impl Data for KeyDescription {
    fn data(&self) -> Value {
        let lifetime = match self.lifetime {
            Lifetime::Token => "token",
            Lifetime::Session => "session",
        };
        json!({
            "owner": self.owner.0,
            "shared_with": self.shared_with.iter().map(|user| user.0).collect::<Vec<_>>(),
            "lifetime": lifetime,
            "m_value": self.m_value,
        })
    }
}

impl Data for Attributes {
    /// Maps attribute names to values, and omits the attributes that this kind of key does not have.
    fn data(&self) -> Value {
        let named = |attribute: &Attribute| {
            let value = match self.value(*attribute)? {
                attribute::Value::Byte(byte) => json!(byte),
                attribute::Value::Number(number) => json!(number),
                attribute::Value::Text(text) => json!(text),
                attribute::Value::Bytes(bytes) => json!(HEXLOWER.encode(&bytes)),
            };
            Some((attribute.name().to_owned(), value))
        };
        json!({ "attributes": Attribute::ALL.iter().filter_map(named).collect::<Map<_, _>>() })
    }
}

impl Data for KeyList {
    fn data(&self) -> Value {
        let key = |(handle, relation): &(KeyHandle, Option<KeyRelation>)| {
            let relation = relation.map(|relation| match relation {
                KeyRelation::Owned => "owned",
                KeyRelation::Shared => "shared",
            });
            json!({ "handle": handle.0, "hold": relation })
        };
        let hash = self.hash.map(|hash| HEXLOWER.encode(&hash));
        json!({ "keys": self.keys.iter().map(key).collect::<Vec<_>>(), "hash": hash })
    }
}

impl Data for InsertOutcome<KeyHandle> {
    fn data(&self) -> Value {
        json!({ "copy": copy_result(self), "key_handle": self.id().0 })
    }
}

impl Data for InsertOutcome<UserId> {
    fn data(&self) -> Value {
        json!({ "copy": copy_result(self), "user_id": self.id().0 })
    }
}

fn copy_result<I>(inserted: &InsertOutcome<I>) -> &'static str {
    match inserted {
        InsertOutcome::Created(_) => "created",
        InsertOutcome::Equal(_) => "equal",
        InsertOutcome::Differs(..) => "differs",
        InsertOutcome::Replaced(_) => "replaced",
    }
}

impl Data for Certificate {
    fn data(&self) -> Value {
        json!({ "certificate": self.pem() })
    }
}

impl Data for MutualTls {
    fn data(&self) -> Value {
        let anchor = |anchor: &TrustAnchor| {
            let chain: String = anchor.chain.iter().map(Certificate::pem).collect();
            json!({ "reference": anchor.reference, "chain": chain })
        };
        json!({
            "trust_anchors": self.trust_anchors.iter().map(anchor).collect::<Vec<_>>(),
            "client_certificates_required": self.is_enforced,
            "m": self.m_value,
        })
    }
}

/// The only response that is a bare number is a quorum's M value: the number of approvals that it requires.
impl Data for u8 {
    fn data(&self) -> Value {
        json!({ "m": self })
    }
}

impl Data for Token {
    fn data(&self) -> Value {
        json!({ "token": token_data(&self.about) })
    }
}

impl Data for Vec<TokenRow> {
    fn data(&self) -> Value {
        let token = |row: &TokenRow| {
            json!({
                "token": token_data(&row.about),
                "validity_seconds": row.validity,
                "required_approvals": row.required,
                "approvers": row.approvers,
            })
        };
        json!({ "tokens": self.iter().map(token).collect::<Vec<_>>() })
    }
}

fn token_data(info: &TokenInfo) -> Value {
    json!({
        "id": info.id,
        "service": info.service.number(),
        "service_name": info.service.name(),
        "node_id": info.node,
        "key_handle": info.key.0,
        "user": info.user,
    })
}
