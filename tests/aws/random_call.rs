//! Generates random calls from a seed.

use std::collections::BTreeMap;

use testutils::random::SeededRandom;

use crate::model::{Backup, Call, Cluster, Id, Snapshot, State};

/// Kept small, because every HSM restarts after each kill.
const MAX_HSMS: usize = 5;
const MAX_CLUSTERS: usize = 4;

/// Returns a region and a call, which may be invalid. `certify` signs a cluster's CSR.
pub(crate) fn random_call(
    random: &mut SeededRandom,
    state: &Snapshot,
    certify: impl FnOnce(usize, &Id) -> String,
) -> (usize, Call) {
    let exists = |cluster: &Cluster| cluster.state != State::Deleted;
    let alive: BTreeMap<_, _> = state.clusters.iter().filter(|(_, cluster)| exists(cluster)).collect();
    // Occasionally choose a deleted cluster.
    let gone = random.below(20) == 0;
    let chosen = if gone { choose(random, state.clusters.iter()) } else { choose(random, alive.clone()) };
    let backup = choose(random, &state.backups);
    let Some((id, cluster)) = chosen else {
        return (0, Call::CreateCluster { region: 0, source: None });
    };
    let mut region = cluster.region;
    let hsm = choose(random, cluster.hsms.keys()).cloned();
    let cluster_id = id.clone();
    if let Some(hsm) = hsm.clone().filter(|_| cluster.state == State::Uninitialized && random.below(3) > 0) {
        let certificate = certify(region, id);
        return (region, Call::InitializeCluster { cluster: cluster_id, hsm, certificate });
    }
    let hsms = state.clusters.values().map(|cluster| cluster.hsms.len()).sum::<usize>();
    let call = match random.below(14) {
        0 | 1 if alive.len() < MAX_CLUSTERS => {
            let source = backup.filter(|_| random.below(3) > 0);
            region = source.map_or_else(|| random.below(2), |(_, backup)| backup.region);
            Call::CreateCluster { region, source: source.map(|(id, _)| id.clone()) }
        }
        2..=5 if hsms < MAX_HSMS => {
            let zone = ['a', 'b', 'b', 'c'][random.below(4)];
            Call::CreateHsm { cluster: cluster_id, zone }
        }
        6 | 7 if hsm.is_some() => Call::DeleteHsm { cluster: cluster_id, hsm: hsm.unwrap() },
        8 => Call::DeleteCluster { cluster: cluster_id },
        9 => Call::ModifyCluster { cluster: cluster_id, days: (7 + random.below(90)).to_string() },
        _ => match backup.filter(|_| random.below(3) > 0) {
            Some((id, backup)) => {
                region = backup.region;
                backup_call(random, id, backup)
            }
            None => tag(random, cluster_id),
        },
    };
    (region, call)
}

fn backup_call(random: &mut SeededRandom, id: &Id, backup: &Backup) -> Call {
    let backup_id = id.clone();
    match random.below(6) {
        0 | 1 => Call::CopyBackup { backup: backup_id },
        2 => Call::DeleteBackup { backup: backup_id },
        3 => Call::RestoreBackup { backup: backup_id },
        4 => Call::KeepBackup { backup: backup_id, never_expires: !backup.never_expires },
        _ => tag(random, backup_id),
    }
}

fn tag(random: &mut SeededRandom, resource: Id) -> Call {
    let key = format!("key{}", random.below(3));
    if random.below(3) == 0 {
        return Call::Untag { resource, key };
    }
    Call::Tag { resource, key, value: random.below(1000).to_string() }
}

fn choose<T>(random: &mut SeededRandom, from: impl IntoIterator<Item = T>) -> Option<T> {
    let mut all: Vec<T> = from.into_iter().collect();
    (!all.is_empty()).then(|| all.swap_remove(random.below(all.len())))
}
