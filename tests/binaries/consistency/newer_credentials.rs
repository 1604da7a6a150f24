//! A repair never puts back a password that was replaced.

use std::fs;

use serde_json::Value;
use testutils::environment::clean_command;
use testutils::family::Family;
use testutils::process::{console, run};

/// Returns a family in which only server 1 has alice's new password.
fn family() -> Family {
    let family = Family::start();
    family.play("server 1\nchangePswd CU alice crypto456").with_code(0);
    family
}

fn servers_with_new_password(family: &Family) -> Vec<usize> {
    let logs_in = |server: &usize| {
        family.play_with(&[], &format!("server {server}\nloginHSM CU alice crypto456\n")).code == Some(0)
    };
    (0..4).filter(logs_in).collect()
}

#[test]
fn compare_hsm_marks_the_newer_credentials_and_its_repair_copies_them() {
    let family = family();
    let plan = family.clusters[0].path("plan.txt");

    let compared = family.play(&format!("compareHSM 0 {}", plan.display())).with_code(4);
    let output = compared.stdout;

    assert!(
        compared.stderr.contains("newer credentials first: server 1, then syncUser 3 0,"),
        "{}",
        compared.stderr
    );
    assert!(!compared.stderr.contains("put back"), "{}", compared.stderr);
    assert!(output.contains("servers 0,2,3: credentials A; server 1: credentials B, newer\n"), "{output}");
    family.play(&fs::read_to_string(plan).unwrap()).with_code(0);
    assert_eq!(servers_with_new_password(&family), [0, 1, 2, 3]);
    family.play("compareHSM").with_code(0);
}

#[test]
fn a_clones_newer_credentials_are_not_copied_to_the_source() {
    let family = Family::start();
    family.administer(1, "changePswd CU alice crypto456").with_code(0);

    let lines = "loginHSM CO admin officer123\ncompareHSM 0\n";
    let output = family.play_with(&["--output", "json"], lines).with_code(4).stdout;

    let compared: Value = serde_json::from_str(output.lines().last().unwrap()).unwrap();
    assert_eq!(compared["newer_credentials"], Value::Null, "{compared}");
    assert!(output.contains("the destination has newer credentials"), "{output}");
}

#[test]
fn sync_hsm_leaves_newer_credentials_and_copies_the_rest() {
    let family = family();
    family.play("server 0\ncreateUser CU carol crypto123").with_code(0);

    let output = family.play("server 0\nsyncHSM all").with_code(4).stdout;

    assert!(
        output.contains("the destination has newer credentials, which the source has missed"),
        "{output}"
    );
    assert_eq!(servers_with_new_password(&family), [1]);
    assert!(family.contents(1).contains("CU carol"));
    family.play("server 1\nsyncHSM all").with_code(0);
    assert_eq!(servers_with_new_password(&family), [0, 1, 2, 3]);
}

#[test]
fn sync_user_replaces_newer_credentials_after_saying_so() {
    let family = family();
    let notice = "are newer than those on server";

    assert!(!family.play("server 1\nsyncUser alice 2").with_code(0).stdout.contains(notice));
    let output = family.play("server 0\nsyncUser alice 1").with_code(0).stdout;

    assert!(output.contains(&format!("The credentials on server 1 {notice} 0\n")), "{output}");
    assert_eq!(servers_with_new_password(&family), [2]);
}

#[test]
fn a_stamp_is_no_difference_by_itself() {
    let family = family();
    family.play("server 1\nchangePswd CU alice crypto123").with_code(0);
    family.play("compareHSM\nserver 0\nsyncHSM all").with_code(0);
}

#[test]
fn a_newer_key_for_approvals_does_not_make_an_old_password_newer() {
    let family = family();
    let directory = family.clusters[0].path("");
    run(clean_command("openssl").args(["genrsa", "-out", "alice.key", "2048"]).current_dir(&directory), "")
        .with_code(0);
    fs::write(directory.join("alice.reg"), [7; 32]).unwrap();
    let sign = ["sign", "--key", "alice.key", "--public-key", "alice.pub", "alice.reg"];
    run(console(&sign).current_dir(&directory), "").with_code(0);
    let [token, signed, public] =
        ["reg", "reg.sig", "pub"].map(|end| format!("{}/alice.{end}", directory.display()));
    let register = format!("registerQuorumPubKey CU alice {token} {signed} {public}");
    family.play_with(&[], &format!("server 0\nloginHSM CU alice crypto123\n{register}\n")).with_code(0);

    let output = family.play("compareHSM 1").with_code(4).stdout;
    assert!(!output.contains(", newer") && !output.contains("To copy the newer"), "{output}");
    family.play("server 0\nsyncHSM 1").with_code(4);
    assert_eq!(servers_with_new_password(&family), [1]);
}
