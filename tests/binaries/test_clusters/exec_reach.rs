//! Under `hsmd exec`, a client reaches every test cluster, and no lasting one.

use testutils::cluster::{Cluster, unused_net};
use testutils::privileges::may_unshare;
use testutils::process::Exited;

use super::lasting_state::shell;

pub(crate) const REFUSAL: &str = "run this step outside `hsmd exec`";

const DELETE_KEY: &str = "singlecmd loginHSM -u CU -s alice -p password1 deleteKey -k 6";
const WITHOUT_VARIABLES: &str = r#"env -i PATH="$PATH""#;

/// Runs a script that must succeed. `$DIR` is the directory of the lasting cluster.
#[track_caller]
fn beside(cluster: &Cluster, script: &str) -> Exited {
    shell(&[&format!("DIR={}", cluster.path("").display())], script)
}

/// Runs the lines under `hsmd exec`, and asserts that they fail with the refusal.
#[track_caller]
fn assert_refused(cluster: &Cluster, lines: &str) {
    let script = format!("cat > script << 'END'\n{lines}\nEND\n! hsmd exec --nodes 1 -- sh -e script 2>&1");
    let output = beside(cluster, &script).stdout;
    assert!(output.contains(REFUSAL) && !output.contains("hsmd start"), "{lines}\n{output}");
}

#[test]
fn no_tool_reaches_a_lasting_cluster_however_it_is_named() {
    let cluster = Cluster::populated(2);
    let audit = || beside(&cluster, r#"hsmd audit "$DIR""#).stdout;
    let before = audit();
    let as_admin = "CLOUDHSM_ROLE=admin CLOUDHSM_PIN=admin:password1";
    let delete_bob = "user delete --username bob --role crypto-user";
    let login = "-c 'loginHSM CO admin password1'";

    for lines in [
        format!(r#"key_mgmt_util "$DIR" {DELETE_KEY}"#),
        format!(r#"{WITHOUT_VARIABLES} key_mgmt_util "$DIR" {DELETE_KEY}"#),
        format!(r#"CLOUDHSM_CLUSTER_DIR=$DIR key_mgmt_util "$DIR" {DELETE_KEY}"#),
        format!(r#"cp "$DIR"/cloudhsm_mgmt_util.cfg own.cfg; cloudhsm_mgmt_util own.cfg {login}"#),
        format!(r#"cloudhsm_mgmt_util "$DIR" --all-members {login}"#),
        format!(r#"hsmd cluster bundle "$DIR" bundle; {as_admin} cloudhsm-cli --config bundle {delete_bob}"#),
        format!(r#"{as_admin} CLOUDHSM_CONFIG_FILENAME=$DIR/cloudhsm-pkcs11.cfg cloudhsm-cli {delete_bob}"#),
        r#"echo listUsers | cloudhsm_mgmt_util record --config "$DIR""#.to_owned(),
        format!(r#"hsmd exec --nodes 1 -- key_mgmt_util "$DIR" {DELETE_KEY}"#),
    ] {
        assert_refused(&cluster, &lines);
    }

    assert_eq!(audit(), before, "no HSM has got a login");
    beside(&cluster, &format!(r#"key_mgmt_util "$DIR" {DELETE_KEY}"#));
}

#[test]
fn the_variables_suffice_for_a_program_that_does_not_descend_from_the_run() {
    let cluster = Cluster::populated(1);
    let script = format!(
        r#"mkfifo named done
        hsmd exec --nodes 1 -- sh -c 'echo "$CLOUDHSM_CLUSTER_DIR" > named; read line < done' &
        trap 'echo > done; wait' EXIT
        ! CLOUDHSM_CLUSTER_DIR=$(cat named) key_mgmt_util "$DIR" {DELETE_KEY} 2>&1
        key_mgmt_util "$DIR" {DELETE_KEY}"#
    );
    assert!(beside(&cluster, &script).stdout.contains(REFUSAL));
}

#[test]
fn starting_or_extending_an_older_cluster_makes_no_test_cluster_of_it() {
    let mut cluster = Cluster::populated(1);
    cluster.stop(0);
    let stop = r#"trap 'hsmd stop "$DIR" > /dev/null' EXIT"#;
    let console = r#"cloudhsm_mgmt_util "$DIR" --allow-unreachable -c listUsers"#;

    let stopped = beside(&cluster, &format!("! hsmd exec --nodes 1 -- {console}")).stderr;
    assert!(stopped.contains("outside `hsmd exec`") && !stopped.contains("hsmd start"), "{stopped}");
    for start in [
        r#"touch "$DIR" "$DIR"/hsm0; hsmd start "$DIR""#,
        r#"hsmd cluster add-member "$DIR" 2>&1; hsmd start "$DIR"/hsm1"#,
    ] {
        assert_refused(&cluster, &format!("{stop}; ({start}) > /dev/null; {console}"));
    }
}

#[test]
fn every_test_cluster_is_within_reach() {
    let mut cluster = Cluster::populated(1);
    let (net, port) = unused_net();
    let (clone_net, _) = unused_net();
    let script = format!(
        r#"lists() {{ env $CLEAR PATH="$PATH" cloudhsm_mgmt_util "$@" -c listUsers | grep -q app_user; }}
        cp "$CLOUDHSM_CONSOLE_CONFIG" copy.cfg; lists copy.cfg
        lists --dev 1
        lists --dev 1 --dev-dir ../kept
        lists "$DIR" --rehearse
        cloudhsm-cli --config "$DIR" --rehearse user list
        outer=$CLOUDHSM_CLUSTER_DIR hsmd exec --nodes 1 -- sh -ec \
            'for it in "$outer" "$CLOUDHSM_CLUSTER_DIR"; do cloudhsm_mgmt_util "$it" -c listUsers; done'

        trap 'for it in own cloned; do hsmd stop $it; done' EXIT
        hsmd cluster init own --nodes 2 --net {net}.0 --port {port}; hsmd start own; lists own
        hsmd cluster clone "$DIR" cloned --net {clone_net}.0; hsmd start cloned; lists cloned"#
    );
    let twice = format!(
        "cat > script << 'END'\n{script}\nEND
        for CLEAR in '' -i; do
            export CLEAR; mkdir run; (cd run; hsmd exec --nodes 1 --clone 1 -- sh -ex ../script); rm -r run
        done"
    );
    beside(&cluster, &twice);

    // A stopped cluster can be opened by a tool, and a copy of its directory is the run's own.
    cluster.stop(0);
    let script = r#"hsmd exec --nodes 1 -- sh -ec '
        cloudhsm_mgmt_util --dev-dir "$DIR" -c listUsers
        cp -pR "$DIR" copy; trap "hsmd stop copy" EXIT; hsmd start copy; cloudhsm_mgmt_util copy -c listUsers'"#;
    assert_eq!(beside(&cluster, script).stdout.matches("alice").count(), 2);
}

/// Each run is process 1 of its namespace. With the `/proc` of the host, all of them also see one start time.
#[test]
fn runs_in_different_pid_namespaces_do_not_share_a_socket() {
    if !may_unshare(&["--pid", "--fork"]) {
        return;
    }
    let script = r#"mkfifo begun done
        isolated() { unshare --map-root-user --pid --fork hsmd exec --nodes 1 -- "$@"; }
        isolated sh -c 'echo > begun; read line < done' &
        trap 'echo > done; wait' EXIT
        read line < begun
        isolated echo second"#;
    assert_eq!(shell(&[], script).stdout, "second\n");
}
