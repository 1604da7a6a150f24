//! Key wrapping, compared with openssl.

use hsmd::cryptography::keys;
use hsmd::cryptography::wrapping::{KeyUnwrapError, KeyWrapError, WrappingKey, unwrap, unwrap_key, wrap};
use proptest::prelude::*;
use protocol::key::{Hash, KeyClass, KeyType};
use protocol::wrap::WrappedBytes;
use protocol::wrapping::{Gcm, TagLength, WrapMechanism};

use crate::openssl::{KINDS, Openssl, Pair, RSA_2048, hex};

const HASHES: [(Hash, &str); 5] = [
    (Hash::Sha1, "sha1"),
    (Hash::Sha224, "sha224"),
    (Hash::Sha256, "sha256"),
    (Hash::Sha384, "sha384"),
    (Hash::Sha512, "sha512"),
];

const KEKS: [&[u8]; 3] = [&[0x3c; 16], &[0x4d; 24], &[0x5e; 32]];

#[test]
fn aes_key_wrap_matches_openssl() {
    let openssl = Openssl::new();
    for kek in KEKS {
        let bits = kek.len() * 8;
        let key = hex(kek);
        for length in [8, 15, 16, 17, 24, 32, 40, 1217, 2400] {
            let value = vec![0xa7; length];
            let padding = 8 - length % 8;
            let padded = [value.as_slice(), &vec![u8::try_from(padding).unwrap(); padding]].concat();
            let plain = format!("id-aes{bits}-wrap -K {key} -iv A6A6A6A6A6A6A6A6");
            let with_padding = format!("id-aes{bits}-wrap-pad -K {key} -iv A65959A6");
            let mut cases = vec![
                (WrapMechanism::AesWrapPkcs5, padded, &plain),
                (WrapMechanism::AesWrapPad, value.clone(), &with_padding),
            ];
            if length % 8 == 0 && length > 8 {
                cases.push((WrapMechanism::AesWrap, value.clone(), &plain));
            }
            for (mechanism, wrapped_by_openssl, cipher) in cases {
                openssl.write("value", &wrapped_by_openssl);
                let theirs = openssl.run(&format!("enc -e -{cipher} -in value"));
                let ours = wrap(&mechanism, WrappingKey::Aes(kek), &value).unwrap();
                assert_eq!(ours, wrapped_bytes(theirs, &[]), "{mechanism:?} {bits} {length}");
                assert_eq!(*unwrap(&mechanism, WrappingKey::Aes(kek), &ours).unwrap(), value);
            }
        }
    }
}

fn wrapped_bytes(bytes: Vec<u8>, iv: &[u8]) -> WrappedBytes {
    WrappedBytes { bytes, iv: iv.to_vec() }
}

#[test]
fn rsa_encryption_matches_openssl() {
    let openssl = Openssl::new();
    for pair in KINDS.iter().filter(|kind| kind.key_type == KeyType::Rsa).map(|kind| openssl.pair(*kind)) {
        openssl.write("private", &pair.private);
        openssl.write("public", &pair.public);
        let (wrapping, unwrapping) = wrapping_keys(&pair);
        let oaep = HASHES.map(|(hash, name)| {
            (
                WrapMechanism::RsaOaep(hash),
                format!("-pkeyopt rsa_padding_mode:oaep -pkeyopt rsa_oaep_md:{name}"),
            )
        });
        let pkcs1 = (WrapMechanism::RsaPkcs, "-pkeyopt rsa_padding_mode:pkcs1".to_owned());
        for (mechanism, options) in oaep.into_iter().chain([pkcs1]) {
            for value in [vec![0], vec![0x77; 16], vec![0; 32], vec![0x99; 100]] {
                openssl.write("value", &value);
                let words = format!("-encrypt -pubin -inkey public {options} -in value");
                let theirs = openssl.run(&format!("pkeyutl -keyform DER {words}"));
                assert_eq!(
                    *unwrap(&mechanism, unwrapping, &wrapped_bytes(theirs, &[])).unwrap(),
                    value,
                    "{mechanism:?}"
                );
                let ours = wrap(&mechanism, wrapping, &value).unwrap();
                assert_eq!((ours.bytes.len(), ours.iv.len()), (modulus(&pair), 0));
                openssl.write("wrapped", &ours.bytes);
                let words = format!("-decrypt -inkey private {options} -in wrapped");
                assert_eq!(openssl.run(&format!("pkeyutl -keyform DER {words}")), value, "{mechanism:?}");
            }
        }
    }
}

