//! The key availability check is off for a single HSM only until a second is added, unless the user has turned it off.

use files::config::{Pkcs11Cluster, Pkcs11Config};
use testutils::cluster::{CO_PASSWORD, Cluster};

use crate::daemon::clone::beside;

const OWN: &str = "cluster/cloudhsm-pkcs11.cfg";
const INSTALLED: &str = "etc/cloudhsm-cli.cfg";
const INSTALL: &str = "configure --cluster cluster --client-config etc/cloudhsm_client.cfg --cmu-config etc/cloudhsm_mgmt_util.cfg";
const GROW: &str = "hsmd cluster add-member cluster";

/// Runs a line, and returns whether the check is on in the cluster's own file and in an installed file.
#[track_caller]
fn checks_after(cluster: &Cluster, line: &str) -> [bool; 2] {
    beside(cluster, line).with_code(0);
    [OWN, INSTALLED].map(|file| {
        let config = Pkcs11Config::load(&cluster.path("..").join(file)).unwrap();
        assert!(config.warnings().is_empty(), "{:?}", config.warnings());
        config.clusters().all(Pkcs11Cluster::needs_two_copies)
    })
}

#[test]
fn a_second_hsm_turns_the_check_on() {
    let cluster = Cluster::activated(1);
    for (line, expected) in [
        (INSTALL, [false, false]),
        (INSTALL, [false, false]),
        (&format!("configure-cli --config {INSTALLED} --log-level debug -a 10.0.2.9"), [false, false]),
        (GROW, [true, false]),
        (INSTALL, [true, true]),
        (&format!("hsmd cluster remove-member cluster hsm1; {INSTALL}"), [false, false]),
        (&format!("configure-cli --config {INSTALLED} -a 10.0.2.9 10.0.2.10"), [false, true]),
        (GROW, [true, true]),
    ] {
        assert_eq!(checks_after(&cluster, line), expected, "{line}");
    }
}

#[test]
fn a_check_that_the_user_has_turned_off_stays_off() {
    let turn_off = format!(
        "for file in {OWN} {INSTALLED}; do configure-cli --config $file --disable-key-availability-check; done"
    );
    for nodes in [1, 2] {
        let cluster = Cluster::activated(nodes);
        let shrink = if nodes == 2 { "hsmd cluster remove-member cluster hsm1" } else { "true" };
        for line in [&format!("{INSTALL}; {turn_off}"), shrink, INSTALL, GROW, INSTALL, GROW, INSTALL] {
            assert_eq!(checks_after(&cluster, line), [false, false], "{nodes}: {line}");
        }
    }
}

#[test]
fn a_grown_cluster_keeps_no_new_key_on_one_hsm_of_two() {
    let cluster = Cluster::activated(1);
    let _first = cluster.run_hsm(0);
    cluster
        .play(&format!("loginHSM CO admin {CO_PASSWORD}\ncreateUser CU alice password1\ny\n"))
        .with_code(0);
    let generate = "CLOUDHSM_ROLE=crypto-user CLOUDHSM_PIN=alice:password1 cloudhsm-cli --config cluster \
        key generate-symmetric aes --key-length-bytes 32 --label key";
    beside(&cluster, generate).with_code(0);

    beside(&cluster, GROW).with_code(0);

    beside(&cluster, generate).with_code(1);
    let _second = cluster.run_hsm(1);
    beside(&cluster, generate).with_code(0);
}
