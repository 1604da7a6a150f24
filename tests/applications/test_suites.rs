//! What users' test suites do: set up a cluster, inject faults, move it, and reach it from another container.

use testutils::needs;
use testutils::privileges::may_unshare;

use crate::shell::{exec, shell};

const AES: &str = "cloudhsm-cli key generate-symmetric aes --key-length-bytes 32 --label";

#[test]
fn the_example_of_failover_and_throttling_passes() {
    needs!("python");
    let output = exec("--nodes 3", r#"python3 "$PROJECT/examples/test_faults.py""#);
    assert!(output.stderr.contains("Ran 2 tests"), "{}", output.stderr);
}

#[test]
fn retry_mode_off_and_the_old_tool_report_throttling_at_once() {
    needs!("jq");
    let output = exec(
        "",
        &format!(
            r#"jq '.clusters[0].cluster.options.default_retry_mode = "off"' "$CLOUDHSM_CONFIG_FILENAME" >off.cfg
        hsmd fault server all is busy for 1
        fails {AES} lost --config off.cfg
        {AES} kept --config off.cfg
        hsmd fault server all is busy
        fails key_mgmt_util "$CLOUDHSM_CONSOLE_CONFIG" singlecmd loginHSM -u CU -s app -p password1 genSymKey -t 31 -s 32 -l x
        cloudhsm-cli key list | jq -e '.data.total_key_count == 1'"#
        ),
    );
    assert!(output.stdout.contains("Response Code: 187"), "{}", output.stdout);
    assert!(output.stdout.contains("0xbb : HSM Error: HSM is already busy"), "{}", output.stdout);
}

#[test]
fn an_hsm_that_is_back_replicates_the_keys_that_it_missed() {
    let output = exec(
        "--nodes 3",
        &format!(
            r#"hsmd fault server 2 is down
        {AES} missed
        fails key_mgmt_util "$CLOUDHSM_CONSOLE_CONFIG" singlecmd loginHSM -u CU -s app -p password1 genSymKey -t 31 -s 32 -l x
        hsmd fault server 2 is back
        until cloudhsm_mgmt_util "$CLOUDHSM_CONSOLE_CONFIG" -c 'loginHSM CO admin password1' -c compareHSM; do sleep 0.2; done"#
        ),
    );
    assert!(output.stderr.contains("genSymKey failed: Node id 2"), "{}", output.stderr);
}

#[test]
fn a_slow_hsm_exceeds_a_timeout_and_wrong_faults_are_explained() {
    let output = exec(
        "",
        r#"list() { cloudhsm_mgmt_util "$CLOUDHSM_CONSOLE_CONFIG" -c listUsers "$@"; }
        hsmd fault server 1 is slow by 3000 ms
        fails list --timeout 1
        hsmd fault server 1 is slow by 10 ms
        list 2>warnings
        test ! -s warnings
        fails hsmd fault server 2 is down
        fails hsmd fault server 1 dances
        hsmd cluster init --nodes 1 --dir stopped
        fails hsmd fault --dir stopped server 0 hangs
        hsmd fault server all hangs"#,
    );
    for reason in ["there is no server 2", "dances: not a fault", "the HSM is not running"] {
        assert!(output.stderr.contains(reason), "{}", output.stderr);
    }
}

#[test]
fn many_processes_log_in_at_once() {
    needs!("pkcs11-tool");
    let output = exec(
        "",
        r#"seq 128 | xargs -P 128 -I {} pkcs11-tool --module "$PKCS11_MODULE_PATH" --login --pin "$CLOUDHSM_PIN" --list-objects"#,
    );
    assert_eq!(output.stderr.matches("Using slot").count(), 128);
}

#[test]
fn a_checkout_uses_its_own_certificate_and_a_copied_file_the_original() {
    needs!("git");
    let (net, port) = testutils::cluster::unused_net();
    shell(&format!(
        "hsmd cluster init --dir first --nodes 1 --host {net}.1 --port {port}
        cloudhsm-cli --dev-dir first cluster activate --password password1
        (cd first; git init -q; git add .; git -c user.name=test -c user.email=test@example.com commit -qm cluster)
        git clone -q first checkout
        mv first moved
        hsmd cluster init --dir first --nodes 1 --host {net}.2 --port {port}
        cloudhsm_mgmt_util --dev-dir checkout -c 'loginHSM CO admin password1' 2>banner
        fails grep activated banner
        hsmd run checkout & hsmd run first & hsmd wait checkout; hsmd wait first
        cloudhsm_mgmt_util checkout/cloudhsm_mgmt_util.cfg -c 'loginHSM CO admin password1'
        hsmd stop checkout; hsmd run moved & hsmd wait moved
        cloudhsm-cli --config moved/cloudhsm-pkcs11.cfg user list
        cp first/cloudhsm_mgmt_util.cfg moved/customerCA.crt .
        cloudhsm_mgmt_util cloudhsm_mgmt_util.cfg -c 'loginHSM PRECO admin password'"
    ));
}

#[test]
fn a_client_in_another_network_namespace_needs_only_the_bundle() {
    needs!("ip", "pkcs11-tool");
    if !may_unshare(&["--net"]) {
        return;
    }
    let output =
        shell(r#"unshare --map-root-user --net bash -eu "$PROJECT/tests/applications/two_containers.sh""#);
    assert!(output.stdout.contains(r#""cluster-coverage": "full""#), "{}", output.stdout);
}