fn modulus(pair: &Pair) -> usize {
    usize::try_from(pair.kind.bits.div_ceil(8)).unwrap()
}

fn wrapping_keys(pair: &Pair) -> (WrappingKey<'_>, WrappingKey<'_>) {
    (WrappingKey::RsaPublic(&pair.public), WrappingKey::RsaPrivate(&pair.private))
}

/// PKCS #11, `CKM_RSA_AES_KEY_WRAP`: first the AES key by OAEP, then the value by AES key wrap with padding.
#[test]
fn rsa_aes_key_wrap_matches_its_two_steps_in_openssl() {
    let openssl = Openssl::new();
    let pair = openssl.pair(RSA_2048);
    openssl.write("private", &pair.private);
    openssl.write("public", &pair.public);
    let (wrapping, unwrapping) = wrapping_keys(&pair);
    for (hash, name) in HASHES {
        let oaep = format!("-keyform DER -pkeyopt rsa_padding_mode:oaep -pkeyopt rsa_oaep_md:{name}");
        let mechanism = WrapMechanism::RsaAes(hash);
        let value = vec![0x42; 1217];
        openssl.write("value", &value);
        let aes_key = [0x24; 32];
        openssl.write("between", &aes_key);
        let first = openssl.run(&format!("pkeyutl {oaep} -encrypt -pubin -inkey public -in between"));
        let cipher = |key: &[u8]| format!("-id-aes256-wrap-pad -K {} -iv A65959A6", hex(key));
        let second = openssl.run(&format!("enc -e {} -in value", cipher(&aes_key)));
        let theirs = wrapped_bytes([first, second].concat(), &[]);
        assert_eq!(*unwrap(&mechanism, unwrapping, &theirs).unwrap(), value, "{name}");

        let ours = wrap(&mechanism, wrapping, &value).unwrap();
        let (first, second) = ours.bytes.split_at(256);
        openssl.write("first", first);
        openssl.write("second", second);
        let aes_key = openssl.run(&format!("pkeyutl {oaep} -decrypt -inkey private -in first"));
        assert_eq!(openssl.run(&format!("enc -d {} -in second", cipher(&aes_key))), value, "{name}");
    }
}

#[test]
fn values_too_long_for_rsa_and_keys_that_do_not_fit_are_refused() {
    let openssl = Openssl::new();
    let pair = openssl.pair(RSA_2048);
    let (wrapping, unwrapping) = wrapping_keys(&pair);
    let mut limits =
        HASHES.map(|(hash, _)| (WrapMechanism::RsaOaep(hash), 256 - 2 * hash.bytes() - 2)).to_vec();
    limits.push((WrapMechanism::RsaPkcs, 256 - 11));
    for (mechanism, limit) in limits {
        let value = vec![3; limit + 1];
        let wrapped = wrap(&mechanism, wrapping, &value[..limit]).unwrap();
        assert_eq!(*unwrap(&mechanism, unwrapping, &wrapped).unwrap(), value[..limit]);
        assert_eq!(wrap(&mechanism, wrapping, &value), Err(KeyWrapError::LengthUnfit), "{mechanism:?}");
        assert_eq!(wrap(&mechanism, wrapping, &[]), Err(KeyWrapError::LengthUnfit), "{mechanism:?}");
    }
    let keys = [WrappingKey::Aes(KEKS[0]), wrapping, unwrapping];
    for mechanism in mechanisms() {
        let fitting = if mechanism.key_type() == KeyType::Aes { (0, 0) } else { (1, 2) };
        for (at, key) in keys.into_iter().enumerate() {
            assert_eq!(wrap(&mechanism, key, &[7; 32]).is_ok(), at == fitting.0, "{mechanism:?} {at}");
            let wrapped = wrap(&mechanism, keys[fitting.0], &[7; 32]).unwrap();
            assert_eq!(unwrap(&mechanism, key, &wrapped).is_ok(), at == fitting.1, "{mechanism:?} {at}");
        }
        let garbage = [WrappingKey::Aes(&[1; 20]), WrappingKey::RsaPublic(&[1; 20])];
        assert!(
            garbage.into_iter().all(|key| wrap(&mechanism, key, &[7; 32]) == Err(KeyWrapError::KeyUnfit))
        );
    }
}

