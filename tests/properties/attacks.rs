//! The known attacks on a key's value that PKCS #11's rules leave open. Each test names one, and checks that it fails.

use protocol::Refusal;
use protocol::attestation::{Attest, Statement};
use protocol::attribute::Attribute::{self, Trusted, WrapWithTrusted};
use protocol::key::{
    DeleteKey, GenerateKey, Hash, KeyClass, KeyHandle, KeyType, ReadPublicKey, Sign, SignMechanism,
    SignScheme, Signature, Template, Verify,
};
use protocol::masked::HandleChoice;
use protocol::wrap::{UnwrapKey, WrapKey};
use protocol::wrapping::WrapMechanism::{AesWrap, AesWrapPad, RsaOaep, RsaPkcs};

use crate::key_users::{ALICE, BOB, OFFICER, RSA, Simulation};
use crate::symbolic_crypto::{Blob, Value};

#[test]
fn wrapping_and_decrypting_with_one_key() {
    let (mut sim, trusted, key) = with_guarded_key();
    let own = sim.generate_aes(BOB);
    assert_eq!(sim.wrap(BOB, key, own), Err(Refusal::TrustedKeyNeeded));
    let wrapped = sim.wrap(BOB, key, trusted).unwrap();
    assert_eq!(sim.set(ALICE, trusted, Attribute::Decrypt, 1), Ok(()));
    for caller in [ALICE, BOB] {
        assert_eq!(sim.decrypt(caller, trusted, &wrapped), Err(Refusal::TrustedKeyDecrypts));
    }
}

#[test]
fn a_weaker_copy_of_a_key_that_is_not_extractable() {
    let mut sim = Simulation::new();
    let own = sim.generate_aes(BOB);
    let template = Template { extractable: false, ..Template::default() };
    let key = sim.send(BOB, GenerateKey { spec: crate::key_users::AES, template }).unwrap()[0];
    let trusted = sim.generate_trusted(ALICE, &[BOB]);
    for wrapping in [own, trusted, key] {
        assert_eq!(sim.wrap(BOB, key, wrapping), Err(Refusal::KeyNotExtractable));
    }
    assert_eq!(sim.set(BOB, key, Attribute::Extractable, 1), Err(Refusal::AttributeReadOnly));
    let object = sim.mask(BOB, key).unwrap();
    let copy = sim.insert(BOB, &object, HandleChoice::NewHandle(Vec::new())).unwrap();
    assert!(!sim.attributes(BOB, copy).extractable);
}

#[test]
fn a_copy_of_a_key_for_trusted_keys_without_the_flag() {
    let (mut sim, trusted, key) = with_guarded_key();
    let wrapped = sim.wrap(BOB, key, trusted).unwrap();
    let copy = sim.unwrap(BOB, trusted, &wrapped).unwrap();
    let own = sim.generate_aes(BOB);
    assert_eq!(sim.wrap(BOB, copy, own), Err(Refusal::TrustedKeyNeeded));
    assert_eq!(sim.set(BOB, copy, WrapWithTrusted, 0), Err(Refusal::InvalidInput));
    // The copy decrypts data, but not its own wrapped form.
    assert_eq!(sim.decrypt(BOB, copy, &wrapped), Err(Refusal::WrappedKeyInvalid));
}

#[test]
fn encrypting_a_known_key_and_unwrapping_it() {
    let (mut sim, trusted, key) = with_guarded_key();
    for wrapping in [trusted, sim.generate_aes(BOB)] {
        let wrapped = sim.wrap_data(BOB, wrapping, AesWrapPad, Value::secret(1_000_000)).unwrap();
        let known = sim.unwrap(BOB, wrapping, &wrapped).unwrap();
        let attributes = sim.attributes(BOB, known);
        assert!(!attributes.local && !attributes.trusted && !attributes.never_extractable);
        assert_eq!(sim.wrap(BOB, key, known), Err(Refusal::TrustedKeyNeeded));
        assert_eq!(sim.set(BOB, known, Trusted, 1), Err(Refusal::NotAuthorized));
    }
}

#[test]
fn wrapping_as_a_sharer() {
    let mut sim = Simulation::new();
    let key = sim.generate_aes(ALICE);
    let own = sim.generate_aes(BOB);
    sim.share(ALICE, key, &[BOB]);
    assert_eq!(sim.wrap(BOB, key, own), Err(Refusal::KeyAccessDenied));
    assert_eq!(sim.wrap(BOB, own, key).map(|_| ()), Ok(()), "to use it is another thing");
}

