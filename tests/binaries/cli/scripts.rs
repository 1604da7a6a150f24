//! The scripts of `examples/cloudhsm_cli`, which are modelled on those that users have for AWS's CLI.

use std::path::Path;

use testutils::cluster::Cluster;
use testutils::environment::clean_command;
use testutils::needs;
use testutils::process::{Exited, cli, run};

use super::{ALICE, Fixture};

/// Runs a script on a cluster, with the programs under test in `PATH`.
fn script(cluster: &Cluster, name: &str, arguments: &[&str], variables: &[(&str, &str)]) -> Exited {
    let program = cli(&[]);
    let programs = Path::new(program.get_program()).parent().unwrap();
    let mut script = clean_command(format!("examples/cloudhsm_cli/{name}"));
    script.args(arguments).envs(variables.iter().copied());
    script.env("PATH", format!("{}:{}", programs.display(), std::env::var("PATH").unwrap()));
    run(script.env("CLOUDHSM_CONFIG_FILENAME", cluster.path("cloudhsm-pkcs11.cfg")), "")
}

#[test]
fn a_new_cluster_gets_its_first_key() {
    needs!("jq");
    let cluster = Cluster::new(2);
    let _daemon = cluster.run();
    let passwords = [("ADMIN_PASSWORD", "officer123"), ("APP_PASSWORD", "crypto123")];
    let first = script(&cluster, "first_key.sh", &[], &passwords).with_code(0);
    assert_eq!(first.stdout, "0x0000000000000006\n");
    // The script stops at its first failing command.
    script(&cluster, "first_key.sh", &[], &passwords).with_code(1);
}

#[test]
fn keys_are_found_page_by_page() {
    needs!("jq", "python3");
    let fixture = Fixture::new(1);
    let mut session = fixture.session();
    session.log_in(ALICE);
    for label in ["old"; 12].into_iter().chain(["new"]) {
        session.expect_ok(&format!("key generate-symmetric aes --key-length-bytes 16 --label {label}"));
    }
    let pin = format!("{}:{}", ALICE.1, ALICE.2);
    let alice = [("CLOUDHSM_ROLE", ALICE.0), ("CLOUDHSM_PIN", pin.as_str())];
    let deleted = script(&fixture.cluster, "delete_by_label.sh", &["old"], &alice).with_code(0);
    assert_eq!(deleted.stdout.matches(": Key deleted successfully\n").count(), 12, "{}", deleted.stdout);
    let again = script(&fixture.cluster, "delete_by_label.sh", &["old"], &alice).with_code(1);
    assert_eq!(again.stderr, "no key has the label old\n");
    let left = script(&fixture.cluster, "key_users.py", &[], &alice).with_code(0);
    assert_eq!(left.stdout, "0x0000000000000012 new alice\n");
}
