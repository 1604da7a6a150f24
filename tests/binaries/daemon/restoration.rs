//! A backup that `hsmd` accepts can be restored, and its restoration writes only into the new cluster.

use std::fs;

use hsmd::provisioning::backup::Backup;
use hsmd::storage::directory::read_settings;
use testutils::cluster::Cluster;
use testutils::process::{Exited, Process, hsmd, run, utf8};

use crate::consistency::replication::{singlecmd, start_two_hsms};

const BACK_UP: &str = "backup cluster/hsm0 --out backup";
const RESTORE: &str = "cluster init --from-backup backup --nodes 2 --dir far/clone";

/// Runs `hsmd` in the parent of the cluster's directory, whose name is `cluster`.
fn beside(cluster: &Cluster, line: &str) -> Exited {
    run(hsmd(&[]).args(line.split(' ')).current_dir(cluster.path("..")), "")
}

/// Sets the first HSM's `client_ca`, backs the HSM up, and returns the CA. A clone has no equal file of its own.
fn back_up_with_client_ca(cluster: &Cluster, setting: &str) -> Vec<u8> {
    let ca = fs::read(cluster.path("hsm0/manufacturerRoot.crt")).unwrap();
    let file = cluster.path("hsm0").join(setting);
    fs::create_dir_all(file.parent().unwrap()).unwrap();
    fs::write(file, &ca).unwrap();
    cluster.set(0, |settings| settings["client_ca"] = setting.into());
    beside(cluster, BACK_UP).with_code(0);
    ca
}

/// Checks that an HSM has this `client_ca`, and that the setting leads to the CA.
#[track_caller]
fn assert_client_ca(cluster: &Cluster, hsm: &str, setting: &str, ca: &[u8]) {
    let directory = cluster.path(hsm);
    assert_eq!(read_settings(&directory).unwrap().client_ca, Some(setting.into()));
    assert_eq!(fs::read(directory.join(setting)).unwrap(), ca);
}

#[test]
fn a_client_ca_whose_path_cannot_be_kept_moves_into_the_hsm() {
    for setting in [
        "../../ca.crt",
        "../../certs/ca.crt",
        "../hsm1/ca.crt",
        "../hsm2/ca.crt",
        "../hsm-wffhqemmhsy/ca.crt",
        "../customerCA.crt",
        "manufacturerRoot.crt",
    ] {
        let cluster = Cluster::new(1);
        let ca = back_up_with_client_ca(&cluster, setting);

        let log = beside(&cluster, RESTORE).with_code(0).stderr;

        assert_eq!(fs::read_dir(cluster.path("../far")).unwrap().count(), 1, "{setting}");
        assert!(!cluster.path("../far/clone/hsm2").exists());
        assert_client_ca(&cluster, "../far/clone/hsm0", "clientCA.crt", &ca);
        assert!(log.contains("far/clone/hsm0: client_ca is now clientCA.crt"), "{setting}: {log}");
        Cluster::clone_of(&cluster.path("../backup"), 2).run();
    }
}

#[test]
fn a_client_ca_keeps_an_absolute_path_or_the_path_of_an_equal_file() {
    let elsewhere = tempfile::tempdir().unwrap();
    for setting in ["../../ca.crt", "../hsm0/ca.crt", utf8(&elsewhere.path().join("ca.crt"))] {
        let cluster = Cluster::new(1);
        let ca = back_up_with_client_ca(&cluster, setting);

        beside(&cluster, "cluster init --from-backup backup --dir clone").with_code(0);
        beside(&cluster, "cluster add-member --dir cluster").with_code(0);

        for hsm in ["../clone/hsm0", "../clone/hsm1", "hsm1"] {
            assert_client_ca(&cluster, hsm, setting, &ca);
        }
    }
}

#[test]
fn a_new_member_gets_a_client_ca_that_has_the_name_of_its_own_file() {
    let cluster = Cluster::new(1);
    let ca = back_up_with_client_ca(&cluster, "manufacturerRoot.crt");

    let log = beside(&cluster, "cluster add-member --dir cluster").with_code(0).stderr;

    assert!(log.contains("cluster/hsm1: client_ca is now clientCA.crt"), "{log}");
    assert_client_ca(&cluster, "hsm1", "clientCA.crt", &ca);
}

