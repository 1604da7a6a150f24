//! Discovers the *members* of a cluster, that is, all its HSMs, by asking one HSM whose address is known.

use std::path::Path;
use std::time::Duration;

use super::{Cluster, Dial, Limitation, Server};
use crate::interrupt::Interrupt;
use files::config::{ClientConfig, Config, ServerConfig};
use protocol::device::{ListMembers, Member};
use wire::Limits;
use wire::anchor::AnchorError;
use wire::pem_file::PemError;

/// The connection timeout for each port of an HSM except the last one that is tried.
const QUICK_CONNECT_TIMEOUT: Duration = Duration::from_secs(1);

/// An error in discovering the members. `server` is a host name and port.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the names of the fields say it all")]
pub enum DiscoveryError {
    /// The server did not respond.
    #[error("{server}: {reason}")]
    Silent { server: String, reason: String },
    /// The server did not authenticate, so its list was not requested.
    #[error("{server}: the server has not proved that it belongs to the cluster ({reason})")]
    NotProved { server: String, reason: String },
    /// The client certificate cannot be used.
    #[error(transparent)]
    Identity(#[from] PemError),
}

/// Returns the address and credentials of each HSM of the cluster, in the order of their node ids.
///
/// # Errors
///
/// If the HSM that `config` names does not respond, or the client certificate cannot be used.
pub async fn members(config: &ClientConfig, limits: Limits) -> Result<Vec<Dial>, DiscoveryError> {
    let members = first_response(&config.servers(), limits, connect_and_list).await?;
    let dial = |member: &Member| Ok(Dial::new(&config.member(&member.hostname, member.port))?);
    members.iter().map(dial).collect()
}

/// Calls `list` for one server after another, and returns the result of the first server that responds. The servers are
/// the same HSM on each port on which it may listen, so only the last gets the full connection timeout.
async fn first_response<F: Future<Output = Result<Vec<Member>, DiscoveryError>>>(
    servers: &[ServerConfig],
    limits: Limits,
    list: impl Fn(ServerConfig, Limits) -> F,
) -> Result<Vec<Member>, DiscoveryError> {
    let Some((last, others)) = servers.split_last() else { return Ok(Vec::new()) };
    let quick = Limits { connect: limits.connect.min(QUICK_CONNECT_TIMEOUT), ..limits };
    for server in others {
        match list(server.clone(), quick).await {
            Err(DiscoveryError::Silent { .. }) => {}
            result => return result,
        }
    }
    list(last.clone(), limits).await
}

async fn connect_and_list(server: ServerConfig, limits: Limits) -> Result<Vec<Member>, DiscoveryError> {
    let mut cluster = connect(&server, limits).await?;
    list_and_close(&mut cluster, &server).await
}

/// Calls [`authenticated_members`] on the first of these servers that responds. The servers are the same HSM on each
/// port on which it may listen.
///
/// # Errors
///
/// If none responds, or the server does not authenticate.
pub async fn authenticated_members_of(
    servers: &[ServerConfig],
    limits: Limits,
) -> Result<Vec<Member>, DiscoveryError> {
    first_response(servers, limits, async |server, limits| authenticated_members(&server, limits).await).await
}

/// Returns the HSMs of this server's cluster, in the order of their node ids.
///
/// # Errors
///
/// If the server does not respond, or does not prove that it belongs to the owner's cluster.
pub async fn authenticated_members(
    server: &ServerConfig,
    limits: Limits,
) -> Result<Vec<Member>, DiscoveryError> {
    let mut cluster = connect(server, limits).await?;
    let limitation = cluster.servers().first().and_then(Server::limitation).map(describe);
    // A server has a limitation if it has not proved that it belongs to the cluster. It may then be an impostor, which
    // would list servers of its own as members.
    if let Some(reason) = limitation {
        cluster.close().await;
        return Err(DiscoveryError::NotProved { server: address(server), reason });
    }
    list_and_close(&mut cluster, server).await
}

impl Cluster {
    /// Returns a configuration that has only the addresses of the servers, to compare with a list of members. Unlike a
    /// configuration file, it has no disabled entries.
    #[must_use]
    pub fn addresses(&self) -> Config {
        let dials = self.servers().iter().map(Server::dial);
        Config::of(dials.map(|dial| ServerConfig::new(&dial.hostname, dial.port, Path::new(""))))
    }
}

/// Requests the list of members from one server. The error is a message for the user.
pub(super) async fn request_members(cluster: &mut Cluster, number: usize) -> Result<Vec<Member>, String> {
    let mut results = cluster.read(&[number], ListMembers).await.map_err(|error| error.to_string())?;
    let members = results.pop().transpose().map_err(|error| error.to_string())?;
    let members = sorted(members.unwrap_or_default())?;
    if let Some(server) = cluster.servers.get_mut(number) {
        server.history.members.clone_from(&members);
    }
    Ok(members)
}

fn sorted(mut members: Vec<Member>) -> Result<Vec<Member>, String> {
    if members.is_empty() {
        return Err("it lists no HSMs".to_owned());
    }
    members.sort_by_key(|member| member.node_id);
    Ok(members)
}

/// Tries to connect to one server, and returns a `Cluster` that has only this server, as number 0.
async fn connect(server: &ServerConfig, limits: Limits) -> Result<Cluster, PemError> {
    let mut cluster = Cluster::new(vec![Dial::new(server)?], limits, Interrupt::default());
    cluster.open(&[0], |_| (), |_, _| ()).await;
    Ok(cluster)
}

async fn list_and_close(cluster: &mut Cluster, server: &ServerConfig) -> Result<Vec<Member>, DiscoveryError> {
    let members = request_members(cluster, 0).await;
    cluster.close().await;
    members.map_err(|reason| DiscoveryError::Silent { server: address(server), reason })
}

fn describe(limitation: &Limitation) -> String {
    match limitation {
        Limitation::NoAnchor(AnchorError::Missing(path)) => format!("{limitation}, {}", path.display()),
        Limitation::NoAnchor(_) | Limitation::Distrust(_) => limitation.to_string(),
    }
}

fn address(server: &ServerConfig) -> String {
    format!("{}:{}", server.hostname, server.port)
}

#[cfg(test)]
mod tests {
    use super::sorted;
    use protocol::device::Member;

    #[test]
    fn members_are_in_the_order_of_their_node_ids_and_a_list_without_any_is_refused() {
        let member = |node_id| Member { node_id, hostname: "10.0.0.1".to_owned(), port: 2225 };
        assert_eq!(sorted([2, 0, 1].map(member).to_vec()), Ok([0, 1, 2].map(member).to_vec()));
        assert!(sorted(Vec::new()).is_err());
    }
}
