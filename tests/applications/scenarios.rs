//! What programs do with the library. Each story runs as a process of its own, which another test starts.

use std::io::stdin;
use std::thread;

use aws_lc_rs::hmac;
use cryptoki::context::{CInitializeArgs, CInitializeFlags, Pkcs11};
use cryptoki::error::{Error, RvError};
use cryptoki::mechanism::aead::GcmParams;
use cryptoki::mechanism::elliptic_curve::{EcKdf, Ecdh1DeriveParams};
use cryptoki::mechanism::rsa::{PkcsMgfType, PkcsOaepParams, PkcsOaepSource, PkcsPssParams};
use cryptoki::mechanism::vendor_defined::VendorDefinedMechanism;
use cryptoki::mechanism::{Mechanism, MechanismType};
use cryptoki::object::{Attribute, AttributeType, KeyType, ObjectClass, ObjectHandle};
use cryptoki::session::{Session, UserType};
use cryptoki::slot::Slot;
use cryptoki::types::AuthPin;

use crate::{PIN, library};

const P256: &[u8] = b"\x06\x08\x2a\x86\x48\xce\x3d\x03\x01\x07";

pub(crate) fn begin() -> (Pkcs11, Slot) {
    let pkcs11 = Pkcs11::new(library()).unwrap();
    pkcs11.initialize(CInitializeArgs::new(CInitializeFlags::OS_LOCKING_OK)).unwrap();
    let slots = pkcs11.get_slots_with_token().unwrap();
    assert_eq!(slots.len(), 1);
    (pkcs11, slots[0])
}

pub(crate) fn log_in(pkcs11: &Pkcs11, slot: Slot) -> Session {
    let session = pkcs11.open_rw_session(slot).unwrap();
    session.login(UserType::User, Some(&AuthPin::new(PIN.into()))).unwrap();
    session
}

#[track_caller]
fn refused<T: std::fmt::Debug>(result: Result<T, Error>, expected: RvError) {
    match result {
        Err(Error::Pkcs11(found, _)) => assert_eq!(found, expected),
        other => panic!("{other:?} instead of {expected}"),
    }
}

fn ec_pair(session: &Session, token: bool, id: &[u8]) -> (ObjectHandle, ObjectHandle) {
    pair_on(P256, session, token, id)
}

fn pair_on(curve: &[u8], session: &Session, token: bool, id: &[u8]) -> (ObjectHandle, ObjectHandle) {
    let (token, id) = (Attribute::Token(token), Attribute::Id(id.to_vec()));
    let public = [token.clone(), id.clone(), Attribute::Verify(true), Attribute::EcParams(curve.to_vec())];
    let private = [token, id, Attribute::Sign(true)];
    session.generate_key_pair(&Mechanism::EccKeyPairGen, &public, &private).unwrap()
}

#[test]
#[ignore = "run by another test"]
fn keys_of_every_kind_are_made_found_and_used() {
    let (pkcs11, slot) = begin();
    let session = log_in(&pkcs11, slot);
    refused(session.login(UserType::User, Some(&AuthPin::new(PIN.into()))), RvError::UserAlreadyLoggedIn);
    let (public, private) = ec_pair(&session, true, &[1, 0xff]);
    // Bytes that are no text, twice.
    let (_, other) = ec_pair(&session, true, &[1, 0xff]);
    let with_id = |class| [Attribute::Class(class), Attribute::Id(vec![1, 0xff])];
    assert_eq!(session.find_objects(&with_id(ObjectClass::PRIVATE_KEY)).unwrap(), [private, other]);
    let two_ids = [Attribute::Id(vec![9]), Attribute::Id(vec![1, 0xff]), Attribute::ValueLen(16.into())];
    assert_eq!(session.find_objects(&two_ids[..2]).unwrap(), []);
    refused(session.generate_key(&Mechanism::AesKeyGen, &two_ids), RvError::TemplateInconsistent);
    let data = b"an order".repeat(10_000);
    for mechanism in [Mechanism::EcdsaSha256, Mechanism::EcdsaSha384, Mechanism::EcdsaSha1] {
        let signature = session.sign(&mechanism, private, &data).unwrap();
        session.verify(&mechanism, public, &data, &signature).unwrap();
        refused(session.verify(&mechanism, public, b"another", &signature), RvError::SignatureInvalid);
    }
    let (ed_public, ed_private) = pair_on(b"\x06\x03\x2b\x65\x70", &session, true, b"ed");
    let ed25519 = MechanismType::new_vendor_defined(0x8000_1057).unwrap();
    let ed25519 = Mechanism::VendorDefined(VendorDefinedMechanism::new::<()>(ed25519, None));
    let signature = session.sign(&ed25519, ed_private, b"an order").unwrap();
    session.verify(&ed25519, ed_public, b"an order", &signature).unwrap();
    refused(session.verify(&ed25519, ed_public, b"another", &signature), RvError::SignatureInvalid);
    refused(session.sign(&Mechanism::EcdsaSha256, ed_private, b"an order"), RvError::KeyTypeInconsistent);
    let asked = [AttributeType::EcParams, AttributeType::Id, AttributeType::Value, AttributeType::Sign];
    // The value does not leave the HSM, and the others are still answered.
    let read = session.get_attributes(private, &asked).unwrap();
    let expected = [Attribute::EcParams(P256.to_vec()), Attribute::Id(vec![1, 0xff]), Attribute::Sign(true)];
    assert_eq!(read, expected);
    session.destroy_object(private).unwrap();
    refused(session.sign(&Mechanism::EcdsaSha256, private, &data), RvError::KeyHandleInvalid);
    assert_eq!(session.find_objects(&with_id(ObjectClass::PRIVATE_KEY)).unwrap(), [other]);
    assert!(session.find_objects(&[Attribute::Class(ObjectClass::CERTIFICATE)]).unwrap().is_empty());
    session.close().unwrap();
    pkcs11.finalize().unwrap();
}

