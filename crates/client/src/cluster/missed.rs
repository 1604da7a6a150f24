//! Finds the members that have missed a change because the configuration lacks them. The module
//! [`unlisted`](mod@super::unlisted) explains how the entries of a configuration are matched with members.

use std::collections::BTreeSet;

use super::Cluster;
use super::unlisted::{in_same_cluster, members_with_name, missing_members};
use files::config::{Config, ServerConfig};
use protocol::device::{ListMembers, Member};

/// The members that have missed a change.
pub struct MissedMembers {
    /// Each member, after the number of the server that has listed it.
    pub members: Vec<(usize, Member)>,
    /// Whether disabled entries account for all these members, so that they were left out on purpose.
    ///
    /// A disabled tunnel has no member's address, and no connection that would tell where it leads. So if no entry has
    /// the address of any member of a cluster, each disabled entry is taken to stand for one of its missed members.
    pub are_disabled: bool,
}

impl MissedMembers {
    /// Returns the members that have missed a change of users or settings, or the deletion of a key, because the
    /// configuration lacks them. Call this right after the commit, with the servers that have made the change. Their
    /// responses have listed the members.
    pub async fn of_commit(cluster: &mut Cluster, config: &Config, done: &[usize]) -> Self {
        let list =
            |number: &usize| Some((*number, cluster.servers().get(*number)?.notice()?.members.clone()?));
        let lists = done.iter().filter_map(list).collect();
        Self::of_lists(cluster, config, lists).await
    }

    /// Like [`of_commit`](Self::of_commit), but asks these servers for their members.
    pub async fn of_servers(cluster: &mut Cluster, config: &Config, numbers: &[usize]) -> Self {
        let responses = cluster.read(numbers, ListMembers).await.unwrap_or_default();
        let lists =
            numbers.iter().zip(responses).filter_map(|(number, members)| Some((*number, members.ok()?)));
        Self::of_lists(cluster, config, lists.collect()).await
    }

    async fn of_lists(cluster: &mut Cluster, config: &Config, mut lists: Vec<(usize, Vec<Member>)>) -> Self {
        lists.dedup_by(|(one, own), (other, others)| {
            own == others && in_same_cluster(cluster, *one, *other) == Some(true)
        });

        let mut missed: Vec<(usize, Member)> = Vec::new();
        for (source, members) in &lists {
            for member in missing_members(cluster, config, *source, members).await.0 {
                if !missed.iter().any(|(_, known)| *known == member) {
                    missed.push((*source, member));
                }
            }
        }
        let are_disabled = !missed.is_empty() && are_behind_disabled_tunnels(config, &lists, &missed).await;
        Self { members: missed, are_disabled }
    }
}

/// Decides [`MissedMembers::are_disabled`]. `lists` has the members of each cluster, with the server that listed them.
async fn are_behind_disabled_tunnels(
    config: &Config,
    lists: &[(usize, Vec<Member>)],
    missed: &[(usize, Member)],
) -> bool {
    // An address counts once, and not at all if an enabled entry has it, too.
    let is_unused = |entry: &&ServerConfig| !config.servers().any(|it| it.is_at(&entry.hostname, entry.port));
    let mut tunnels: BTreeSet<_> =
        config.entries().iter().filter(is_unused).map(|entry| (&entry.hostname, entry.port)).collect();
    if tunnels.len() < missed.len() {
        return false;
    }

    for (source, members) in lists {
        for entry in config.entries() {
            if !has_address_of_any(entry, members).await {
                continue;
            }
            if missed.iter().any(|(listed_by, _)| listed_by == source) {
                return false;
            }
            tunnels.remove(&(&entry.hostname, entry.port));
        }
    }
    tunnels.len() >= missed.len()
}

/// Returns whether an entry has the address of one of these members, or a host name that resolves to it.
async fn has_address_of_any(entry: &ServerConfig, members: &[Member]) -> bool {
    members.iter().any(|member| entry.is_at(&member.hostname, member.port))
        || !members_with_name(entry, members).await.is_empty()
}
