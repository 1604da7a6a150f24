//! Times PKCS #11 signatures against SoftHSM.

use std::thread;
use std::time::{Duration, Instant};

use cryptoki::mechanism::Mechanism;
use cryptoki::object::{Attribute, KeyType, ObjectClass};
use cryptoki::session::Session;

use super::hsms::Hsms;
use super::library::{Library, Work};
use super::program::Program;
use super::rounds::{Comparison, Row, time_each};
use super::soft_hsm::{PEER, REQUIRED, SoftHsm};

/// A case's description, key type, threads, signatures per thread and round, and budget.
type Case = (&'static str, &'static str, &'static str, u32, Option<f64>);

/// ECDSA takes less time than a round trip, so it has no budget.
const CASES: [Case; 4] = [
    ("an RSA-2048 signature, one thread", "rsa", "1", 200, Some(1.0)),
    ("an RSA-2048 signature, eight threads", "rsa", "8", 50, Some(0.83)),
    ("an ECDSA P-256 signature, one thread", "ec", "1", 1000, None),
    ("an ECDSA P-256 signature, eight threads", "ec", "8", 400, None),
];

/// The argument that selects [`first`].
pub(crate) const FIRST: &str = "first";

const THREADS: u32 = 8;

pub(crate) fn compare() -> Vec<Row> {
    let Some(soft_hsm) = SoftHsm::with_keys(1) else {
        return vec![Row::Skipped { what: "signatures by PKCS #11", missing: REQUIRED }];
    };
    let hsms = Hsms::start(2, 98);
    let measure = |(what, key, threads, count, budget): Case| {
        let work = [key, threads];
        let comparison = Comparison { what, peer: PEER, budget, rounds: 9 };
        Program::ours(&hsms, &work).compare(Program::theirs(&soft_hsm, &work), comparison, count)
    };
    let mut rows = Vec::from(CASES.map(measure));
    let mut ours = Program::ours(&hsms, &[FIRST]);
    let mut theirs = Program::theirs(&soft_hsm, &[FIRST]);
    let what = "the longest first signature of eight new threads";
    let comparison = Comparison { what, peer: PEER, budget: None, rounds: 9 };
    rows.push(comparison.run(|| ours.work(5), || theirs.work(5)));
    rows
}

/// Returns a workload that signs in several threads at once.
pub(crate) fn work<'a>(library: &'a Library, kind: &'a str, threads: usize) -> Work<'a> {
    let private = library.generate_key_pair(kind);
    let mut sessions: Vec<Session> = (0..threads).map(|_| library.open_session()).collect();
    Box::new(move |count| {
        let start = Instant::now();
        thread::scope(|scope| {
            for session in &mut sessions {
                scope.spawn(move || {
                    let mechanism = if kind == "rsa" { Mechanism::Sha256RsaPkcs } else { Mechanism::Ecdsa };
                    (0..count).for_each(|_| drop(session.sign(&mechanism, private, &[7; 32]).unwrap()));
                });
            }
        });
        start.elapsed() / (count * u32::try_from(threads).unwrap())
    })
}

/// Returns a workload in which new threads each make their first signature.
pub(crate) fn first(library: &Library) -> Work<'_> {
    library.generate_key_pair("ec");
    Box::new(move |count| (0..count).map(|_| first_signature(library)).sum::<Duration>() / count)
}

/// Returns the longest time that a new thread needs for its first signature. All start together after a login, when
/// only one connection is open.
fn first_signature(library: &Library) -> Duration {
    library.session.logout().unwrap();
    library.log_in();
    let wanted = [Attribute::Class(ObjectClass::PRIVATE_KEY), Attribute::KeyType(KeyType::EC)];
    let private = library.session.find_objects(&wanted).unwrap()[0];
    let sessions: Vec<Session> = (0..THREADS).map(|_| library.open_session()).collect();
    let sign = |session: Session| {
        move || time_each(1, || drop(session.sign(&Mechanism::Ecdsa, private, &[7; 32]).unwrap()))
    };
    let times = thread::scope(|scope| {
        let threads: Vec<_> = sessions.into_iter().map(|session| scope.spawn(sign(session))).collect();
        threads.into_iter().map(|thread| thread.join().unwrap()).max()
    });
    times.unwrap()
}
