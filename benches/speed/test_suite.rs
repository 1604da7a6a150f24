//! The operations that dominate a test suite: logins, imports and bulk encryption, under `hsmd exec` and on SoftHSM.

use std::thread;
use std::time::Duration;

use cryptoki::mechanism::Mechanism;
use cryptoki::mechanism::aead::GcmParams;
use cryptoki::object::{Attribute, KeyType, ObjectClass};

use super::library::{Library, Work};
use super::process::run;
use super::program::Program;
use super::rounds::{Comparison, Row, time_each};
use super::soft_hsm::{PEER, REQUIRED, SoftHsm};
use super::subject;

/// The argument that selects [`work`].
pub(crate) const SUITE: &str = "suite";

/// Each case's description, its operation, its repetitions in a round, and its budget.
const CASES: [(&str, &str, u32, Option<f64>); 8] = [
    ("an empty round trip: 16 random bytes", "random", 2000, None),
    ("the same after 300 ms of rest", "rest", 3, None),
    ("a logout and a login", "login", 50, Some(1.0)),
    ("an AES session key imported", "import", 100, Some(5.0)),
    ("a login and its first import", "first", 10, None),
    ("100 MB encrypted with AES-CBC", "cbc", 1, Some(1.5)),
    ("1 KiB encrypted with AES-GCM", "encrypt", 2000, None),
    ("1 KiB decrypted with AES-GCM", "decrypt", 2000, None),
];

const REST: Duration = Duration::from_millis(300);

pub(crate) fn compare() -> Vec<Row> {
    let Some(soft_hsm) = SoftHsm::with_keys(1) else {
        return vec![Row::Skipped { what: "a test suite's operations", missing: REQUIRED }];
    };
    let measure = |(what, operation, count, budget)| {
        let work = [SUITE, operation];
        let comparison = Comparison { what, peer: PEER, budget, rounds: 7 };
        Program::under_exec(&work).compare(Program::theirs(&soft_hsm, &work), comparison, count)
    };
    [start_and_end()].into_iter().chain(CASES.map(measure)).collect()
}

fn start_and_end() -> Row {
    let ours = || time_each(10, || run(subject::program("hsmd").args(["exec", "--", "true"])));
    let theirs = || time_each(10, || drop(SoftHsm::new()));
    let what = "`hsmd exec -- true`, start to exit";
    Comparison { what, peer: "`softhsm2-util --init-token`", budget: None, rounds: 9 }.run(ours, theirs)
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
        "random" | "rest" => library.round_trip(),
        "import" => _ = import(),
        "cbc" => _ = session.encrypt(&Mechanism::AesCbcPad([7; 16]), key, &bulk).unwrap(),
        "encrypt" => _ = session.encrypt(&gcm(&mut [0; 12]), key, &[7; 1024]).unwrap(),
        _ => assert_eq!(session.decrypt(&gcm(&mut iv), key, &ciphertext).unwrap(), [7; 1024]),
    };
    let rested = |once: &mut dyn FnMut()| {
        thread::sleep(REST);
        time_each(1, once)
    };
    Box::new(move |count| match operation {
        "rest" => (0..count).map(|_| rested(&mut once)).sum::<Duration>() / count,
        _ => time_each(count, &mut once),
    })
}

fn gcm(iv: &mut [u8; 12]) -> Mechanism<'_> {
    Mechanism::AesGcm(GcmParams::new(iv, &[], 128.into()).unwrap())
}
