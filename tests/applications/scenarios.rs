//! Applications written against the library. Another test starts each one as a child process.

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

pub(crate) fn initialize() -> (Pkcs11, Slot) {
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
fn assert_fails<T: std::fmt::Debug>(result: Result<T, Error>, expected: RvError) {
    match result {
        Err(Error::Pkcs11(found, _)) => assert_eq!(found, expected),
        other => panic!("{other:?} instead of {expected}"),
    }
}

pub(crate) fn ec_pair(session: &Session, token: bool, id: &[u8]) -> (ObjectHandle, ObjectHandle) {
    pair_on(P256, session, token, id)
}

fn pair_on(curve: &[u8], session: &Session, token: bool, id: &[u8]) -> (ObjectHandle, ObjectHandle) {
    let token = Attribute::Token(token);
    let id = Attribute::Id(id.to_vec());
    let public = [token.clone(), id.clone(), Attribute::Verify(true), Attribute::EcParams(curve.to_vec())];
    let private = [token, id, Attribute::Sign(true)];
    session.generate_key_pair(&Mechanism::EccKeyPairGen, &public, &private).unwrap()
}

#[test]
#[ignore = "run by another test"]
fn keys_are_generated_found_and_used() {
    let (pkcs11, slot) = initialize();
    let session = log_in(&pkcs11, slot);
    assert_fails(
        session.login(UserType::User, Some(&AuthPin::new(PIN.into()))),
        RvError::UserAlreadyLoggedIn,
    );
    let (public, private) = ec_pair(&session, true, &[1, 0xff]);
    // The ID is not valid UTF-8, and two pairs share it.
    let (_, other) = ec_pair(&session, true, &[1, 0xff]);
    let with_id = |class| [Attribute::Class(class), Attribute::Id(vec![1, 0xff])];
    assert_eq!(session.find_objects(&with_id(ObjectClass::PRIVATE_KEY)).unwrap(), [private, other]);
    let two_ids = [Attribute::Id(vec![9]), Attribute::Id(vec![1, 0xff]), Attribute::ValueLen(16.into())];
    assert_eq!(session.find_objects(&two_ids[..2]).unwrap(), []);
    assert_fails(session.generate_key(&Mechanism::AesKeyGen, &two_ids), RvError::TemplateInconsistent);
    let data = b"an order".repeat(10_000);
    for mechanism in [Mechanism::EcdsaSha256, Mechanism::EcdsaSha384, Mechanism::EcdsaSha1] {
        let signature = session.sign(&mechanism, private, &data).unwrap();
        session.verify(&mechanism, public, &data, &signature).unwrap();
        assert_fails(session.verify(&mechanism, public, b"another", &signature), RvError::SignatureInvalid);
    }
    let (ed_public, ed_private) = pair_on(b"\x06\x03\x2b\x65\x70", &session, true, b"ed");
    let ed25519 = MechanismType::new_vendor_defined(0x8000_1057).unwrap();
    let ed25519 = Mechanism::VendorDefined(VendorDefinedMechanism::new::<()>(ed25519, None));
    let signature = session.sign(&ed25519, ed_private, b"an order").unwrap();
    session.verify(&ed25519, ed_public, b"an order", &signature).unwrap();
    assert_fails(session.verify(&ed25519, ed_public, b"another", &signature), RvError::SignatureInvalid);
    assert_fails(
        session.sign(&Mechanism::EcdsaSha256, ed_private, b"an order"),
        RvError::KeyTypeInconsistent,
    );
    let requested = [AttributeType::EcParams, AttributeType::Id, AttributeType::Value, AttributeType::Sign];
    // The value does not leave the HSM, but the other attributes are still returned.
    let read = session.get_attributes(private, &requested).unwrap();
    let expected = [Attribute::EcParams(P256.to_vec()), Attribute::Id(vec![1, 0xff]), Attribute::Sign(true)];
    assert_eq!(read, expected);
    session.destroy_object(private).unwrap();
    assert_fails(session.sign(&Mechanism::EcdsaSha256, private, &data), RvError::KeyHandleInvalid);
    assert_eq!(session.find_objects(&with_id(ObjectClass::PRIVATE_KEY)).unwrap(), [other]);
    assert!(session.find_objects(&[Attribute::Class(ObjectClass::CERTIFICATE)]).unwrap().is_empty());
    session.close().unwrap();
    pkcs11.finalize().unwrap();
}

#[test]
#[ignore = "run by another test"]
fn data_and_keys_are_encrypted() {
    let (pkcs11, slot) = initialize();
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
    assert_ne!(iv, [0; 12], "the HSM generates the IV");
    let mechanism = Mechanism::AesGcm(GcmParams::new(&mut iv, b"else", 128.into()).unwrap());
    assert_fails(session.decrypt(&mechanism, key, &encrypted), RvError::EncryptedDataInvalid);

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
    assert_fails(session.encrypt(&mechanism, key, &secret), RvError::MechanismParamInvalid);
    let mut iv = [0; 12];
    let mechanism = Mechanism::AesGcm(GcmParams::new(&mut iv, &[], 128.into()).unwrap());
    assert_fails(session.encrypt(&mechanism, back, &secret), RvError::KeyFunctionNotPermitted);
    let guarded =
        aes(&[Attribute::Encrypt(true), Attribute::Decrypt(true), Attribute::WrapWithTrusted(true)]);
    let encrypted = session.encrypt(&mechanism, guarded, &secret).unwrap();
    assert_eq!(session.decrypt(&mechanism, guarded, &encrypted).unwrap(), secret);
    assert_fails(session.wrap_key(&pad, back, key), RvError::KeyFunctionNotPermitted);
}

#[test]
#[ignore = "run by another test"]
fn multi_part_encryption_and_hmac() {
    let (pkcs11, slot) = initialize();
    let session = log_in(&pkcs11, slot);
    let import = |kind, value: &[u8], uses: &[Attribute]| {
        let value = [
            Attribute::Class(ObjectClass::SECRET_KEY),
            Attribute::KeyType(kind),
            Attribute::Value(value.to_vec()),
        ];
        session.create_object(&[&value, uses].concat()).unwrap()
    };
    // FIPS 197, appendix C.1: the imported value is the key.
    let cipher = [Attribute::Encrypt(true), Attribute::Decrypt(true)];
    let key = import(KeyType::AES, &std::array::from_fn::<u8, 16, _>(|place| place as u8), &cipher);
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
        assert_fails(
            session.decrypt(&mechanism, key, &parts[..parts.len() - 1]),
            RvError::EncryptedDataLenRange,
        );
    }

    // RFC 4231, test case 2.
    let secret = import(KeyType::GENERIC_SECRET, b"Jefe", &[Attribute::Sign(true), Attribute::Verify(true)]);
    let data = b"what do ya want for nothing?";
    let code = session.sign(&Mechanism::Sha256Hmac, secret, data).unwrap();
    assert!(code.starts_with(b"\x5b\xdc\xc1\x46\xbf\x60\x75\x4e\x6a\x04\x24\x26"));
    session.verify(&Mechanism::Sha256Hmac, secret, data, &code).unwrap();
    assert_fails(
        session.verify(&Mechanism::Sha256Hmac, secret, b"another", &code),
        RvError::SignatureInvalid,
    );
}