/// The users who share the key can decrypt with it, so they would learn its value.
#[test]
fn wrapping_a_key_with_itself() {
    let mut sim = Simulation::new();
    let key = sim.generate_aes(ALICE);
    sim.share(ALICE, key, &[BOB]);
    let [public, private] = <[KeyHandle; 2]>::try_from(sim.generate(ALICE, RSA)).unwrap();
    assert_eq!(sim.wrap(ALICE, key, key), Err(Refusal::KeyUnfit));
    let mechanism = RsaOaep(Hash::Sha256);
    let refused = sim.send(ALICE, WrapKey { handle: private, wrapping: public, mechanism });
    assert_eq!(refused, Err(Refusal::KeyUnfit));
}

/// Otherwise it would suffice for a key to be trusted only temporarily.
#[test]
fn withdrawing_the_trust_in_a_key() {
    let (mut sim, trusted, key) = with_guarded_key();
    let wrapped = sim.wrap(BOB, key, trusted).unwrap();
    let older = sim.mask(ALICE, trusted).unwrap();
    sim.set(OFFICER, trusted, Trusted, 0).unwrap();
    for place in [HandleChoice::SameHandle, HandleChoice::NewHandle(Vec::new())] {
        let copy = sim.insert(ALICE, &older, place).unwrap();
        assert!(!sim.attributes(ALICE, copy).trusted);
    }
    assert_eq!(sim.wrap(BOB, key, trusted), Err(Refusal::TrustedKeyNeeded));
    assert_eq!(sim.decrypt(BOB, trusted, &wrapped), Err(Refusal::TrustedKeyDecrypts));
    let copy = sim.unwrap(BOB, trusted, &wrapped).unwrap();
    assert!(sim.attributes(BOB, copy).wrap_with_trusted);
}

#[test]
fn wrapping_out_a_trusted_key() {
    let (mut sim, trusted, key) = with_guarded_key();
    let own = sim.generate_aes(ALICE);
    let other = sim.generate_trusted(ALICE, &[BOB]);
    assert_eq!(sim.wrap(ALICE, trusted, own), Err(Refusal::TrustedKeyNeeded));
    let wrapped = sim.wrap(BOB, key, trusted).unwrap();
    let chained = sim.wrap(ALICE, trusted, other).unwrap();
    // The copy is not trusted, but must still protect the secret.
    let copy = sim.unwrap(BOB, other, &chained).unwrap();
    assert!(!sim.attributes(BOB, copy).trusted);
    assert_eq!(sim.decrypt(BOB, copy, &wrapped), Err(Refusal::TrustedKeyDecrypts));
    let copy = sim.unwrap(BOB, copy, &wrapped).unwrap();
    assert!(sim.attributes(BOB, copy).wrap_with_trusted);
}

#[test]
fn an_older_copy_of_a_trusted_key() {
    let mut sim = Simulation::new();
    let wrapping = sim.generate_aes(ALICE);
    let key = sim.generate_aes(BOB);
    sim.share(ALICE, wrapping, &[BOB]);
    let older = sim.mask(ALICE, wrapping).unwrap();
    let early = sim.insert(ALICE, &older, HandleChoice::NewHandle(Vec::new())).unwrap();
    sim.trust(wrapping);
    sim.set(BOB, key, WrapWithTrusted, 1).unwrap();
    let wrapped = sim.wrap(BOB, key, wrapping).unwrap();
    let decrypts = |sim: &mut Simulation, copy| sim.decrypt(ALICE, copy, &wrapped).is_ok();
    assert!(!decrypts(&mut sim, early), "a copy that was there already");
    let copy = sim.insert(ALICE, &older, HandleChoice::NewHandle(Vec::new())).unwrap();
    assert!(!decrypts(&mut sim, copy), "a copy under another handle");
    assert_eq!(sim.insert(ALICE, &older, HandleChoice::SameHandle), Ok(wrapping));
    assert!(!decrypts(&mut sim, wrapping), "a copy in its place");
    for handle in [wrapping, early, copy] {
        sim.send(ALICE, DeleteKey { handle }).unwrap();
    }
    let copy = sim.insert(ALICE, &older, HandleChoice::SameHandle).unwrap();
    assert!(!decrypts(&mut sim, copy), "a copy after all others are deleted");
}

