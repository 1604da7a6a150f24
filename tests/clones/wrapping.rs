//! Wrapping and unwrapping between HSMs, signatures, and attestations.

use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};

use client::cluster::ServerError;
use crypto::sealing::Recipient;
use protocol::attestation::{Attest, Statement};
use protocol::attribute::{Attribute, ReadAttributes, SetAttribute, Value};
use protocol::certificate::{CertificateKind, GetCertificate};
use protocol::device::DescribePartition;
use protocol::key::{
    CreatePublicKey, Curve, GenerateKey, Hash, KeyClass, KeyHandle, KeySpec, KeyType, Lifetime,
    PublicKeyInfo, ReadPublicKey, Sign, SignMechanism, SignScheme, Signature, Template, Verify,
};
use protocol::wrap::{MAX_HOST_DATA, UnwrapHost, UnwrapKey, WrapHost, WrapKey, WrappedBytes};
use protocol::wrapping::{Gcm, WrapMechanism};
use protocol::{Refusal, SecretBytes};
use testutils::servers::Servers;
use wire::anchor::Anchor;
use wire::certificate::{check_message, parse};

use crate::console::{AES, Console};

const SPECS: [KeySpec; 9] = [
    KeySpec::Aes { bytes: 16 },
    KeySpec::Aes { bytes: 24 },
    KeySpec::TripleDes,
    KeySpec::GenericSecret { bytes: 3584 },
    KeySpec::Rsa { bits: 2048 },
    KeySpec::RsaWithExponent { bits: 2304, exponent: 65539 },
    KeySpec::Ec(Curve::Secp256k1),
    KeySpec::Ec(Curve::P521),
    KeySpec::Dsa { bits: 2048 },
];

/// Short enough for one RSA block.
const SHORT: KeySpec = KeySpec::GenericSecret { bytes: 20 };

