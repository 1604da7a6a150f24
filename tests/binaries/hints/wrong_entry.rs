//! The advice for a slip in a configuration that was written by hand.

use std::fs;

use testutils::cluster::Cluster;
use testutils::process::run;

use super::followed_hints::shell;

const CONSOLE: &str = "cloudhsm_mgmt_util.cfg";

/// The tools, each with the file of a cluster that it reads.
const TOOLS: [(&str, &str); 3] = [
    ("cloudhsm_mgmt_util own.cfg -c listUsers", CONSOLE),
    ("key_mgmt_util own.cfg singlecmd listUsers", CONSOLE),
    ("cloudhsm-cli --config own.cfg user list", "cloudhsm-pkcs11.cfg"),
];

/// Runs a tool with an edited copy of one of the cluster's files, and returns its standard error.
fn log_of(cluster: &Cluster, (tool, file): (&str, &str), edit: impl Fn(String) -> String) -> String {
    let home = tempfile::tempdir().unwrap();
    fs::write(home.path().join("own.cfg"), edit(fs::read_to_string(cluster.path(file)).unwrap())).unwrap();
    run(&mut shell(tool, home.path()), "").stderr
}

#[test]
fn a_wrong_port_gets_the_advice_to_check_the_entry() {
    const ADVICE: &str = "Check the hostname and the port";
    let cluster = Cluster::running(2);
    let port = format!("\"port\": {}", cluster.port);
    // The HSMs' addresses belong to this test, and nothing listens at their port 1.
    let wrong = "\"port\": 1";

    for tool in TOOLS {
        let log = log_of(&cluster, tool, |text| text.replace(&port, wrong));
        assert!(log.contains(ADVICE), "{log}");
    }
    let second_entry = format!("\"hostname\": \"{}\"", cluster.address(1));
    let log = log_of(&cluster, TOOLS[0], |text| {
        let (first, second) = text.split_at(text.find(&second_entry).unwrap());
        format!("{first}{}", second.replace(&port, wrong))
    });
    assert!(log.find(ADVICE).unwrap() < log.find("remove-member").unwrap(), "{log}");
}

#[test]
fn a_tilde_in_the_path_of_the_ca_certificate_is_named() {
    let cluster = Cluster::running(1);
    let certificate = cluster.path("customerCA.crt").display().to_string();
    let configure = format!("configure --cmu {} --cmu-config own.cfg", cluster.address(0));

    for tool in TOOLS.into_iter().chain([(configure.as_str(), CONSOLE)]) {
        let log = log_of(&cluster, tool, |text| text.replace(&certificate, "~/customerCA.crt"));
        assert!(log.contains("~ is not expanded") && !log.contains("/~/"), "{}: {log}", tool.0);
        assert!(!log_of(&cluster, tool, |text| text).contains('~'));
    }
}
