//! Backups and cloned clusters, through the programs that an operator runs.

use std::fs;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};

use testutils::cluster::{CO_PASSWORD, Cluster, listed_users, unused_net};
use testutils::environment::clean_command;
use testutils::needs;
use testutils::process::{Process, console, hsmd, run, utf8};

/// Returns a path next to the cluster's directory.
fn sibling_path(cluster: &Cluster, name: &str) -> PathBuf {
    cluster.path("").parent().unwrap().join(name)
}

fn create(name: &str) -> String {
    format!("loginHSM CO admin {CO_PASSWORD}\ncreateUser CU {name} crypto123\ny\n")
}

fn back_up(cluster: &Cluster, file: &Path) {
    let created =
        run(&mut hsmd(&["backup", utf8(&cluster.path("hsm0")), "--out", utf8(file)]), "").with_code(0);
    assert!(created.stdout.contains("keep the two apart"), "{}", created.stdout);
}

/// Creates a cloned cluster and starts it.
fn run_clone(cluster: &Cluster, file: &Path, nodes: &str) -> (PathBuf, Process) {
    let dir = sibling_path(cluster, "clone");
    let (net, port) = unused_net();
    let net = format!("{net}.0");
    let port = port.to_string();
    let mut init = hsmd(&["cluster", "init", "--from-backup", utf8(file), "--nodes", nodes]);
    run(init.args(["--net", &net, "--port", &port, "--dir", utf8(&dir)]), "").with_code(0);
    let daemon = Process::start(&mut hsmd(&["run", utf8(&dir)]));
    daemon.wait_until_ready();
    (dir, daemon)
}

#[test]
fn a_backup_of_a_running_hsm_has_every_acknowledged_change_and_can_be_cloned() {
    let cluster = Cluster::activated(1);
    let _daemon = cluster.run();
    let file = sibling_path(&cluster, "backup");
    cluster.play(&create("alice")).with_code(0);
    back_up(&cluster, &file);
    cluster.play(&create("bob")).with_code(0);

    let checked = run(&mut hsmd(&["check-backup", utf8(&file)]), "").with_code(0);
    assert!(checked.stdout.contains("3 users, 0 keys"), "{}", checked.stdout);
    let (dir, _clone) = run_clone(&cluster, &file, "2");
    let config = dir.join("cloudhsm_mgmt_util.cfg");
    let login = format!("loginHSM CO admin {CO_PASSWORD}\nlistUsers\n");
    let session = run(&mut console(&[utf8(&config)]), &login).with_code(0).stdout;
    let users = ["1 CO admin", "2 AU app_user", "3 CU alice"].map(str::to_owned).to_vec();
    assert_eq!(listed_users(&session), [users.clone(), users]);
    // The clone's node IDs follow those of the original.
    let members = run(&mut console(&[utf8(&config)]), "getClusterInfo\n").stdout;
    assert!(members.contains("\n1\t\t") && members.contains("\n2\t\t"), "{members}");
}

#[test]
fn a_stopped_hsm_is_backed_up_and_a_corrupt_backup_is_refused() {
    let cluster = Cluster::activated(1);
    let file = sibling_path(&cluster, "backup");
    let key = sibling_path(&cluster, "backup.key");
    back_up(&cluster, &file);
    let again = run(&mut hsmd(&["backup", utf8(&cluster.path("hsm0")), "--out", utf8(&file)]), "");
    assert!(again.with_code(1).stderr.contains(utf8(&file)), "it is not overwritten");
    // A failed backup does not create a new key file either.
    let aside = sibling_path(&cluster, "aside");
    fs::rename(&key, &aside).unwrap();
    run(&mut hsmd(&["backup", utf8(&cluster.path("hsm0")), "--out", utf8(&file)]), "").with_code(1);
    assert!(!key.exists());
    fs::rename(&aside, &key).unwrap();
    let assert_refused = || {
        let checked = run(&mut hsmd(&["check-backup", utf8(&file)]), "").with_code(1).stderr;
        assert!(checked.contains(utf8(&file)), "{checked}");
        let dir = sibling_path(&cluster, "clone");
        let mut init = hsmd(&["cluster", "init", "--from-backup", utf8(&file), "--dir", utf8(&dir)]);
        run(&mut init, "").with_code(1);
        assert!(!dir.exists());
    };
    let whole = fs::read(&file).unwrap();
    let right_key = fs::read(&key).unwrap();
    assert!(!whole.windows(5).any(|part| part == b"admin"), "it is encrypted");
    for at in [0, 7, 8, 25, whole.len() / 2, whole.len() - 1] {
        let mut corrupt = whole.clone();
        corrupt[at] ^= 1;
        fs::write(&file, corrupt).unwrap();
        assert_refused();
    }
    fs::write(&file, &whole[..whole.len() - 1]).unwrap();
    assert_refused();
    fs::write(&file, &whole).unwrap();
    fs::write(&key, right_key.iter().rev().copied().collect::<Vec<u8>>()).unwrap();
    assert_refused();
    fs::write(&key, right_key).unwrap();
    run(&mut hsmd(&["check-backup", utf8(&file)]), "").with_code(0);
}

