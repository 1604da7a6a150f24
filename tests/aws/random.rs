//! Generates random calls from a seed.

use std::collections::BTreeMap;

use crate::model::{Backup, Call, Cluster, Id, Snapshot, State};

/// A linear congruential generator.
pub(crate) struct SeededRandom(u64);

/// Kept small, because every HSM restarts after each kill.
const MAX_HSMS: usize = 5;
const MAX_CLUSTERS: usize = 4;

impl SeededRandom {
    pub(crate) fn new(seed: u64) -> Self {
        Self(seed)
    }

    pub(crate) fn below(&mut self, bound: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) as usize % bound
    }

    fn choose<T>(&mut self, from: impl IntoIterator<Item = T>) -> Option<T> {
        let mut all: Vec<T> = from.into_iter().collect();
        (!all.is_empty()).then(|| all.swap_remove(self.below(all.len())))
    }

    /// Returns a region and a call, which may be invalid. `certify` signs a cluster's CSR.
    pub(crate) fn call(
        &mut self,
        state: &Snapshot,
        certify: impl FnOnce(usize, &Id) -> String,
    ) -> (usize, Call) {
        let exists = |cluster: &Cluster| cluster.state != State::Deleted;
        let alive: BTreeMap<_, _> = state.clusters.iter().filter(|(_, cluster)| exists(cluster)).collect();
        // Occasionally choose a deleted cluster.
        let gone = self.below(20) == 0;
        let chosen = if gone { self.choose(state.clusters.iter()) } else { self.choose(alive.clone()) };
        let backup = self.choose(&state.backups);
        let Some((id, cluster)) = chosen else {
            return (0, Call::CreateCluster { region: 0, source: None });
        };
        let mut region = cluster.region;
        let hsm = self.choose(cluster.hsms.keys()).cloned();
        let cluster_id = id.clone();
        if let Some(hsm) = hsm.clone().filter(|_| cluster.state == State::Uninitialized && self.below(3) > 0)
        {
            let certificate = certify(region, id);
            return (region, Call::InitializeCluster { cluster: cluster_id, hsm, certificate });
        }
        let hsms = state.clusters.values().map(|cluster| cluster.hsms.len()).sum::<usize>();
        let call = match self.below(14) {
            0 | 1 if alive.len() < MAX_CLUSTERS => {
                let source = backup.filter(|_| self.below(3) > 0);
                region = source.map_or_else(|| self.below(2), |(_, backup)| backup.region);
                Call::CreateCluster { region, source: source.map(|(id, _)| id.clone()) }
            }
            2..=5 if hsms < MAX_HSMS => {
                let zone = ['a', 'b', 'b', 'c'][self.below(4)];
                Call::CreateHsm { cluster: cluster_id, zone }
            }
            6 | 7 if hsm.is_some() => Call::DeleteHsm { cluster: cluster_id, hsm: hsm.unwrap() },
            8 => Call::DeleteCluster { cluster: cluster_id },
            9 => Call::ModifyCluster { cluster: cluster_id, days: (7 + self.below(90)).to_string() },
            _ => match backup.filter(|_| self.below(3) > 0) {
                Some((id, backup)) => {
                    region = backup.region;
                    self.backup_call(id, backup)
                }
                None => self.tag(cluster_id),
            },
        };
        (region, call)
    }

    fn backup_call(&mut self, id: &Id, backup: &Backup) -> Call {
        let backup_id = id.clone();
        match self.below(6) {
            0 | 1 => Call::CopyBackup { backup: backup_id },
            2 => Call::DeleteBackup { backup: backup_id },
            3 => Call::RestoreBackup { backup: backup_id },
            4 => Call::KeepBackup { backup: backup_id, never_expires: !backup.never_expires },
            _ => self.tag(backup_id),
        }
    }

    fn tag(&mut self, resource: Id) -> Call {
        let key = format!("key{}", self.below(3));
        if self.below(3) == 0 {
            return Call::Untag { resource, key };
        }
        Call::Tag { resource, key, value: self.below(1000).to_string() }
    }
}
