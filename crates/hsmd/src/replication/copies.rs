//! Keeps an HSM from starting beside a copy of its cluster's directory.
//!
//! A copy that `cp -a` has made has its original's identity and addresses. If members of both run at once, they
//! replicate with each other, and a key that was deleted in the copy is deleted in the original.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;

use super::membership::Membership;
use crate::engine::attester::Attester;
use crate::serving::socket::is_served;
use crate::storage::directory::{
    HsmDirectory, cluster_id, present_hsm_directories, read_cluster_name, read_settings,
};
use files::FileId;
use wire::Limits;
use wire::link::{Address, Link};
use wire::listening::is_in_use;

/// How long each step of a connection may take. An HSM on this host responds at once, but an unrelated program may
/// never respond.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Returns a stopped member beside `directory` at whose address another HSM of this cluster answers, with that address.
pub(crate) async fn displaced_sibling(directory: &Path, own: &HsmDirectory) -> Option<(PathBuf, SocketAddr)> {
    let name = read_cluster_name(directory).ok()?;
    let mut members = present_hsm_directories(directory.canonicalize().ok()?.parent()?);
    members.retain(|member| read_cluster_name(member).is_ok_and(|other| other == name));
    // A member that is starting listens before it has its control socket, and one may have been given another address.
    let member_ids = Vec::from_iter(members.iter().filter_map(|member| FileId::of(member)));

    let stopped = members.into_iter().filter(|member| matches!(is_served(member), Ok(false)));
    let addresses = stopped.filter_map(|member| Some((read_settings(&member).ok()?.listen, member)));
    let taken = Vec::from_iter(addresses.filter(|(address, _)| is_in_use(*address)));
    if taken.is_empty() {
        return None;
    }

    let attester = Attester::new(&own.key).ok()?;
    let membership =
        Membership::new(own.hsm.identity(), &name, &own.settings.members, &own.certificates, attester)?;
    let limits = Limits { connect: TIMEOUT, handshake: TIMEOUT, hello: TIMEOUT, call: TIMEOUT };
    let probe = async |(address, member): (SocketAddr, PathBuf)| {
        let dialed = Address::Named(address.ip().to_string(), address.port());
        let link = Link::open_as_member(&dialed, Arc::clone(&membership.tls), &limits).await.ok()?;
        let is_copy = link.cluster_id() == cluster_id(&name) && !member_ids.contains(&link.directory());
        link.close(&limits).await;
        is_copy.then_some((member, address))
    };
    join_all(taken.into_iter().map(probe)).await.into_iter().flatten().next()
}