#[test]
fn concurrent_backups_to_one_file_leave_a_valid_one() {
    let cluster = Cluster::activated(1);
    let _daemon = cluster.run();
    let hsm = cluster.path("hsm0");
    for round in 0..10 {
        let file = sibling_path(&cluster, &format!("backup{round}"));
        let back_up = || Process::start(&mut hsmd(&["backup", utf8(&hsm), "--out", utf8(&file)]));
        let both = [back_up(), back_up(), back_up()];
        for one in both {
            let output = one.end();
            assert!(output.code == Some(0) || output.stderr.contains("already exists"), "{}", output.stderr);
        }
        run(&mut hsmd(&["check-backup", utf8(&file)]), "").with_code(0);
    }
}

#[test]
fn a_stalled_backup_client_blocks_neither_other_clients_nor_shutdown() {
    let cluster = Cluster::activated(1);
    let daemon = cluster.run();
    let stuck = UnixStream::connect(cluster.path("hsm0/control.sock")).unwrap();
    let another = UnixStream::connect(cluster.path("hsm0/control.sock")).unwrap();
    cluster.play("listUsers\n").with_code(0);
    drop(another);
    daemon.signal("-TERM");
    daemon.end().with_code(0);
    drop(stuck);
}

#[test]
fn a_clone_keeps_the_settings_and_starts_at_the_given_node_id() {
    let cluster = Cluster::activated(1);
    let settings = cluster.path("hsm0/hsmd.json");
    let file = sibling_path(&cluster, "backup");
    let read = |path: &Path| fs::read_to_string(path).unwrap();
    let changed = read(&settings)
        .replace("\"client_ca\": null", "\"client_ca\": \"customerCA.crt\"")
        .replace("\"max_connections\": 900", "\"max_connections\": 17");
    fs::write(&settings, changed).unwrap();
    back_up(&cluster, &file);
    let dir = sibling_path(&cluster, "second");
    let init = ["cluster", "init", "--from-backup", utf8(&file), "--first-node", "0", "--dir", utf8(&dir)];
    let taken = run(&mut hsmd(&init), "").with_code(1).stderr;
    assert!(
        taken.contains("node 0 belongs to the original cluster; choose a first node of 1 or higher"),
        "{taken}"
    );
    let init = ["cluster", "init", "--from-backup", utf8(&file), "--first-node", "7", "--dir", utf8(&dir)];
    run(&mut hsmd(&init), "").with_code(0);
    let created: serde_json::Value = serde_json::from_str(&read(&dir.join("hsm0/hsmd.json"))).unwrap();
    assert_eq!(created["client_ca"], "customerCA.crt");
    assert_eq!(created["max_connections"], 17);
    assert_eq!(created["members"][0]["node_id"], 7);
    assert_ne!(
        created["listen"],
        serde_json::from_str::<serde_json::Value>(&read(&settings)).unwrap()["listen"]
    );
}

#[test]
fn clones_and_new_members_get_a_client_ca_from_another_directory() {
    for name in ["certs/ca.crt", "../ca.crt", "../certs/ca.crt", "../customerCA.crt", "./customerCA.crt"] {
        let cluster = Cluster::activated(1);
        let original = cluster.path("");
        let ca = fs::read(original.join("hsm0/customerCA.crt")).unwrap();
        let ca_file = original.join("hsm0").join(name);
        fs::create_dir_all(ca_file.parent().unwrap()).unwrap();
        fs::write(&ca_file, &ca).unwrap();
        cluster.set(0, |settings| settings["client_ca"] = name.into());
        let file = sibling_path(&cluster, "backup");
        back_up(&cluster, &file);

        let clone = sibling_path(&cluster, "clone");
        let init = ["cluster", "init", "--from-backup", utf8(&file), "--nodes", "2", "--dir", utf8(&clone)];
        run(&mut hsmd(&init), "").with_code(0);
        run(&mut hsmd(&["cluster", "add-member", "--dir", utf8(&original)]), "").with_code(0);
        for hsm in [clone.join("hsm0"), clone.join("hsm1"), original.join("hsm1")] {
            assert_eq!(fs::read(hsm.join(name)).unwrap(), ca, "{name}");
        }
    }
}

#[test]
fn two_regions_in_one_configuration_are_synchronised_as_the_guide_says() {
    needs!("jq");
    let cluster = Cluster::activated(1);
    let _daemon = cluster.run();
    let file = sibling_path(&cluster, "backup");
    back_up(&cluster, &file);
    let (dir, _clone) = run_clone(&cluster, &file, "1");
    cluster.play(&create("late")).with_code(0);
    let both = clean_command("jq")
        .args(["-s", ".[0].servers += .[1].servers | .[0]"])
        .args([cluster.config(), dir.join("cloudhsm_mgmt_util.cfg")])
        .output()
        .unwrap();
    let config = sibling_path(&cluster, "userSync.cfg");
    fs::write(&config, both.stdout).unwrap();
    let session =
        format!("loginHSM CO admin {CO_PASSWORD}\nserver 0\nsyncUser 3 1\nsyncUser 3 1\nexit\nlistUsers\n");
    let session = run(&mut console(&[utf8(&config)]), &session).with_code(0).stdout;
    let copied = "ExtractMaskedObject: 0x0 !\nInsertMaskedObject: 0x0 !\nsyncUser success\n";
    assert!(session.contains(copied), "{session}");
    assert!(session.contains("and identical"), "{session}");
    let users = listed_users(&session);
    assert_eq!(users[0], users[1]);
    assert_eq!(users[0][2], "3 CU late");
}
