//! The JSON description of a key.
//!
//! Each HSM has its own copy of a key, and the copies can differ. A *coverage* in the output is `full` if all HSMs
//! agree on the key or on one of its users, and otherwise `inconsistent`. A session key is on one HSM only, and its
//! `cluster-coverage` is `session`.

use std::collections::{BTreeMap, BTreeSet};

use der::Encode;
use der::asn1::OctetStringRef;
use serde::{Serialize, Serializer};
use serde_json::Value;

use crate::tools::advice::{KeyUsers, KeyVersion};
use crate::tools::cli::response::CliError;
use crate::tools::cli::session::Session;
use crate::ui::hex;
use crate::ui::sanitize::shown;
use protocol::attribute::Attributes;
use protocol::key::{Curve, KeyClass, KeyDescription, KeyHandle, KeyType, Lifetime, ParameterSet};
use protocol::key_id;
use protocol::user::{ListUsers, UserId, UserRow};

/// A key with its users and attributes.
#[derive(Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) struct KeyView {
    key_reference: String,
    key_info: KeyInfo,
    attributes: MergedAttributes,
}

/// The attributes of all copies of a key, in the order of [`ATTRIBUTE_NAMES`].
struct MergedAttributes(Vec<(&'static str, Value)>);

/// The word that stands for whatever differs between HSMs.
const INCONSISTENT: &str = "inconsistent";

impl MergedAttributes {
    fn of(copies: &[Replica]) -> Self {
        let to_json =
            |copy: &Replica| serde_json::to_value(AttributesView::from(&copy.attributes)).unwrap_or_default();
        let views: Vec<Value> = copies.iter().map(to_json).collect();
        let merged = |name| {
            let first = views.first()?.get(name)?;
            let is_same = views.iter().all(|view| view.get(name) == Some(first));
            Some((name, if is_same { first.clone() } else { INCONSISTENT.into() }))
        };
        Self(ATTRIBUTE_NAMES.into_iter().filter_map(merged).collect())
    }
}

impl Serialize for MergedAttributes {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.0.iter().map(|(name, value)| (name, value)))
    }
}

#[derive(Serialize)]
#[serde(rename_all = "kebab-case")]
struct KeyInfo {
    key_owners: Vec<KeyUser>,
    shared_users: Vec<KeyUser>,
    key_quorum_values: QuorumView,
    cluster_coverage: &'static str,
}

#[derive(Serialize)]
#[serde(rename_all = "kebab-case")]
struct KeyUser {
    username: String,
    key_coverage: &'static str,
}

#[derive(Serialize)]
#[serde(rename_all = "kebab-case")]
struct QuorumView {
    manage_key_quorum_value: u8,
    use_key_quorum_value: u8,
}

/// The attributes of a key, in the order of AWS's output.
#[derive(Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) struct AttributesView {
    key_type: &'static str,
    label: String,
    id: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    check_value: Option<String>,
    class: &'static str,
    encrypt: bool,
    decrypt: bool,
    token: bool,
    always_sensitive: bool,
    derive: bool,
    destroyable: bool,
    extractable: bool,
    local: bool,
    modifiable: bool,
    never_extractable: bool,
    private: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    mldsa_algorithm: Option<&'static str>,
    sensitive: bool,
    sign: bool,
    trusted: bool,
    unwrap: bool,
    verify: bool,
    wrap: bool,
    wrap_with_trusted: bool,
    key_length_bytes: u32,
    #[serde(skip_serializing_if = "Option::is_none")]
    public_exponent: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    modulus: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    modulus_size_bits: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    ec_point: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    curve: Option<&'static str>,
}

/// Formats a key handle as this tool shows it, where it is called a *key reference*: `0x000000000000001f`.
pub(in crate::tools::cli) fn reference(handle: KeyHandle) -> String {
    format!("0x{:016x}", handle.0)
}

pub(super) fn type_name(key_type: KeyType) -> &'static str {
    match key_type {
        KeyType::Aes => "aes",
        KeyType::GenericSecret => "generic-secret",
        KeyType::TripleDes => "des3",
        KeyType::Rsa => "rsa",
        KeyType::Ec => "ec",
        KeyType::Dsa => "dsa",
        KeyType::MlDsa => "ml-dsa",
    }
}

pub(crate) fn class_name(class: KeyClass) -> &'static str {
    match class {
        KeyClass::Public => "public-key",
        KeyClass::Private => "private-key",
        KeyClass::Secret => "secret-key",
    }
}

/// The names of the attributes in the output.
pub(super) const ATTRIBUTE_NAMES: [&str; 30] = [
    "key-type",
    "label",
    "id",
    "check-value",
    "class",
    "encrypt",
    "decrypt",
    "token",
    "always-sensitive",
    "derive",
    "destroyable",
    "extractable",
    "local",
    "modifiable",
    "never-extractable",
    "private",
    "mldsa-algorithm",
    "sensitive",
    "sign",
    "trusted",
    "unwrap",
    "verify",
    "wrap",
    "wrap-with-trusted",
    "key-length-bytes",
    "public-exponent",
    "modulus",
    "modulus-size-bits",
    "ec-point",
    "curve",
];

