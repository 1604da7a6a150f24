//! What the work of a session costs: requests, connections, syncs and writes.

use testutils::cluster::unused_net;
use testutils::needs;

use crate::shell::shell;

/// Lists every later sync in the file `synced`.
const LOG_SYNCS: &str = r#"cc -shared -fPIC -o syncs.so "$PROJECT/tests/applications/syncs.c"
    touch synced
    export LD_PRELOAD=$PWD/syncs.so SYNCED=$PWD/synced"#;

const SESSION_KEY: &str = "singlecmd loginHSM -u CU -s app -p password1 genSymKey -t 31 -s 32 -sess -l";

/// Returns the commands that run a cluster with the crypto user `app` in the directory `cluster`, and its metrics' URL.
fn daemon() -> (String, String) {
    let (net, port) = unused_net();
    let script = format!(
        "hsmd cluster init --dir cluster --nodes 2 --net {net}.0 --port {port}
        hsmd run cluster --metrics {net}.1:9225 &
        hsmd wait cluster
        cloudhsm_mgmt_util cluster/cloudhsm_mgmt_util.cfg --yes -c 'loginHSM PRECO admin password' \
            -c 'changePswd PRECO admin password1' -c 'createUser CU app password1'"
    );
    (script, format!("http://{net}.1:9225/metrics"))
}

#[test]
fn session_work_takes_few_requests_and_leaves_no_key_on_disk() {
    needs!("python");
    let (daemon, metrics) = daemon();
    shell(&format!(
        r#"{daemon}
        export PKCS11_MODULE_PATH=$LIBRARY CLOUDHSM_CONFIG_FILENAME=cluster/cloudhsm-pkcs11.cfg CLOUDHSM_PIN=app:password1
        python3 -B "$PROJECT/tests/applications/request_counts.py" {metrics}
        key_mgmt_util cluster/cloudhsm_mgmt_util.cfg {SESSION_KEY} only_in_memory
        grep -q also_on_disk cluster/hsm0/hsm.redb
        fails grep -r only_in_memory cluster"#
    ));
}

#[test]
fn the_audit_log_traces_the_commands_of_all_threads_to_a_login() {
    needs!("python");
    let (daemon, _) = daemon();
    shell(&format!(
        r#"{daemon}
        export PKCS11_MODULE_PATH=$LIBRARY CLOUDHSM_CONFIG_FILENAME=cluster/cloudhsm-pkcs11.cfg CLOUDHSM_PIN=app:password1
        python3 -B "$PROJECT/tests/applications/audited_threads.py" cluster/hsm0 cluster/hsm1"#
    ));
}

#[test]
fn a_cluster_that_persists_syncs_every_new_file_and_audit_record() {
    let (daemon, _) = daemon();
    let output = shell(&format!(
        r#"{LOG_SYNCS}
        hsmd cluster init --dir new --nodes 2
        diff <(cd new && find . | sort) <(sed -n 's|.*/.hsmd-init-[^/]*|.|p' synced | sort -u)
        {daemon}
        syncs() {{ grep -c cluster/hsm0/hsm.redb synced; }}
        before=$(syncs)
        key_mgmt_util cluster/cloudhsm_mgmt_util.cfg {SESSION_KEY} first
        # Two for the login, and two for the key.
        test $(($(syncs) - before)) -ge 4
        kill -KILL %1
        wait
        hsmd audit cluster/hsm0 | grep -c CN_GENERATE_KEY
        hsmd run cluster &
        hsmd wait cluster
        key_mgmt_util cluster/cloudhsm_mgmt_util.cfg {SESSION_KEY} second"#
    ));
    for handle in [6, 7] {
        assert!(output.stdout.contains(&format!("Key Handle: {handle}\n")), "{}", output.stdout);
    }
}

#[test]
fn a_temporary_cluster_syncs_nothing_and_audits_everything() {
    shell(&format!(
        r#"{LOG_SYNCS}
        cat >suite <<'END'
        store=$CLOUDHSM_CLUSTER_DIR/hsm0/hsm.redb
        before=$(cksum <"$store")
        key_mgmt_util "$CLOUDHSM_CONSOLE_CONFIG" {SESSION_KEY} k
        test "$(cksum <"$store")" = "$before"
        hsmd audit "$CLOUDHSM_CLUSTER_DIR/hsm0" | grep CN_GENERATE_KEY
        cloudhsm-cli key generate-symmetric aes --key-length-bytes 32 --label also_on_disk \
            --config "$CLOUDHSM_CLUSTER_DIR/cloudhsm-pkcs11.cfg"
        grep -q also_on_disk "$store"
END
        hsmd exec -- bash -ex suite
        hsmd exec --clone 1 -- true
        fails grep . synced"#
    ));
}
