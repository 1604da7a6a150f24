//! The account's persistent state. Field and variant names are part of the format of `account.json`.
//!
//! A cluster that is created from another cluster's backup is a *clone*. An original cluster and all clones that
//! descend from it form a *family*, which is identified by the ID of the original. All times and durations are in
//! microseconds, unless their name says otherwise.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;

use serde::{Deserialize, Serialize};

use crate::model::cluster::{ClusterMode, NetworkType};
use crate::model::names::{
    AvailabilityZone, BackupId, ClusterId, EniId, HsmId, HsmType, Region, ResourcePolicy, SubnetId, TagKey,
    TagValue,
};

/// All of an account's state except the HSMs' directories and the backup files. Times are microseconds since 1970.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct State {
    pub(super) version: u32,
    /// The IDs that were issued. If the state has an ID here but no longer lists its resource, the cleanup erases that
    /// resource's files. So an ID is taken out once those files are erased, or if they only went missing.
    pub(super) used: BTreeSet<String>,
    pub(super) clusters: BTreeMap<ClusterId, Cluster>,
    pub(super) backups: BTreeMap<BackupId, Backup>,
    /// The next node ID of each family. A node ID is an HSM's number, and key handles are derived from it. Two HSMs of
    /// a family with the same node ID would give the same handle to different keys.
    pub(super) nodes: BTreeMap<ClusterId, u32>,
}

/// A backup whose record has not been committed yet.
pub(super) type NewBackup = (BackupId, Backup);

impl State {
    /// Records a new backup, if there is one.
    pub(super) fn add_backup(&mut self, backup: Option<NewBackup>) {
        if let Some((id, record)) = backup {
            self.used.insert(id.to_string());
            self.backups.insert(id, record);
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Cluster {
    pub(super) region: Region,
    pub(super) created: u64,
    pub(super) phase: Phase,
    /// The last state transition, and when it began.
    pub(super) step: (Step, u64),
    /// How long the cluster's backups are kept.
    pub(super) retention_days: u16,
    pub(super) hsm_type: HsmType,
    /// The previous HSM type, while a type change can still be rolled back.
    pub(super) rollback: Option<Rollback>,
    pub(super) mode: ClusterMode,
    /// The HSM type and mode whose restrictions the HSMs enforce, such as the ban on 3DES encryption in FIPS mode.
    ///
    /// This is `None` for a cluster that was stored without this field. It is also `None` for a cluster that was
    /// created as hsm1.medium, so that scripts that were written before AWS's restrictions still work there.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) enforced: Option<protocol::ClusterType>,
    pub(super) network_type: NetworkType,
    pub(super) security_group: String,
    pub(super) subnets: BTreeMap<AvailabilityZone, SubnetId>,
    /// The backup from which the cluster was created.
    pub(super) source: Option<BackupId>,
    /// The cluster certificate that the customer's CA signed, in PEM.
    pub(super) certificate: Option<String>,
    pub(super) tags: Tags,
    /// The ID of the family's original cluster, which is this cluster's own ID unless it is a clone.
    pub(super) family: ClusterId,
    /// The second octet of the HSMs' addresses.
    pub(super) net: u8,
    pub(super) hsms: BTreeMap<HsmId, Hsm>,
}

pub(super) type Tags = BTreeMap<TagKey, TagValue>;

/// A cluster's lifecycle state, apart from transitions in progress.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Phase {
    Uninitialized,
    Initialized,
    Active,
    Deleted,
}

/// A state transition, during which the API reports an `_IN_PROGRESS` state. At AWS, a transition takes minutes. Here,
/// it lasts as long as the option `--pace` says.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Step {
    Create,
    Initialize,
    Modify,
    RollBack,
    Delete,
}

/// The HSM type to which a cluster can return after a type change, and until when.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Rollback {
    pub(super) hsm_type: HsmType,
    pub(super) until: u64,
}

/// The record of an HSM. Its users and keys are in the HSM's own directory.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Hsm {
    pub(super) zone: AvailabilityZone,
    pub(super) subnet: SubnetId,
    pub(super) interface: EniId,
    pub(super) address: Ipv4Addr,
    pub(super) node_id: u32,
    pub(super) created: u64,
    /// When the HSM was deleted. The record stays for the `--pace` period, in the state `DELETE_IN_PROGRESS`.
    pub(super) deleted: Option<u64>,
}

/// The record of a backup. Its contents are in a file of their own.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Backup {
    pub(super) region: Region,
    pub(super) cluster: ClusterId,
    pub(super) family: ClusterId,
    pub(super) created: u64,
    pub(super) copy: Option<CopyOrigin>,
    pub(super) never_expires: bool,
    /// When the backup will be erased, if it is pending deletion.
    pub(super) gone_at: Option<u64>,
    pub(super) tags: Tags,
    pub(super) hsm_type: HsmType,
    pub(super) mode: ClusterMode,
    pub(super) policy: Option<ResourcePolicy>,
}

