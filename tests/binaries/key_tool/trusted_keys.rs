//! `aesWrapUnwrap` warns if the HSMs will never decrypt what it has encrypted.

use super::quorum_keys::{KEY_TOOL, SIGN, play};

#[test]
fn only_encrypting_a_file_with_a_marked_key_causes_a_warning() {
    let encrypt = "aesWrapUnwrap -m 1 -f value -out /dev/null -w";
    let played = play(&format!(
        "{KEY_TOOL}
genSymKey -t 31 -s 32 -l trusted
genSymKey -t 31 -s 32 -l once_trusted
genSymKey -t 31 -s 32 -l trusted_with_quorum -u 4 -m_value 2
genSymKey -t 31 -s 32 -l protected
genSymKey -t 31 -s 32 -l plain
#! tool cloudhsm_mgmt_util
loginHSM CU alice crypto12
setAttribute 9 528 1
logoutHSM
loginHSM CO admin officer123
setAttribute 6 134 1
setAttribute 7 134 1
setAttribute 7 134 0
setAttribute 8 134 1
{KEY_TOOL}
{encrypt} 6
{encrypt} 7
getToken -s 5 -k 8 -f token
{SIGN}
approveToken -f approval
{encrypt} 8
{encrypt} 9
{encrypt} 10
imSymKey -f value -t 31 -w 6 -l imported"
    ));

    let warnings = played.with_code(0).stderr;
    assert_eq!(warnings.matches("will never decrypt").count(), 3, "{warnings}");
    for key in 6..=8 {
        assert!(warnings.contains(&format!("warning: key {key} protects other keys")), "{warnings}");
    }
}