fn mechanisms() -> Vec<WrapMechanism> {
    let gcm = |bytes| Gcm { aad: b"for audit".to_vec(), tag: TagLength::try_from(bytes).unwrap() };
    let mut all = vec![
        WrapMechanism::AesWrapPkcs5,
        WrapMechanism::AesWrap,
        WrapMechanism::AesWrapPad,
        WrapMechanism::RsaPkcs,
    ];
    all.extend(HASHES.map(|(hash, _)| WrapMechanism::RsaAes(hash)));
    all.extend(HASHES.map(|(hash, _)| WrapMechanism::RsaOaep(hash)));
    for bytes in TagLength::RANGE {
        all.extend([WrapMechanism::AesGcm(gcm(bytes)), WrapMechanism::CloudHsmAesGcm(gcm(bytes))]);
    }
    all
}

/// Wraps every key type with every mechanism, as wrapKey and unWrapKey do.
#[test]
fn every_key_type_round_trips() {
    let openssl = Openssl::new();
    let rsa = openssl.pair(RSA_2048);
    let mut values: Vec<(KeyClass, KeyType, Vec<u8>)> = KINDS
        .map(|kind| (KeyClass::Private, kind.key_type, openssl.pair(kind).private))
        .into_iter()
        .map(|(class, kind, pkcs8)| (class, kind, keys::private(kind, &pkcs8).unwrap().value.to_vec()))
        .collect();
    values.extend([16, 24, 32].map(|length| (KeyClass::Secret, KeyType::Aes, vec![8; length])));
    values.push((KeyClass::Secret, KeyType::TripleDes, (1..25).collect()));
    values.extend([8, 9, 64].map(|length| (KeyClass::Secret, KeyType::GenericSecret, vec![6; length])));
    for mechanism in mechanisms() {
        for (class, kind, value) in &values {
            let is_aes = mechanism.key_type() == KeyType::Aes;
            let aes = (WrappingKey::Aes(KEKS[2]), WrappingKey::Aes(KEKS[2]));
            let (wrapping, unwrapping) = if is_aes { aes } else { wrapping_keys(&rsa) };
            let Ok(wrapped) = wrap(&mechanism, wrapping, value) else {
                assert!(!is_aes || mechanism == WrapMechanism::AesWrap, "{mechanism:?} {kind:?}");
                continue;
            };
            let key = unwrap_key(&mechanism, unwrapping, &wrapped, (*class, *kind)).unwrap();
            assert_eq!(*key.value, *value, "{mechanism:?} {kind:?}");
            assert_eq!((key.attributes.class, key.attributes.key_type), (*class, *kind));
            assert!(!key.attributes.local && !key.attributes.always_sensitive);
            let as_public = unwrap_key(&mechanism, unwrapping, &wrapped, (KeyClass::Public, *kind));
            assert_eq!(as_public.err(), Some(KeyUnwrapError));
            let wrong = if *kind == KeyType::Rsa { KeyType::Ec } else { KeyType::Rsa };
            let as_other = unwrap_key(&mechanism, unwrapping, &wrapped, (KeyClass::Private, wrong));
            assert_eq!(as_other.err(), Some(KeyUnwrapError));
        }
    }
}

