//! The manual's table of tasks for a lasting cluster works row by row, and so does the recipe in the help.

use std::fs;

use testutils::cluster::Cluster;
use testutils::needs;

use super::clone::beside;
use crate::hints::followed_hints::between;

/// The script has a network of its own, because the table uses the default addresses.
#[test]
fn the_commands_of_the_table_work_in_their_order() {
    needs!("ip", "unshare");
    let manual = fs::read_to_string("docs/hsms/hsmd.md").unwrap();
    let table = between(&manual, "| Task | Commands |", "\n\n");
    let commands = table.split('`').skip(1).step_by(2).filter_map(|span| match span.split(' ').next()? {
        "hsmd" | "mv" => Some(format!("{span}\n")),
        "cloudhsm_mgmt_util" => Some(format!("{span} -c 'loginHSM CO admin password1' -c compareHSM\n")),
        "key_mgmt_util" => Some(format!("{span} << END\n")),
        "loginHSM" => Some(format!("{span}\nalicepw1\ngenSymKey -t 31 -s 32 -l a\nEND\n")),
        _ => None,
    });
    // The table needs the users that the README's session creates.
    let readme = fs::read_to_string("README.md").unwrap();
    let session = between(&readme, "```console cluster\n", "```");
    let typed: Vec<_> = session.lines().filter_map(|line| line.strip_prefix("aws-cloudhsm>")).collect();
    let typed = typed.join("\n");
    let script = format!(
        "PATH=$PATH:/usr/sbin; ip link set lo up; hsmd cluster init DIR --nodes 2; hsmd start DIR
         printf '%s\\n' '{typed}' | cloudhsm_mgmt_util DIR --yes
         {}
         for cluster in DIR COPY CLONE; do hsmd status $cluster; hsmd stop $cluster; done",
        commands.collect::<String>()
    );
    let home = Cluster::new(1);
    fs::write(home.path("../script"), script).unwrap();

    let ended = beside(&home, "unshare --map-root-user --net sh -e script").with_code(0);

    for result in ["FILE: backup of hsm-", "are the same on servers 0-3", "Symmetric Key Created"] {
        assert!(ended.stdout.contains(result), "{result}: {}", ended.stdout);
    }
}

#[test]
fn the_help_of_cluster_init_leads_to_a_lasting_cluster_with_users_and_keys() {
    needs!("ip", "unshare");
    let home = Cluster::new(1);
    let help = beside(&home, "hsmd cluster init --help").with_code(0).stdout;
    let (_, commands) = help.split_once("instead:\n").unwrap();
    let manual = fs::read_to_string("docs/hsms/hsmd.md").unwrap();
    assert!(commands.lines().all(|command| manual.contains(command.trim())), "{commands}");
    let script = format!(
        "PATH=$PATH:/usr/sbin; ip link set lo up; export NEW_PASSWORD=officer456\n{commands}
         cloudhsm_mgmt_util DIR -c 'loginHSM CO admin officer456' -c compareHSM; hsmd stop DIR"
    );
    fs::write(home.path("../script"), script).unwrap();
    fs::copy("examples/clone_setup.txt", home.path("../FILE")).unwrap();

    let ended = beside(&home, "unshare --map-root-user --net sh -e script").with_code(0);

    assert!(ended.stdout.contains("2 users and 1 key are the same"), "{}", ended.stdout);
}
