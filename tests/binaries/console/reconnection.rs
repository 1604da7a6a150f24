//! A console that reconnects does not go on in a clone that has taken its cluster's addresses.

use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::process::{PROMPT, Process, console, utf8};

use crate::daemon::clone::beside;

#[test]
fn a_clone_at_the_clusters_addresses_gets_no_command_but_the_restarted_cluster_does() {
    let login = format!("loginHSM CO admin {CO_PASSWORD}");
    for down_at_startup in ["true", "hsmd stop cluster/hsm0", "hsmd stop cluster/hsm1"] {
        let cluster = Cluster::activated(2);
        let own_net =
            format!("--net {}0 --port {}", cluster.address(0).strip_suffix('1').unwrap(), cluster.port);
        let prepare = format!(
            "hsmd start cluster; cloudhsm_mgmt_util cluster --yes -c '{login}' -c 'createUser CU bob password1'
             hsmd backup cluster backup; hsmd cluster init twin --nodes 2 --from-backup backup {own_net}
             hsmd cluster bundle cluster bundle; {down_at_startup}"
        );
        beside(&cluster, &prepare).with_code(0);
        // A configuration outside the cluster's directory does not tell which cluster it means.
        let config = cluster.path("../bundle/cloudhsm_mgmt_util.cfg");
        let options = ["--yes", "--allow-unreachable", "--on-error", "continue", "--on-refusal", "ignore"];
        let mut session = Process::start(console(&options).arg(utf8(&config)));
        session.wait_for(PROMPT);

        beside(&cluster, "hsmd stop cluster; hsmd start twin").with_code(0);
        let printed = session.command(&login) + &session.command("deleteUser CU bob");
        let users =
            beside(&cluster, "cloudhsm_mgmt_util twin -c listUsers; hsmd stop twin").with_code(0).stdout;
        assert!(printed.contains("of another cluster is at this address"), "{printed}");
        assert_eq!(users.matches("bob").count(), 2, "{down_at_startup}: {printed}");

        for _ in 0..2 {
            beside(&cluster, "hsmd stop cluster; hsmd start cluster").with_code(0);
            assert_eq!(session.command(&login).matches("loginHSM success").count(), 2);
        }
    }
}