#[test]
#[ignore = "run by another test"]
fn data_and_keys_are_encrypted() {
    let (pkcs11, slot) = begin();
    let session = log_in(&pkcs11, slot);
    let aes = |uses: &[Attribute]| {
        let template = [&[Attribute::ValueLen(32.into())], uses].concat();
        session.generate_key(&Mechanism::AesKeyGen, &template).unwrap()
    };
    let key = aes(&[
        Attribute::Encrypt(true),
        Attribute::Decrypt(true),
        Attribute::Wrap(true),
        Attribute::Unwrap(true),
    ]);
    let mut iv = [0; 12];
    let secret = b"secret".repeat(2000);
    let mechanism = Mechanism::AesGcm(GcmParams::new(&mut iv, b"about", 128.into()).unwrap());
    let encrypted = session.encrypt(&mechanism, key, &secret).unwrap();
    assert_eq!(session.decrypt(&mechanism, key, &encrypted).unwrap(), secret);
    drop(mechanism);
    assert_ne!(iv, [0; 12], "the HSM has drawn it");
    let mechanism = Mechanism::AesGcm(GcmParams::new(&mut iv, b"else", 128.into()).unwrap());
    refused(session.decrypt(&mechanism, key, &encrypted), RvError::EncryptedDataInvalid);

    let wrapped_key = aes(&[Attribute::Encrypt(true)]);
    let pad = MechanismType::new_vendor_defined(0x8000_216f).unwrap();
    let pad = Mechanism::VendorDefined(VendorDefinedMechanism::new::<()>(pad, None));
    let bytes = session.wrap_key(&pad, key, wrapped_key).unwrap();
    let template = [
        Attribute::Class(ObjectClass::SECRET_KEY),
        Attribute::KeyType(KeyType::AES),
        Attribute::Label(b"back again".to_vec()),
        Attribute::Decrypt(true),
    ];
    let back = session.unwrap_key(&pad, key, &bytes, &template).unwrap();
    let mut iv = [0; 12];
    let mechanism = Mechanism::AesGcm(GcmParams::new(&mut iv, &[], 128.into()).unwrap());
    let encrypted = session.encrypt(&mechanism, wrapped_key, &secret).unwrap();
    assert_eq!(session.decrypt(&mechanism, back, &encrypted).unwrap(), secret, "they have one value");
    refused(session.encrypt(&mechanism, key, &secret), RvError::MechanismParamInvalid);
    let mut iv = [0; 12];
    let mechanism = Mechanism::AesGcm(GcmParams::new(&mut iv, &[], 128.into()).unwrap());
    refused(session.encrypt(&mechanism, back, &secret), RvError::KeyFunctionNotPermitted);
    // It would never decrypt.
    let guarded =
        aes(&[Attribute::Encrypt(true), Attribute::Decrypt(true), Attribute::WrapWithTrusted(true)]);
    refused(session.encrypt(&mechanism, guarded, &secret), RvError::KeyFunctionNotPermitted);
    refused(session.wrap_key(&pad, back, key), RvError::KeyFunctionNotPermitted);
}

