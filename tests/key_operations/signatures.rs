//! Signatures and MACs.

use std::assert_matches;

use aws_lc_rs::digest::{SHA256, digest};
use aws_lc_rs::signature::{self, UnparsedPublicKey, VerificationAlgorithm};

use client::ops::SignatureAlgorithm::{Hashed, Mac, Prehashed, Raw};
use client::ops::{EcdsaFormat, InputError, LoadedKey, SignatureAlgorithm, Usage};
use client::{Client, Error};
use key_file::encoding::public_key_of;
use protocol::Refusal;
use protocol::cipher::MacMechanism;
use protocol::key::Hash::{Sha256, Sha512};
use protocol::key::{Curve, KeySpec, ParameterSet, SignScheme};

use crate::{key_pair, log_in, rsa_pair, secret_key, start};

#[test]
fn each_algorithm_takes_exactly_its_keys_and_detects_every_change() {
    let (cluster, _daemons) = start(1);
    let client = log_in(&cluster);
    let secret = |spec| {
        [(); 2].map({
            let key = secret_key(&client, spec);
            move |()| key.clone()
        })
    };
    let rsa = [
        Hashed(SignScheme::RsaPkcs, Sha256),
        Hashed(SignScheme::RsaPssWithSalt(32), Sha256),
        Prehashed(SignScheme::RsaPssWithSalt(5), Sha512),
        Raw(SignScheme::RsaPkcs),
        Raw(SignScheme::RsaRaw),
    ];
    let ecdsa =
        [Hashed(SignScheme::Ecdsa, Sha256), Prehashed(SignScheme::Ecdsa, Sha512), Raw(SignScheme::Ecdsa)];
    let keys = [
        (rsa_pair(&client), &rsa[..]),
        (key_pair(&client, KeySpec::Ec(Curve::P256)), &ecdsa),
        (key_pair(&client, KeySpec::Ec(Curve::P521)), &ecdsa),
        (
            key_pair(&client, KeySpec::Ec(Curve::Ed25519)),
            &[Raw(SignScheme::Ed25519), Hashed(SignScheme::Ed25519ph, Sha512)],
        ),
        (
            key_pair(&client, KeySpec::MlDsa(ParameterSet::MlDsa44)),
            &[Raw(SignScheme::MlDsa), Raw(SignScheme::MlDsaMu)],
        ),
        (secret(KeySpec::Aes { bytes: 16 }), &[Mac(MacMechanism::AesCmac), Mac(MacMechanism::Hmac(Sha256))]),
        (secret(KeySpec::GenericSecret { bytes: 32 }), &[Mac(MacMechanism::Hmac(Sha256))]),
    ];
    for ([public, private], supported) in &keys {
        for algorithm in keys.iter().flat_map(|(_, algorithms)| algorithms.iter().copied()) {
            let case = format!("{algorithm:?} with {:?}", private.attributes.key_type);
            if !supported.contains(&algorithm) {
                assert_eq!(private.signer(algorithm).err(), Some(InputError::KeyType), "{case}");
                continue;
            }
            check_round_trip(&client, algorithm, public, private);
        }
    }
}

fn check_round_trip(client: &Client, algorithm: SignatureAlgorithm, public: &LoadedKey, private: &LoadedKey) {
    let case = format!("{algorithm:?} with {:?}", private.attributes.key_type);
    let data = [7; 64];
    let signer = private.signer(algorithm).unwrap();
    let signature = client.sign(signer.clone(), &data).unwrap();
    assert_eq!(signature.len(), signer.signature_len(), "{case}");
    let verify = |data: &[u8], signature: &[u8]| client.verify(public.verifier(algorithm)?, data, signature);
    verify(&data, &signature).unwrap();
    let mut altered = signature.clone();
    altered[9] ^= 1;
    let wrong = [
        (&[8; 64], &signature[..]),
        (&data, &altered),
        (&data, &signature[2..]),
        (&data, &[]),
        (&data, &[1; 70_000]),
    ];
    for (data, signature) in wrong {
        let result = verify(data, signature);
        assert_matches!(result, Err(Error::Refused(Refusal::BadSignature)), "{case}: {result:?}");
    }
    if !matches!(algorithm, Mac(_)) {
        assert_eq!(public.signer(algorithm).err(), Some(InputError::NotPermitted(Usage::Sign)), "{case}");
    }
}

#[test]
fn aws_lc_verifies_each_form_of_the_data_and_each_encoding() {
    let (cluster, _daemons) = start(1);
    let client = log_in(&cluster);
    let [_, rsa] = rsa_pair(&client);
    let [_, ec] = key_pair(&client, KeySpec::Ec(Curve::P256));
    let message = b"two parts";
    let hash = digest(&SHA256, message);
    let digest_info =
        [b"\x30\x31\x30\x0d\x06\x09\x60\x86\x48\x01\x65\x03\x04\x02\x01\x05\x00\x04\x20", hash.as_ref()]
            .concat();
    let cases: [(_, _, _, &[u8], &dyn VerificationAlgorithm); 3] = [
        (&rsa, SignScheme::RsaPkcs, EcdsaFormat::Der, &digest_info, &signature::RSA_PKCS1_2048_8192_SHA256),
        (&ec, SignScheme::Ecdsa, EcdsaFormat::Der, hash.as_ref(), &signature::ECDSA_P256_SHA256_ASN1),
        (&ec, SignScheme::Ecdsa, EcdsaFormat::Fixed, hash.as_ref(), &signature::ECDSA_P256_SHA256_FIXED),
    ];
    for (key, scheme, format, raw, reference) in cases {
        let signer = |algorithm| key.signer(algorithm).unwrap().with_ecdsa_format(format);
        let mut in_parts = signer(Hashed(scheme, Sha256));
        in_parts.update(&message[..3]).unwrap();
        assert_eq!(signer(Raw(scheme)).update(raw), Err(InputError::SinglePartOnly));
        let public = UnparsedPublicKey::new(reference, public_key_of(&key.attributes).unwrap());
        for (signer, last) in [
            (in_parts, &message[3..]),
            (signer(Prehashed(scheme, Sha256)), hash.as_ref()),
            (signer(Raw(scheme)), raw),
        ] {
            public.verify(message, &client.sign(signer, last).unwrap()).unwrap();
        }
    }
}
