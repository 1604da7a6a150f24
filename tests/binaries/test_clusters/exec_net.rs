//! `hsmd exec --net` puts the HSMs on the addresses that a script names, or fails.

use std::fs;
use std::net::TcpListener;

use testutils::cluster::unused_net;
use testutils::environment::clean_command;
use testutils::needs;
use testutils::process::{Exited, hsmd, program_path, run};

/// Runs a script under `hsmd exec` in an empty directory, with the programs in `PATH`.
fn exec(options: &str, setup: &str, script: &str) -> Exited {
    let home = tempfile::tempdir().unwrap();
    fs::write(home.path().join("setup"), setup).unwrap();
    let programs = program_path("hsmd").with_file_name("");
    let mut command = hsmd(&["exec", "--setup", "setup"]);
    command.args(options.split(' ')).args(["--", "sh", "-ec", script]).current_dir(home.path());
    run(command.env("PATH", format!("{}:{}", programs.display(), std::env::var("PATH").unwrap())), "")
}

#[test]
fn the_clone_follows_the_hsms_and_faults_reach_both() {
    for (option, setup) in [(" --clone 2", ""), ("", "#! clone 2\n")] {
        let (net, _) = unused_net();
        let script = r#"
            hsmd fault server 3 is down
            cloudhsm_mgmt_util "$CLOUDHSM_CONSOLE_CONFIG" -c listUsers > /dev/null 2>&1 && exit 1
            hsmd fault server 3 is back
            cloudhsm_mgmt_util "$CLOUDHSM_CONSOLE_CONFIG" -c listUsers"#;
        let ran = exec(&format!("--net {net}.8{option}"), setup, script).with_code(0);
        for host in 9..=12 {
            let line = format!("Connected to server '{net}.{host}': hostname '{net}.{host}', port 2225.");
            assert!(ran.stdout.contains(&line), "{line}: {}", ran.stdout);
        }
        assert!(!ran.stderr.contains("warning"), "{}", ran.stderr);
    }
}

#[test]
fn a_script_configures_its_own_addresses() {
    let (net, _) = unused_net();
    let script = format!(
        r#"files="--client-config client.cfg --cmu-config console.cfg"
        configure $files --cluster "$CLOUDHSM_CLUSTER_DIR"
        configure $files -a {net}.2
        key_mgmt_util client.cfg singlecmd loginHSM -u CU -s app -p password1 genSymKey -t 31 -s 32 -l first
        configure $files --cmu {net}.1
        cloudhsm_mgmt_util console.cfg -c 'loginHSM CU app password1' -c 'getKeyInfo 262177'"#
    );
    let setup = "createUser CU app password1\n#! next key 262177\n";
    let ran = exec(&format!("--net {net}.0 --nodes 3 --clone 1"), setup, &script).with_code(0);
    assert_eq!(ran.stdout.matches("loginHSM success on server").count(), 3, "{}", ran.stdout);
    assert!(ran.stderr.contains("the next run has another CA"), "{}", ran.stderr);
}

#[test]
fn an_address_in_use_is_an_error() {
    // The first two are the cluster's, and the third is the clone's.
    for host in 1..=3 {
        let (net, _) = unused_net();
        let _other = TcpListener::bind(format!("{net}.{host}:2225")).unwrap();
        let failed = exec(&format!("--net {net}.0 --clone 1"), "", "echo started").with_code(1);
        let error = format!("--net: cannot listen on {net}.{host}:2225: Address already in use");
        assert!(failed.stderr.contains(&error) && failed.stdout.is_empty(), "{}", failed.stderr);
    }
}

#[test]
fn an_address_that_the_host_lacks_is_an_error() {
    needs!("ip", "unshare");
    for (net, error) in [
        ("10.0.2.8", "--net: cannot listen on 10.0.2.9:2225"),
        ("255.255.255.255", "--net: 255.255.255.255: not enough IPv4 addresses"),
    ] {
        let script = format!("PATH=$PATH:/usr/sbin; ip link set lo up; \"$0\" exec --net {net} echo started");
        let mut isolated = clean_command("unshare");
        isolated.args(["--map-root-user", "--net", "sh", "-ec", &script]).arg(program_path("hsmd"));
        let failed = run(&mut isolated, "").with_code(1);
        assert!(failed.stderr.contains(error) && failed.stdout.is_empty(), "{}", failed.stderr);
    }
}