#[test]
fn a_backup_with_any_other_file_is_refused() {
    let elsewhere = tempfile::tempdir().unwrap();
    let absolute = elsewhere.path().join("file");
    for name in [utf8(&absolute), "../../file", "cluster.name"] {
        let cluster = Cluster::new(1);
        let mut backup = Backup::of(&cluster.path("hsm0")).unwrap();
        backup.settings.client_ca = Some(absolute.clone());
        backup.files.insert(name.to_owned(), b"text".to_vec().into());
        backup.write(&cluster.path("../backup"), &cluster.path("../backup.key")).unwrap();

        beside(&cluster, "check-backup backup").with_code(1);
        beside(&cluster, RESTORE).with_code(1);

        assert!(!absolute.exists() && !cluster.path("../far").exists(), "{name}");
    }
}

/// Checks that the first HSM's backup is written, and that no command takes it for a good one.
#[track_caller]
fn assert_unrestorable(cluster: &Cluster, reason: &str) {
    let log = beside(cluster, BACK_UP).with_code(1).stderr;
    assert!(log.contains("cannot be restored") && log.contains(reason), "{log}");
    beside(cluster, "check-backup backup").with_code(1);
    beside(cluster, RESTORE).with_code(1);
    fs::remove_file(cluster.path("../backup")).unwrap();
}

#[test]
fn a_store_with_keys_under_two_master_keys_opens_and_is_reported() {
    const REASON: &str = "master.key does not decrypt";
    let (cluster, first, second) = start_two_hsms();
    singlecmd(&cluster, "genSymKey -t 31 -s 32 -l key").with_code(0);
    first.kill();
    second.kill();
    let open =
        |node| hsmd::storage::store::Store::open(&cluster.path(&format!("hsm{node}/hsm.redb"))).unwrap();
    let key = hsm::Key::clone(open(1).1.token_keys().next().unwrap().1);
    let created = hsm::Event::KeyCreated { handle: protocol::key::KeyHandle(7), key, session: None };
    open(0).0.commit(&[&[created]]).unwrap();
    assert_unrestorable(&cluster, REASON);

    let daemon = cluster.run_hsm(0);
    assert_eq!(daemon.log().matches(REASON).count(), 1, "{}", daemon.log());
    assert_unrestorable(&cluster, REASON);
}

#[test]
fn a_backup_with_an_empty_key_file_is_reported() {
    for name in ["cluster.key", "master.key", "family.key"] {
        let cluster = Cluster::new(1);
        fs::write(cluster.path("hsm0").join(name), "").unwrap();
        assert_unrestorable(&cluster, name);
    }
}

#[test]
fn a_backup_with_an_invalid_certificate_is_reported_and_can_be_repaired() {
    const GARBLED: &str = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
    for (name, content) in [("cluster.crt", ""), ("customerCA.crt", ""), ("cluster.crt", GARBLED)] {
        let cluster = Cluster::new(1);
        let file = cluster.path("hsm0").join(name);
        let valid = fs::read(&file).unwrap();
        fs::write(file, content).unwrap();

        for line in [BACK_UP, "check-backup backup"] {
            let log = beside(&cluster, line).with_code(1).stderr;
            assert!(log.contains(&format!("{name} is not a valid certificate")), "{log}");
            assert!(log.contains("this backup needs a repair"), "{log}");
        }

        let restored = Cluster::clone_of(&cluster.path("../backup"), 1);
        fs::write(restored.path("hsm0").join(name), valid).unwrap();
        restored.run();
    }
}

#[test]
fn input_that_is_no_backup_is_refused_before_its_end() {
    let mut check = Process::start(&mut hsmd(&["check-backup", "/dev/stdin"]));

    check.send("the beginning of a large file");

    assert_eq!(check.wait().with_code(1).stderr, "hsmd: /dev/stdin: not a backup of this program\n");
}
