//! An HSM of 1.14.5 in `cluster`, and the same HSM after 2.0.0 has opened it, in `upgraded`.
//! `tests/earlier/make-upgraded` created them.

use std::fs;

use testutils::process::{Exited, hsmd, run, utf8};

use crate::{Fixture, restore, stop};

const AS_ALICE: &str = "loginHSM CU alice crypto123";

fn fixture() -> Fixture {
    let fixture = Fixture::of("4069609-upgraded");
    fixture.renew_if_due("upgraded");
    fixture
}

#[test]
fn the_audit_exports_of_both_releases_verify_in_one_chain_and_are_pruned() {
    let fixture = fixture();
    let audit = |line: &str| run(hsmd(&["audit"]).args(line.split(' ')).current_dir(fixture.path("")), "");
    let first = fs::read_to_string(fixture.path("data/first.jsonl")).unwrap();
    let second = fs::read_to_string(fixture.path("data/second.jsonl")).unwrap();
    assert!(first.contains(r#""strangers":"#) && second.contains(r#""unauthenticated":"#));
    let printed = audit("cluster/hsm0 --json").with_code(0).stdout;
    assert!(printed.contains(r#""unauthenticated":"#) && !printed.contains("strangers"), "{printed}");

    audit("verify data/first.jsonl data/both.jsonl upgraded/hsm0").with_code(0);
    audit("prune upgraded/hsm0 data/first.jsonl").with_code(0);
    audit("prune upgraded/hsm0 data/second.jsonl").with_code(0);
    audit("verify data/first.jsonl data/second.jsonl upgraded/hsm0").with_code(0);

    audit("verify data/first.jsonl upgraded/hsm0").with_code(1);
    fs::write(fixture.path("altered"), first.replace(r#"{"count":1,"#, r#"{"count":2,"#)).unwrap();
    audit("verify altered").with_code(1);
}

#[test]
fn a_key_of_release_1_is_trusted_only_once_it_may_not_decrypt() {
    for directory in ["cluster", "upgraded"] {
        let fixture = fixture();
        let daemon = fixture.run(directory);
        let as_alice = |line: &str| fixture.play(directory, &format!("{AS_ALICE}\n{line}\ny\n")).with_code(0);

        // Key 6 may only decrypt, key 7 may decrypt again, and key 9 is the public key of the RSA key 10.
        as_alice("setAttribute 7 261 1");
        for key in [6, 7, 9] {
            assert_is_not_trusted(&fixture, directory, key);
        }
        for key in [6, 7] {
            let [encrypted, plain] =
                [format!("data/encrypted{key}"), format!("plain{key}")].map(|it| fixture.path(&it));
            let decrypt =
                format!("aesWrapUnwrap -m 0 -w {key} -f {} -out {}", utf8(&encrypted), utf8(&plain));
            fixture.keys(directory, &[decrypt]);
            assert_eq!(fs::read(plain).unwrap(), b"application data\n");
        }

        for (decrypting, key) in [(6, 6), (7, 7), (10, 9)] {
            as_alice(&format!("setAttribute {decrypting} 261 0"));
            trust(&fixture, directory, key).with_code(0);
        }
        stop(daemon);
    }
}

#[test]
fn a_key_that_cannot_have_encrypted_is_trusted() {
    let fixture = fixture();
    let _daemon = fixture.run("upgraded");
    // Key 11 is an EC key of 1.14.5. Key 13 is an AES key of 2.0.0, which would have recorded its encryptions.
    fixture.play("upgraded", &format!("{AS_ALICE}\nsetAttribute 12 261 1\ny\n")).with_code(0);
    for key in [11, 13] {
        trust(&fixture, "upgraded", key).with_code(0);
    }
}

#[test]
fn a_copy_of_a_key_of_release_1_may_have_encrypted_too() {
    let fixture = fixture();
    restore(&fixture, &fixture.path("data/empty.backup"), "empty");
    // The HSM in `empty` never had key 6. The masked object of key 8 is from 2.0.0, and says that the key has not
    // encrypted, so only the key's tombstone tells.
    for (directory, file) in [("empty", "data/masked6"), ("upgraded", "data/masked8")] {
        let daemon = fixture.run(directory);
        let output =
            fixture.keys(directory, &[format!("insertMaskedObject -f {}", utf8(&fixture.path(file)))]);
        let handle = output.split_once("New Key Handle: ").unwrap().1.split_whitespace().next().unwrap();
        assert_is_not_trusted(&fixture, directory, handle.parse().unwrap());
        stop(daemon);
    }
}

fn assert_is_not_trusted(fixture: &Fixture, directory: &str, key: u32) {
    let output = trust(fixture, directory, key).with_code(1).stdout;
    assert!(output.contains("This key may have encrypted data"), "{directory}, key {key}: {output}");
}

fn trust(fixture: &Fixture, directory: &str, key: u32) -> Exited {
    fixture.play(directory, &format!("loginHSM CO admin officer123\nsetAttribute {key} 134 1\ny\n"))
}
