//! An independent model of an account, and of the effect of each call on it.

use std::collections::{BTreeMap, BTreeSet};

pub(crate) type Id = String;
type Tags = BTreeMap<String, String>;

pub(crate) const REGIONS: [&str; 2] = ["us-east-1", "us-west-2"];
pub(crate) const INVALID: &str = "CloudHsmInvalidRequestException";
pub(crate) const NOT_FOUND: &str = "CloudHsmResourceNotFoundException";

/// Everything that clients can see, in all regions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Snapshot {
    pub(crate) clusters: BTreeMap<Id, Cluster>,
    pub(crate) backups: BTreeMap<Id, Backup>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Cluster {
    pub(crate) region: usize,
    pub(crate) state: State,
    pub(crate) source: Option<Id>,
    pub(crate) days: String,
    pub(crate) tags: Tags,
    /// The zone and address of each HSM.
    pub(crate) hsms: BTreeMap<Id, (String, String)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum State {
    Uninitialized,
    Initialized,
    Active,
    Deleted,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Backup {
    pub(crate) region: usize,
    pub(crate) cluster: Id,
    pub(crate) copy_of: Option<Id>,
    pub(crate) is_deleted: bool,
    pub(crate) never_expires: bool,
    pub(crate) tags: Tags,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Call {
    CreateCluster {
        region: usize,
        source: Option<Id>,
    },
    ModifyCluster {
        cluster: Id,
        days: String,
    },
    DeleteCluster {
        cluster: Id,
    },
    /// The certificate is for the CSR of this HSM.
    InitializeCluster {
        cluster: Id,
        hsm: Id,
        certificate: String,
    },
    CreateHsm {
        cluster: Id,
        zone: char,
    },
    DeleteHsm {
        cluster: Id,
        hsm: Id,
    },
    /// Copies to the other region.
    CopyBackup {
        backup: Id,
    },
    DeleteBackup {
        backup: Id,
    },
    RestoreBackup {
        backup: Id,
    },
    KeepBackup {
        backup: Id,
        never_expires: bool,
    },
    Tag {
        resource: Id,
        key: String,
        value: String,
    },
    Untag {
        resource: Id,
        key: String,
    },
}

/// The expected state, including what clients cannot see.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Model {
    pub(crate) state: Snapshot,
    /// Backups of clusters that were ACTIVE.
    active: BTreeSet<Id>,
}

/// The possible results of a call, which differ only in the new IDs, or its exception.
type Outcome = Result<Vec<Model>, &'static str>;

/// A call and its result: success, an exception's name, or `None` if no response arrived.
pub(crate) type Exchange = (Call, Option<Result<(), String>>);

impl Model {
    /// Searches for a serial order of the concurrent calls that leads to the observed state. A call without a response
    /// may or may not have taken effect.
    pub(crate) fn explain(&self, exchanges: &[Exchange], observed: &Snapshot) -> Option<Self> {
        if exchanges.is_empty() {
            return (self.state == *observed).then(|| self.clone());
        }
        (0..exchanges.len()).find_map(|next| {
            let (call, response) = &exchanges[next];
            let rest: Vec<Exchange> = [&exchanges[..next], &exchanges[next + 1..]].concat();
            let done = self.after(call, observed);
            let skipped = response.is_none().then(|| self.clone());
            let possible = match (response, done) {
                (Some(Ok(())) | None, Ok(models)) => models,
                (Some(Err(message)), Err(kind)) if message == kind => vec![self.clone()],
                (Some(_) | None, _) => vec![],
            };
            skipped.into_iter().chain(possible).find_map(|model| model.explain(&rest, observed))
        })
    }

    /// Applies a call, taking new IDs from the observed state.
    pub(crate) fn after(&self, call: &Call, observed: &Snapshot) -> Outcome {
        let mut next = self.clone();
        match call {
            Call::CreateCluster { region, source } => {
                return self.create_cluster(*region, source.as_ref(), observed);
            }
            Call::ModifyCluster { cluster, days } => next.cluster(cluster)?.days.clone_from(days),
            Call::DeleteCluster { cluster } => {
                let cluster = next.cluster(cluster)?;
                reject_if(!cluster.hsms.is_empty())?;
                cluster.state = State::Deleted;
            }
            Call::InitializeCluster { cluster, hsm, .. } => {
                let cluster = next.cluster(cluster)?;
                reject_if(cluster.state != State::Uninitialized || !cluster.hsms.contains_key(hsm))?;
                cluster.state = State::Initialized;
            }
            Call::CreateHsm { cluster, zone } => return self.create_hsm(cluster, *zone, observed),
            Call::DeleteHsm { cluster, hsm } => {
                next.cluster(cluster)?.hsms.remove(hsm).ok_or(NOT_FOUND)?;
                return Ok(next.backed_up(cluster, observed));
            }
            Call::CopyBackup { backup } => return self.copy_backup(backup, observed),
            Call::DeleteBackup { backup } => {
                let backup = next.backup(backup)?;
                reject_if(backup.is_deleted)?;
                backup.is_deleted = true;
            }
            Call::RestoreBackup { backup } => {
                let backup = next.backup(backup)?;
                reject_if(!backup.is_deleted)?;
                backup.is_deleted = false;
            }
            Call::KeepBackup { backup, never_expires } => {
                let backup = next.backup(backup)?;
                reject_if(backup.is_deleted)?;
                backup.never_expires = *never_expires;
            }
            Call::Tag { resource, key, value } => {
                drop(next.tags(resource)?.insert(key.clone(), value.clone()));
            }
            Call::Untag { resource, key } => drop(next.tags(resource)?.remove(key)),
        }
        Ok(vec![next])
    }

    fn create_cluster(&self, region: usize, source: Option<&Id>, observed: &Snapshot) -> Outcome {
        let mut state = State::Uninitialized;
        if let Some(id) = source {
            let backup = self.state.backups.get(id).filter(|backup| backup.region == region);
            reject_if(backup.ok_or(NOT_FOUND)?.is_deleted)?;
            state = if self.active.contains(id) { State::Active } else { State::Initialized };
        }
        let days = "90".to_owned();
        let source = source.cloned();
        let new = Cluster { region, state, source, days, tags: Tags::new(), hsms: BTreeMap::new() };
        let ids = observed.clusters.keys().filter(|id| !self.state.clusters.contains_key(*id));
        Ok(ids
            .map(|id| {
                let mut next = self.clone();
                next.state.clusters.insert(id.clone(), new.clone());
                next
            })
            .collect())
    }

    fn create_hsm(&self, id: &Id, zone: char, observed: &Snapshot) -> Outcome {
        let mut next = self.clone();
        let cluster = next.cluster(id)?.clone();
        reject_if(zone > 'b')?;
        reject_if(cluster.state != State::Active && !cluster.hsms.is_empty())?;
        let zone = format!("{}{zone}", REGIONS[cluster.region]);
        let description = observed.clusters.get(id).map(|cluster| cluster.hsms.clone()).unwrap_or_default();
        let new = description.into_iter().filter(|(hsm, at)| !cluster.hsms.contains_key(hsm) && at.0 == zone);
        let created = new.flat_map(|(hsm, at)| {
            let mut next = self.clone();
            // Adding an HSM backs up the existing ones.
            let before = if cluster.hsms.is_empty() { vec![next] } else { next.backed_up(id, observed) };
            before.into_iter().map(move |mut next| {
                if let Some(cluster) = next.state.clusters.get_mut(id) {
                    cluster.hsms.insert(hsm.clone(), at.clone());
                }
                next
            })
        });
        Ok(created.collect())
    }

    /// Adds the backup that is created when an initialized cluster gains or loses an HSM.
    fn backed_up(&mut self, cluster_id: &Id, observed: &Snapshot) -> Vec<Self> {
        let cluster = &self.state.clusters[cluster_id];
        if cluster.state == State::Uninitialized {
            return vec![self.clone()];
        }
        let is_active = cluster.state == State::Active;
        let tags = cluster.tags.clone();
        let is_deleted = false;
        let never_expires = false;
        let region = cluster.region;
        let cluster = cluster_id.clone();
        self.with_backup(
            &Backup { region, cluster, copy_of: None, is_deleted, never_expires, tags },
            is_active,
            observed,
        )
    }

    fn copy_backup(&self, id: &Id, observed: &Snapshot) -> Outcome {
        let backup = self.state.backups.get(id).ok_or(NOT_FOUND)?.clone();
        reject_if(backup.is_deleted)?;
        let region = 1 - backup.region;
        let copy_of = Some(id.clone());
        let copy = Backup { region, copy_of, is_deleted: false, never_expires: false, ..backup };
        Ok(self.with_backup(&copy, self.active.contains(id), observed))
    }

    fn with_backup(&self, backup: &Backup, is_active: bool, observed: &Snapshot) -> Vec<Self> {
        let matches = |id: &&Id| {
            let description = &observed.backups[*id];
            !self.state.backups.contains_key(*id)
                && (description.region, &description.cluster, &description.copy_of)
                    == (backup.region, &backup.cluster, &backup.copy_of)
        };
        let ids = observed.backups.keys().filter(matches);
        ids.map(|id| {
            let mut next = self.clone();
            next.state.backups.insert(id.clone(), backup.clone());
            if is_active {
                next.active.insert(id.clone());
            }
            next
        })
        .collect()
    }

    fn cluster(&mut self, id: &Id) -> Result<&mut Cluster, &'static str> {
        let cluster = self.state.clusters.get_mut(id).ok_or(NOT_FOUND)?;
        if cluster.state == State::Deleted { Err(NOT_FOUND) } else { Ok(cluster) }
    }

    fn backup(&mut self, id: &Id) -> Result<&mut Backup, &'static str> {
        self.state.backups.get_mut(id).ok_or(NOT_FOUND)
    }

    fn tags(&mut self, id: &Id) -> Result<&mut Tags, &'static str> {
        if id.starts_with("cluster-") {
            return Ok(&mut self.cluster(id)?.tags);
        }
        Ok(&mut self.backup(id)?.tags)
    }
}

impl Snapshot {
    /// Returns the IDs of all clusters, HSMs and backups.
    pub(crate) fn ids(&self) -> BTreeSet<&Id> {
        let hsms = self.clusters.values().flat_map(|cluster| cluster.hsms.keys());
        self.clusters.keys().chain(self.backups.keys()).chain(hsms).collect()
    }
}

fn reject_if(is_wrong: bool) -> Result<(), &'static str> {
    if is_wrong { Err(INVALID) } else { Ok(()) }
}
