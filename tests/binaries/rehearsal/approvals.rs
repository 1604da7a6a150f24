//! A step that needs approvals can be rehearsed, and the rehearsal's signatures are worthless afterwards.

use std::fs;

use testutils::cluster::Cluster;
use testutils::process::{PROMPT, Process};
use testutils::test_keys::rsa_key;

use super::{CONSOLE, OFFICER, changes, command, feed};

/// The lines with which both officers approve the next change of users.
pub(super) const APPROVAL: &str = "getToken 3 admin token
#! sign --key admin.key --approval approval --approver admin token
#! sign --key carol.key --approval approval --approver carol token
approveToken approval
";

/// Registers the keys `admin.key` and `carol.key`.
pub(super) fn register_officers(cluster: &Cluster) {
    for name in ["admin", "carol"] {
        fs::write(cluster.path(&format!("../{name}.key")), rsa_key(name)).unwrap();
        let line = format!(
            "echo {name} > {name}; cloudhsm_mgmt_util sign --key {name}.key --public-key {name}.pub {name}; {CONSOLE}"
        );
        let script = format!(
            "loginHSM CO {name} password1\nregisterQuorumPubKey CO {name} {name} {name}.sig {name}.pub\n"
        );
        feed(cluster, &line, &script).with_code(0);
    }
}

fn with_quorum() -> Cluster {
    let cluster = Cluster::populated(2);
    register_officers(&cluster);
    feed(&cluster, CONSOLE, &format!("{OFFICER}setMValue 3 2\n")).with_code(0);
    cluster
}

#[test]
fn a_script_signs_the_token_in_the_scratch_directory() {
    let cluster = with_quorum();
    let before = super::files_beside(&cluster);

    let script = format!("{OFFICER}{APPROVAL}deleteUser CU bob\n");
    let log = feed(&cluster, &format!("{CONSOLE} --rehearse"), &script).with_code(0).stderr;

    assert_eq!(changes(&log)[0], "DELETE  user bob(CU)");
    assert_eq!(super::files_beside(&cluster), before);
}

#[test]
fn a_transcript_with_approvals_is_recorded_and_checked_in_rehearsals() {
    let cluster = with_quorum();
    let options = "--config cluster --yes --rehearse";
    let record =
        format!("cat > script; PW=password1 cloudhsm_mgmt_util record {options} script > a.transcript");
    feed(&cluster, &record, &format!("loginHSM CO admin -env PW\n{APPROVAL}deleteUser CU bob\n"))
        .with_code(0);

    let log = feed(&cluster, &format!("PW=password1 cloudhsm_mgmt_util check {options} a.transcript"), "")
        .with_code(0)
        .stderr;

    assert_eq!(changes(&log)[0], "DELETE  user bob(CU)");
}

#[test]
fn a_person_signs_the_named_file_and_that_approves_nothing_on_the_real_cluster() {
    let cluster = with_quorum();
    // Each session gets its first token, so the two differ only in their random bytes.
    let [mut rehearsal, mut real] = [("--rehearse", "token"), ("", "real")].map(|(option, file)| {
        let mut process =
            Process::start(&mut command(&cluster, &format!("exec {CONSOLE} --on-refusal abort {option}")));
        process.wait_for(PROMPT);
        process.command(OFFICER.trim());
        process.command(&format!("getToken 3 admin {file}"));
        process
    });
    rehearsal.wait_for_log("; in another terminal");
    let log = rehearsal.log();
    let (token, _) = log.split_once("token is at ").expect(&log).1.split_once(';').unwrap();

    let sign = |name| {
        format!("cloudhsm_mgmt_util sign --key {name}.key --approval approval --approver {name} {token}")
    };
    feed(&cluster, &format!("{}; {}", sign("admin"), sign("carol")), "").with_code(0);
    assert!(rehearsal.command("approveToken approval").contains("approveToken success on server 1"));
    assert!(rehearsal.command("deleteUser CU bob").contains("deleteUser success on server 1"));

    feed(&cluster, &format!("sed 's|= {token};|= real;|' approval > for_real"), "").with_code(0);
    for (approval, refusal) in [("approval", "approveToken failed"), ("for_real", "ignature")] {
        let output = real.command(&format!("approveToken {approval}"));
        assert!(output.contains(refusal) && !output.contains("success"), "{output}");
    }
    assert!(real.command("createUser CU dave password1").contains("RET_MXN_AUTH_FAILED"));
    assert!(!real.log().contains("In this rehearsal"));
}
