//! The console points to the configuration that `configure --cluster` has installed.

use testutils::cluster::Cluster;
use testutils::cover::OPT;
use testutils::environment::clean_command;
use testutils::needs_cover;
use testutils::process::{program_path, quoted, run};

const INSTALLED: &str = "/opt/cloudhsm/etc/cloudhsm_mgmt_util.cfg";

#[test]
fn the_console_without_arguments_names_the_installed_file_once_it_is_configured() {
    needs_cover!(OPT);
    let cluster = Cluster::new(1);
    let [configure, console] = ["configure", "cloudhsm_mgmt_util"].map(|name| quoted(program_path(name)));

    for (installation, is_named) in [
        ("true".to_owned(), false),
        (format!("{configure} --template >{INSTALLED}"), false),
        (format!("{configure} --cluster {}", quoted(cluster.path(""))), true),
    ] {
        let script = format!("{}; mkdir -p /opt/cloudhsm/etc; {installation}; {console}", OPT.script());
        let mut isolated = clean_command("unshare");
        isolated.args(["--map-root-user", "--mount", "sh", "-ec", &script]);
        let advice = run(&mut isolated, "").with_code(2).stderr;

        assert_eq!(advice.contains(&format!("cloudhsm_mgmt_util {INSTALLED}\n")), is_named, "{advice}");
        assert!(advice.contains("--dev 2"), "{advice}");
    }
}
