//! Key generation and import.

use hsmd::cryptography::keys::{
    GenerateError, InvalidKeyError, PlaintextKey, generate, private, public, secret,
};
use protocol::key::{Curve, KeyClass, KeySpec, KeyType};

use crate::openssl::{KINDS, Openssl, UNSUPPORTED, hex};

const fn rsa(bits: u32, exponent: u32) -> KeySpec {
    KeySpec::RsaWithExponent { bits, exponent }
}

const PAIRS: [KeySpec; 12] = [
    KeySpec::Rsa { bits: 2048 },
    KeySpec::Rsa { bits: 2304 },
    rsa(2048, 195_193),
    rsa(2816, 65_537),
    rsa(3072, 2_147_483_647),
    rsa(4096, 65_539),
    KeySpec::Ec(Curve::P224),
    KeySpec::Ec(Curve::P256),
    KeySpec::Ec(Curve::P384),
    KeySpec::Ec(Curve::P521),
    KeySpec::Ec(Curve::Secp256k1),
    KeySpec::Dsa { bits: 2048 },
];

#[test]
fn openssl_reads_generated_pairs_and_they_can_be_imported_again() {
    let openssl = Openssl::new();
    for spec in PAIRS {
        let [public_half, private_half] =
            <[PlaintextKey; 2]>::try_from(generate(spec).unwrap()).ok().unwrap();
        openssl.write("private", &private_half.value);
        // openssl's check of a DSA key needs fields that only openssl writes.
        if !matches!(spec, KeySpec::Dsa { .. }) {
            openssl.run("pkey -inform DER -in private -check -noout");
        }
        let derived = openssl.run("pkey -inform DER -in private -pubout -outform DER");
        assert_eq!(derived, *public_half.value, "{spec:?}");
        let text = String::from_utf8(openssl.run("pkey -inform DER -in private -noout -text")).unwrap();
        let (bits, exponent) = numbers(spec);
        assert!(text.contains(&format!("({bits} bit")), "{spec:?} {text}");
        assert!(text.contains(&exponent), "{spec:?} {text}");
        let key_type = private_half.attributes.key_type;
        let imported = [public(&public_half.value).unwrap(), private(key_type, &private_half.value).unwrap()];
        for (created, imported) in [public_half, private_half].iter().zip(&imported) {
            assert_eq!(created.value, imported.value, "{spec:?}");
            assert!(created.attributes.local && !imported.attributes.local);
            assert_eq!(created.attributes.always_sensitive, created.attributes.class == KeyClass::Private);
            assert!(!imported.attributes.always_sensitive && !imported.attributes.never_extractable);
            let mut expected = created.attributes.clone();
            expected.local = false;
            expected.always_sensitive = false;
            expected.never_extractable = false;
            assert_eq!(imported.attributes, expected, "{spec:?}");
        }
    }
}

fn numbers(spec: KeySpec) -> (u32, String) {
    match spec {
        KeySpec::Rsa { bits } => (bits, "publicExponent: 65537 ".to_owned()),
        KeySpec::RsaWithExponent { bits, exponent } => (bits, format!("publicExponent: {exponent} ")),
        KeySpec::Ec(Curve::P256 | Curve::Secp256k1) => (256, "ASN1 OID: ".to_owned()),
        KeySpec::Ec(Curve::P224) => (224, "ASN1 OID: secp224r1".to_owned()),
        KeySpec::Ec(Curve::P384) => (384, "ASN1 OID: secp384r1".to_owned()),
        KeySpec::Ec(Curve::P521) => (521, "ASN1 OID: secp521r1".to_owned()),
        KeySpec::Dsa { bits } => (bits, "pub:".to_owned()),
        KeySpec::Aes { .. }
        | KeySpec::GenericSecret { .. }
        | KeySpec::TripleDes
        | KeySpec::Ec(Curve::Ed25519)
        | KeySpec::MlDsa(_) => panic!("{spec:?}"),
    }
}

