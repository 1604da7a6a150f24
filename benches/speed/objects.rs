//! Times searches and attribute reads on a full HSM. OpenSSL's PKCS #11 engine lists and reads every key before it uses
//! one.

use cryptoki::object::AttributeType;
use protocol::key::MAX_KEYS;
use protocol::key::Template;
use tokio::runtime::Runtime;

use super::hsms::{Hsms, add_keys};
use super::library::{Library, Work};
use super::program::Program;
use super::rounds::{Comparison, Row, time_each};
use super::soft_hsm::{PEER, REQUIRED, SoftHsm};

/// Each case's description, its name, its repetitions in a round, and its budget.
const CASES: [(&str, &str, u32, Option<f64>); 2] = [
    ("`C_FindObjects` over 16,666 keys", "find", 5, None),
    ("four attributes of each of 40 keys read", "read", 50, Some(1.5)),
];

pub(crate) fn compare() -> Vec<Row> {
    let Some(soft_hsm) = SoftHsm::with_keys(MAX_KEYS) else {
        return vec![Row::Skipped { what: "a program on a full HSM", missing: REQUIRED }];
    };
    let hsms = Hsms::start(1, 99);
    Runtime::new().unwrap().block_on(add_keys(&hsms, MAX_KEYS, &Template::default()));
    let measure = |(what, word, count, budget)| {
        let comparison = Comparison { what, peer: PEER, budget, rounds: 5 };
        Program::ours(&hsms, &[word]).compare(Program::theirs(&soft_hsm, &[word]), comparison, count)
    };
    CASES.map(measure).into()
}

pub(crate) fn work<'a>(library: &'a Library, what: &str) -> Work<'a> {
    let session = &library.session;
    match what {
        "find" => Box::new(|count| {
            time_each(count, || assert!(session.find_objects(&[]).unwrap().len() == MAX_KEYS))
        }),
        "read" => {
            let keys = session.find_objects(&[]).unwrap();
            let attributes =
                [AttributeType::Class, AttributeType::KeyType, AttributeType::Label, AttributeType::Id];
            let mut next = keys.into_iter().cycle();
            Box::new(move |count| {
                time_each(count, || {
                    for key in next.by_ref().take(40) {
                        assert_eq!(session.get_attributes(key, &attributes).unwrap().len(), attributes.len());
                    }
                })
            })
        }
        _ => panic!("no such work"),
    }
}
