//! Keys that need approvals.

use std::fs;

use testutils::process::{Exited, console, run};

/// Creates the CUs alice, bob and carl, with the IDs 3 to 5, and logs alice in. alice and bob can approve.
const USERS: &str = "\
#! setup cluster activate --password officer123
#! setup createUser CU alice crypto12
#! setup createUser CU bob crypto12
#! setup createUser CU carl crypto12
#! sign --officer bob --public-key bob.pub bob.reg
loginHSM CU bob crypto12
registerQuorumPubKey CU bob bob.reg bob.reg.sig bob.pub
logoutHSM
#! sign --officer alice --public-key alice.pub alice.reg
loginHSM CU alice crypto12
registerQuorumPubKey CU alice alice.reg alice.reg.sig alice.pub";

pub(super) const KEY_TOOL: &str = "#! tool key_mgmt_util\nloginHSM -u CU -s alice -p crypto12";

/// Signs the file `token` as alice and bob, into the file `approval`.
pub(super) const SIGN: &str = "\
#! sign --officer alice --approval approval token
#! sign --officer bob --type CU --approval approval token";

#[test]
fn a_key_can_be_imported_again_after_an_approved_change_but_its_old_copy_stays_refused() {
    let import = "unWrapKey -f wrapped -w 6 -m 6 -noheader -kc 4 -kt 31 -l imported -u 4 -m_value 2";
    let played = play(&format!(
        "{KEY_TOOL}
genSymKey -t 31 -s 32 -l wrapping
imSymKey -f value -t 31 -w 6 -l plain
wrapKey -k 7 -w 6 -m 6 -noheader -out wrapped
{import}
extractMaskedObject -o 8 -out old
#! tool cloudhsm_mgmt_util
loginHSM CU alice crypto12
getToken 6 alice token 8
{SIGN}
approveToken approval
shareKey 8 5 1
{KEY_TOOL}
deleteKey -k 8
{import}
#! tool cloudhsm-cli
login --username alice --role crypto-user --password crypto12
key unwrap aes-zero-pad --filter attr.label=wrapping --data-path wrapped --key-type-class aes --label unwrapped \
--share-crypto-users bob --manage-key-quorum-value 2 --use-key-quorum-value 2
#! tool cloudhsm_mgmt_util
loginHSM CO admin officer123
compareHSM
{KEY_TOOL}
insertMaskedObject -f old"
    ));

    assert!(played.stdout.contains(r#""label": "unwrapped""#), "{}", played.stdout);
    let errors = played.with_code(1).stderr;
    let failures: Vec<_> = errors.lines().filter(|line| line.starts_with("stdin:")).collect();
    assert_eq!(failures.len(), 1, "{errors}");
    assert!(
        failures[0].contains("insertMaskedObject failed") && failures[0].contains("is older"),
        "{errors}"
    );
}

/// Runs [`USERS`] and a script on two new HSMs. The file `value` has 32 bytes.
pub(super) fn play(script: &str) -> Exited {
    let directory = tempfile::tempdir().unwrap();
    fs::write(directory.path().join("value"), [7; 32]).unwrap();
    run(console(&["--dev", "2", "--yes"]).current_dir(&directory), &format!("{USERS}\n{script}\n"))
}
