//! Keys that are computed from others: openssl computes the same.

use hsmd::cryptography::data::authenticate;
use hsmd::cryptography::derivation::derive;
use hsmd::cryptography::keys::{NotAKey, public};
use protocol::cipher::MacMechanism;
use protocol::derivation::{Derivation, X963};
use protocol::key::{Hash, KeyType};

use crate::openssl::{KINDS, Openssl, Pair, Source, hex};

const HASHES: [(Hash, &str); 5] = [
    (Hash::Sha1, "SHA1"),
    (Hash::Sha224, "SHA224"),
    (Hash::Sha256, "SHA256"),
    (Hash::Sha384, "SHA384"),
    (Hash::Sha512, "SHA512"),
];

fn point(pair: &Pair) -> Vec<u8> {
    public(&pair.public).unwrap().attributes.modulus.unwrap()
}

fn agreement(with: &Pair, kdf: Option<X963>) -> Derivation {
    Derivation::Agreement { public: point(with), kdf }
}

/// The value of a generic secret.
fn derived(derivation: &Derivation, base: &[u8], bytes: usize) -> Result<Vec<u8>, NotAKey> {
    let key = derive(derivation, base, (KeyType::GenericSecret, u32::try_from(bytes).unwrap()))?;
    assert!(key.attributes.local);
    Ok(key.value.to_vec())
}

#[test]
fn both_sides_of_an_agreement_get_openssls_keys() {
    let desk = Openssl::new();
    for kind in KINDS.into_iter().filter(|kind| kind.key_type == KeyType::Ec) {
        let (own, other) = (desk.pair(kind), desk.pair(kind));
        if kind.source == Source::Curve("secp256k1") {
            assert!(derived(&agreement(&other, None), &own.private, 32).is_err());
            continue;
        }
        desk.write("own", &own.private);
        desk.write("other", &other.public);
        let common = desk.openssl("pkeyutl -derive -keyform DER -inkey own -peerform DER -peerkey other");
        let bare = |bytes| derived(&agreement(&other, None), &own.private, bytes);
        assert_eq!(bare(common.len()).as_ref(), Ok(&common), "{kind:?}");
        assert_eq!(bare(16).unwrap(), common[common.len() - 16..], "without its first bytes");
        assert!(bare(common.len() + 1).is_err());
        for (hash, name) in HASHES {
            for (shared_info, bytes) in [(&b""[..], 16), (b"about", 100)] {
                let info =
                    if shared_info.is_empty() { String::new() } else { hex_option("info", shared_info) };
                let secret = hex_option("secret", &common);
                let theirs = desk.openssl(&format!(
                    "kdf -binary -keylen {bytes} -kdfopt digest:{name} {secret} {info} X963KDF"
                ));
                let kdf = || Some(X963 { hash, shared_info: shared_info.to_vec() });
                assert_eq!(
                    derived(&agreement(&other, kdf()), &own.private, bytes).unwrap(),
                    theirs,
                    "{name}"
                );
                assert_eq!(
                    derived(&agreement(&own, kdf()), &other.private, bytes).unwrap(),
                    theirs,
                    "{name}"
                );
            }
        }
    }
}

#[test]
fn a_point_must_be_on_the_curve() {
    let desk = Openssl::new();
    let curves: Vec<Pair> =
        KINDS.into_iter().filter(|kind| kind.key_type == KeyType::Ec).map(|kind| desk.pair(kind)).collect();
    let [p256, p384] = [&curves[0], &curves[1]];
    assert!(derived(&agreement(p384, None), &p256.private, 16).is_err());
    let mut public = point(p256);
    *public.last_mut().unwrap() ^= 1;
    assert!(derived(&Derivation::Agreement { public, kdf: None }, &p256.private, 16).is_err());
}

#[test]
fn a_counter_makes_openssls_keys() {
    let desk = Openssl::new();
    let (label, context) = (b"label", b"context");
    let check = |mechanism: MacMechanism, key: &[u8], options: &str| {
        for bytes in [16, 24, 100] {
            let bits = u32::try_from(bytes * 8).unwrap().to_be_bytes();
            let after = [&label[..], &[0], context, &bits].concat();
            let derivation = Derivation::Counter { mechanism, before: Vec::new(), counter_bytes: 4, after };
            let theirs = desk.openssl(&format!(
                "kdf -binary -keylen {bytes} -kdfopt mode:counter {options} {} {} {} KBKDF",
                hex_option("key", key),
                hex_option("salt", label),
                hex_option("info", context)
            ));
            assert_eq!(derived(&derivation, key, bytes).unwrap(), theirs, "{options}");
        }
    };
    for (hash, name) in HASHES {
        check(
            MacMechanism::Hmac(hash),
            b"a key of any length",
            &format!("-kdfopt mac:HMAC -kdfopt digest:{name}"),
        );
    }
    check(MacMechanism::AesCmac, &[0x5e; 32], "-kdfopt mac:CMAC -kdfopt cipher:AES-256-CBC");
}

#[test]
fn the_counter_is_where_and_as_long_as_the_caller_says() {
    let mechanism = MacMechanism::Hmac(Hash::Sha256);
    let with = |counter_bytes, bytes| {
        let (before, after) = (b"before".to_vec(), b"after".to_vec());
        derived(&Derivation::Counter { mechanism, before, counter_bytes, after }, b"key", bytes)
    };
    let code = |message: &[u8]| authenticate(mechanism, b"key", message).unwrap();
    let expected = [code(b"before\x00\x01after"), code(b"before\x00\x02after")].concat();
    assert_eq!(with(2, 50).unwrap(), expected[..50]);
    assert_eq!(with(1, 32).unwrap(), code(b"before\x01after"));
    assert!(with(1, 3584).is_ok() && with(1, 3585).is_err());
    assert!(with(0, 32).is_err() && with(5, 32).is_err());
}

fn hex_option(name: &str, value: &[u8]) -> String {
    format!("-kdfopt hex{name}:{}", hex(value))
}