#[test]
#[ignore = "run by another test"]
fn data_is_encrypted_and_authenticated_in_any_number_of_parts() {
    let (pkcs11, slot) = begin();
    let session = log_in(&pkcs11, slot);
    let known = |kind, value: &[u8], uses: &[Attribute]| {
        let value = [
            Attribute::Class(ObjectClass::SECRET_KEY),
            Attribute::KeyType(kind),
            Attribute::Value(value.to_vec()),
        ];
        session.create_object(&[&value, uses].concat()).unwrap()
    };
    // FIPS 197, appendix C.1: the value that the program brings is the key.
    let cipher = [Attribute::Encrypt(true), Attribute::Decrypt(true)];
    let key = known(KeyType::AES, &std::array::from_fn::<u8, 16, _>(|place| place as u8), &cipher);
    let block: [u8; 16] = std::array::from_fn(|place| place as u8 * 0x11);
    let expected = b"\x69\xc4\xe0\xd8\x6a\x7b\x04\x30\xd8\xcd\xb7\x80\x70\xb4\xc5\x5a";
    assert_eq!(session.encrypt(&Mechanism::AesEcb, key, &block).unwrap(), expected);

    let data: Vec<u8> = (0..50_000_u32).map(|number| number as u8).collect();
    for mechanism in [Mechanism::AesCbcPad([7; 16]), Mechanism::AesCbcPad([8; 16])] {
        session.encrypt_init(&mechanism, key).unwrap();
        let mut parts: Vec<u8> =
            data.chunks(20_001).flat_map(|part| session.encrypt_update(part).unwrap()).collect();
        parts.extend(session.encrypt_final().unwrap());
        assert_eq!(session.encrypt(&mechanism, key, &data).unwrap(), parts);
        assert_eq!(session.decrypt(&mechanism, key, &parts).unwrap(), data);
        refused(session.decrypt(&mechanism, key, &parts[..parts.len() - 1]), RvError::EncryptedDataLenRange);
    }

    // RFC 4231, test case 2.
    let secret = known(KeyType::GENERIC_SECRET, b"Jefe", &[Attribute::Sign(true), Attribute::Verify(true)]);
    let data = b"what do ya want for nothing?";
    let code = session.sign(&Mechanism::Sha256Hmac, secret, data).unwrap();
    assert!(code.starts_with(b"\x5b\xdc\xc1\x46\xbf\x60\x75\x4e\x6a\x04\x24\x26"));
    session.verify(&Mechanism::Sha256Hmac, secret, data, &code).unwrap();
    refused(session.verify(&Mechanism::Sha256Hmac, secret, b"another", &code), RvError::SignatureInvalid);
}

/// With or without a key derivation function, as the configuration and the standard input say.
#[test]
#[ignore = "run by another test"]
fn two_programs_agree_on_a_key() {
    let (pkcs11, slot) = begin();
    let session = log_in(&pkcs11, slot);
    let pair = || {
        let public = [Attribute::EcParams(P256.to_vec())];
        let made = session
            .generate_key_pair(&Mechanism::EccKeyPairGen, &public, &[Attribute::Derive(true)])
            .unwrap();
        match session.get_attributes(made.0, &[AttributeType::EcPoint]).unwrap().remove(0) {
            Attribute::EcPoint(point) => (point, made.1),
            other => panic!("{other:?}"),
        }
    };
    let ((own_point, own), (other_point, other)) = (pair(), pair());
    let template = [
        Attribute::Class(ObjectClass::SECRET_KEY),
        Attribute::KeyType(KeyType::AES),
        Attribute::ValueLen(32.into()),
        Attribute::Encrypt(true),
        Attribute::Decrypt(true),
    ];
    let derive = |kdf, private, point: &[u8]| {
        session.derive_key(&Mechanism::Ecdh1Derive(Ecdh1DeriveParams::new(kdf, point)), private, &template)
    };
    let agree = |kdf| {
        // One gets the other's point as the attribute has it, the other one as it is.
        let keys = [derive(kdf, own, &other_point).unwrap(), derive(kdf, other, &own_point[2..]).unwrap()];
        let encrypted = session.encrypt(&Mechanism::AesEcb, keys[0], &[7; 16]).unwrap();
        assert_eq!(session.decrypt(&Mechanism::AesEcb, keys[1], &encrypted).unwrap(), [7; 16]);
        encrypted
    };
    assert_ne!(agree(EcKdf::sha256(b"one")), agree(EcKdf::sha256(b"another")));
    refused(derive(EcKdf::sha256(b""), own, &other_point[1..]), RvError::AttributeValueInvalid);
    refused(derive(EcKdf::sha3_256(b""), own, &other_point), RvError::MechanismParamInvalid);
    let (_, signing) = ec_pair(&session, false, b"");
    refused(derive(EcKdf::sha256(b""), signing, &other_point), RvError::KeyFunctionNotPermitted);
    if stdin().lines().next().is_some() {
        agree(EcKdf::null());
    } else {
        refused(derive(EcKdf::null(), own, &other_point), RvError::MechanismParamInvalid);
    }
}