impl From<&Attributes> for AttributesView {
    fn from(key: &Attributes) -> Self {
        let is_ec = key.key_type == KeyType::Ec;
        let is_rsa = key.key_type == KeyType::Rsa;
        // For an EC key, the field `modulus` holds the public point.
        let point = key.modulus.as_deref().filter(|_| is_ec);

        Self {
            key_type: type_name(key.key_type),
            label: key.label.clone(),
            id: hex::format_bytes(&key_id::bytes(&key.id)),
            check_value: key.kcv.map(|kcv| hex::format_bytes(&kcv)),
            class: class_name(key.class),
            encrypt: key.encrypt,
            decrypt: key.decrypt,
            token: key.token,
            always_sensitive: key.always_sensitive,
            derive: key.derive,
            destroyable: key.destroyable,
            extractable: key.extractable,
            local: key.local,
            modifiable: !key.unmodifiable,
            never_extractable: key.never_extractable,
            private: true,
            mldsa_algorithm: ParameterSet::of_length(key.value_len)
                .filter(|_| key.key_type == KeyType::MlDsa)
                .map(algorithm_name),
            sensitive: key.sensitive,
            sign: key.sign,
            trusted: key.trusted,
            unwrap: key.unwrap,
            verify: key.verify,
            wrap: key.wrap,
            wrap_with_trusted: key.wrap_with_trusted,
            // HSMs report the length of the private key for both keys of a pair. For a public EC key, the output has
            // the length of its point instead.
            key_length_bytes: match point.filter(|_| key.class == KeyClass::Public) {
                Some(point) => u32::try_from(point.len()).unwrap_or(u32::MAX),
                None => key.value_len,
            },
            public_exponent: key.public_exponent.as_deref().filter(|_| is_rsa).map(hex::format_bytes),
            modulus: key.modulus.as_deref().filter(|_| is_rsa).map(hex::format_bytes),
            modulus_size_bits: key.modulus_bits.filter(|_| is_rsa),
            ec_point: point
                .and_then(|point| OctetStringRef::new(point).ok()?.to_der().ok())
                .map(|der| hex::format_bytes(&der)),
            curve: key.curve().map(curve_name),
        }
    }
}

fn curve_name(curve: Curve) -> &'static str {
    match curve {
        Curve::P224 => "secp224r1",
        Curve::P256 => "secp256r1",
        Curve::P384 => "secp384r1",
        Curve::P521 => "secp521r1",
        Curve::Secp256k1 => "secp256k1",
        Curve::Ed25519 => "ed25519",
    }
}

fn algorithm_name(set: ParameterSet) -> &'static str {
    match set {
        ParameterSet::MlDsa44 => "ML-DSA-44",
        ParameterSet::MlDsa65 => "ML-DSA-65",
        ParameterSet::MlDsa87 => "ML-DSA-87",
    }
}

/// The names of users, by the HSM's number and the user's ID there. A user's ID can differ between HSMs.
#[derive(Default)]
pub(super) struct UserNames(BTreeMap<(usize, UserId), String>);

impl UserNames {
    /// Reads the users of the selected cluster.
    pub(super) fn of(session: &mut Session<'_>) -> Result<Self, CliError> {
        session.send_to_all(ListUsers).map(Self::from_lists)
    }

    /// Like [`of`](Self::of), with requests that injected faults do not count.
    pub(super) fn read_uncounted(session: &mut Session<'_>) -> Self {
        Self::from_lists(session.wait(async |cluster| cluster.read_uncounted(ListUsers).await))
    }

    fn from_lists(lists: Vec<(usize, Vec<UserRow>)>) -> Self {
        let users = lists.into_iter().flat_map(|(number, users)| {
            users.into_iter().map(move |user| ((number, user.id), user.name.to_lowercase()))
        });
        Self(users.collect())
    }

    /// Returns whether any HSM has a user with this name.
    pub(super) fn has(&self, name: &str) -> bool {
        self.0.values().any(|known| known.eq_ignore_ascii_case(name))
    }

    /// Returns the names of a key's owner and shared users, given the key as the HSM with this number has it.
    pub(super) fn of_key(&self, number: usize, (description, _): &KeyVersion) -> KeyUsers {
        let shown_names = |users: &[UserId]| -> Vec<String> {
            self.named(number, users.iter().copied()).iter().map(|name| shown(name).into_owned()).collect()
        };
        KeyUsers {
            owner: shown_names(&[description.owner]).pop(),
            shared_with: shown_names(&description.shared_with),
        }
    }

