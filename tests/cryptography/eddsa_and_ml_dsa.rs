//! Ed25519 and ML-DSA, against aws-lc-rs, openssl and published signatures.

use aws_lc_rs::signature::{
    ED25519, Ed25519KeyPair, KeyPair, ML_DSA_44, ML_DSA_65, ML_DSA_87, PqdsaVerificationAlgorithm,
    UnparsedPublicKey,
};
use data_encoding::HEXLOWER;
use hsmd::cryptography::keys::{self, PlaintextKey};
use hsmd::cryptography::signing::{VerifyError, sign, verify};
use protocol::key::{Curve, Hash, KeySpec, KeyType, ParameterSet, SignMechanism, SignScheme};

use crate::openssl::Openssl;

const MESSAGE: &[u8] = b"to be signed";

fn mechanism(scheme: SignScheme) -> SignMechanism {
    SignMechanism { scheme, hash: Hash::Sha512 }
}

fn pair(spec: KeySpec) -> [PlaintextKey; 2] {
    keys::generate(spec).unwrap().try_into().ok().unwrap()
}

/// Returns the raw key, without its algorithm identifier.
fn raw_key(public: &PlaintextKey, length: usize) -> &[u8] {
    &public.value[public.value.len() - length..]
}

#[test]
fn ed25519_matches_aws_lc() {
    let ed25519 = mechanism(SignScheme::Ed25519);
    let [public, private] = pair(KeySpec::Ec(Curve::Ed25519));
    let signature = sign(&private.value, ed25519, MESSAGE).unwrap();
    UnparsedPublicKey::new(&ED25519, raw_key(&public, 32)).verify(MESSAGE, &signature).unwrap();

    let theirs = Ed25519KeyPair::generate().unwrap();
    let pkcs8 = theirs.to_pkcs8v1().unwrap();
    let imported = keys::private(KeyType::Ec, pkcs8.as_ref()).unwrap();
    assert_eq!(imported.value.as_slice(), pkcs8.as_ref());
    assert_eq!(imported.attributes.modulus.as_deref(), Some(theirs.public_key().as_ref()));
    assert_eq!(sign(&imported.value, ed25519, MESSAGE).unwrap(), theirs.sign(MESSAGE).as_ref());
}

/// RFC 8032, 7.3.
#[test]
fn ed25519ph_signs_as_published() {
    let hex = |text: &str| HEXLOWER.decode(text.as_bytes()).unwrap();
    let seed = hex("833fe62409237b9d62ec77587520911e9a759cec1d19755b7da901b96dca3d42");
    let pkcs8 = [hex("302e020100300506032b657004220420"), seed].concat();
    let hash = aws_lc_rs::digest::digest(&aws_lc_rs::digest::SHA512, b"abc");
    let expected = hex("98a70222f0b8121aa9d30f813d683f809e462b469c7ff87639499bb94e6dae41\
                        31f85042463c2a355a2003d062adf5aaa10b8c61e636062aaad11c2a26083406");
    let ph = mechanism(SignScheme::Ed25519ph);
    assert_eq!(sign(&pkcs8, ph, hash.as_ref()).unwrap(), expected);

    let [public, private] = pair(KeySpec::Ec(Curve::Ed25519));
    let signature = sign(&private.value, ph, hash.as_ref()).unwrap();
    assert_eq!(verify(&public.value, ph, hash.as_ref(), &signature), Ok(()));
    assert_eq!(verify(&public.value, ph, &[7; 64], &signature), Err(VerifyError::Wrong));
    let pure = verify(&public.value, mechanism(SignScheme::Ed25519), hash.as_ref(), &signature);
    assert_eq!(pure, Err(VerifyError::Wrong), "a signature of the hash as a message is another one");
}

#[test]
fn ml_dsa_matches_aws_lc_and_signs_an_external_mu() {
    let openssl = Openssl::new();
    let algorithms: [(ParameterSet, &'static PqdsaVerificationAlgorithm); 3] = [
        (ParameterSet::MlDsa44, &ML_DSA_44),
        (ParameterSet::MlDsa65, &ML_DSA_65),
        (ParameterSet::MlDsa87, &ML_DSA_87),
    ];
    for (set, algorithm) in algorithms {
        let [public, private] = pair(KeySpec::MlDsa(set));
        let length = usize::try_from(set.public_key_bytes()).unwrap();
        let key = raw_key(&public, length);
        // FIPS 204, 5.2 and algorithm 7: the hash of the key, an empty context, and the message.
        openssl.write("key", key);
        let key_hash = openssl.run("dgst -shake256 -xoflen 64 -binary key");
        openssl.write("message", &[&key_hash, &[0, 0][..], MESSAGE].concat());
        let mu = openssl.run("dgst -shake256 -xoflen 64 -binary message");
        for (scheme, signed) in [(SignScheme::MlDsa, MESSAGE), (SignScheme::MlDsaMu, &mu)] {
            let signature = sign(&private.value, mechanism(scheme), signed).unwrap();
            UnparsedPublicKey::new(algorithm, key).verify(MESSAGE, &signature).unwrap();
            for (scheme, signed) in [(SignScheme::MlDsa, MESSAGE), (SignScheme::MlDsaMu, &mu)] {
                let check = |signed: &[u8]| verify(&public.value, mechanism(scheme), signed, &signature);
                assert_eq!(check(signed), Ok(()), "{set:?} {scheme:?}");
                assert_eq!(check(&[7; 64]), Err(VerifyError::Wrong), "{set:?} {scheme:?}");
            }
        }
    }
}
