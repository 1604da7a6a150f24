//! An officer sees everything that depends on a user before anything is destroyed.

use super::on_lasting_cluster;
use super::side_effects::QUORUM;

/// bob owns the keys 6 and 7, of which carol shares the first, and alice's key 8 needs bob's approval.
const KEYS: &str = r#"bob() { key_mgmt_util "$AT" singlecmd loginHSM -u CU -s bob -p crypto12 "$@"; }
bob genSymKey -t 31 -s 32 -l reports -u carol
bob genSymKey -t 31 -s 32 -l notes
kmu genSymKey -t 31 -s 32 -l root -u bob -m_value 2
delete() { admin user delete --role crypto-user --username "$@"; }
lacks() { if grep -- "$1" output; then return 1; fi; }"#;

fn with_keys(script: &str) {
    on_lasting_cluster(2, &format!("{QUORUM}\n{KEYS}\n{script}"));
}

#[test]
fn a_name_lists_the_keys_that_its_user_owns_or_shares() {
    with_keys(
        r#"kmu genSymKey -t 31 -s 32 -l for-bob
        cli key generate-symmetric aes --label split --key-length-bytes 32 --share-crypto-users bob carol \
            --manage-key-quorum-value 3 --use-key-quorum-value 2
        kmu genSymKey -t 31 -s 32 -l unrelated
        ends 0 'found:5$' co 'listKeys BOB'
        grep -x '6  *AES  *bob  *carol  *-  *-  *reports' output
        grep -x '10  *AES  *alice  *bob,carol  *-  *use 2, manage 3  split' output
        # A part of a name selects no user, and a table without a quorum has no column for one.
        ends 0 'found:1$' co 'listKeys bo'
        grep -x 'Handle  Type  Owner  Shared with  Missing on  Label' output

        cloudhsm_mgmt_util prod --output json -c 'loginHSM CO admin officer123' -c 'listKeys carol' > output
        [ "$(grep -o m_values output | wc -l)" = 1 ]
        grep '"use":2' output | grep '"manage":3' | grep reports"#,
    );
}

#[test]
fn both_tools_name_all_obstacles_at_once() {
    with_keys(
        r#"mkfifo session; cloudhsm_mgmt_util prod < session > log & exec 4> session
        printf 'server 1\nloginHSM CU bob crypto12\n' >&4
        until grep -q 'loginHSM success' log; do sleep 0.05; done

        ends 1 'bob is logged in on server 1$' co 'deleteUser CU bob'
        grep 'closeSessions CU bob' output
        grep 'too few users could approve for key 8 of alice$' output
        grep 'bob owns keys 6, 7; carol also uses key 6$' output
        # The step that cannot be undone comes last.
        grep -A9 'too few users' output | grep deleteKey
        co 'deleteUser CU bob' > output 2> /dev/null || :
        lacks 'also uses'

        ends 1 'bob is logged in$' delete bob
        grep 'approve for key 0x0*8 of alice$' output
        grep 'bob owns keys 0x0*6, 0x0*7; carol also uses key 0x0*6$' output

        ends 1 'bob owns keys' co 'deleteUser CU bob -abandonKeys'
        lacks 'too few users'
        ends 1 'bob owns keys' delete bob --abandon-keys
        lacks 'too few users'

        # Each obstacle that is removed leaves the hint.
        co 'closeSessions CU bob'
        exec 4>&-
        bob deleteKey -k reports
        ends 1 'bob owns key 7; no other user has a share' co 'deleteUser CU bob'
        lacks 'is logged in'
        bob deleteKey -k notes
        approved 8 bob 'shareKey 8 carol 1'
        co 'deleteUser CU bob'"#,
    );
}

#[test]
fn obstacles_are_named_before_approvals_are_collected_and_on_the_servers_that_have_them() {
    with_keys(
        r#"co 'createUser CO second officer123'
        hsmd cluster clone prod dr $FREE_NET; hsmd start dr
        bob deleteKey -k reports; bob deleteKey -k notes
        ends 1 'bob owns keys 6, 7 on servers 2,3;' \
            cloudhsm_mgmt_util prod dr -c 'loginHSM CO admin officer123' -c 'deleteUser CU bob'
        grep 'key 8 of alice$' output

        co 'setMValue 3 2'
        ends 1 'key 8 of alice' co 'deleteUser CU bob'
        grep RET_MXN_AUTH_FAILED output; grep 'getToken 3 admin' output
        ends 1 'key 0x0*8 of alice' delete bob
        ends 1 'Without second, too few officers' co 'deleteUser CO second'
        ends 1 'getToken 3 admin' co 'deleteUser CU carol'
        lacks 'carol owns\|take over'
        # The takeover needs approvals, as any change of another user's password does.
        ends 1 'Quorum approval is required' admin user change-password --username bob --role crypto-user \
            --password crypto34 --deregister-quorum true"#,
    );
}

#[test]
fn the_advised_takeover_ends_the_leavers_approvals() {
    with_keys(
        r#"has_key() { co "listUsers" | grep -c "$1 .*YES"; }
        admin user change-password --username bob --role crypto-user --password crypto12
        admin user change-password --username bob --role crypto-user --password crypto12 --deregister-quorum false
        [ "$(has_key bob)" = 2 ]

        ends 1 'take over' co 'deleteUser CU bob'
        steps=$(sed -n 's/.*take over the account on each cluster: //p' output)
        sed 's/, then /\n/g' <<< "$steps" > steps
        { sed -n 2p steps; echo officer123; sed -n 3p steps; echo crypto34; echo crypto34; } | eval "$(head -1 steps)"
        fails console CU bob logoutHSM
        # A second takeover finds no key to remove, and the console can make it.
        ends 1 'each cluster: changePswd CU bob -hpswd$' co 'deleteUser CU bob'
        co 'changePswd CU bob -hpswd' crypto56 crypto56
        ends 1 'take over' delete bob
        eval admin "$(sed -n 's/.*take over the account on each cluster: //p' output)" --password crypto12
        [ "$(has_key bob)" = 0 ]
        [ "$(has_key alice)" = 2 ]
        co compareHSM

        fails approved 8 bob 'shareKey 8 carol 1'
        register bob heir
        approved 8 heir 'shareKey 8 carol 1'"#,
    );
}

#[test]
fn a_removed_key_for_approvals_is_newer_than_the_key_on_a_clone() {
    with_keys(
        r#"hsmd cluster clone prod dr $FREE_NET; hsmd start dr
        admin user change-password --username bob --role crypto-user --password crypto34 --deregister-quorum

        cloudhsm_mgmt_util prod dr --yes -c 'loginHSM CO admin officer123' -c 'server 0' -c 'syncHSM all'

        AT=dr ends 0 'bob .*NO' co listUsers
        lacks 'bob .*YES'"#,
    );
}
