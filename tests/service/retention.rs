//! Under random operations, restarts and steps of the clock, no backup goes without 7 days pending.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use serde_json::{Value, json};
use service::account::operation::Operation;
use testutils::random::SeededRandom;

use crate::account::{EAST, Fixture};

const WEST: &str = "us-west-2";

/// The model counts whole hours, so that the test's own duration decides nothing.
const DAY: u64 = 24;

#[tokio::test(flavor = "multi_thread")]
async fn the_backups_of_a_live_cluster_follow_the_model() {
    assert_histories(0..4, None).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_backups_of_a_cluster_that_is_deleted_follow_the_model() {
    assert_histories(4..8, Some(25)).await;
}

async fn assert_histories(seeds: Range<u64>, deletion_step: Option<usize>) {
    for seed in seeds {
        let mut random = SeededRandom::new(seed, "retention");
        let mut model = Model::new().await;

        for step in 0..60 {
            if deletion_step == Some(step) {
                model.fixture.call(Operation::DeleteCluster, json!({"ClusterId": model.cluster})).await;
                model.retention = None;
            } else {
                model.step(&mut random).await;
            }
            model.assert_listed(&format!("seed {seed}, step {step}")).await;
        }
        model.fixture.account.unwrap().close().await;
    }
}

/// An account with one cluster, and what it should list. The cluster has no HSM between steps, and so no daily backups.
struct Model {
    fixture: Fixture,
    cluster: String,
    /// `None` once the cluster is deleted.
    retention: Option<u64>,
    now: u64,
    /// The oldest comes first.
    backups: Vec<Backup>,
}

struct Backup {
    id: String,
    region: &'static str,
    created: u64,
    never_expires: bool,
    pending_since: Option<u64>,
}

#[derive(Clone, Copy)]
enum Step {
    PassTime,
    AddAndDeleteHsm,
    SetRetention,
    ChangeBackup,
}

impl Model {
    async fn new() -> Self {
        let fixture = Fixture::open().await;
        let cluster = fixture.active_cluster().await;
        let mut model = Self { fixture, cluster, retention: Some(90 * DAY), now: 0, backups: Vec::new() };
        model.delete_hsm().await;
        model
    }

    async fn step(&mut self, random: &mut SeededRandom) {
        let steps = [
            (3, Step::PassTime),
            (2, Step::AddAndDeleteHsm),
            (1, Step::SetRetention),
            (4, Step::ChangeBackup),
        ];
        match (random.weighted(&steps), self.retention) {
            (Step::PassTime, _) => {
                self.pass_time([1, 2, 7, 8, 91, 400][random.below(6)] * DAY - 1, random).await;
            }
            (Step::AddAndDeleteHsm, Some(_)) => {
                self.fixture.new_hsm(&self.cluster, "us-east-1a").await;
                self.delete_hsm().await;
            }
            (Step::SetRetention, Some(_)) => {
                let days = [7, 90, 379][random.below(3)];
                let policy = json!({"Type": "DAYS", "Value": days.to_string()});
                let input = json!({"ClusterId": self.cluster, "BackupRetentionPolicy": policy});
                self.fixture.call(Operation::ModifyCluster, input).await;
                self.retention = Some(days * DAY);
            }
            _ if self.backups.is_empty() => {}
            _ => self.change_backup(random).await,
        }
    }

    /// The service is running meanwhile, or stopped.
    async fn pass_time(&mut self, hours: u64, random: &mut SeededRandom) {
        // A start stores what has expired so far, as maintenance would within a second.
        self.fixture.reopen().await;
        let is_stopped = random.below(2) == 0;
        if is_stopped {
            self.fixture.account.take().unwrap().close().await;
        }

        self.fixture.clock.advance(Duration::from_hours(hours));
        self.now += hours;
        if is_stopped {
            self.fixture.reopen().await;
        }
    }

    async fn delete_hsm(&mut self) {
        let hsm = self.fixture.cluster(&self.cluster).await["Hsms"][0]["HsmId"].clone();
        self.fixture.call(Operation::DeleteHsm, json!({"ClusterId": self.cluster, "HsmId": hsm})).await;
        self.note_new_backups(EAST).await;
    }

    async fn change_backup(&mut self, random: &mut SeededRandom) {
        let index = random.below(self.backups.len());
        let backup = &mut self.backups[index];
        let mut input = json!({"BackupId": backup.id});

        let wanted = random.weighted(&[
            (1, Operation::ModifyBackupAttributes),
            (2, Operation::CopyBackupToRegion),
            (1, Operation::DeleteBackup),
        ]);
        let operation = match (backup.pending_since.take(), wanted) {
            (Some(_), _) => Operation::RestoreBackup,
            (None, Operation::ModifyBackupAttributes) => {
                backup.never_expires = !backup.never_expires;
                input["NeverExpires"] = backup.never_expires.into();
                Operation::ModifyBackupAttributes
            }
            (None, Operation::CopyBackupToRegion) if backup.region == EAST => {
                input["DestinationRegion"] = WEST.into();
                Operation::CopyBackupToRegion
            }
            (None, _) => {
                backup.pending_since = Some(self.now);
                Operation::DeleteBackup
            }
        };

        self.fixture.try_call(backup.region, operation, input).await.unwrap();
        self.note_new_backups(WEST).await;
    }

    async fn note_new_backups(&mut self, region: &'static str) {
        for (id, _) in self.list(region).await {
            if self.backups.iter().all(|known| known.id != id) {
                self.backups.push(Backup {
                    id,
                    region,
                    created: self.now,
                    never_expires: false,
                    pending_since: None,
                });
            }
        }
    }

    /// Applies the rule to the model, and compares that with the account's list and files.
    async fn assert_listed(&mut self, context: &str) {
        let now = self.now;
        self.backups.retain(|backup| backup.pending_since.is_none_or(|since| now < since + 7 * DAY));
        let own =
            self.backups.iter_mut().filter(|backup| backup.region == EAST && backup.pending_since.is_none());
        for backup in own.rev().skip(1).filter(|backup| !backup.never_expires) {
            backup.pending_since =
                self.retention.is_some_and(|hours| now >= backup.created + hours).then_some(now);
        }

        let state = |backup: &Backup| {
            json!(if backup.pending_since.is_some() { "PENDING_DELETION" } else { "READY" })
        };
        let expected: BTreeMap<_, _> =
            self.backups.iter().map(|backup| (backup.id.clone(), state(backup))).collect();
        let listed = BTreeMap::from_iter([self.list(EAST).await, self.list(WEST).await].concat());
        assert_eq!(listed, expected, "{context}");

        for id in expected.keys() {
            assert!(
                self.fixture.dir.path().join(format!("account/backups/{id}.backup")).exists(),
                "{context}"
            );
        }
    }

    /// Returns the ID and the state of each backup, oldest first.
    async fn list(&self, region: &str) -> Vec<(String, Value)> {
        let listed =
            self.fixture.try_call(region, Operation::DescribeBackups, json!({"SortAscending": true})).await;
        let entry =
            |backup: &Value| (backup["BackupId"].as_str().unwrap().to_owned(), backup["BackupState"].clone());
        listed.unwrap()["Backups"].as_array().unwrap().iter().map(entry).collect()
    }
}