/// The origin of a backup that was copied from another region.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct CopyOrigin {
    /// When the copy was made.
    pub(super) at: u64,
    pub(super) region: Region,
    pub(super) backup: BackupId,
}

/// The format version of `account.json`.
pub(super) const VERSION: u32 = 1;

/// How long a deleted cluster is still listed, for clients that poll until they see DELETED.
const DELETED_VISIBLE_FOR: u64 = 5 * 60 * 1_000_000;

pub(super) const DAY: u64 = 24 * 60 * 60 * 1_000_000;

/// How long a cluster's backups are kept by default.
pub(super) const RETENTION_DAYS: u16 = 90;

/// How long a deleted or expired backup can still be restored.
pub(super) const RESTORE_PERIOD: u64 = 7 * DAY;

impl Default for State {
    fn default() -> Self {
        Self {
            version: VERSION,
            used: BTreeSet::default(),
            clusters: BTreeMap::default(),
            backups: BTreeMap::default(),
            nodes: BTreeMap::default(),
        }
    }
}

impl State {
    /// Returns the state at a given time, without the resources that are gone by then. `pace` is how long an
    /// `_IN_PROGRESS` state lasts.
    ///
    /// A backup that has outlived its retention period becomes pending deletion. Its [`RESTORE_PERIOD`] begins at
    /// `now`, and not when it expired, so that it can be restored even if the service did not run for a long time.
    pub(super) fn at(&self, now: u64, pace: u64) -> Self {
        let mut state = self.clone();
        for cluster in state.clusters.values_mut() {
            cluster.hsms.retain(|_, hsm| hsm.deleted.is_none_or(|since| now <= since.saturating_add(pace)));
            cluster.rollback.take_if(|rollback| rollback.until <= now);
        }
        let is_still_listed =
            |deleted_at: u64| now <= deleted_at.saturating_add(pace).saturating_add(DELETED_VISIBLE_FOR);
        state
            .clusters
            .retain(|_, cluster| cluster.phase != Phase::Deleted || is_still_listed(cluster.step_began()));

        state.backups.retain(|_, backup| backup.gone_at.is_none_or(|at| now < at));
        for (id, backup) in &mut state.backups {
            if backup.gone_at.is_none() && self.is_expired(id, backup, now) {
                backup.gone_at = Some(now.saturating_add(RESTORE_PERIOD));
            }
        }
        state
    }

    /// Returns whether a backup has outlived its cluster's retention period. These never expire: the backups of a
    /// deleted cluster, copies from another region, backups with `never_expires`, and a cluster's newest backup.
    fn is_expired(&self, id: &BackupId, backup: &Backup, now: u64) -> bool {
        let live = self.clusters.get(&backup.cluster).filter(|cluster| cluster.phase != Phase::Deleted);
        let Some(cluster) = live else { return false };
        if backup.never_expires || backup.copy.is_some() {
            return false;
        }

        let retention = u64::from(cluster.retention_days).saturating_mul(DAY);
        now > backup.created.saturating_add(retention)
            && self.last_backup(&backup.cluster).is_some_and(|(last, _)| last != id)
    }

    /// Returns whether a backup exists, and is pending deletion.
    pub(super) fn is_pending_deletion(&self, id: &BackupId) -> bool {
        self.backups.get(id).is_some_and(|backup| backup.gone_at.is_some())
    }

    /// Returns a cluster's newest backup, ignoring copies and those pending deletion.
    pub(super) fn last_backup(&self, cluster: &ClusterId) -> Option<(&BackupId, &Backup)> {
        let is_candidate = |(_, backup): &(&BackupId, &Backup)| {
            backup.cluster == *cluster && backup.copy.is_none() && backup.gone_at.is_none()
        };
        self.backups.iter().filter(is_candidate).max_by_key(|(_, backup)| backup.created)
    }
}

impl Cluster {
    /// Returns when the cluster's last state transition began.
    pub(super) const fn step_began(&self) -> u64 {
        let (_, began) = self.step;
        began
    }

    /// Returns the cluster's HSMs in creation order.
    pub(super) fn hsms_in_creation_order(&self) -> Vec<(&HsmId, &Hsm)> {
        let mut hsms: Vec<_> = self.hsms.iter().collect();
        hsms.sort_by_key(|(_, hsm)| (hsm.created, hsm.node_id));
        hsms
    }
}

impl Backup {
    /// Returns when the backup was taken or, for a copy, when it was copied.
    pub(super) fn stored_at(&self) -> u64 {
        self.copy.as_ref().map_or(self.created, |copy| copy.at)
    }
}