#[test]
fn sizes_and_exponents_that_aws_does_not_offer_are_refused() {
    let mut refused = vec![KeySpec::Dsa { bits: 1024 }, KeySpec::Dsa { bits: 3072 }];
    refused.extend([0, 1024, 1792, 2047, 2049, 4352, 8192].map(|bits| KeySpec::Rsa { bits }));
    refused.extend([0, 1792, 2049, 4352].map(|bits| rsa(bits, 195_193)));
    refused.extend([0, 1, 3, 65_535, 65_536, 65_538, 1 << 31, u32::MAX].map(|exponent| rsa(2048, exponent)));
    refused.extend([0, 15, 17, 33].map(|bytes| KeySpec::Aes { bytes }));
    refused.extend([0, 3585, u32::MAX].map(|bytes| KeySpec::GenericSecret { bytes }));
    for spec in refused {
        assert_eq!(generate(spec).err(), Some(GenerateError), "{spec:?}");
    }
}

#[test]
fn pairs_from_openssl_are_imported() {
    let openssl = Openssl::new();
    for pair in KINDS.map(|kind| openssl.pair(kind)) {
        let kind = pair.kind;
        let key_type = pair.kind.key_type;
        let private_half = private(key_type, &pair.private).unwrap();
        let public_half = public(&pair.public).unwrap();
        assert_eq!(*public_half.value, pair.public, "{kind:?}");
        openssl.write("private", &private_half.value);
        let derived = openssl.run("pkey -inform DER -in private -pubout -outform DER");
        assert_eq!(derived, pair.public, "{kind:?}");
        assert_eq!(private(key_type, &private_half.value).unwrap().value, private_half.value, "{kind:?}");
        openssl.write("public", &pair.public);
        let digest = openssl.run("dgst -sha1 -binary public");
        for (half, class) in [(&private_half, KeyClass::Private), (&public_half, KeyClass::Public)] {
            let attributes = &half.attributes;
            assert_eq!((attributes.class, attributes.key_type), (class, key_type));
            assert_eq!(attributes.modulus_bits, Some(kind.bits), "{kind:?}");
            assert_eq!(attributes.kcv.unwrap(), digest[..3], "{kind:?}");
            let number = attributes.modulus.as_ref().unwrap();
            // DER omits leading zeros, which one DSA key in 256 has.
            let number = &number[number.iter().position(|byte| *byte != 0).unwrap()..];
            assert!(pair.public.windows(number.len()).any(|part| part == number), "{kind:?}");
            assert_eq!(attributes.sign, class == KeyClass::Private);
            assert_eq!(attributes.verify, class == KeyClass::Public);
            let wraps = key_type == KeyType::Rsa;
            assert_eq!(attributes.wrap, wraps && class == KeyClass::Public);
            assert_eq!(attributes.unwrap, wraps && class == KeyClass::Private);
        }
        assert_eq!(private_half.attributes.value_len, public_half.attributes.value_len);
        for wrong in [KeyType::Rsa, KeyType::Ec, KeyType::Dsa, KeyType::Aes, KeyType::GenericSecret] {
            let is_accepted = private(wrong, &pair.private).is_ok();
            assert_eq!(is_accepted, wrong == key_type, "{kind:?} as {wrong:?}");
        }
    }
}

#[test]
fn a_compressed_point_is_accepted_only_in_a_private_key() {
    let openssl = Openssl::new();
    for curve in ["secp224r1", "prime256v1", "secp384r1", "secp521r1", "secp256k1"] {
        openssl.run(&format!("ecparam -genkey -noout -name {curve} -out long.pem"));
        openssl.run("ec -in long.pem -conv_form compressed -out short.pem");
        let der = |name: &str| openssl.run(&format!("pkcs8 -topk8 -nocrypt -in {name} -outform DER"));
        let long = der("long.pem");
        let short = der("short.pem");
        assert!(short.len() < long.len());
        let [long, short] = [long, short].map(|pkcs8| private(KeyType::Ec, &pkcs8).unwrap());
        assert_eq!((long.value, long.attributes), (short.value, short.attributes), "{curve}");
        let public_key = openssl.run("ec -in short.pem -pubout -conv_form compressed -outform DER");
        assert_eq!(public(&public_key).err(), Some(InvalidKeyError), "{curve}");
    }
}