#[tokio::test(flavor = "multi_thread")]
async fn a_key_wrapped_on_one_cluster_unwraps_on_another_that_has_the_wrapping_key() {
    let [one, other] = [Servers::start(1), Servers::start(1)];
    let mut one = crypto_user(&one).await;
    let mut other = crypto_user(&other).await;
    let [here, there] = [import_aes(&mut one, 32).await, import_aes(&mut other, 32).await];
    for spec in SPECS {
        let handle = *one.generate(0, spec).await.last().unwrap();
        for mechanism in [WrapMechanism::AesWrapPkcs5, WrapMechanism::AesWrapPad, gcm(), cloudhsm_gcm()] {
            let wrapped = one.send(0, WrapKey { handle, wrapping: here, mechanism: mechanism.clone() }).await;
            let before = one.send(0, ReadAttributes { handle }).await.unwrap();
            let kind = (before.class, before.key_type);
            let copy = unwrap(&mut other, there, mechanism, wrapped.unwrap(), kind).await.unwrap();
            let after = other.send(0, ReadAttributes { handle: copy }).await.unwrap();
            assert_eq!((after.kcv, &after.modulus), (before.kcv, &before.modulus), "{spec:?}");
            assert_eq!((after.value_len, after.public_exponent), (before.value_len, before.public_exponent));
            assert!(before.local && !after.local && !after.always_sensitive && !after.never_extractable);
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pair_wraps_with_its_public_half_and_unwraps_with_the_other() {
    let cluster = Servers::start(1);
    let mut console = crypto_user(&cluster).await;
    let pair = console.generate(0, KeySpec::Rsa { bits: 2048 }).await;
    let handle = console.generate(0, SHORT).await[0];
    for mechanism in [
        WrapMechanism::RsaPkcs,
        WrapMechanism::RsaOaep(Hash::Sha1),
        WrapMechanism::RsaOaep(Hash::Sha512),
        WrapMechanism::RsaAes(Hash::Sha256),
    ] {
        let wrap = WrapKey { handle, wrapping: pair[0], mechanism: mechanism.clone() };
        let wrapped = console.send(0, wrap.clone()).await.unwrap();
        let kind = (KeyClass::Secret, KeyType::GenericSecret);
        unwrap(&mut console, pair[1], mechanism.clone(), wrapped.clone(), kind).await.unwrap();
        let mistaken = unwrap(&mut console, pair[0], mechanism, wrapped, kind).await;
        assert_eq!(mistaken, refused(Refusal::KeyUnfit));
        let mistaken = console.send(0, WrapKey { wrapping: pair[1], ..wrap }).await;
        assert_eq!(mistaken, refused(Refusal::KeyUnfit));
    }
    let long = console.generate(0, KeySpec::GenericSecret { bytes: 300 }).await[0];
    let wrap = WrapKey { handle: long, wrapping: pair[0], mechanism: WrapMechanism::RsaOaep(Hash::Sha256) };
    assert_eq!(console.send(0, wrap).await, refused(Refusal::KeyUnfit), "too long");
}

/// The plaintext is in no response and no log: it is sealed for the caller.
#[tokio::test(flavor = "multi_thread")]
async fn host_data_survives_a_round_trip() {
    let cluster = Servers::start(1);
    let mut console = crypto_user(&cluster).await;
    let wrapping = session_key(&mut console).await;
    for (mechanism, length) in [(WrapMechanism::AesWrap, 64), (WrapMechanism::AesWrapPkcs5, 4095), (gcm(), 1)]
    {
        let value: Vec<u8> = (0..length).map(|byte: u16| byte.to_le_bytes()[0]).collect();
        let data = SecretBytes::new(value.clone().into());
        let wrapped =
            console.send(0, WrapHost { wrapping, mechanism: mechanism.clone(), data }).await.unwrap();
        let read = decrypt(&mut console, wrapping, mechanism, wrapped).await.unwrap();
        assert_eq!(read.expose(), value);
    }
    for length in [0, MAX_HOST_DATA] {
        let data = SecretBytes::new(vec![1; length].into());
        let result =
            console.send(0, WrapHost { wrapping, mechanism: WrapMechanism::AesWrapPkcs5, data }).await;
        assert_eq!(result, refused(Refusal::InvalidInput), "{length}");
    }
}

/// With a repeated IV, one known key would reveal the other.
#[tokio::test(flavor = "multi_thread")]
async fn the_same_iv_is_never_used_twice() {
    let cluster = Servers::start(1);
    let mut console = crypto_user(&cluster).await;
    let wrapping = console.generate(0, AES).await[0];
    let handle = console.generate(0, AES).await[0];
    let mut ivs = std::collections::BTreeSet::new();
    for _ in 0..20 {
        let wrapped = console.send(0, WrapKey { handle, wrapping, mechanism: gcm() }).await.unwrap();
        ivs.insert(wrapped.iv);
        let inside = console.send(0, WrapKey { handle, wrapping, mechanism: cloudhsm_gcm() }).await.unwrap();
        assert!(inside.iv.is_empty());
        ivs.insert(inside.bytes[..12].to_vec());
    }
    assert_eq!(ivs.len(), 40);
}

/// All kinds of damage give the same refusal.
#[tokio::test(flavor = "multi_thread")]
async fn all_unwrapping_errors_are_the_same_refusal() {
    let cluster = Servers::start(1);
    let mut console = crypto_user(&cluster).await;
    let wrapping = console.generate(0, AES).await[0];
    let handle = console.generate(0, AES).await[0];
    let pair = console.generate(0, KeySpec::Rsa { bits: 2048 }).await;
    for (wrapping, unwrapping, mechanism) in [
        (wrapping, wrapping, WrapMechanism::AesWrapPkcs5),
        (wrapping, wrapping, WrapMechanism::AesWrapPad),
        (wrapping, wrapping, cloudhsm_gcm()),
        (pair[0], pair[1], WrapMechanism::RsaOaep(Hash::Sha256)),
        (pair[0], pair[1], WrapMechanism::RsaAes(Hash::Sha256)),
    ] {
        let wrapped =
            console.send(0, WrapKey { handle, wrapping, mechanism: mechanism.clone() }).await.unwrap();
        let mut bad = Vec::new();
        for at in [0, wrapped.bytes.len() / 2, wrapped.bytes.len() - 1] {
            let mut altered = wrapped.clone();
            altered.bytes[at] ^= 1;
            let mut cut = wrapped.clone();
            cut.bytes.truncate(at);
            bad.extend([altered, cut]);
        }
        for wrapped in bad {
            let kind = (KeyClass::Secret, KeyType::Aes);
            let output = unwrap(&mut console, unwrapping, mechanism.clone(), wrapped, kind).await;
            assert_eq!(output, refused(Refusal::WrappedKeyInvalid), "{mechanism:?}");
        }
        let kind = (KeyClass::Private, KeyType::Ec);
        let output = unwrap(&mut console, unwrapping, mechanism, wrapped, kind).await;
        assert_eq!(output, refused(Refusal::WrappedKeyInvalid));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_signature_is_verified_with_the_public_half_wherever_that_is() {
    let [one, other] = [Servers::start(1), Servers::start(1)];
    let mut one = crypto_user(&one).await;
    let mut other = crypto_user(&other).await;
    for (spec, scheme, hash) in [
        (KeySpec::Rsa { bits: 2048 }, SignScheme::RsaPkcs, Hash::Sha1),
        (KeySpec::Rsa { bits: 2048 }, SignScheme::RsaPss, Hash::Sha224),
        (KeySpec::Ec(Curve::P384), SignScheme::Ecdsa, Hash::Sha256),
        (KeySpec::Dsa { bits: 2048 }, SignScheme::Dsa, Hash::Sha256),
    ] {
        let pair = one.generate(0, spec).await;
        let mechanism = SignMechanism { scheme, hash };
        let hash = vec![7; hash.bytes()];
        let sign = Sign { handle: pair[1], mechanism, hash: hash.clone() };
        let Signature(signature) = one.send(0, sign).await.unwrap();
        let key = one.send(0, ReadPublicKey { handle: pair[0] }).await.unwrap();
        let label = "theirs".to_owned();
        let id = String::new();
        let lifetime = Lifetime::Session;
        let handle = other.send(0, CreatePublicKey { key, label, id, lifetime }).await.unwrap();
        let verify = Verify { handle, mechanism, hash, signature };
        assert_eq!(other.send(0, verify.clone()).await, Ok(()));
        let mut wrong = verify.clone();
        wrong.hash[0] ^= 1;
        assert_eq!(other.send(0, wrong).await, refused(Refusal::BadSignature));
        let short = Verify { hash: vec![7; 5], ..verify.clone() };
        assert_eq!(other.send(0, short).await, refused(Refusal::InvalidInput));
        let private = Verify { handle: pair[1], ..verify };
        assert_eq!(one.send(0, private).await, refused(Refusal::KeyUnfit));
    }
    let label = String::new();
    let id = String::new();
    let lifetime = Lifetime::Token;
    let key = PublicKeyInfo(b"no key".to_vec());
    let taken = other.send(0, CreatePublicKey { key, label, id, lifetime }).await;
    assert_eq!(taken, refused(Refusal::InvalidInput));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_attestation_states_a_keys_attributes_and_is_signed_by_the_cluster() {
    let [cluster, other_cluster] = [Servers::start(1), Servers::start(1)];
    let mut console = crypto_user(&cluster).await;
    let mut foreign = crypto_user(&other_cluster).await;
    let handles = console.generate(0, KeySpec::Ec(Curve::P256)).await;
    let nonce = [9; 32];
    let attestation = console.send(0, Attest { handles: handles.clone(), nonce }).await.unwrap();
    let statement = Statement::decode(&attestation.statement).unwrap();
    assert_eq!(statement.nonce, nonce);
    for ((handle, attributes), expected) in statement.keys.into_iter().zip(handles) {
        assert_eq!(handle, expected);
        assert_eq!(attributes, console.send(0, ReadAttributes { handle }).await.unwrap());
    }
    let root = certificate(&mut console, CertificateKind::CustomerRoot).await;
    let own = certificate(&mut console, CertificateKind::ClusterByCustomer).await;
    let theirs = certificate(&mut foreign, CertificateKind::ClusterByCustomer).await;
    let anchor = Anchor::from_der(&root, Path::new("customerCA.crt")).unwrap();
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs();
    let check = |certificate: &[u8], statement: &[u8]| {
        let now = i64::try_from(now).unwrap();
        anchor.check(certificate, now).is_ok()
            && check_message(&parse(certificate).unwrap(), statement, &attestation.signature).is_ok()
    };
    assert!(check(&own, &attestation.statement));
    assert!(!check(&theirs, &attestation.statement));
    let mut altered = attestation.statement.clone();
    *altered.last_mut().unwrap() ^= 1;
    assert!(!check(&own, &altered));
    for handles in [Vec::new(), vec![KeyHandle(9); 17]] {
        assert_eq!(console.send(0, Attest { handles, nonce }).await, refused(Refusal::InvalidInput));
    }
    let unknown = console.send(0, Attest { handles: vec![KeyHandle(99)], nonce }).await;
    assert_eq!(unknown, refused(Refusal::InvalidHandle));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_partition_reports_its_usage() {
    let cluster = Servers::start(1);
    let mut console = crypto_user(&cluster).await;
    let before = console.send(0, DescribePartition).await.unwrap();
    assert_eq!((before.max_users, before.available_users, before.max_keys), (1024, 1021, 16_666));
    assert_eq!((before.sessions, before.max_connections, before.password_lengths), (1, 900, (7, 32)));
    assert_eq!((before.token_keys, before.session_keys, before.approvers), (0, 0, 0));
    console.generate(0, AES).await;
    session_key(&mut console).await;
    session_key(&mut console).await;
    let after = console.send(0, DescribePartition).await.unwrap();
    assert_eq!((after.token_keys, after.session_keys), (1, 2));
}

/// Session keys are wrapped and unwrapped as token keys are.
#[tokio::test(flavor = "multi_thread")]
async fn session_keys_are_wrapped_and_unwrapped() {
    let cluster = Servers::start(1);
    let mut console = crypto_user(&cluster).await;
    let wrapping = session_key(&mut console).await;
    let handle = session_key(&mut console).await;
    let mechanism = WrapMechanism::AesWrapPad;
    let wrapped = console.send(0, WrapKey { handle, wrapping, mechanism: mechanism.clone() }).await.unwrap();
    let template = Template { lifetime: Lifetime::Session, ..Template::default() };
    let class = KeyClass::Secret;
    let key_type = KeyType::Aes;
    let unwrap = UnwrapKey { wrapping, mechanism, wrapped, class, key_type, flags: None, template };
    let copy = console.send(0, unwrap).await.unwrap();
    let set = SetAttribute { handle: copy, attribute: Attribute::Token, value: Value::Byte(1) };
    let attest = Attest { handles: vec![copy], nonce: [1; 32] };
    assert!(console.send(0, attest).await.is_ok());
    let partition = console.send(0, DescribePartition).await.unwrap();
    assert_eq!((partition.token_keys, partition.session_keys), (0, 3));
    console.send(0, set).await.unwrap();
    let partition = console.send(0, DescribePartition).await.unwrap();
    assert_eq!((partition.token_keys, partition.session_keys), (1, 2));
}

async fn crypto_user(cluster: &Servers) -> Console {
    let mut console = Console::activated(cluster).await;
    console.create_user("alice").await;
    console.as_cu("alice").await;
    console
}

/// Imports the same key value into any cluster, under a session key.
async fn import_aes(console: &mut Console, length: usize) -> KeyHandle {
    let wrapping = session_key(console).await;
    let mechanism = WrapMechanism::AesWrapPkcs5;
    let data = SecretBytes::new(vec![42; length].into());
    let wrapped = console.send(0, WrapHost { wrapping, mechanism: mechanism.clone(), data }).await.unwrap();
    unwrap(console, wrapping, mechanism, wrapped, (KeyClass::Secret, KeyType::Aes)).await.unwrap()
}

async fn session_key(console: &mut Console) -> KeyHandle {
    let template = Template { lifetime: Lifetime::Session, ..Template::default() };
    console.send(0, GenerateKey { spec: AES, template }).await.unwrap()[0]
}

async fn unwrap(
    console: &mut Console,
    wrapping: KeyHandle,
    mechanism: WrapMechanism,
    wrapped: WrappedBytes,
    (class, key_type): (KeyClass, KeyType),
) -> Result<KeyHandle, ServerError> {
    let template = Template::default();
    console.send(0, UnwrapKey { wrapping, mechanism, wrapped, class, key_type, flags: None, template }).await
}

async fn decrypt(
    console: &mut Console,
    wrapping: KeyHandle,
    mechanism: WrapMechanism,
    wrapped: WrappedBytes,
) -> Result<SecretBytes, ServerError> {
    let key = Recipient::new().unwrap();
    let recipient = key.public_key().to_vec();
    let sealed = console.send(0, UnwrapHost { wrapping, mechanism, wrapped, recipient }).await?;
    Ok(key.open(&sealed).unwrap())
}

async fn certificate(console: &mut Console, kind: CertificateKind) -> Vec<u8> {
    console.send(0, GetCertificate { kind }).await.unwrap().0
}

fn gcm() -> WrapMechanism {
    WrapMechanism::AesGcm(Gcm { aad: b"known to both".to_vec(), ..Gcm::default() })
}

fn cloudhsm_gcm() -> WrapMechanism {
    WrapMechanism::CloudHsmAesGcm(Gcm::default())
}

fn refused<T>(refusal: Refusal) -> Result<T, ServerError> {
    Err(ServerError::Refused(refusal))
}