/// Also derives without a key derivation function, which must succeed only if standard input has a line.
#[test]
#[ignore = "run by another test"]
fn ecdh_key_agreement() {
    let (pkcs11, slot) = initialize();
    let session = log_in(&pkcs11, slot);
    let pair = || {
        let public = [Attribute::EcParams(P256.to_vec())];
        let created = session
            .generate_key_pair(&Mechanism::EccKeyPairGen, &public, &[Attribute::Derive(true)])
            .unwrap();
        match session.get_attributes(created.0, &[AttributeType::EcPoint]).unwrap().remove(0) {
            Attribute::EcPoint(point) => (point, created.1),
            other => panic!("{other:?}"),
        }
    };
    let (own_point, own) = pair();
    let (other_point, other) = pair();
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
        // One side passes the peer's point DER-encoded, as in the attribute, and the other passes it raw.
        let keys = [derive(kdf, own, &other_point).unwrap(), derive(kdf, other, &own_point[2..]).unwrap()];
        let encrypted = session.encrypt(&Mechanism::AesEcb, keys[0], &[7; 16]).unwrap();
        assert_eq!(session.decrypt(&Mechanism::AesEcb, keys[1], &encrypted).unwrap(), [7; 16]);
        encrypted
    };
    assert_ne!(agree(EcKdf::sha256(b"one")), agree(EcKdf::sha256(b"another")));
    assert_fails(derive(EcKdf::sha256(b""), own, &other_point[1..]), RvError::AttributeValueInvalid);
    assert_fails(derive(EcKdf::sha3_256(b""), own, &other_point), RvError::MechanismParamInvalid);
    let (_, signing) = ec_pair(&session, false, b"");
    assert_fails(derive(EcKdf::sha256(b""), signing, &other_point), RvError::KeyFunctionNotPermitted);
    if stdin().lines().next().is_some() {
        agree(EcKdf::null());
    } else {
        assert_fails(derive(EcKdf::null(), own, &other_point), RvError::MechanismParamInvalid);
    }
}

