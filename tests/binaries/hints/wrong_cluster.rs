//! The advice if another cluster answers at the addresses of a cluster's directory, with another CA.

use testutils::cluster::Cluster;
use testutils::process::{Exited, run};

use super::followed_hints::{between, shell};

fn beside(cluster: &Cluster, line: &str) -> Exited {
    run(&mut shell(line, &cluster.path("..")), "")
}

/// Creates a second cluster with the addresses of the first.
fn create_twin(first: &Cluster, options: &str) {
    let net = format!("{}0", first.address(0).strip_suffix('1').unwrap());
    beside(first, &format!("hsmd cluster init --nodes 2 --net {net} {options}")).with_code(0);
}

#[test]
fn no_hint_advises_overwriting_a_clusters_own_ca_certificate() {
    let staging = Cluster::running(2);
    create_twin(&staging, "--dir prod");

    let configure = format!("configure --cmu {} --cmu-config", staging.address(0));
    for damage in ["true", "cp prod/hsm0/manufacturerRoot.crt prod/customerCA.crt", "rm prod/customerCA.crt"]
    {
        beside(&staging, damage).with_code(0);
        for tool in ["cloudhsm_mgmt_util", "key_mgmt_util", &configure] {
            let log = beside(&staging, &format!("{tool} prod/cloudhsm_mgmt_util.cfg 2>&1")).stdout;
            assert!(log.contains("another cluster or a copy") && !log.contains("customerCA.crt"), "{log}");
        }
    }
}

#[test]
fn settings_beside_a_configuration_do_not_make_its_directory_an_hsm() {
    let cluster = Cluster::running(2);
    beside(&cluster, "mkdir templates; cp cluster/cloudhsm_mgmt_util.cfg cluster/hsm0/hsmd.json templates")
        .with_code(0);
    let connect = "cloudhsm_mgmt_util templates/cloudhsm_mgmt_util.cfg -c listUsers";
    beside(&cluster, connect).with_code(0);

    beside(&cluster, "cp cluster/hsm0/hsm.redb templates").with_code(0);
    assert!(beside(&cluster, connect).with_code(3).stderr.contains("another cluster or a copy"));
}

#[test]
fn a_copy_of_a_configuration_keeps_the_ca_certificate_of_its_cluster() {
    let mut staging = Cluster::running(2);
    create_twin(&staging, "--dir prod");
    beside(&staging, "cp prod/cloudhsm_mgmt_util.cfg copy.cfg").with_code(0);
    let tools = ["cloudhsm_mgmt_util", "key_mgmt_util"];

    for tool in tools {
        let log = beside(&staging, &format!("{tool} copy.cfg")).stderr;
        assert!(between(&log, "; keep ", ",").ends_with("prod/customerCA.crt"), "{log}");
        assert!(!log.contains("the cluster's customerCA.crt to"), "{log}");
        // The hint's way to the other cluster works.
        assert!(!beside(&staging, &format!("{tool} cluster")).with_code(0).stderr.contains("customerCA.crt"));
    }

    // The file that was kept still leads to its own cluster.
    for hsm in 0..2 {
        staging.stop(hsm);
    }
    let login = "cloudhsm_mgmt_util copy.cfg -c 'loginHSM PRECO admin password'";
    beside(&staging, &format!("trap 'hsmd stop prod' EXIT; hsmd start prod; {login}")).with_code(0);
}
