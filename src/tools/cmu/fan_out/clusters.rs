//! Tells which servers belong to which cluster, for a configuration that lists a cluster and its clones.

use crate::tools::cmu::Session;
use crate::tools::cmu::compare::format_servers;
use client::cluster::Server;

impl Session<'_> {
    /// Shows the servers of each cluster, if there are several.
    pub(crate) fn hint_at_clusters(&mut self) {
        let clusters: Vec<String> = self.clusters().iter().map(|numbers| format_servers(numbers)).collect();
        if clusters.len() > 1 {
            self.console.hint(&format!(
                "The servers form {} clusters: {}",
                clusters.len(),
                clusters.join("; ")
            ));
        }
    }

    /// Returns the numbers of the servers, grouped by cluster. A server that has not proved which cluster it belongs to
    /// is left out.
    pub(in crate::tools::cmu) fn clusters(&self) -> Vec<Vec<usize>> {
        let mut clusters: Vec<Vec<&Server>> = Vec::new();
        for server in self.cluster.servers().iter().filter(|server| server.is_trusted()) {
            let may_be_own_cluster =
                |members: &[&Server]| !members.iter().any(|member| member.is_foreign_to(server));
            match clusters.iter_mut().find(|members| may_be_own_cluster(members)) {
                Some(members) => members.push(server),
                None => clusters.push(vec![server]),
            }
        }
        clusters.into_iter().map(|members| members.into_iter().map(Server::number).collect()).collect()
    }
}
