//! The operations that dominate a test suite: logins, imports and bulk encryption, under `hsmd exec` and on SoftHSM.

use cryptoki::mechanism::Mechanism;
use cryptoki::mechanism::aead::GcmParams;
use cryptoki::object::{Attribute, KeyType, ObjectClass};

use super::program::{Library, Program, Work};
use super::rounds::{Comparison, Row, time_each};
use super::soft_hsm::{PEER, REQUIRED, SoftHsm};

/// The argument that selects [`work`].
pub(crate) const SUITE: &str = "suite";

/// Each case's description, its operation, and its repetitions in a round.
const CASES: [(&str, &str, u32); 6] = [
    ("a logout and a login", "login", 50),
    ("an AES session key imported", "import", 100),
    ("a login and its first import", "first", 10),
    ("100 MB encrypted with AES-CBC", "cbc", 1),
    ("1 KiB encrypted with AES-GCM", "encrypt", 2000),
    ("1 KiB decrypted with AES-GCM", "decrypt", 2000),
];

pub(crate) fn compare() -> Vec<Row> {
    let Some(soft_hsm) = SoftHsm::with_keys(1) else {
        return vec![Row::Skipped { what: "a test suite's operations", missing: REQUIRED }];
    };
    let measure = |(what, operation, count)| {
        let work = [SUITE, operation];
        let mut ours = Program::under_exec(&work);
        let mut theirs = Program::theirs(&soft_hsm, &work);
        Comparison { what, peer: PEER, budget: None, rounds: 7 }
            .run(|| ours.work(count), || theirs.work(count))
    };
    CASES.map(measure).into()
}

pub(crate) fn work<'a>(library: &'a Library, operation: &'a str) -> Work<'a> {
    let session = &library.session;
    let import = || {
        let kind = [Attribute::Class(ObjectClass::SECRET_KEY), Attribute::KeyType(KeyType::AES)];
        let rest = [Attribute::Value(vec![7; 32]), Attribute::Encrypt(true), Attribute::Decrypt(true)];
        session.create_object(&[&kind[..], &rest].concat()).unwrap()
    };
    let key = import();
    let mut iv = [0; 12];
    let bulk = vec![0; 100_000_000];
    let ciphertext = session.encrypt(&gcm(&mut iv), key, &[7; 1024]).unwrap();
    let mut once = move || match operation {
        "login" | "first" => {
            session.logout().unwrap();
            library.log_in();
            (operation == "first").then(import);
        }
        "import" => _ = import(),
        "cbc" => _ = session.encrypt(&Mechanism::AesCbcPad([7; 16]), key, &bulk).unwrap(),
        "encrypt" => _ = session.encrypt(&gcm(&mut [0; 12]), key, &[7; 1024]).unwrap(),
        _ => assert_eq!(session.decrypt(&gcm(&mut iv), key, &ciphertext).unwrap(), [7; 1024]),
    };
    Box::new(move |count| time_each(count, &mut once))
}

fn gcm(iv: &mut [u8; 12]) -> Mechanism<'_> {
    Mechanism::AesGcm(GcmParams::new(iv, &[], 128.into()).unwrap())
}