/// The layout of AWS's header.
#[repr(C)]
struct Part(u64, *const u64, u64);
#[repr(C)]
struct CounterKdf(u64, u64, *const Part);

#[test]
#[ignore = "run by another test"]
fn counter_mode_key_derivation() {
    let (pkcs11, slot) = initialize();
    let session = log_in(&pkcs11, slot);
    let secret = |uses: &[Attribute]| {
        let kind = [Attribute::Class(ObjectClass::SECRET_KEY), Attribute::KeyType(KeyType::GENERIC_SECRET)];
        [&kind, uses].concat()
    };
    let base = secret(&[Attribute::Value(b"Jefe".to_vec()), Attribute::Derive(true)]);
    let base = session.create_object(&base).unwrap();
    let width = [32];
    let length = [1, 16];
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
    assert_fails(derive(MechanismType::SHA256, 3), RvError::MechanismParamInvalid);
    assert_fails(derive(MechanismType::SHA256_HMAC, 0), RvError::MechanismParamInvalid);
    assert_fails(derive(MechanismType::AES_CMAC, 3), RvError::KeyTypeInconsistent);
}

#[test]
#[ignore = "run by another test"]
fn legacy_rsa_mechanisms() {
    let (pkcs11, slot) = initialize();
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
        assert_fails(session.verify(&pss(other), public, b"data", &signature), RvError::SignatureInvalid);
    }
    // TLS 1.1 signs two concatenated hashes without a DigestInfo.
    let signature = session.sign(&Mechanism::RsaPkcs, private, &[7; 36]).unwrap();
    session.verify(&Mechanism::RsaPkcs, public, &[7; 36], &signature).unwrap();
    let recovered = session.encrypt(&Mechanism::RsaX509, public, &signature).unwrap();
    assert!(recovered.starts_with(&[0, 1, 0xff]) && recovered.ends_with(&[7; 36]));
    let oaep = PkcsOaepParams::new(MechanismType::SHA256, PkcsMgfType::MGF1_SHA256, PkcsOaepSource::empty());
    for mechanism in [Mechanism::RsaPkcs, Mechanism::RsaPkcsOaep(oaep)] {
        let encrypted = session.encrypt(&mechanism, public, b"secret").unwrap();
        assert_eq!(session.decrypt(&mechanism, private, &encrypted).unwrap(), b"secret");
        assert_fails(session.encrypt(&mechanism, public, &[7; 246]), RvError::DataLenRange);
        assert_fails(session.decrypt(&mechanism, private, &encrypted[1..]), RvError::EncryptedDataLenRange);
    }
    session.sign(&Mechanism::RsaPkcs, private, &[7; 245]).unwrap();
    assert_fails(session.sign(&Mechanism::RsaPkcs, private, &[7; 246]), RvError::DataLenRange);
    assert_fails(session.encrypt(&Mechanism::RsaX509, public, &[7; 257]), RvError::DataLenRange);
    // The input is not less than the modulus.
    assert_fails(session.encrypt(&Mechanism::RsaX509, public, &[0xff; 256]), RvError::ArgumentsBad);
    assert_fails(session.sign(&Mechanism::RsaX509, private, &[0xff; 256]), RvError::ArgumentsBad);
}

#[test]
#[ignore = "run by another test"]
fn session_keys_end_with_their_session_and_threads_share_the_login() {
    let (pkcs11, slot) = initialize();
    let session = log_in(&pkcs11, slot);
    let short = pkcs11.open_rw_session(slot).unwrap();
    let (_, private) = ec_pair(&short, false, b"short");
    let sign = |session: &Session, key| session.sign(&Mechanism::EcdsaSha256, key, b"data");
    sign(&session, private).unwrap();
    short.close().unwrap();
    assert_fails(sign(&session, private), RvError::KeyHandleInvalid);
    let read_only = pkcs11.open_ro_session(slot).unwrap();
    assert_fails(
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
    assert_fails(sign(&session, private), RvError::KeyHandleInvalid);
}