/// As AWS's header has them.
#[repr(C)]
struct Part(u64, *const u64, u64);
#[repr(C)]
struct CounterKdf(u64, u64, *const Part);

#[test]
#[ignore = "run by another test"]
fn a_counter_makes_a_key_of_a_secret() {
    let (pkcs11, slot) = begin();
    let session = log_in(&pkcs11, slot);
    let secret = |uses: &[Attribute]| {
        let kind = [Attribute::Class(ObjectClass::SECRET_KEY), Attribute::KeyType(KeyType::GENERIC_SECRET)];
        [&kind, uses].concat()
    };
    let base = secret(&[Attribute::Value(b"Jefe".to_vec()), Attribute::Derive(true)]);
    let base = session.create_object(&base).unwrap();
    let (width, length) = ([32], [1, 16]);
    let label = [u64::from_ne_bytes(*b"for data")];
    let parts = [Part(4, width.as_ptr(), 8), Part(5, label.as_ptr(), 8), Part(7, length.as_ptr(), 16)];
    let derive = |code: MechanismType, count| {
        let parameters = CounterKdf(code.into(), count, parts.as_ptr());
        let kind = MechanismType::new_vendor_defined(0x8000_0001).unwrap();
        let mechanism = Mechanism::VendorDefined(VendorDefinedMechanism::new(kind, Some(&parameters)));
        let template = secret(&[Attribute::ValueLen(32.into()), Attribute::Sign(true)]);
        session.derive_key(&mechanism, base, &template)
    };
    let key = derive(MechanismType::SHA256_HMAC, 3).unwrap();
    let hmac = |key: &[u8], data: &[u8]| hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), data);
    let expected = hmac(b"Jefe", b"\x00\x00\x00\x01for data\x00\x01\x00");
    let code = session.sign(&Mechanism::Sha256Hmac, key, b"an order").unwrap();
    assert_eq!(code, hmac(expected.as_ref(), b"an order").as_ref());
    refused(derive(MechanismType::SHA256, 3), RvError::MechanismParamInvalid);
    refused(derive(MechanismType::SHA256_HMAC, 0), RvError::MechanismParamInvalid);
    refused(derive(MechanismType::AES_CMAC, 3), RvError::KeyTypeInconsistent);
}

#[test]
#[ignore = "run by another test"]
fn rsa_does_what_older_programs_ask() {
    let (pkcs11, slot) = begin();
    let session = log_in(&pkcs11, slot);
    let size = [Attribute::ModulusBits(2048.into()), Attribute::PublicExponent(vec![1, 0, 1])];
    let public = [&size[..], &[Attribute::Verify(true), Attribute::Encrypt(true)]].concat();
    let private = [Attribute::Sign(true), Attribute::Decrypt(true)];
    let (public, private) =
        session.generate_key_pair(&Mechanism::RsaPkcsKeyPairGen, &public, &private).unwrap();
    let pss = |salt: u64| {
        Mechanism::Sha256RsaPkcsPss(PkcsPssParams {
            hash_alg: MechanismType::SHA256,
            mgf: PkcsMgfType::MGF1_SHA256,
            s_len: salt.into(),
        })
    };
    for (salt, other) in [(0, 32), (32, 0)] {
        let signature = session.sign(&pss(salt), private, b"data").unwrap();
        session.verify(&pss(salt), public, b"data", &signature).unwrap();
        refused(session.verify(&pss(other), public, b"data", &signature), RvError::SignatureInvalid);
    }
    // TLS 1.1 signs two hashes together, without a name.
    let signature = session.sign(&Mechanism::RsaPkcs, private, &[7; 36]).unwrap();
    session.verify(&Mechanism::RsaPkcs, public, &[7; 36], &signature).unwrap();
    let recovered = session.encrypt(&Mechanism::RsaX509, public, &signature).unwrap();
    assert!(recovered.starts_with(&[0, 1, 0xff]) && recovered.ends_with(&[7; 36]));
    let oaep = PkcsOaepParams::new(MechanismType::SHA256, PkcsMgfType::MGF1_SHA256, PkcsOaepSource::empty());
    for mechanism in [Mechanism::RsaPkcs, Mechanism::RsaPkcsOaep(oaep)] {
        let encrypted = session.encrypt(&mechanism, public, b"secret").unwrap();
        assert_eq!(session.decrypt(&mechanism, private, &encrypted).unwrap(), b"secret");
        refused(session.encrypt(&mechanism, public, &[7; 246]), RvError::DataLenRange);
        refused(session.decrypt(&mechanism, private, &encrypted[1..]), RvError::EncryptedDataLenRange);
    }
    session.sign(&Mechanism::RsaPkcs, private, &[7; 245]).unwrap();
    refused(session.sign(&Mechanism::RsaPkcs, private, &[7; 246]), RvError::DataLenRange);
    refused(session.encrypt(&Mechanism::RsaX509, public, &[7; 257]), RvError::DataLenRange);
    // No smaller than the modulus.
    refused(session.encrypt(&Mechanism::RsaX509, public, &[0xff; 256]), RvError::ArgumentsBad);
    refused(session.sign(&Mechanism::RsaX509, private, &[0xff; 256]), RvError::ArgumentsBad);
}

