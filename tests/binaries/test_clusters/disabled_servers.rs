//! With `--dev-dir`, each server keeps its own HSM if another server is disabled.

use std::fs::File;
use std::process::Command;

use hsmd::storage::directory::STORE;
use testutils::cluster::{CO_PASSWORD, Cluster, edit_servers, listed_users};
use testutils::process::{PROMPT, Process, console, hsmd, run, utf8};

#[test]
fn the_hsm_of_a_disabled_or_unlisted_server_is_the_one_that_does_not_run() {
    let cluster = marked_cluster();
    disable(&cluster, 1);
    assert_eq!(marks(&cluster, ""), ["hsm0", "hsm2"]);

    edit_servers(&cluster, |servers| drop(servers.remove(1)));
    assert_eq!(marks(&cluster, ""), ["hsm0", "hsm2"]);
}

#[test]
fn renamed_servers_are_in_the_order_of_the_directories() {
    let cluster = marked_cluster();
    disable(&cluster, 1);
    edit_servers(&cluster, |servers| {
        servers[0]["hostname"] = "localhost".into();
        servers.insert(1, servers[0].clone());
    });
    assert_eq!(marks(&cluster, ""), ["hsm0", "hsm2"]);
}

#[test]
fn joined_programs_clones_and_faults_skip_a_disabled_server() {
    let cluster = marked_cluster();
    disable(&cluster, 0);
    assert_eq!(marks(&cluster, "#! clone 1\n"), ["hsm1", "hsm2", "hsm1"]);

    let _host = start_host(&cluster);
    assert_eq!(marks(&cluster, "#! clone 1\n"), ["hsm1", "hsm2", "hsm1"]);
    assert_eq!(marks(&cluster, &in_setup(&cluster, "#! server 0 lacks CU hsm1\n")), ["hsm2"]);

    // Another program holds this lock while it checks whether the disabled HSM runs.
    let store = File::open(cluster.path("hsm0").join(STORE)).unwrap();
    store.lock_shared().unwrap();
    run(&mut hsmd(&["fault", "--dir", utf8(&cluster.path("")), "server 1 lacks CU hsm2"]), "").with_code(0);
    assert!(marks(&cluster, "").is_empty());
}

#[test]
fn a_fault_has_the_consoles_numbers_after_the_servers_were_reordered() {
    let cluster = marked_cluster();
    edit_servers(&cluster, |servers| servers.rotate_left(1));
    let _host = start_host(&cluster);
    assert_eq!(marks(&cluster, ""), ["hsm1", "hsm2", "hsm0"]);

    run(&mut hsmd(&["fault", "--dir", utf8(&cluster.path("")), "server 0 lacks CU hsm1"]), "").with_code(0);

    assert_eq!(marks(&cluster, ""), ["hsm2", "hsm0"]);
}

#[test]
fn a_fault_keeps_the_numbers_of_the_start_if_another_server_is_disabled_later() {
    let cluster = marked_cluster();
    disable(&cluster, 0);
    let _host = start_host(&cluster);
    edit_servers(&cluster, |servers| servers[0]["enable"] = "yes".into());
    disable(&cluster, 1);

    run(&mut hsmd(&["fault", "--dir", utf8(&cluster.path("")), "server 0 lacks CU hsm1"]), "").with_code(0);
}

#[test]
fn a_joined_program_skips_a_server_that_was_disabled_after_the_start() {
    let cluster = marked_cluster();
    let _host = start_host(&cluster);
    disable(&cluster, 1);
    assert_eq!(marks(&cluster, ""), ["hsm0", "hsm2"]);
    assert_eq!(marks(&cluster, &in_setup(&cluster, "#! server 1 lacks CU hsm2\n")), ["hsm0"]);
}

#[test]
fn a_program_that_joins_may_count_the_enabled_servers_or_all_hsms() {
    let cluster = Cluster::activated(3);
    disable(&cluster, 1);
    let _host = start_host(&cluster);
    for (size, code) in [("2", 0), ("3", 0), ("4", 2)] {
        run(on(&cluster).args(["--dev", size]), "listUsers\n").with_code(code);
    }
}

/// Creates three HSMs. Each has a *mark*, which is a CU with the name of the HSM's directory.
fn marked_cluster() -> Cluster {
    let cluster = Cluster::activated(3);
    let marks =
        [0, 1, 2].map(|number| format!("server {number}\ncreateUser CU hsm{number} crypto12\ny\nexit\n"));
    run(&mut on(&cluster), &format!("loginHSM CO admin {CO_PASSWORD}\n{}", marks.concat())).with_code(0);
    cluster
}

/// Runs the directives, and returns the marks that the console then finds, in the order of its servers.
fn marks(cluster: &Cluster, directives: &str) -> Vec<String> {
    let output = run(&mut on(cluster), &format!("{directives}listUsers\n")).with_code(0).stdout;
    let users = listed_users(&output).concat();
    users.iter().filter_map(|user| Some(user.split_once(" CU ")?.1.to_owned())).collect()
}

/// Returns a directive that runs a setup with these lines. Only a setup may remove data under `--dev-dir`.
fn in_setup(cluster: &Cluster, lines: &str) -> String {
    let file = cluster.scratch_file("setup");
    std::fs::write(&file, lines).unwrap();
    format!("#! setup-file {file}\n")
}

fn disable(cluster: &Cluster, entry: usize) {
    edit_servers(cluster, |servers| servers[entry]["enable"] = "no".into());
}

fn start_host(cluster: &Cluster) -> Process {
    let mut host = Process::start(&mut on(cluster));
    host.wait_for(PROMPT);
    host
}

fn on(cluster: &Cluster) -> Command {
    console(&["--dev-dir", utf8(&cluster.path(""))])
}
