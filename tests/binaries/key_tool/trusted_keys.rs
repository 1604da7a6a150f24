//! `aesWrapUnwrap` encrypts nothing that the HSMs will never decrypt.

use super::quorum_keys::{KEY_TOOL, SIGN, play};

#[test]
fn only_encrypting_a_file_with_a_marked_key_is_refused() {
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

    let log = played.with_code(1).stderr;
    assert_eq!(log.matches("would never decrypt the result").count(), 3, "{log}");
    assert!(log.contains("3 of 28 commands failed"), "{log}");
}
