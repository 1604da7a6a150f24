//! Configuration files with minor mistakes are read with a warning.

use std::fs;
use std::process::Command;

use testutils::cluster::{Cluster, listed_users};
use testutils::process::{cli, client, console, kmu, run, utf8};

/// Writes a configuration for these HSMs, with the mistakes of a hand-edited file.
fn write_by_hand(cluster: &Cluster, nodes: &[u32]) {
    let port = cluster.port;
    let ca = cluster.path("customerCA.crt");
    let entry = |node: &u32| {
        format!(
            "  {{\"port\": \"{port}\", \"enable\": true, \"owner_cert_path\": {ca:?}, \"hostname\": \"{}\",}}, // {node}\n",
            cluster.address(*node)
        )
    };
    let entries: String = nodes.iter().map(entry).collect();
    fs::write(cluster.config(), format!("# ours\n{{ \"servers\": [\n{entries}],}}\n")).unwrap();
}

fn warning(cluster: &Cluster, program: &str, what: &str) -> String {
    format!("{program}: {}: {what}\n", cluster.config().display())
}

#[test]
fn non_json_syntax_is_reported_on_standard_error_and_tolerated() {
    let cluster = Cluster::new(2);
    let _daemon = cluster.run();
    write_by_hand(&cluster, &[0, 1]);
    for (name, program) in [("cloudhsm_mgmt_util", console as fn(&[&str]) -> Command), ("key_mgmt_util", kmu)]
    {
        let session = run(&mut program(&[utf8(&cluster.config())]), "listUsers\n").with_code(0);
        assert!(session.stdout.contains("app_user"), "{}", session.stdout);
        let warning = |what: &str| warning(&cluster, name, what);
        assert!(!session.stdout.contains("JSON"), "{}", session.stdout);
        let entry = session.stderr.lines().nth(3).unwrap();
        let expected = warning("line 1, column 1: a comment is not JSON; it is ignored (3 in all)")
            + &warning(&format!(
                "line 3, column 12: \"{}\" should be a number, without quotes (2 in all)",
                cluster.port
            ))
            + &warning("line 3, column 31: true should be \"yes\" (2 in all)")
            + &format!("{entry}\n");
        assert!(
            entry.ends_with(": a comma before a closing bracket is not JSON; it is ignored (4 in all)"),
            "{entry}"
        );
        assert_eq!(session.stderr, expected);
    }
}

#[test]
fn an_hsm_that_is_listed_twice_is_reported_and_used_once() {
    let cluster = Cluster::new(2);
    let _daemon = cluster.run();
    write_by_hand(&cluster, &[0, 1, 0]);
    let session = cluster.play("listUsers\n").with_code(0);
    assert_eq!(listed_users(&session.stdout).len(), 2, "{}", session.stdout);
    let address = cluster.address(0);
    let port = cluster.port;
    let twice = format!("line 5, column 3: {address}:{port} is listed twice; this entry is ignored");
    let twice = warning(&cluster, "cloudhsm_mgmt_util", &twice);
    assert!(session.stderr.contains(&twice), "{}", session.stderr);
    let session = run(&mut kmu(&[utf8(&cluster.config()), "singlecmd", "listUsers"]), "").with_code(0);
    assert!(session.stderr.contains(": line 5, column 3: "), "{}", session.stderr);
    assert!(!session.stdout.contains("exiting"), "{}", session.stdout);
}

#[test]
fn an_ambiguous_configuration_is_an_error() {
    let cluster = Cluster::new(1);
    for (text, error) in [
        (
            "{\"servers\": [{\"hostname\": \"a\", \"port\": \"two\"}]}",
            "servers[0].port: invalid type: string \"two\"",
        ),
        ("{\"servers\": [{\"hostname\": \"a\"}] /* }", "expected `,` or `}` at line 1 column 33"),
    ] {
        fs::write(cluster.config(), text).unwrap();
        let output = cluster.play("").with_code(2);
        assert!(output.stderr.contains(error), "{}", output.stderr);
        assert_eq!(output.stdout, "");
    }
}

#[test]
fn the_configuration_of_another_program_is_named_with_the_one_that_is_needed() {
    let for_console = ("config/cloudhsm_mgmt_util.cfg", "cloudhsm_mgmt_util");
    let for_client = ("config/cloudhsm_client.cfg", "cloudhsm_client and key_mgmt_util");
    let for_library = ("config/cloudhsm-pkcs11.cfg", "cloudhsm-cli or the PKCS #11 library");
    let new_tool = || cli(&["user", "list", "--config"]);
    for (mut program, (file, readers), needed) in [
        (console(&[]), for_client, "cloudhsm_mgmt_util.cfg"),
        (console(&[]), for_library, "cloudhsm_mgmt_util.cfg"),
        (kmu(&[]), for_library, "cloudhsm_client.cfg or cloudhsm_mgmt_util.cfg"),
        (client(&[]), for_library, "cloudhsm_client.cfg or cloudhsm_mgmt_util.cfg"),
        (new_tool(), for_console, "cloudhsm-cli.cfg"),
        (new_tool(), for_client, "cloudhsm-cli.cfg"),
    ] {
        let message = run(program.arg(file), "").with_code(2).stderr;
        assert!(message.contains(&format!("this file configures {readers}; use a {needed}")), "{message}");
    }
}

#[test]
fn an_error_in_the_right_kind_of_file_does_not_suggest_another_kind() {
    let file = tempfile::NamedTempFile::new().unwrap();
    for content in ["{}", "[", r#"{"clusters": 1, "servers": []}"#] {
        fs::write(&file, content).unwrap();
        let message = run(&mut cli(&["user", "list", "--config", utf8(file.path())]), "").with_code(2).stderr;
        assert!(
            message.contains(utf8(file.path())) && !message.contains("this file configures"),
            "{message}"
        );
    }
}
