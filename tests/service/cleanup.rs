//! The service erases only the files that it has a record of making, and sets unknown resources aside.

use std::fs;
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt;
use std::time::Duration;

use serde_json::json;
use service::account::operation::Operation;
use testutils::process::{hsmd, run, wait_until};

use crate::account::Fixture;
use crate::program::stop;

/// A closed account whose cluster has got a second HSM, and with it a backup.
struct Grown {
    fixture: Fixture,
    cluster: String,
    hsm: String,
    backup: String,
    /// `account.json` from before the second HSM.
    older_state: Vec<u8>,
}

impl Grown {
    async fn new() -> Self {
        let mut fixture = Fixture::open().await;
        let cluster = fixture.active_cluster().await;
        let older_state = fs::read(fixture.path("account.json")).unwrap();
        let hsm = fixture.new_hsm(&cluster, "us-east-1b").await["HsmId"].as_str().unwrap().to_owned();
        let backups = fixture.call(Operation::DescribeBackups, json!({})).await;
        let backup = backups["Backups"][0]["BackupId"].as_str().unwrap().to_owned();
        fixture.close().await;
        Self { fixture, cluster, hsm, backup, older_state }
    }
}

fn plant(fixture: &Fixture, name: &str) {
    let path = fixture.path(name);
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(path, name).unwrap();
}

fn assert_planted(fixture: &Fixture, name: &str) {
    assert_eq!(fs::read_to_string(fixture.path(name)).ok().as_deref(), Some(name));
}

fn entry_count(fixture: &Fixture, directory: &str) -> usize {
    fs::read_dir(fixture.path(directory)).unwrap().count()
}

