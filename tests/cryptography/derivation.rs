//! Key derivation, compared with openssl.

use hsmd::cryptography::data::compute_mac;
use hsmd::cryptography::derivation::derive;
use hsmd::cryptography::keys::{InvalidKeyError, public};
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

/// Derives a generic secret, and returns its value.
fn derived(derivation: &Derivation, base: &[u8], bytes: usize) -> Result<Vec<u8>, InvalidKeyError> {
    let key = derive(derivation, base, (KeyType::GenericSecret, u32::try_from(bytes).unwrap()))?;
    assert!(key.attributes.local);
    Ok(key.value.to_vec())
}

#[test]
fn ecdh_matches_openssl_on_both_sides() {
    let openssl = Openssl::new();
    for kind in KINDS.into_iter().filter(|kind| kind.key_type == KeyType::Ec) {
        let own = openssl.pair(kind);
        let other = openssl.pair(kind);
        if kind.source == Source::Curve("secp256k1") {
            assert!(derived(&agreement(&other, None), &own.private, 32).is_err());
            continue;
        }
        openssl.write("own", &own.private);
        openssl.write("other", &other.public);
        let shared_secret =
            openssl.run("pkeyutl -derive -keyform DER -inkey own -peerform DER -peerkey other");
        let bare = |bytes| derived(&agreement(&other, None), &own.private, bytes);
        assert_eq!(bare(shared_secret.len()).as_ref(), Ok(&shared_secret), "{kind:?}");
        assert_eq!(bare(16).unwrap(), shared_secret[shared_secret.len() - 16..], "without its first bytes");
        assert!(bare(shared_secret.len() + 1).is_err());
        for (hash, name) in HASHES {
            for (shared_info, bytes) in [(&b""[..], 16), (b"about", 100)] {
                let info =
                    if shared_info.is_empty() { String::new() } else { hex_option("info", shared_info) };
                let secret = hex_option("secret", &shared_secret);
                let theirs = openssl.run(&format!(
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
    let openssl = Openssl::new();
    let curves: Vec<Pair> = KINDS
        .into_iter()
        .filter(|kind| kind.key_type == KeyType::Ec)
        .map(|kind| openssl.pair(kind))
        .collect();
    let [p256, p384] = [&curves[0], &curves[1]];
    assert!(derived(&agreement(p384, None), &p256.private, 16).is_err());
    let mut public = point(p256);
    *public.last_mut().unwrap() ^= 1;
    assert!(derived(&Derivation::Agreement { public, kdf: None }, &p256.private, 16).is_err());
}

#[test]
fn counter_mode_kdf_matches_openssl() {
    let openssl = Openssl::new();
    let label = b"label";
    let context = b"context";
    let check = |mechanism: MacMechanism, key: &[u8], options: &str| {
        for bytes in [16, 24, 100] {
            let bits = u32::try_from(bytes * 8).unwrap().to_be_bytes();
            let after = [&label[..], &[0], context, &bits].concat();
            let derivation = Derivation::Counter { mechanism, before: Vec::new(), counter_bytes: 4, after };
            let theirs = openssl.run(&format!(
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
fn the_counter_has_the_requested_position_and_width() {
    let mechanism = MacMechanism::Hmac(Hash::Sha256);
    let with = |counter_bytes, bytes| {
        let before = b"before".to_vec();
        let after = b"after".to_vec();
        derived(&Derivation::Counter { mechanism, before, counter_bytes, after }, b"key", bytes)
    };
    let mac = |message: &[u8]| compute_mac(mechanism, b"key", message).unwrap();
    let expected = [mac(b"before\x00\x01after"), mac(b"before\x00\x02after")].concat();
    assert_eq!(with(2, 50).unwrap(), expected[..50]);
    assert_eq!(with(1, 32).unwrap(), mac(b"before\x01after"));
    assert!(with(1, 3584).is_ok() && with(1, 3585).is_err());
    assert!(with(0, 32).is_err() && with(5, 32).is_err());
}

fn hex_option(name: &str, value: &[u8]) -> String {
    format!("-kdfopt hex{name}:{}", hex(value))
}
