//! A key whose owner has given up its data, and which a CO has then trusted, replaces its earlier version on a clone.

use std::fs;

use testutils::family::{Family, key_tool};
use testutils::process::utf8;

const ALICE: &str = "CU alice crypto123";
const REFUSAL: &str = "This key may have encrypted data";

/// Runs commands of `key_mgmt_util` as alice on one cluster. `DIR` stands for a directory with the file `data`.
fn keys(family: &Family, cluster: usize, lines: &str) {
    let directory = family.clusters[0].path("..");
    fs::write(directory.join("data"), [7; 16]).unwrap();
    key_tool(&family.clusters[cluster].config(), "alice", &lines.replace("DIR", utf8(&directory)))
        .with_code(0);
}

fn encrypt(family: &Family, cluster: usize) {
    keys(family, cluster, "aesWrapUnwrap -m 1 -w 6 -f DIR/data -out DIR/encrypted");
}

fn assert_clone_decrypts(family: &Family) {
    keys(family, 1, "aesWrapUnwrap -m 0 -w 6 -f DIR/encrypted -out DIR/plain");
}

fn give_up_and_trust(family: &Family, decrypting: &[u32], trusted: u32) {
    for key in decrypting {
        family.play_on(0, ALICE, &format!("setAttribute {key} 261 0")).with_code(0);
    }
    family.administer(0, &format!("setAttribute {trusted} 134 1")).with_code(0);
}

#[test]
fn a_trusted_copy_without_decrypt_replaces_a_key_that_has_encrypted() {
    for copy in ["syncKey 6 1\nsyncKey 6 2\nsyncKey 6 3", "syncHSM all"] {
        let family = Family::start();
        encrypt(&family, 0);
        encrypt(&family, 1);
        give_up_and_trust(&family, &[6], 6);

        for _ in 0..2 {
            family.play(&format!("server 0\n{copy}\nexit\ncompareHSM")).with_code(0);
        }
    }
}

#[test]
fn a_trusted_copy_with_decrypt_is_refused_whichever_version_has_encrypted() {
    for encrypting_cluster in [0, 1] {
        let family = Family::start();
        encrypt(&family, encrypting_cluster);
        give_up_and_trust(&family, &[6], 6);
        family.play_on(0, ALICE, "setAttribute 6 261 1").with_code(0);

        assert!(family.play("server 0\nsyncKey 6 2").with_code(1).stdout.contains(REFUSAL));
        assert!(family.play("server 0\nsyncHSM all").with_code(4).stdout.contains(REFUSAL));
        assert_clone_decrypts(&family);
    }
}

#[test]
fn sync_hsm_copies_related_keys_that_have_all_lost_decrypt() {
    let family = Family::start();
    // Key 8 has the value of key 6.
    keys(&family, 0, "extractMaskedObject -o 6 -out DIR/masked\ninsertMaskedObject -f DIR/masked");
    encrypt(&family, 0);
    family.play("server 0\nsyncHSM all").with_code(0);
    give_up_and_trust(&family, &[6, 8], 6);

    // A single copy would also stop key 8 from decrypting, and nothing tells the clone that its owner has agreed.
    let refused = family.play("server 0\nsyncKey 6 2").with_code(1);
    assert!(refused.stdout.contains(REFUSAL));
    assert!(refused.stderr.contains("copy those keys together with syncHSM"), "{}", refused.stderr);
    assert_clone_decrypts(&family);

    family.play("server 0\nsyncHSM all\nexit\ncompareHSM").with_code(0);
}

#[test]
fn sync_hsm_leaves_the_data_of_a_related_key_that_only_the_clone_has() {
    let family = Family::start();
    encrypt(&family, 1);
    keys(&family, 1, "extractMaskedObject -o 6 -out DIR/masked\ninsertMaskedObject -f DIR/masked");
    give_up_and_trust(&family, &[6], 6);

    assert!(family.play("server 0\nsyncHSM all").with_code(4).stdout.contains(REFUSAL));
    assert_clone_decrypts(&family);
}

#[test]
fn a_trusted_key_that_the_clone_lacks_leaves_the_data_of_a_key_with_its_value() {
    let family = Family::start();
    encrypt(&family, 1);
    // Key 8 has the value of key 6.
    keys(&family, 0, "extractMaskedObject -o 6 -out DIR/masked\ninsertMaskedObject -f DIR/masked");
    family.administer(0, "setAttribute 8 134 1").with_code(0);

    assert!(family.play("server 0\nsyncKey 8 2").with_code(1).stdout.contains(REFUSAL));
    assert!(family.play("server 0\nsyncHSM all").with_code(4).stdout.contains(REFUSAL));
    assert_clone_decrypts(&family);

    give_up_and_trust(&family, &[6, 8], 8);
    for _ in 0..2 {
        family.play("server 0\nsyncHSM all\nexit\ncompareHSM").with_code(0);
    }
}