#[test]
fn the_iv_is_separate_or_prepended_depending_on_the_mechanism() {
    let key = WrappingKey::Aes(KEKS[1]);
    let value = [1; 32];
    let gcm = Gcm { aad: Vec::new(), tag: TagLength::default() };
    let separate = WrapMechanism::AesGcm(gcm.clone());
    let prepended = WrapMechanism::CloudHsmAesGcm(gcm);
    let wrapped = wrap(&separate, key, &value).unwrap();
    assert_eq!((wrapped.iv.len(), wrapped.bytes.len()), (12, 48));
    let joined = wrapped_bytes([wrapped.iv.as_slice(), &wrapped.bytes].concat(), &[]);
    assert_eq!(*unwrap(&prepended, key, &joined).unwrap(), value);
    assert_ne!(wrap(&separate, key, &value).unwrap().iv, wrapped.iv);
    for iv in [&[][..], &wrapped.iv[..11], &[0; 12], &[0; 16]] {
        let other = wrapped_bytes(wrapped.bytes.clone(), iv);
        assert_eq!(unwrap(&separate, key, &other), Err(KeyUnwrapError), "{iv:?}");
    }
    for mechanism in
        [prepended, WrapMechanism::AesWrap, WrapMechanism::AesWrapPad, WrapMechanism::AesWrapPkcs5]
    {
        let wrapped = wrap(&mechanism, key, &value).unwrap();
        assert!(wrapped.iv.is_empty());
        assert_eq!(unwrap(&mechanism, key, &wrapped_bytes(wrapped.bytes, &[0; 12])), Err(KeyUnwrapError));
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 300, ..ProptestConfig::default() })]

    #[test]
    fn aes_wrapping_round_trips_and_detects_changes(
        mechanism in prop::sample::select(mechanisms()),
        kek in prop::sample::select(KEKS.to_vec()),
        blocks in prop::collection::vec(any::<[u8; 8]>(), 2..40),
        at in any::<prop::sample::Index>(),
        bit in 0..8u32,
        cut in any::<prop::sample::Index>(),
    ) {
        prop_assume!(mechanism.key_type() == KeyType::Aes);
        let key = WrappingKey::Aes(kek);
        let value = blocks.concat();
        let wrapped = wrap(&mechanism, key, &value).unwrap();
        prop_assert_eq!(&*unwrap(&mechanism, key, &wrapped).unwrap(), &value);
        let mut altered = wrapped.clone();
        let at = at.index(altered.bytes.len());
        altered.bytes[at] ^= 1 << bit;
        prop_assert_eq!(unwrap(&mechanism, key, &altered), Err(KeyUnwrapError));
        let cut = wrapped_bytes(wrapped.bytes[..cut.index(wrapped.bytes.len())].to_vec(), &wrapped.iv);
        prop_assert_eq!(unwrap(&mechanism, key, &cut), Err(KeyUnwrapError));
        let another = vec![0x99; kek.len()];
        prop_assert_eq!(unwrap(&mechanism, WrappingKey::Aes(&another), &wrapped), Err(KeyUnwrapError));
        for other in mechanisms().into_iter().filter(|other| *other != mechanism) {
            let unwrapped = unwrap(&other, key, &wrapped);
            // A value may happen to end with valid PKCS #5 padding.
            prop_assert!(unwrapped.is_err() || other == WrapMechanism::AesWrapPkcs5
                || mechanism == WrapMechanism::AesWrapPkcs5, "{:?}", other);
        }
    }
}

#[test]
fn rsa_wrapping_round_trips_and_detects_changes() {
    let openssl = Openssl::new();
    let [pair, another] = [RSA_2048, RSA_2048].map(|kind| openssl.pair(kind));
    let value = [0x31; 32];
    for mechanism in mechanisms().into_iter().filter(|each| each.key_type() == KeyType::Rsa) {
        let (wrapping, unwrapping) = wrapping_keys(&pair);
        let wrapped = wrap(&mechanism, wrapping, &value).unwrap();
        assert_eq!(*unwrap(&mechanism, unwrapping, &wrapped).unwrap(), value);
        assert_ne!(wrap(&mechanism, wrapping, &value).unwrap(), wrapped, "random");
        // PKCS #1 v1.5 accepts about one in 65,000 altered ciphertexts.
        let step = if mechanism == WrapMechanism::RsaPkcs { 200 } else { 9 };
        for at in (0..wrapped.bytes.len()).step_by(step) {
            let mut altered = wrapped.clone();
            altered.bytes[at] ^= 1;
            assert_eq!(unwrap(&mechanism, unwrapping, &altered), Err(KeyUnwrapError), "{mechanism:?} {at}");
        }
        for end in [0, 1, 255, wrapped.bytes.len() - 1] {
            let cut = wrapped_bytes(wrapped.bytes[..end].to_vec(), &[]);
            assert_eq!(unwrap(&mechanism, unwrapping, &cut), Err(KeyUnwrapError), "{mechanism:?} {end}");
        }
        let longer = wrapped_bytes([wrapped.bytes.as_slice(), &[0; 8]].concat(), &[]);
        assert_eq!(unwrap(&mechanism, unwrapping, &longer), Err(KeyUnwrapError), "{mechanism:?}");
        assert_eq!(
            unwrap(&mechanism, wrapping_keys(&another).1, &wrapped),
            Err(KeyUnwrapError),
            "{mechanism:?}"
        );
    }
}
