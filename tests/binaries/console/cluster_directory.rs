//! The tools take a cluster's directory, or a bundle's, in place of its configuration file.

use std::fs;

use testutils::cluster::Cluster;
use testutils::needs;
use testutils::process::{Exited, run};

use crate::hints::followed_hints::shell;

/// Runs a line in the parent of the cluster's directory, whose name is `cluster`.
fn beside(cluster: &Cluster, line: &str) -> Exited {
    run(&mut shell(line, &cluster.path("..")), "")
}

/// The command lines that take the console's configuration in place of `DIR`.
const OLD_TOOLS: [&str; 6] = [
    "cloudhsm_mgmt_util DIR -c listUsers",
    "key_mgmt_util DIR singlecmd listUsers",
    "key_mgmt_util DIR --timeout 30 scriptfile script",
    "cloudhsm_mgmt_util record --config DIR script",
    "cloudhsm_mgmt_util check --config DIR page.md",
    "cloudhsm_mgmt_util translate --config DIR script",
];
const SYNTAX_CHECK: &str = "cloudhsm_mgmt_util DIR --syntax-check -f script";
const CLI: &str = "cloudhsm-cli --config DIR user list";

fn with_inputs(cluster: Cluster) -> Cluster {
    fs::write(cluster.path("../script"), "listUsers\n").unwrap();
    fs::write(cluster.path("../page.md"), "```\naws-cloudhsm>listUsers\n```\n").unwrap();
    cluster
}

#[test]
fn a_directory_gives_the_same_result_as_its_file() {
    let cluster = with_inputs(Cluster::populated(2));
    beside(&cluster, "hsmd cluster bundle cluster bundle; ln -s cluster link").with_code(0);

    let lines = OLD_TOOLS.into_iter().chain([SYNTAX_CHECK]).map(|line| (line, "cloudhsm_mgmt_util.cfg"));
    for (line, file) in lines.chain([(CLI, "cloudhsm-pkcs11.cfg")]) {
        for directory in ["cluster", "bundle", "link/"] {
            let [short, long] = [directory.to_owned(), format!("{directory}/{file}")]
                .map(|path| beside(&cluster, &line.replace("DIR", &path)).with_code(0));
            assert_eq!((short.stdout, short.stderr), (long.stdout, long.stderr), "{line}: {directory}");
        }
    }
}

#[test]
fn a_directory_without_the_file_is_an_error() {
    let cluster = with_inputs(Cluster::new(1));
    for line in OLD_TOOLS.into_iter().chain([CLI]) {
        let log = beside(&cluster, &line.replace("DIR", "cluster/hsm0")).with_code(2).stderr;
        assert!(
            log.contains("cluster/hsm0: ") && log.contains("lacks the configuration file"),
            "{line}: {log}"
        );
    }
    beside(&cluster, &SYNTAX_CHECK.replace("DIR", "cluster/hsm0")).with_code(2);
}

#[test]
fn a_directory_that_the_user_may_not_enter_gives_only_that_error() {
    needs!("unshare");
    let cluster = with_inputs(Cluster::new(1));
    for mode in ["000", "400"] {
        for line in OLD_TOOLS.into_iter().chain([CLI]).map(|line| line.replace("DIR", "closed")) {
            // In a user namespace of its own, even root is subject to the permissions.
            let script = format!("mkdir -m {mode} closed; trap 'rmdir closed' EXIT; unshare --user {line}");
            let log = beside(&cluster, &script).with_code(2).stderr;
            assert!(log.ends_with(": closed: Permission denied\n"), "{mode}: {line}: {log}");
        }
    }
}

#[test]
fn cloudhsm_cli_prefers_its_own_file_even_if_that_is_broken() {
    let cluster = Cluster::running(1);
    let line = format!("ln -s gone cluster/cloudhsm-cli.cfg; {}", CLI.replace("DIR", "cluster"));

    let log = beside(&cluster, &line).with_code(2).stderr;

    assert!(log.contains("cluster/cloudhsm-cli.cfg: "), "{log}");
}

#[test]
fn a_subcommand_wins_over_a_directory_of_its_name() {
    let cluster = with_inputs(Cluster::running(1));
    beside(&cluster, "ln -s cluster record; ln -s cluster singlecmd").with_code(0);

    let recorded = beside(&cluster, "cloudhsm_mgmt_util record --dev 1 script").with_code(0).stdout;
    let listed = beside(&cluster, "key_mgmt_util --dev 1 singlecmd listUsers").with_code(0).stdout;

    assert!(recorded.starts_with("#! cluster 1") && listed.contains("app_user"), "{recorded}{listed}");
}

#[test]
fn the_guards_know_the_file_of_a_directory() {
    let cluster = with_inputs(Cluster::running(1));
    let line = "cloudhsm_mgmt_util check --config cluster --junit cluster/cloudhsm_mgmt_util.cfg page.md";
    let log = beside(&cluster, line).with_code(2).stderr;
    assert!(log.contains("would replace an input of this run"), "{log}");
}

#[test]
fn the_directory_of_hsmd_exec_leads_to_its_own_hsms_or_nowhere() {
    let home = with_inputs(Cluster::new(1));
    let under_exec = |options: &str, line: &str, directory: &str| {
        let line = line.replace("DIR", &format!("\"$CLOUDHSM_CLUSTER_DIR\"{directory}"));
        beside(&home, &format!("hsmd exec --nodes 1 {options} -- sh -c '{line}'"))
    };

    for line in OLD_TOOLS {
        let log = under_exec("", line, "").with_code(0).stderr;
        assert!(!log.contains("outside the test cluster"), "{line}: {log}");
    }
    under_exec("", CLI, "").with_code(0);

    for (line, file) in [(OLD_TOOLS[0], "clone/console.cfg: "), (CLI, "clone/applications.cfg: ")] {
        let log = under_exec("--clone 1", line, "/temporary-clone").with_code(2).stderr;
        assert!(log.contains(file), "{line}: {log}");
    }
}