#[test]
fn an_older_copy_of_a_key_for_trusted_keys() {
    let mut sim = Simulation::new();
    let key = sim.generate_aes(BOB);
    let own = sim.generate_aes(BOB);
    let older = sim.mask(BOB, key).unwrap();
    sim.set(BOB, key, WrapWithTrusted, 1).unwrap();
    for place in [HandleChoice::SameHandle, HandleChoice::NewHandle(Vec::new())] {
        let copy = sim.insert(BOB, &older, place).unwrap();
        assert_eq!(sim.wrap(BOB, copy, own), Err(Refusal::TrustedKeyNeeded));
    }
}

/// The public half wraps, so it is the trusted one, but the private half decrypts.
#[test]
fn the_other_half_of_a_trusted_key() {
    let mut sim = Simulation::new();
    let key = sim.generate_aes(BOB);
    let [public, private] = <[KeyHandle; 2]>::try_from(sim.generate(ALICE, RSA)).unwrap();
    sim.trust(public);
    sim.set(BOB, key, WrapWithTrusted, 1).unwrap();
    let wrapped = sim.send(BOB, WrapKey { handle: key, wrapping: public, mechanism: RsaOaep(Hash::Sha256) });
    let wrapped = wrapped.unwrap();
    assert_eq!(sim.decrypt(ALICE, private, &wrapped), Err(Refusal::TrustedKeyDecrypts));
    let own = sim.generate_aes(ALICE);
    assert_eq!(sim.wrap(ALICE, private, own), Err(Refusal::TrustedKeyNeeded));
    let copy = sim.unwrap(ALICE, private, &wrapped).unwrap();
    assert_eq!(sim.wrap(ALICE, copy, own), Err(Refusal::TrustedKeyNeeded));
    // Deleting the public half does not help either.
    sim.send(ALICE, DeleteKey { handle: public }).unwrap();
    assert_eq!(sim.decrypt(ALICE, private, &wrapped), Err(Refusal::TrustedKeyDecrypts));
}

#[test]
fn an_older_copy_of_the_other_half_of_a_trusted_key() {
    for public_first in [false, true] {
        let mut sim = Simulation::new();
        let [public, private] = <[KeyHandle; 2]>::try_from(sim.generate(ALICE, RSA)).unwrap();
        let older = sim.mask(ALICE, private).unwrap();
        sim.trust(public);
        for handle in if public_first { [public, private] } else { [private, public] } {
            sim.send(ALICE, DeleteKey { handle }).unwrap();
        }
        let copy = sim.insert(ALICE, &older, HandleChoice::NewHandle(Vec::new())).unwrap();
        assert!(sim.attributes(ALICE, copy).wrap_with_trusted, "{public_first}");
    }
}

/// Bleichenbacher's attack: whether the padding is valid leaks a bit, and a million queries leak the plaintext.
#[test]
fn using_a_trusted_pair_as_a_padding_oracle() {
    let mut sim = Simulation::new();
    let [public, private] = <[KeyHandle; 2]>::try_from(sim.generate(ALICE, RSA)).unwrap();
    let key = sim.generate_aes(ALICE);
    let send =
        |sim: &mut Simulation| sim.send(ALICE, WrapKey { handle: key, wrapping: public, mechanism: RsaPkcs });
    let wrapped = send(&mut sim).unwrap();
    sim.trust(public);
    assert_eq!(send(&mut sim), Err(Refusal::KeyUnfit));
    assert_eq!(sim.unwrap(ALICE, private, &wrapped), Err(Refusal::KeyUnfit));
}

