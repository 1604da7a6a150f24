//! The notations of the values in a filter.

use serde_json::Value;
use testutils::process::run;

use super::{ALICE, Fixture};

/// Returns the number of alice's keys that match a condition, and the standard error.
fn search(fixture: &Fixture, condition: &str) -> (u64, String) {
    let mut list = fixture.program(&["key", "list", "--filter", &format!("attr.{condition}")]);
    list.env("CLOUDHSM_ROLE", ALICE.0).env("CLOUDHSM_PIN", format!("{}:{}", ALICE.1, ALICE.2));
    let exited = run(&mut list, "").with_code(0);
    let response: Value = serde_json::from_str(&exited.stdout).unwrap();
    (response["data"]["total_key_count"].as_u64().unwrap(), exited.stderr)
}

#[test]
fn a_key_is_found_by_the_value_that_created_it() {
    let fixture = Fixture::new(1);
    let mut session = fixture.session();
    session.log_in(ALICE);
    for kind in [
        "ec --curve prime256v1 --private-attributes extractable=FALSE id=0x3132",
        "rsa --modulus-size-bits 2048 --public-exponent 65537 --private-attributes extractable=True token=True",
    ] {
        session.expect_ok(&format!("key generate-asymmetric-pair {kind} --public-label a --private-label b"));
    }

    for (condition, count) in [
        ("extractable=True", 3),
        ("extractable=FALSE", 1),
        ("token=True", 4),
        ("token=False", 0),
        ("curve=prime256v1", 2),
        ("curve=SECP256R1", 2),
        ("curve=secp256k1", 0),
        ("public-exponent=65537", 2),
        ("public-exponent=0x010001", 2),
        ("public-exponent=65539", 0),
        ("modulus-size-bits=2048", 2),
        ("id=12", 1),
        ("id=0x12", 0),
        ("label=A", 0),
    ] {
        assert_eq!(search(&fixture, condition), (count, String::new()), "{condition}");
    }
}

#[test]
fn a_value_of_the_wrong_form_gets_a_note() {
    let fixture = Fixture::new(1);
    for (condition, form) in [
        ("extractable=yes", "true or false"),
        ("check-value=01ab23", "0x and six"),
        ("check-value=0x01", "0x and six"),
        ("modulus=01ab", "0x and pairs"),
        ("ec-point=0x4", "0x and pairs"),
        ("id=01ab", "0x and pairs"),
        ("public-exponent=010001", "0x010001"),
        ("key-length-bytes=long", "number"),
        ("curve=P-256", "secp256r1"),
        ("mldsa-algorithm=44", "ML-DSA-44"),
    ] {
        let (_, note) = search(&fixture, condition);
        assert!(note.contains(form), "{condition}: {note}");
    }
}
