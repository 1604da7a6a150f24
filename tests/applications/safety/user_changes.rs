//! A change of users that reaches only some HSMs can be seen: in a note, in `user list`, and in the audit log.

use testutils::needs;

use super::on_lasting_cluster;

#[test]
fn a_change_in_server_mode_names_the_members_that_lack_it() {
    on_lasting_cluster(
        3,
        r#"follow() { co 'server 2' "$(grep -o "syncUser $1 .*" notes)"; co compareHSM; }
        for name in dave erin; do
            co 'server 2' "createUser CU $name crypto12" > output 2> notes
            grep -x "$name(CU) is still missing on servers 0,1: syncUser $name 0,1" notes
            fails grep missing output
            follow $name
        done

        # There is no note if all members have the change.
        co 'server 0' 'createUser CU fred crypto12' 'server 1' 'createUser CU fred crypto12'
        co 'createUser CU gina crypto12' 'server 2' 'createUser CU fred crypto12' 2> notes
        [ ! -s notes ]"#,
    );
}

#[test]
fn the_audit_log_names_a_copied_user() {
    needs!("jq");
    on_lasting_cluster(
        1,
        r#"hsmd cluster clone prod dr $FREE_NET; hsmd start dr
        co 'createUser CO one officer123' 'createUser CO two officer123' 'createUser CO three officer123'
        jq -s '{clusters: map(.clusters[0])} | .clusters[0].cluster.cluster_id = "prod" | .clusters[1].cluster.cluster_id = "dr"' \
            {prod,dr}/cloudhsm-pkcs11.cfg > both.cfg
        AT=both.cfg admin user replicate --username one --role admin --source-cluster-id prod --destination-cluster-id dr
        cloudhsm_mgmt_util prod dr --yes -c 'loginHSM CO admin officer123' -c 'server 0' -c 'syncUser two 1' -c 'syncHSM 1'

        for name in one two three; do
            ends 0 "CO admin  *insert masked object  *CO $name  *ok" hsmd audit dr --brief --user $name
            ends 0 "CO admin  *extract masked object  *CO $name  *ok" hsmd audit prod --brief --user $name
        done
        hsmd audit export dr/hsm0 exported; hsmd audit verify exported dr/hsm0"#,
    );
}

#[test]
fn a_key_for_approvals_on_only_one_hsm_is_listed_with_the_status_inconsistent() {
    needs!("jq");
    on_lasting_cluster(
        2,
        r#"openssl genrsa -out bob.key 2048; echo bob > token
        cloudhsm_mgmt_util sign --key bob.key --public-key bob.pub token
        console CU bob 'server 1' 'registerQuorumPubKey CU bob token token.sig bob.pub'

        admin user list | jq -e '[.data.users[] | .mfa[], .quorum[]] == [{strategy: "token-sign", status: "inconsistent"}]'"#,
    );
}

#[test]
fn a_new_password_ends_a_lock_on_some_hsms() {
    needs!("jq");
    on_lasting_cluster(
        2,
        r#"locked() { admin user list | jq -r '.data.users[] | select(.username == "bob") | .locked'; }
        for _ in 1 2 3 4 5; do fails co 'server 1' 'loginHSM CU bob wrong123'; done
        [ "$(locked)" = inconsistent ]

        admin user change-password --username bob --role crypto-user --password crypto12
        [ "$(locked)" = false ]"#,
    );
}

#[test]
fn a_server_that_sync_hsm_does_not_address_keeps_its_fault() {
    on_lasting_cluster(
        1,
        r#"printf '%s\n' '#! cluster 3' '#! setup createUser CU bob password1' 'loginHSM CO admin password1' 'server 0' \
            'createUser CU dave password1' y '#! server 2 hangs up after 0' 'syncHSM 1' y 'server 2' 'getMValue 3' > script
        ends 0 'getMValue failed: .*lost before the answer' cloudhsm_mgmt_util record --accept-failures script
        fails grep Reconnected output"#,
    );
}
