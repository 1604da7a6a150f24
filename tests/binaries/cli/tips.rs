//! The tips after an unknown command.

use testutils::process::{cli, console, run};

const TIP: &str = "to describe the HSMs, use: cluster hsm-info";
const SDK3_TIP: &str =
    "info is a command of the Client SDK 3 tools; commands always address the whole cluster";

#[test]
fn cluster_info_names_the_command_that_was_meant() {
    assert!(run(&mut cli(&["cluster", "info"]), "").with_code(2).stderr.contains(TIP));
    assert!(run(&mut cli(&["info"]), "").with_code(2).stderr.contains(SDK3_TIP));

    let recorded = run(
        &mut console(&["record", "--accept-failures", "--dev", "1", "-"]),
        "#! tool cloudhsm-cli\nuser list\ncluster info\n",
    )
    .stdout;
    assert!(recorded.contains(TIP), "{recorded}");
}
