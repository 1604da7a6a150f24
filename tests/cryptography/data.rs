//! Ciphers, MACs, and the RSA variants that only applications use.

use hsmd::cryptography::data::{compute_mac, decrypt, encrypt, verify};
use hsmd::cryptography::signing;
use protocol::cipher::{CipherMechanism, MacMechanism};
use protocol::key::{Hash, SignMechanism, SignScheme};
use protocol::wrap::WrappedBytes;

use crate::openssl::{Openssl, RSA_2048, hex};

const KEYS: [&[u8]; 3] = [&[0x3c; 16], &[0x4d; 24], &[0x5e; 32]];

#[test]
fn aes_modes_match_openssl() {
    let openssl = Openssl::new();
    let iv: [u8; 16] = std::array::from_fn(|place| u8::try_from(place).unwrap());
    let data: Vec<u8> = (0..=255).collect();
    openssl.write("data", &data);
    for key in KEYS {
        for (mechanism, mode, given_iv) in [
            (CipherMechanism::AesEcb, "ecb", String::new()),
            (CipherMechanism::AesCbc(iv), "cbc", format!("-iv {}", hex(&iv))),
            (CipherMechanism::AesCtr(iv), "ctr", format!("-iv {}", hex(&iv))),
        ] {
            let cipher = format!("aes-{}-{mode} -K {} {given_iv}", key.len() * 8, hex(key));
            let theirs = openssl.run(&format!("enc -e -{cipher} -nopad -in data"));
            let ours = encrypt(&mechanism, key, &data).unwrap();
            assert_eq!(ours.bytes, theirs, "{mode}");
            assert_eq!(*decrypt(&mechanism, key, &ours).unwrap(), data);
            let is_stream = mode == "ctr";
            assert_eq!(encrypt(&mechanism, key, &data[1..]).is_ok(), is_stream, "{mode}: a part of a block");
        }
    }
    assert!(encrypt(&CipherMechanism::AesEcb, &[1; 15], &data).is_err());
}

#[test]
fn triple_des_matches_openssl() {
    let openssl = Openssl::new();
    let key: [u8; 24] = std::array::from_fn(|place| u8::try_from(place * 7 + 1).unwrap());
    let data: Vec<u8> = (0..=255).collect();
    openssl.write("data", &data);
    for (mechanism, options) in [
        (CipherMechanism::TripleDesEcb, "-des-ede3".to_owned()),
        (CipherMechanism::TripleDesCbc([9; 8]), format!("-des-ede3-cbc -iv {}", hex(&[9; 8]))),
    ] {
        let theirs = openssl.run(&format!("enc -e {options} -K {} -nopad -in data", hex(&key)));
        let ours = encrypt(&mechanism, &key, &data).unwrap();
        assert_eq!(ours.bytes, theirs, "{options}");
        assert_eq!(*decrypt(&mechanism, &key, &ours).unwrap(), data);
        assert!(
            encrypt(&mechanism, &key, &data[..8]).is_ok() && encrypt(&mechanism, &key, &data[..12]).is_err()
        );
        assert!(encrypt(&mechanism, &key[..16], &data).is_err());
    }
}

#[test]
fn macs_match_openssl() {
    let openssl = Openssl::new();
    openssl.write("data", b"an order");
    let check = |mechanism: MacMechanism, key: &[u8], options: &str| {
        let theirs = openssl.run(&format!("mac -binary -in data -macopt hexkey:{} {options}", hex(key)));
        assert_eq!(compute_mac(mechanism, key, b"an order").unwrap(), theirs, "{options}");
        verify(mechanism, key, b"an order", &theirs).unwrap();
        assert!(verify(mechanism, key, b"another", &theirs).is_err());
        assert!(verify(mechanism, key, b"an order", &theirs[1..]).is_err());
        assert_eq!(theirs.len(), mechanism.bytes());
    };
    for (hash, name) in [
        (Hash::Sha1, "SHA1"),
        (Hash::Sha224, "SHA224"),
        (Hash::Sha256, "SHA256"),
        (Hash::Sha384, "SHA384"),
        (Hash::Sha512, "SHA512"),
    ] {
        check(MacMechanism::Hmac(hash), b"a key of any length", &format!("-digest {name} HMAC"));
    }
    for key in KEYS {
        check(MacMechanism::AesCmac, key, &format!("-cipher AES-{}-CBC CMAC", key.len() * 8));
    }
}

#[test]
fn rsa_signs_any_bytes_with_any_salt_and_without_padding() {
    let openssl = Openssl::new();
    let pair = openssl.pair(RSA_2048);
    openssl.write("public", &pair.public);
    let sign = |scheme, data: &[u8]| {
        let mechanism = SignMechanism { scheme, hash: Hash::Sha256 };
        let signature = signing::sign(&pair.private, mechanism, data).unwrap();
        signing::verify(&pair.public, mechanism, data, &signature).unwrap();
        assert!(signing::verify(&pair.public, mechanism, data, &[7; 256]).is_err());
        openssl.write("signature", &signature);
        signature
    };
    let recover = "pkeyutl -verifyrecover -pubin -keyform DER -inkey public -in signature -pkeyopt";
    sign(SignScheme::RsaPkcsAny, b"anything");
    assert_eq!(openssl.run(&format!("{recover} rsa_padding_mode:pkcs1")), b"anything");
    let number = [&[0; 200][..], &[9; 56]].concat();
    let signature = sign(SignScheme::RsaRaw, &number);
    assert_eq!(openssl.run(&format!("{recover} rsa_padding_mode:none")), number);
    // Raw encryption is the inverse of raw signing.
    assert_eq!(encrypt(&CipherMechanism::RsaRaw, &pair.public, &signature).unwrap().bytes, number);
    let encrypted = WrappedBytes { bytes: number.clone(), iv: Vec::new() };
    assert_eq!(*decrypt(&CipherMechanism::RsaRaw, &pair.private, &encrypted).unwrap(), signature);

    openssl.write("hash", &[5; 32]);
    for salt in [0, 20, 222] {
        sign(SignScheme::RsaPssWithSalt(salt), &[5; 32]);
        let options =
            format!("-pkeyopt digest:sha256 -pkeyopt rsa_padding_mode:pss -pkeyopt rsa_pss_saltlen:{salt}");
        openssl.run(&format!(
            "pkeyutl -verify -pubin -keyform DER -inkey public -in hash -sigfile signature {options}"
        ));
    }
    let too_long = SignMechanism { scheme: SignScheme::RsaPssWithSalt(223), hash: Hash::Sha256 };
    assert!(signing::sign(&pair.private, too_long, &[5; 32]).is_err());
}
