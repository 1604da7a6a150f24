//! A command that edits a user's file loses none of its comments.

use std::fs;

use testutils::cluster::Cluster;
use testutils::process::run;

use super::text_encodings::encodings;
use crate::hints::followed_hints::shell;

/// An approval file as a person may write it. `COUNT` and `PATH` stand for the values that `sign` changes.
const APPROVAL: &str = "\
# für alle
Multi Token File Path = token;
Token File Path = ;
  Number of Approvals : COUNT ; # at least 2
Approval File = carl.sig;
Approver Type = 2;
Approver Name = carl;
Approver Type = 2;
Approval File=PATH; # by mail
Approver Name = Ann;
";

const BOB: &str = "
# Approver 3
Approver Type = 2; # 2 for CO, 1 for CU
Approver Name = bob;
Approval File = token.bob.sig;
";

/// Gets a token on a test cluster, and writes it to the file `token`.
const GET_TOKEN: &str = "\
#! setup createUser CO ann password1
loginHSM CO admin password1
#! sign --officer admin --public-key admin.pub admin.reg
registerQuorumPubKey CO admin admin.reg admin.reg.sig admin.pub
setMValue 3 2
getToken 3 admin token
";

#[test]
fn sign_changes_only_the_values_of_an_approval_file() {
    let home = tempfile::tempdir().unwrap();
    fs::copy("tests/keys/rsa-2048.pem", home.path().join("key")).unwrap();
    run(&mut shell("cloudhsm_mgmt_util --dev 1 --yes", home.path()), GET_TOKEN).with_code(0);

    let forms = |count: &str, path: &str, appended: &str| {
        let text = APPROVAL.replace("COUNT", count).replace("PATH", path) + appended;
        let in_windows_1252 = text.chars().map(|character| u8::try_from(character).unwrap()).collect();
        let mut forms = encodings(&text);
        forms.extend([("in Windows-1252", in_windows_1252), ("with CR", text.replace('\n', "\r").into())]);
        forms
    };
    let file = home.path().join("approval");
    for (approver, updated) in [("ann", forms("2", "token.ann.sig", "")), ("bob", forms("3", "old.sig", BOB))]
    {
        for ((form, before), (_, mut after)) in forms("2", "old.sig", "").into_iter().zip(updated) {
            // An appended entry always ends its last line.
            if approver == "bob" && after.ends_with(b";") {
                after.push(b'\n');
            }
            fs::write(&file, before).unwrap();
            for _ in 0..2 {
                let sign = format!(
                    "cloudhsm_mgmt_util sign --key key --approval approval --approver {approver} token"
                );
                run(&mut shell(&sign, home.path()), "").with_code(0);
                assert_eq!(fs::read(&file).unwrap(), after, "{approver}, {form}");
            }
        }
    }
}

#[test]
fn a_change_of_members_keeps_a_copy_of_each_configuration_with_comments() {
    let cluster = Cluster::activated(1);
    let hsmd =
        |line: &str| run(&mut shell(&format!("hsmd cluster {line}"), &cluster.path("")), "").with_code(0);

    for (change, suffix) in [("add-member .", "bak"), ("remove-member . hsm1", "bak2")] {
        let files = ["cloudhsm_mgmt_util.cfg", "cloudhsm-pkcs11.cfg", "hsm0/hsmd.json"].map(|name| {
            let content = [b"// f\xfcr alle\n".to_vec(), fs::read(cluster.path(name)).unwrap()].concat();
            fs::write(cluster.path(name), &content).unwrap();
            (format!("{name}.{suffix}"), content)
        });
        let log = hsmd(change).stderr;
        for (copy, content) in files {
            assert_eq!(fs::read(cluster.path(&copy)).unwrap(), content, "{copy}");
            assert!(log.contains(&copy), "{log}");
        }
    }

    // The files have no comments now, so they need no further copies.
    let log = hsmd("add-member .").stderr;
    assert!(!log.contains(".bak") && !cluster.path("cloudhsm_mgmt_util.cfg.bak3").exists(), "{log}");
    let _daemon = cluster.run();
    assert_eq!(cluster.play("listUsers\n").with_code(0).stdout.matches("Users on server").count(), 2);
}
