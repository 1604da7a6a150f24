//! `key replicate` and `user replicate` undo no revocation, and `key list` hides no difference.

use testutils::needs;

use super::on_lasting_cluster;

/// Clones the cluster, in which key 6 is shared with bob. `key` and `user` copy that key, and bob.
const CLONED: &str = r#"kmu genSymKey -t 31 -s 32 -l key -u 4
hsmd cluster clone prod dr $FREE_NET; hsmd start dr
jq -s '.[0].clusters += .[1].clusters | .[0] | .clusters[0].cluster.cluster_id = "prod"
    | .clusters[1].cluster.cluster_id = "dr"' {prod,dr}/cloudhsm-pkcs11.cfg > prod/both.cfg
key() { AT=prod/both.cfg $1 key replicate --filter key-reference=6 --source-cluster-id prod --destination-cluster-id "${@:2}"; }
user() {
    AT=prod/both.cfg admin user replicate --username bob --role crypto-user --source-cluster-id prod --destination-cluster-id "$@"
}"#;

#[test]
fn a_source_whose_hsms_differ_is_refused_but_can_be_repaired() {
    needs!("jq");
    let script = r#"cu 'server 1' 'shareKey 6 bob 0'
        for role in cli admin; do ends 1 'not synchronized throughout the cluster' key $role dr --replace; done
        key cli prod; key cli prod
        for server in 0 1; do ends 0 'Number of keys found:0' console CU bob "server $server" listKeys; done
        key cli dr --replace

        cu 'server 1' 'setAttribute 6 3 other' 'setAttribute 6 260 0'
        ends 1 'not synchronized throughout the cluster' key cli dr --replace
        ends 0 '"label": "inconsistent"' cli key list
        cli key list --verbose | jq -e '.data.matched_keys[0].attributes
            | [.label, .encrypt, .decrypt] == ["inconsistent", "inconsistent", true]'

        co 'server 1' 'changePswd CU bob retired12'
        ends 1 'inconsistent across the cluster' user dr --replace
        hsmd stop prod/hsm1
        ends 1 'Nothing was changed, as not every HSM answers' user dr --replace
        hsmd start prod/hsm1
        user prod; user prod; user dr --replace
        for cluster in prod dr; do AT=$cluster cloudhsm_mgmt_util $cluster -c 'loginHSM CU bob retired12'; done"#;
    on_lasting_cluster(2, &format!("{CLONED}\n{script}"));
}

#[test]
fn no_repair_chooses_between_concurrent_changes_and_no_partly_locked_user_is_copied() {
    needs!("jq");
    let script = "cu 'server 0' 'shareKey 6 bob 0' 'server 1' 'setAttribute 6 260 0'
        ends 1 'not synchronized throughout the cluster' key cli prod

        for attempt in 1 2 3 4 5; do fails cloudhsm_mgmt_util prod -c 'server 1' -c 'loginHSM CU bob mistaken1'; done
        ends 1 'inconsistent across the cluster' user dr --replace
        co 'changePswd CU bob changed12'
        user dr --replace; user dr";
    on_lasting_cluster(2, &format!("{CLONED}\n{script}"));
}

#[test]
fn another_clusters_version_is_replaced_only_on_purpose() {
    needs!("jq");
    let script = "key cli dr; user dr
        AT=dr cu 'server 1' 'shareKey 6 bob 0'
        AT=dr co 'changePswd CU bob changed12'
        for copy in 'key cli' 'key admin' user; do ends 1 'pass --replace' $copy dr; done
        AT=dr ends 4 'Key 6' co compareHSM
        AT=dr fails console CU bob listUsers

        key cli dr --replace; user dr --replace
        AT=dr co compareHSM
        AT=dr console CU bob 'getKeyInfo 6'";
    on_lasting_cluster(2, &format!("{CLONED}\n{script}"));
}
