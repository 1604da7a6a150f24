//! Runs AWS's clients, boto3 and the AWS CLI, against `hsmd service`.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, clippy::panic, reason = "a test fails by panicking")]
#![allow(clippy::print_stdout, reason = "cargo shows it with a failure")]

mod client;
mod configure;
mod console;
mod kill_point;
mod kills;
mod model;
mod owner;
mod random_call;
mod service;

use std::collections::BTreeSet;
use std::env;

use owner::Owner;
use service::Service;
use testutils::environment::clean_command;
use testutils::needs;
use testutils::slot::{lease_fixed_address, unused_port};

#[test]
fn boto3_drives_every_operation() {
    needs!("python");
    let dir = tempfile::tempdir().unwrap();
    let account = dir.path().join("account");
    let port = unused_port().to_string();
    let service = Service::start(&account, &port);
    let output = clean_command("python3")
        .arg("tests/aws/boto.py")
        .env("AWS_ENDPOINT_URL_CLOUDHSM_V2", format!("http://{}", service.address))
        .env("ACCOUNT", account)
        .env("PROGRAMS", testutils::built::directory())
        .env("HSM_PORT", port)
        .output()
        .unwrap();
    let out = String::from_utf8_lossy(&output.stdout);
    let err = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success() && out == "done\n", "{out}{err}");
}

/// The script restores a backup of an activated cluster.
#[test]
fn terraform_finds_the_states_that_it_waits_for() {
    needs!("python");
    let dir = tempfile::tempdir().unwrap();
    let account = dir.path().join("account");
    let port = unused_port();
    let service = Service::start(&account, &port.to_string());
    let backup = Owner::new(dir.path()).activated_backup(&service.address, port);
    drop(service);
    let service = Service::start_slow(&account, &port.to_string());
    let output = clean_command("python3")
        .arg("tests/aws/terraform.py")
        .env("AWS_ENDPOINT_URL_CLOUDHSM_V2", format!("http://{}", service.address))
        .env("BACKUP", backup)
        .output()
        .unwrap();
    let out = String::from_utf8_lossy(&output.stdout);
    let err = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success() && out == "done\n", "{out}{err}");
}

#[test]
fn the_guides_recovery_runs_with_the_aws_command_line() {
    needs!("aws", "jq");
    // The script leaves the HSMs at their default addresses, of which this is the first.
    let _lease = lease_fixed_address("127.10.1.4:2225");
    let dir = tempfile::tempdir().unwrap();
    let programs = testutils::built::directory();
    let path = format!("{}:{}", programs.display(), env::var("PATH").unwrap());
    // The manual's test runs the script by itself. Under `hsmd exec`, the clients must reach the HSMs that it creates.
    let output = clean_command(programs.join("hsmd"))
        .args(["exec", "--", "examples/recovery/with-aws.sh"])
        .arg(dir.path().join("recovery"))
        .env("PATH", path)
        .env("SERVICE", format!("127.0.0.1:{}", unused_port()))
        .output()
        .unwrap();
    let out = String::from_utf8_lossy(&output.stdout);
    let err = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{out}{err}");
    let hashes: Vec<&str> = out.split("Key Hash:\n").skip(1).filter_map(|rest| rest.lines().next()).collect();
    assert_eq!(hashes.len(), 4, "{out}{err}");
    assert_eq!(hashes.iter().collect::<BTreeSet<_>>().len(), 1, "{out}");
}
