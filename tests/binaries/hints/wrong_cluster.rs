//! The tools say so if another cluster answers at the addresses of a cluster's directory.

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
fn a_related_cluster_at_the_same_addresses_gets_one_warning() {
    let first = Cluster::running(2);
    beside(&first, "hsmd backup cluster/hsm0 --out backup; echo listUsers > script").with_code(0);
    beside(&first, r"printf '```\naws-cloudhsm>listUsers\nCommand: listUsers\n```\n' > page.md").with_code(0);
    create_twin(&first, "--from-backup backup --dir failed-over");
    let log_of = |line: &str, directory: &str| {
        beside(&first, &line.replace("CONFIG", &format!("{directory}/cloudhsm_mgmt_util.cfg")))
            .with_code(0)
            .stderr
    };

    for line in [
        "cloudhsm_mgmt_util CONFIG -c listUsers",
        "cloudhsm_mgmt_util CONFIG --output json -c listUsers",
        "key_mgmt_util CONFIG singlecmd listUsers",
        "cloudhsm_mgmt_util record --config CONFIG script",
        "cloudhsm_mgmt_util check --strict --config CONFIG page.md page.md",
    ] {
        let log = log_of(line, "failed-over");
        assert_eq!(log.matches("is not an HSM of").count(), 1, "{line}: {log}");
        assert!(!log.contains("failed"), "an expect script would react to {log}");
        assert_eq!(log_of(line, "cluster"), "");
        assert_eq!(beside(&first, &line.replace("CONFIG", "failed-over")).with_code(0).stderr, log);
    }

    let list = "cloudhsm_mgmt_util CONFIG -c listUsers";
    assert_ne!(log_of(&format!("rm -r failed-over/hsm0; {list}"), "failed-over"), "");
    // Now the directory does not tell which cluster it has, but still that it is not running.
    let log = log_of(&format!("rm failed-over/hsm1/manufacturerRoot.crt; {list}"), "failed-over");
    assert!(log.contains("does not run from") && !log.contains("is not an HSM of"), "{log}");
    // These servers are not at the addresses of the directory's HSMs, so somebody has chosen them.
    assert_eq!(
        log_of(&format!("hsmd cluster clone cluster --dir dr; cp cluster/*.cfg dr; {list}"), "dr"),
        ""
    );
}

#[test]
fn a_stopped_copy_that_leads_to_its_original_gets_a_warning() {
    let cluster = Cluster::activated(2);
    let log_of = |script: &str| beside(&cluster, script).with_code(0).stderr;
    let tools = |name: &str| {
        format!("key_mgmt_util {name} singlecmd listUsers; cloudhsm_mgmt_util {name} -c listUsers")
    };
    log_of("cp -a cluster copy; hsmd start cluster");

    let log = log_of(&tools("copy"));
    assert_eq!(log.matches("commands go to its original").count(), 2, "{log}");
    assert_eq!(log_of(&tools("cluster")), "");
    assert_eq!(log_of(&format!("mv cluster moved; {}; mv moved cluster", tools("moved"))), "");
    assert_eq!(log_of(&format!("hsmd cluster bundle cluster bundle; {}", tools("bundle"))), "");

    let log = log_of(&format!("hsmd stop cluster/hsm0; hsmd start copy/hsm0; {}", tools("copy")));
    assert_eq!(log.matches("warning: server 1(").count(), 2, "{log}");
    log_of("hsmd stop cluster; hsmd start copy");
    assert_eq!(log_of(&tools("copy")), "");
    assert_eq!(
        log_of(&format!("rm copy/*/control.sock; {}", tools("copy"))),
        "",
        "the locks show that it runs"
    );
    // Without their sockets, the daemons end only when their stores are gone.
    log_of("rm -r copy");
}

#[test]
fn no_hint_advises_overwriting_a_clusters_own_ca_certificate() {
    let staging = Cluster::running(2);
    create_twin(&staging, "--dir prod");

    for (damage, is_intact) in [
        ("true", true),
        ("cp prod/hsm0/manufacturerRoot.crt prod/customerCA.crt", false),
        ("rm prod/customerCA.crt", false),
    ] {
        beside(&staging, damage).with_code(0);
        for tool in ["cloudhsm_mgmt_util", "key_mgmt_util"] {
            let log = beside(&staging, &format!("{tool} prod/cloudhsm_mgmt_util.cfg")).stderr;
            assert_eq!(log.contains("Another cluster may be answering"), is_intact, "{log}");
            assert_eq!(log.contains("the cluster's customerCA.crt to"), !is_intact, "{log}");
        }
        let configure =
            format!("configure --cmu {} --cmu-config prod/cloudhsm_mgmt_util.cfg", staging.address(0));
        let log = beside(&staging, &configure).stderr;
        assert_eq!(log.contains("customerCA.crt of this HSM's cluster"), !is_intact, "{log}");
    }
}
