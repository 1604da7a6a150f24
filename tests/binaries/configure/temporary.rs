//! `configure --cluster` and `hsmd cluster bundle` write files that reach the HSMs of `hsmd exec`.

use std::path::Path;

use testutils::process::{Exited, hsmd, program_path, run};

const WARNING: &str =
    "warning: these files work only on this host, and only until this run of `hsmd exec` ends";

/// The two ways to write the files of the cluster in `$1` to `etc`.
const WRITERS: [&str; 2] = [
    r#"configure --cluster "$1" --client-config etc/cloudhsm_client.cfg --cmu-config etc/cloudhsm_mgmt_util.cfg"#,
    r#"hsmd cluster bundle --dir "$1" --out etc"#,
];

/// Uses each kind of file, without the variables of `hsmd exec`.
const CLIENTS: &str = "
    unset CLOUDHSM_CLUSTER_DIR CLOUDHSM_CONFIG_FILENAME CLOUDHSM_CONSOLE_CONFIG
    cloudhsm_mgmt_util etc/cloudhsm_mgmt_util.cfg -c 'loginHSM CO admin password1'
    key_mgmt_util etc/cloudhsm_client.cfg singlecmd loginHSM -u CU -s app -p password1 genSymKey -t 31 -s 32 -l k
    cloudhsm-cli --config etc/cloudhsm-cli.cfg key list";

#[test]
fn every_client_reaches_every_hsm_of_the_cluster_or_its_clone() {
    for writer in WRITERS {
        // The same directory each time, as in a second CI job on one machine.
        let home = tempfile::tempdir().unwrap();
        for (directory, hsms) in [("", 3), ("/temporary-clone/", 2), ("/hsm0/..", 3)] {
            let script =
                format!("mkdir -p etc; set -- \"$CLOUDHSM_CLUSTER_DIR{directory}\"; {writer}; {CLIENTS}");
            let ran = exec(home.path(), &script).with_code(0);
            assert_eq!(ran.stdout.matches("loginHSM success on server").count(), hsms, "{}", ran.stdout);
            assert!(ran.stdout.contains(r#""label": "k""#), "{}", ran.stdout);
            assert_eq!(ran.stderr.matches(WARNING).count(), 1, "{}", ran.stderr);
            assert!(!ran.stderr.contains("lacks"), "{}", ran.stderr);
        }
    }
}

#[test]
fn a_bundle_can_be_made_from_one_hsms_directory() {
    let home = tempfile::tempdir().unwrap();
    let script = format!("hsmd cluster bundle --dir \"$CLOUDHSM_CLUSTER_DIR/hsm1\" --out etc; {CLIENTS}");
    assert!(exec(home.path(), &script).with_code(0).stderr.contains(WARNING));
}

#[test]
fn another_cluster_keeps_its_addresses_and_gets_no_warning() {
    for writer in WRITERS {
        let home = tempfile::tempdir().unwrap();
        let script = format!(
            "mkdir etc; set -- \"$CLOUDHSM_CLUSTER_DIR/own\"; hsmd cluster init --nodes 1 --net 127.0.7.0 --dir \"$1\"
             {writer}; grep '\"127.0.7.1\"' etc/cloudhsm_mgmt_util.cfg"
        );
        let ran = exec(home.path(), &script).with_code(0);
        assert!(!ran.stderr.contains("warning"), "{}", ran.stderr);
    }
}

/// Runs a shell script on a cluster of three HSMs that has a clone of two.
fn exec(directory: &Path, script: &str) -> Exited {
    let programs = program_path("hsmd").parent().unwrap().display().to_string();
    let mut command = hsmd(&["exec", "--nodes", "3", "--clone", "2", "--", "sh", "-ec", script]);
    command.current_dir(directory).env("PATH", format!("{programs}:{}", std::env::var("PATH").unwrap()));
    run(&mut command, "")
}