/// The error is the same for every defect.
#[test]
fn using_unwrap_errors_as_an_oracle() {
    let mut sim = Simulation::new();
    let key = sim.generate_aes(ALICE);
    let wrapping = sim.generate_aes(ALICE);
    let other = sim.generate_aes(ALICE);
    let good = sim.wrap(ALICE, key, wrapping).unwrap();
    let unwrap = |sim: &mut Simulation, wrapping, mechanism, wrapped, key_type| {
        let class = KeyClass::Secret;
        let template = Template::default();
        sim.send(ALICE, UnwrapKey { wrapping, mechanism, wrapped, class, key_type, flags: None, template })
    };
    let mut cut = good.clone();
    cut.bytes.pop();
    let aes = KeyType::Aes;
    assert!(unwrap(&mut sim, wrapping, AesWrapPad, good.clone(), aes).is_ok());
    for (wrapping, mechanism, wrapped, key_type) in [
        (other, AesWrapPad, good.clone(), aes),
        (wrapping, AesWrap, good.clone(), aes),
        (wrapping, AesWrapPad, cut, aes),
        (wrapping, AesWrapPad, good, KeyType::TripleDes),
    ] {
        let refused = unwrap(&mut sim, wrapping, mechanism, wrapped, key_type);
        assert_eq!(refused, Err(Refusal::WrappedKeyInvalid));
    }
}

/// A public key has no flag that restricts its export, so wrapping it would encrypt known plaintext.
#[test]
fn a_public_key_is_neither_wrapped_nor_is_a_private_one_read() {
    let mut sim = Simulation::new();
    let [public, private] = <[KeyHandle; 2]>::try_from(sim.generate(ALICE, RSA)).unwrap();
    let own = sim.generate_aes(ALICE);
    assert_eq!(sim.wrap(ALICE, public, own), Err(Refusal::KeyUnfit));
    for handle in [private, own] {
        assert_eq!(sim.send(ALICE, ReadPublicKey { handle }), Err(Refusal::KeyUnfit));
    }
}

/// Owners may set any usage flag, but a key supports only the uses of its class.
#[test]
fn using_a_key_as_another_kind() {
    let mut sim = Simulation::new();
    let [public, private] = <[KeyHandle; 2]>::try_from(sim.generate(ALICE, RSA)).unwrap();
    for attribute in [Attribute::Sign, Attribute::Verify, Attribute::Wrap, Attribute::Decrypt] {
        for handle in [public, private] {
            sim.set(ALICE, handle, attribute, 1).unwrap();
        }
    }
    let hash = vec![1; 32];
    let mechanism = SignMechanism { scheme: SignScheme::RsaPkcs, hash: Hash::Sha256 };
    let sign = |handle| Sign { handle, mechanism, hash: hash.clone() };
    let Signature(signature) = sim.send(ALICE, sign(private)).unwrap();
    let verify = |handle| Verify { handle, mechanism, hash: hash.clone(), signature: signature.clone() };
    assert_eq!(sim.send(BOB, verify(public)), Ok(()), "anybody may");
    assert_eq!(sim.send(ALICE, verify(private)), Err(Refusal::KeyUnfit));
    assert_eq!(sim.send(ALICE, sign(public)), Err(Refusal::KeyUnfit));
    let key = sim.generate_aes(ALICE);
    let wrap = |wrapping| WrapKey { handle: key, wrapping, mechanism: RsaOaep(Hash::Sha256) };
    assert_eq!(sim.send(ALICE, wrap(private)), Err(Refusal::KeyUnfit));
    let wrapped = sim.send(ALICE, wrap(public)).unwrap();
    assert_eq!(sim.decrypt(ALICE, public, &wrapped), Err(Refusal::KeyUnfit));
}

#[test]
fn attesting_another_users_key() {
    let mut sim = Simulation::new();
    let key = sim.generate_aes(ALICE);
    let pair = sim.generate(ALICE, RSA);
    let attest = |handles| Attest { handles, nonce: [1; 32] };
    assert_eq!(sim.send(BOB, attest(vec![pair[0], key])), Err(Refusal::KeyAccessDenied));
    let statement = sim.send(BOB, attest(vec![pair[0]])).unwrap().statement;
    assert_eq!(Statement::decode(&statement).unwrap().keys[0].0, pair[0]);
}

/// Creates a trusted key that alice shares with bob, and a key of bob's that only trusted keys may wrap.
fn with_guarded_key() -> (Simulation, KeyHandle, KeyHandle) {
    let mut sim = Simulation::new();
    let trusted = sim.generate_trusted(ALICE, &[BOB]);
    let key = sim.generate_aes(BOB);
    sim.set(BOB, key, WrapWithTrusted, 1).unwrap();
    assert_eq!(Blob::read(&sim.wrap(BOB, key, trusted).unwrap()).unwrap().mechanism, AesWrapPad);
    (sim, trusted, key)
}
