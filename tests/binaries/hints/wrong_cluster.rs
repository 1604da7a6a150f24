//! The advice if another cluster answers at the addresses of a cluster's directory, with another CA.

use testutils::cluster::Cluster;
use testutils::process::{Exited, run};

use super::followed_hints::shell;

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