#[tokio::test(flavor = "multi_thread")]
async fn deleted_resources_and_temporary_files_are_erased_but_a_users_files_stay() {
    let Grown { fixture, cluster, hsm, backup, .. } = Grown::new().await;
    // This is the state after a kill between the commit of the deletions and their cleanup.
    fixture.edit_state(|state| {
        state["clusters"][&cluster]["hsms"].as_object_mut().unwrap().remove(&hsm);
        state["backups"] = json!({});
        state["used"]
            .as_array_mut()
            .unwrap()
            .extend([json!("cluster-deletedaaaa"), json!("cluster-deletedbbbb")]);
    });
    let kept = [
        "clusters/prod/hsm0/hsm.redb",
        "clusters/cluster-deletedaaaa/notes",
        "backups/before-upgrade.backup",
        "backups/.tmp-notes",
        &format!("backups/{backup}.backup.copy"),
        &format!("clusters/{cluster}/{hsm}.copy/hsm.redb"),
        &format!("clusters/{cluster}/before-type-change.backup.copy"),
    ];
    let erased = [
        "clusters/cluster-deletedaaaa/seed.backup",
        "clusters/cluster-deletedbbbb/seed.backup.key",
        "backups/.tmpA7bX0q",
        &format!("backups/{backup}.backup"),
        &format!("backups/{backup}.backup.key"),
        &format!("clusters/{cluster}/{hsm}/hsm.redb"),
        &format!("clusters/{cluster}/.hsmd-init-A7bX0q/master.key"),
        &format!("clusters/{cluster}/before-type-change.backup"),
        &format!("clusters/{cluster}/before-type-change.backup.key"),
    ];
    for name in kept.iter().chain(&erased) {
        plant(&fixture, name);
    }

    stop(fixture.start_service());

    for name in kept {
        assert_planted(&fixture, name);
    }
    for name in erased.into_iter().chain(["clusters/cluster-deletedbbbb", "unlisted"]) {
        assert!(!fixture.path(name).exists(), "{name}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_account_survives_an_older_state_file_and_a_lost_one() {
    let Grown { mut fixture, cluster, hsm, backup, older_state } = Grown::new().await;
    let file = fixture.path("account.json");
    let newer_state = fs::read(&file).unwrap();

    fs::write(&file, older_state).unwrap();
    let log = stop(fixture.start_service());
    assert_eq!([log.matches(&hsm).count(), log.matches(&backup).count()], [1, 1], "{log}");
    assert_eq!(fs::metadata(fixture.path("unlisted")).unwrap().permissions().mode() & 0o777, 0o700);

    fs::remove_file(&file).unwrap();
    let log = stop(fixture.start_service());
    assert_eq!(log.matches(&cluster).count(), 1, "{log}");
    assert_eq!(entry_count(&fixture, "clusters"), 0);

    fs::write(&file, newer_state).unwrap();
    stop(fixture.start_service());
    assert_eq!(entry_count(&fixture, "unlisted"), 0);
    fixture.reopen().await;
    assert_eq!(fixture.account.as_ref().unwrap().hsms(), (2, 0));
    let clone = json!({"HsmType": "hsm1.medium", "SubnetIds": ["subnet-0e358c43"], "SourceBackupId": backup});
    fixture.call(Operation::CreateCluster, clone).await;
    fixture.close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn what_was_absent_at_one_start_is_restored_as_the_manual_says() {
    let Grown { fixture, cluster, hsm, backup, .. } = Grown::new().await;
    let absent =
        [(format!("clusters/{cluster}/{hsm}"), "../hsm"), (format!("backups/{backup}.backup"), "../backup")];
    for (place, away) in &absent {
        fs::rename(fixture.path(place), fixture.path(away)).unwrap();
    }
    stop(fixture.start_service());
    for (place, away) in &absent {
        fs::rename(fixture.path(away), fixture.path(place)).unwrap();
    }
    stop(fixture.start_service());

    for line in [
        &format!("backup account/unlisted/{hsm} --out saved"),
        "cluster init --dir first --from-backup saved",
        &format!("cluster init --dir second --from-backup account/unlisted/{backup}.backup"),
    ] {
        run(hsmd(&[]).args(line.split(' ')).current_dir(fixture.dir.path()), "").with_code(0);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_copy_that_returns_after_its_resource_was_erased_is_set_aside() {
    let Grown { fixture, cluster, hsm, backup, .. } = Grown::new().await;
    fixture.edit_state(|state| {
        state["backups"][&backup]["gone_at"] = json!(1);
        state["clusters"][&cluster]["hsms"][&hsm]["deleted"] = json!(1);
        state["used"].as_array_mut().unwrap().push(json!("cluster-deletedaaaa"));
    });
    let copies = [
        ("backups", format!("{backup}.backup")),
        ("backups", format!("{backup}.backup.key")),
        (&format!("clusters/{cluster}"), format!("{hsm}/hsm.redb")),
        ("clusters", "cluster-deletedaaaa/seed.backup".to_owned()),
    ];
    stop(fixture.start_service());

    for (directory, name) in &copies {
        assert!(!fixture.path(&format!("{directory}/{name}")).exists(), "{name}");
        plant(&fixture, &format!("{directory}/{name}"));
    }
    stop(fixture.start_service());

    for (_, name) in &copies {
        assert!(fixture.path(&format!("unlisted/{name}")).exists(), "{name}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_backup_that_returns_to_the_running_service_after_its_expiry_is_set_aside() {
    let Grown { mut fixture, backup, .. } = Grown::new().await;
    fixture.reopen().await;
    fixture.call(Operation::DeleteBackup, json!({"BackupId": backup})).await;

    fixture.clock.advance(Duration::from_secs(8 * 24 * 60 * 60));
    let is_forgotten = || !fs::read_to_string(fixture.path("account.json")).unwrap().contains(&backup);
    wait_until(is_forgotten);
    plant(&fixture, &format!("backups/{backup}.backup"));

    wait_until(|| fixture.path(&format!("unlisted/{backup}.backup")).exists());
    fixture.close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_resource_whose_name_is_taken_stays_with_one_warning() {
    let mut fixture = Fixture::open().await;
    fixture.close().await;
    let kept = [
        "backups/backup-aaaaaaaaaaa.backup",
        "backups/backup-aaaaaaaaaaa.backup.key",
        "unlisted/backup-aaaaaaaaaaa.backup",
        "backups/backup-ccccccccccc.backup",
        "backups/backup-ccccccccccc.backup.key",
        "unlisted/backup-ccccccccccc.backup.key",
    ];
    for name in kept {
        plant(&fixture, name);
    }

    let service = fixture.start_service();
    for name in kept {
        assert_planted(&fixture, name);
    }
    // The warning for another backup shows that the cleanup has run again.
    plant(&fixture, "backups/backup-bbbbbbbbbbb.backup");
    service.wait_for_log("backup-bbbbbbbbbbb");
    let log = stop(service);
    assert_eq!(log.matches("backup-aaaaaaaaaaa").count(), 1, "{log}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_files_of_a_failed_creation_are_erased() {
    let mut fixture = Fixture::open().await;
    // An HSM cannot start if its published port is taken, and that shows only after its files are written.
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = taken.local_addr().unwrap().port();
    fixture.ports = Some(service::account::Ports::parse(&format!("{port}-{port}")).unwrap());
    fixture.reopen().await;
    let cluster = fixture.new_cluster().await;

    fixture
        .refusal(Operation::CreateHsm, json!({"ClusterId": cluster, "AvailabilityZone": "us-east-1a"}))
        .await;

    assert_eq!(entry_count(&fixture, &format!("clusters/{cluster}")), 0);
    assert!(!fixture.path("unlisted").exists());
    fixture.close().await;
}
