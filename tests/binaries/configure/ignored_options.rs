//! The configure tools warn of an option that has no effect.

use testutils::cluster::Cluster;
use testutils::environment::clean_command;
use testutils::process::{program_path, run};

use super::files::Files;

#[test]
fn a_client_certificate_beside_another_action_gets_a_warning() {
    let files = Files::new();
    files.create_certificate("admin");
    let warnings = |action: &[&str]| {
        let arguments = [action, &["--pkey", "admin.key", "--cert", "admin.crt"]].concat();
        files.configure_here(&arguments).with_code(0).stderr
    };

    assert!(warnings(&["-a", "127.0.0.9"]).contains("--pkey and --cert are ignored"));
    assert!(!files.console_text().contains("admin.key"));
    assert!(warnings(&["-m"]).contains("-m is ignored"));
    assert!(!warnings(&["--ssl"]).contains("ignored"));
}

#[test]
fn an_option_without_the_one_that_it_modifies_gets_a_warning() {
    let cluster = Cluster::new(1);
    let warnings = |arguments: &str| {
        let mut tool = clean_command(program_path("configure-cli"));
        tool.arg("--config").arg(cluster.path("cloudhsm-pkcs11.cfg")).args(arguments.split(' '));
        run(&mut tool, "").with_code(0).stderr
    };

    assert!(warnings("--port 3000 --log-level info").contains("--port is ignored without -a"));
    assert!(warnings("--port 2225 --log-level info").contains("--port is ignored without -a"));
    assert!(warnings("-a 127.0.0.9 --region us-west-2").contains("--region is ignored"));
    assert!(!warnings("-a 127.0.0.9 --port 3000").contains("ignored"));
    assert!(!warnings("--log-level info").contains("ignored"));
}
