//! The hints that an operator meets while rehearsing a recovery, each followed literally.

use std::fs;

use testutils::cluster::Cluster;
use testutils::process::{Exited, run};

use crate::hints::followed_hints::{between, shell};

/// Runs a line in the parent of the cluster's directory, whose name is `cluster`.
fn beside(cluster: &Cluster, line: &str) -> Exited {
    run(&mut shell(line, cluster.path("").parent().unwrap()), "")
}

#[test]
fn a_fault_reaches_a_lasting_cluster_by_the_advised_command() {
    let cluster = Cluster::new(2);
    let _daemon = cluster.run();
    let config = "cluster/cloudhsm_mgmt_util.cfg";
    let with_directive = |directive: &str| {
        let lines = format!("printf '#! {directive}\\naws-cloudhsm>listUsers\\n'");
        [
            format!("{lines} | cloudhsm_mgmt_util {config}"),
            format!("{lines} | key_mgmt_util {config}"),
            format!("{lines} > a.transcript; cloudhsm_mgmt_util check --config {config} a.transcript"),
        ]
    };

    for line in &with_directive("server 1 is down") {
        let log = beside(&cluster, line).stderr;
        cluster.play("").with_code(0);

        let arguments =
            between(&log, "`hsmd fault", "`").replace("DIR", "cluster").replace("FAULT", "server 1 is down");
        beside(&cluster, &format!("hsmd fault{arguments}")).with_code(0);
        cluster.play("").with_code(3);
        beside(&cluster, "hsmd fault --dir cluster server 1 is back").with_code(0);
    }

    for line in with_directive("next user 9") {
        let log = beside(&cluster, &line).stderr;
        assert!(log.contains("needs a test cluster") && !log.contains("hsmd fault"), "{log}");
    }
}

#[test]
fn check_names_the_directive_for_an_option_that_it_lacks() {
    let cluster = Cluster::new(1);
    for (option, effect) in [("--clone", "Users on server 2"), ("--fault", "failed")] {
        let log = beside(&cluster, &format!("cloudhsm_mgmt_util check {option} 1 a.txt")).with_code(2).stderr;
        assert!(!log.contains("--config"), "{log}");

        let directive = between(&log, "`", "`").replace('N', "1");
        fs::write(cluster.path("a.txt"), format!("#! cluster 2\nlistUsers\n{directive}\nlistUsers\n"))
            .unwrap();
        let output = beside(&cluster, "cloudhsm_mgmt_util check --update --accept-failures cluster/a.txt")
            .with_code(0)
            .stdout;
        assert!(output.contains(effect), "{output}");
    }
}

#[test]
fn no_tip_turns_an_unknown_option_into_a_file() {
    let cluster = Cluster::new(1);
    for command in
        ["hsmd run", "hsmd wait", "hsmd backup", "hsmd audit", "hsmd zeroize", "cloudhsm_mgmt_util check"]
    {
        let log = beside(&cluster, &format!("{command} --dir cluster")).with_code(2).stderr;
        assert!(log.contains("Usage: ") && !log.contains("-- --dir"), "{log}");
    }
}

#[test]
fn a_guessed_subcommand_leads_to_a_clone() {
    let home = Cluster::new(1);
    let log = beside(&home, "hsmd cluster init SOURCE; hsmd clone SOURCE").with_code(2).stderr;
    beside(&home, &format!("{}; cmp DIR/customerCA.crt SOURCE/customerCA.crt", between(&log, "`", "`")))
        .with_code(0);

    for command in ["backup", "restore", "status"] {
        let log = beside(&home, &format!("hsmd cluster {command} SOURCE")).with_code(2).stderr;
        assert!(log.contains(&format!("`hsmd {command} DIR")), "{log}");
    }
}

#[test]
fn a_clone_at_the_addresses_of_its_source_is_created_again_elsewhere() {
    for (kept, replaced) in
        [("", "--net 127.0.1.0"), ("", "--net 127.0.2.0"), ("--host localhost", "--port 2225")]
    {
        let home = Cluster::new(1);
        let init = format!("hsmd cluster init --nodes 2 {kept}");
        beside(&home, &format!("{init} {replaced} --dir east; hsmd backup east/hsm0 --out backup"))
            .with_code(0);
        let clone = format!("{init} --dir 'far west' --from-backup backup");
        let log = beside(&home, &format!("{clone} {replaced}")).with_code(0).stderr;

        let advised =
            format!("rm -r {}; {clone} {}", between(&log, "remove ", ", "), between(&log, "`", "`"));
        assert_eq!(beside(&home, &advised).with_code(0).stderr, "");
    }
}

#[test]
fn a_session_from_another_cluster_passes_in_the_advised_form() {
    const HINT: &str = "fenced block (```) of a .md file";
    let home = Cluster::new(1);
    let own =
        beside(&home, "printf 'loginHSM PRECO admin password\\nlistUsers\\n' | cloudhsm_mgmt_util --dev 2")
            .stdout;
    let own = own.replace("********", "password");
    let check = |name: &str, text: &str| {
        fs::write(home.path(name), text).unwrap();
        beside(&home, &format!("cloudhsm_mgmt_util check --dev 2 cluster/{name}"))
    };

    let foreign = own.replace("127.0.1.", "10.0.3.");
    for session in [&foreign, &foreign[foreign.find("aws-cloudhsm>").unwrap()..]] {
        for name in ["aws.transcript", "renamed.md"] {
            assert_eq!(check(name, session).with_code(1).stderr.matches(HINT).count(), 1, "{name}");
        }
        check("aws.md", &format!("```\n{session}```\n")).with_code(0);
    }

    let log = check("aws.transcript", &foreign).stderr;
    let directive = between(between(&log, HINT, "\n"), "<!--", "-->").replace('N', "2");
    fs::create_dir(home.path("../pages")).unwrap();
    fs::write(home.path("../pages/aws.md"), format!("<!--{directive}-->\n```\n{foreign}```\n")).unwrap();
    let summary = beside(&home, "cloudhsm_mgmt_util check --dev 2 pages").with_code(0).stdout;
    assert!(summary.ends_with("1 transcript passed\n"), "{summary}");

    let other_difference = own.replace("Users on server 1", "Users on server 7");
    assert!(!check("own.transcript", &other_difference).with_code(1).stderr.contains(HINT));
}

#[test]
fn advised_commands_quote_a_directory_with_a_blank() {
    let home = Cluster::new(1);
    let log = beside(&home, "mv cluster/hsm0 'my work'; chmod g+r 'my work'; hsmd audit 'my work'")
        .with_code(1)
        .stderr;
    beside(&home, &format!("{}; hsmd audit 'my work'", between(&log, "`", "`"))).with_code(0);

    let log = beside(&home, "hsmd service backup --dir 'my work' cluster-2345672345a").with_code(1).stderr;
    assert_eq!(between(&log, "`", "`"), "hsmd service --dir 'my work'");
}