#[test]
fn unsupported_key_types_are_refused() {
    let openssl = Openssl::new();
    for pair in UNSUPPORTED.map(|kind| openssl.pair(kind)) {
        assert_eq!(
            private(pair.kind.key_type, &pair.private).err(),
            Some(InvalidKeyError),
            "{:?}",
            pair.kind
        );
        assert_eq!(public(&pair.public).err(), Some(InvalidKeyError), "{:?}", pair.kind);
    }
    for algorithm in ["ED25519", "X25519"] {
        openssl.run(&format!("genpkey -algorithm {algorithm} -out other.pem"));
        let private_key = openssl.run("pkcs8 -topk8 -nocrypt -in other.pem -outform DER");
        let public_key = openssl.run("pkey -in other.pem -pubout -outform DER");
        assert_eq!(public(&public_key).is_ok(), algorithm == "ED25519");
        for key_type in [KeyType::Rsa, KeyType::Ec, KeyType::Dsa] {
            let is_supported = (algorithm, key_type) == ("ED25519", KeyType::Ec);
            assert_eq!(private(key_type, &private_key).is_ok(), is_supported, "{algorithm} {key_type:?}");
        }
    }
}

#[test]
fn secret_keys_are_imported_unchanged_with_openssls_check_value() {
    let openssl = Openssl::new();
    openssl.write("zeros", &[0; 16]);
    let ciphers = [
        (KeyType::Aes, 16, "-aes-128-ecb"),
        (KeyType::Aes, 24, "-aes-192-ecb"),
        (KeyType::Aes, 32, "-aes-256-ecb"),
        (KeyType::TripleDes, 24, "-des-ede3"),
    ];
    for (key_type, length, cipher) in ciphers {
        let value: Vec<u8> = (0..length).map(|byte| byte * 7).collect();
        let key = secret(key_type, &value).unwrap();
        assert_eq!(*key.value, value);
        assert_eq!((key.attributes.value_len, key.attributes.local), (u32::from(length), false));
        let encrypted = openssl.run(&format!("enc {cipher} -K {} -nopad -in zeros", hex(&value)));
        assert_eq!(key.attributes.kcv.unwrap(), encrypted[..3], "{cipher}");
    }
    for length in [1, 20, 3584] {
        let key = secret(KeyType::GenericSecret, &vec![5; length]).unwrap();
        assert_eq!((key.value.len(), key.attributes.kcv), (length, None));
    }
}

#[test]
fn secret_keys_of_other_lengths_and_types_are_refused() {
    for length in 0..36u8 {
        let value: Vec<u8> = (0..length).map(|byte| byte * 7).collect();
        let is_accepted = |key_type| secret(key_type, &value).is_ok();
        assert_eq!(is_accepted(KeyType::Aes), [16, 24, 32].contains(&length), "{length}");
        assert_eq!(is_accepted(KeyType::TripleDes), length == 24, "{length}");
        assert_eq!(is_accepted(KeyType::GenericSecret), length > 0, "{length}");
        assert!(![KeyType::Rsa, KeyType::Ec, KeyType::Dsa].into_iter().any(is_accepted), "{length}");
    }
    assert_eq!(secret(KeyType::GenericSecret, &[5; 3585]).err(), Some(InvalidKeyError));
    for third in [5, 7] {
        let single = [[5; 8], [7; 8], [third; 8]].concat();
        assert_eq!(secret(KeyType::TripleDes, &single).err(), Some(InvalidKeyError), "two parts are equal");
    }
    let weak = [[5; 8], [7; 8], [1; 8]].concat();
    assert_eq!(secret(KeyType::TripleDes, &weak).err(), Some(InvalidKeyError));
}