#[test]
#[ignore = "run by another test"]
fn a_session_takes_its_keys_with_it_and_threads_share_the_login() {
    let (pkcs11, slot) = begin();
    let session = log_in(&pkcs11, slot);
    let short = pkcs11.open_rw_session(slot).unwrap();
    let (_, private) = ec_pair(&short, false, b"short");
    let sign = |session: &Session, key| session.sign(&Mechanism::EcdsaSha256, key, b"data");
    sign(&session, private).unwrap();
    short.close().unwrap();
    refused(sign(&session, private), RvError::KeyHandleInvalid);
    let read_only = pkcs11.open_ro_session(slot).unwrap();
    refused(
        read_only.generate_key(&Mechanism::AesKeyGen, &[Attribute::ValueLen(16.into())]),
        RvError::SessionReadOnly,
    );

    let (_, private) = ec_pair(&session, true, b"all");
    thread::scope(|scope| {
        for _ in 0..8 {
            scope.spawn(|| {
                let session = pkcs11.open_ro_session(slot).unwrap();
                (0..20).for_each(|_| drop(sign(&session, private).unwrap()));
            });
        }
    });
    session.logout().unwrap();
    assert!(session.find_objects(&[]).unwrap().is_empty(), "without a login there are no keys");
    refused(sign(&session, private), RvError::KeyHandleInvalid);
}

/// Signs once for each line of standard input.
#[test]
#[ignore = "run by another test"]
fn a_server_signs_for_as_long_as_it_is_asked() {
    let (pkcs11, slot) = begin();
    let session = log_in(&pkcs11, slot);
    let (_, private) = ec_pair(&session, true, b"server");
    for line in stdin().lines() {
        let signed = session.sign(&Mechanism::EcdsaSha256, private, line.unwrap().as_bytes());
        #[expect(clippy::print_stdout, reason = "another test reads it")]
        match signed {
            Ok(_) => println!("signed"),
            Err(error) => println!("not signed: {error}"),
        }
    }
}

/// For each line of standard input, looks for a private key of that label, and signs with it.
#[test]
#[ignore = "run by another test"]
fn a_program_signs_with_what_it_may_use() {
    let (pkcs11, slot) = begin();
    let session = log_in(&pkcs11, slot);
    for line in stdin().lines() {
        let label = Attribute::Label(line.unwrap().into_bytes());
        let found = session.find_objects(&[Attribute::Class(ObjectClass::PRIVATE_KEY), label]).unwrap();
        let signed = found.first().map(|key| session.sign(&Mechanism::EcdsaSha256, *key, b"data"));
        #[expect(clippy::print_stdout, reason = "another test reads it")]
        match signed {
            None => println!("no such key"),
            Some(Ok(_)) => println!("signed"),
            Some(Err(error)) => println!("not signed: {error:?}"),
        }
    }
}

/// For each line of standard input, makes a key of that label, and counts those that there are then.
#[test]
#[ignore = "run by another test"]
fn a_program_makes_keys_when_it_is_told() {
    let (pkcs11, slot) = begin();
    let session = log_in(&pkcs11, slot);
    for line in stdin().lines() {
        let label = Attribute::Label(line.unwrap().into_bytes());
        let template = [Attribute::ValueLen(32.into()), Attribute::Token(true), label.clone()];
        let made = session.generate_key(&Mechanism::AesKeyGen, &template);
        #[expect(clippy::print_stdout, reason = "another test reads it")]
        {
            println!("{made:?}, found {}", session.find_objects(&[label]).unwrap().len());
        }
    }
}