    /// Returns the names that these IDs have on the HSM with this number. Unknown IDs are left out.
    fn named(&self, number: usize, users: impl IntoIterator<Item = UserId>) -> BTreeSet<String> {
        users.into_iter().filter_map(|user| self.0.get(&(number, user)).cloned()).collect()
    }
}

/// One HSM's description of a key.
#[derive(PartialEq, Eq)]
struct Replica {
    owners: BTreeSet<String>,
    shared_with: BTreeSet<String>,
    m_value: u8,
    attributes: Attributes,
}

/// Describes a key by comparing its copies on all HSMs. Returns `None` if the key is gone, as in [`unless_gone`].
pub(super) fn view(
    session: &mut Session<'_>,
    names: &UserNames,
    key: &client::Key,
) -> Result<Option<KeyView>, CliError> {
    let inspected = session.wait(async |cluster| cluster.inspect(key).await);
    let Some(described) = unless_gone(inspected)? else { return Ok(None) };

    let is_session_key = described.iter().any(|(_, (key, _))| key.lifetime == Lifetime::Session);
    let expected_copies = if is_session_key { 1 } else { session.cluster().members().len() };
    let to_replica = |(number, (key, attributes)): &(usize, (KeyDescription, Attributes))| Replica {
        owners: names.named(*number, [key.owner]),
        shared_with: names.named(*number, key.shared_with.iter().copied()),
        m_value: key.m_value,
        attributes: attributes.clone(),
    };
    let copies: Vec<Replica> = described.iter().map(to_replica).collect();

    let coverage = |count: usize| if count >= expected_copies { "full" } else { INCONSISTENT };
    // Lists the users that `users_of` selects in any copy. A user's coverage says whether `users_of` selects that
    // user on all HSMs.
    let key_users = |users_of: fn(&Replica) -> &BTreeSet<String>| -> Vec<KeyUser> {
        let all: BTreeSet<_> = copies.iter().flat_map(users_of).collect();
        let with_coverage = |name: &String| KeyUser {
            username: name.clone(),
            key_coverage: coverage(copies.iter().filter(|copy| users_of(copy).contains(name)).count()),
        };
        all.into_iter().map(with_coverage).collect()
    };
    let equal_to_first = copies.iter().filter(|copy| Some(*copy) == copies.first()).count();

    // The M value is the number of approvals required. Both 0 and 1 mean none, and the output has 0 for that.
    let highest_m = copies.iter().map(|copy| copy.m_value).max().unwrap_or_default();
    let manage_quorum = if highest_m > 1 { highest_m } else { 0 };
    // The use of the key requires as many approvals as its management, unless the key has a separate value for that.
    let use_quorum =
        if highest_m > 1 { session.wait(async |cluster| cluster.use_quorum(key).await) } else { Ok(None) };
    let Some(use_quorum) = unless_gone(use_quorum)? else { return Ok(None) };

    // Record the values that follow from the key material, because they may differ between runs of a transcript.
    if let Some(AttributesView { check_value, modulus, ec_point, .. }) =
        copies.first().map(|copy| AttributesView::from(&copy.attributes))
    {
        for (name, value) in [("kcv", check_value), ("modulus", modulus), ("point", ec_point)] {
            session.result.record_random_attribute(key.handle, name, &value.unwrap_or_default());
        }
    }

    Ok(Some(KeyView {
        key_reference: reference(key.handle),
        key_info: KeyInfo {
            key_owners: key_users(|copy| &copy.owners),
            shared_users: key_users(|copy| &copy.shared_with),
            key_quorum_values: QuorumView {
                manage_key_quorum_value: manage_quorum,
                use_key_quorum_value: use_quorum.unwrap_or(manage_quorum),
            },
            cluster_coverage: if is_session_key { "session" } else { coverage(equal_to_first) },
        },
        attributes: MergedAttributes::of(&copies),
    }))
}

/// Reads a key's label on all HSMs. Returns `None` if the key is gone, as in [`unless_gone`].
pub(super) fn label(session: &mut Session<'_>, key: &client::Key) -> Result<Option<String>, CliError> {
    let copies = unless_gone(session.wait(async |cluster| cluster.inspect(key).await))?.unwrap_or_default();
    let mut labels: BTreeSet<_> = copies.into_iter().map(|(_, (_, attributes))| attributes.label).collect();
    Ok(if labels.len() > 1 { Some(INCONSISTENT.to_owned()) } else { labels.pop_first() })
}

/// Reads a key's attributes. Returns `None` if the key is gone, as in [`unless_gone`].
pub(super) fn attributes(
    session: &mut Session<'_>,
    key: &client::Key,
) -> Result<Option<Attributes>, CliError> {
    unless_gone(session.wait(async |cluster| cluster.attributes(key).await))
}

/// Returns `None` for a key that another client has deleted or unshared since it was found.
fn unless_gone<T>(read: Result<T, client::Error>) -> Result<Option<T>, CliError> {
    match read {
        Err(error) if error.is_gone() => Ok(None),
        read => Ok(Some(read?)),
    }
}
