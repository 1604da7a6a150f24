//! The server side of an exchange, in which another member, the *caller*, pulls newer keys from this HSM. The server
//! reveals nothing to a caller that has not proved to be a member of this cluster.

use std::io;

use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::server::TlsStream;

use super::Replica;
use super::membership::EXPORTER;
use super::message::{
    Deletion, PeerInfo, PeerRejectedError, PeerRequest, PeerResponse, Proof, ProofResponse,
};
use super::view::{View, versions_in_bucket};
use super::{PeerGroup, pull};
use hsm::{CopiedObject, Hsm, Version};
use protocol::key::KeyHandle;
use protocol::message::Resource;
use wire::frame::{self, Frames, MAX_CALL, MAX_HELLO, MessageError};

type Connection = Frames<TlsStream<TcpStream>>;

/// Reads the caller's proof of membership and responds to it; `None` if the caller is rejected.
pub(crate) async fn admit_peer(
    frames: &mut Connection,
    replica: &Replica,
) -> io::Result<Option<AuthenticatedPeer>> {
    // Anyone can send a member's hello, so the frame limit stays small until the proof is verified.
    frames.set_limit(MAX_HELLO);
    let Some(frame) = frames.next().await else { return Ok(None) };
    let proof: Proof = frame::decode(&frame?).map_err(invalid_data)?;
    let (response, member) = authenticate(frames, replica, proof).await;
    frames.send(frame::encode(&response).map_err(invalid_data)?).await?;
    frames.set_limit(MAX_CALL);
    Ok(member)
}

/// A caller that has proved to be a member.
pub(crate) struct AuthenticatedPeer(PeerInfo);

/// Verifies a caller's proof. Returns the response to send, and the caller if it is accepted.
async fn authenticate(
    frames: &mut Connection,
    replica: &Replica,
    proof: Proof,
) -> (ProofResponse, Option<AuthenticatedPeer>) {
    let Some(group) = replica.replication.peer_group() else { return (Err(PeerRejectedError::Off), None) };
    let (_, tls) = frames.get_mut().get_ref();
    let exporter = tls.export_keying_material([0; 32], EXPORTER, None);
    if !exporter.is_ok_and(|exporter| group.membership.accepts(&proof, &exporter)) {
        return (Err(PeerRejectedError::NotAMember), None);
    }
    let Some(view) = group.view(&replica.engine).await else { return (Err(PeerRejectedError::Off), None) };
    group.record_call(&proof.info, &view);
    (Ok(group.membership.info(view.root)), Some(AuthenticatedPeer(proof.info)))
}

/// Serves the requests of a member until it disconnects.
pub(crate) async fn serve_peer(
    frames: &mut Connection,
    replica: &Replica,
    AuthenticatedPeer(info): AuthenticatedPeer,
) -> io::Result<()> {
    let Some(group) = replica.replication.peer_group() else { return Ok(()) };
    loop {
        let frame = match timeout(replica.limits.call, frames.next()).await {
            Ok(Some(Ok(frame))) => frame,
            // The member has finished the exchange.
            Ok(None) => return Ok(()),
            Ok(Some(Err(error))) if error.kind() == io::ErrorKind::UnexpectedEof => return Ok(()),
            Ok(Some(Err(error))) => return Err(error),
            Err(_) => return Err(io::ErrorKind::TimedOut.into()),
        };
        let request: PeerRequest = frame::decode(&frame).map_err(invalid_data)?;
        let response = group.respond(request, info.node_id, replica).await;
        let response = response.ok_or_else(|| io::Error::other("the HSM cannot respond now"))?;
        frames.send(frame::encode(&response).map_err(invalid_data)?).await?;
    }
}

impl PeerGroup {
    /// Records a calling member's root digest, which is the hash of all its keys. If the digest equals this HSM's, the
    /// member has seen all of this HSM's deletions. Otherwise this HSM schedules its own exchange with the member.
    fn record_call(&self, info: &PeerInfo, view: &View) {
        let mut peers = self.peers();
        if info.root == view.root {
            peers.deletions.all_seen_by(info.node_id, view.all());
        } else if peers.hint(info.node_id, view, info.root) {
            self.hinted.notify_one();
        }
    }

    /// Returns the response to a request; `None` if the HSM is stopping, or its store fails.
    async fn respond(&self, request: PeerRequest, caller: u32, replica: &Replica) -> Option<PeerResponse> {
        // A client reserves a key on the HSMs while it changes the key, and a reserved key must not be copied. Read the
        // reservations before taking the snapshot. If a change ends between these two steps, it is in the snapshot. If
        // a change begins between them, it also reserves the key on the caller, which then discards the copy.
        let reserved = replica.engine.reservations.reserved(|resource| request.copies(resource));
        // Use a plain snapshot instead of `self.view`, which hashes all keys again after each change. That would be
        // slow, because an exchange can have hundreds of requests.
        let hsm = replica.engine.snapshot().await?;

        match request {
            PeerRequest::Buckets => {
                Some(PeerResponse::Buckets(self.view(&replica.engine).await?.buckets.clone()))
            }
            PeerRequest::Bucket(number, listed) => {
                let (versions, deletions) = self.bucket(&hsm, number, &listed, caller);
                Some(PeerResponse::Bucket(versions, deletions))
            }
            PeerRequest::Keys(mut handles) => {
                handles.retain(|handle| !reserved.contains(&Resource::Key(*handle)));
                self.keys(&hsm, &handles, replica).await
            }
            PeerRequest::Certificates => {
                let mut versions = hsm.certificate_versions();
                versions.retain(|id, _| !reserved.contains(&Resource::Certificate(*id)));
                Some(PeerResponse::Certificates(versions))
            }
            PeerRequest::Certificate(id) => hsm.offer_certificate(id).map(PeerResponse::Certificate),
        }
    }

    /// Returns the versions of the keys in a bucket, and the deletions to report: this HSM's own, and those that the
    /// caller has `listed` although every member has already seen them.
    fn bucket(
        &self,
        hsm: &Hsm,
        number: u32,
        listed: &[Deletion],
        caller: u32,
    ) -> (Vec<(KeyHandle, Version)>, Vec<Deletion>) {
        let versions = versions_in_bucket(hsm, number);
        let deletions = &mut self.peers().deletions;
        deletions.learn(listed, caller, |handle| hsm.version(handle));
        let own = deletions.of(versions.iter().copied());
        let settled = deletions.settled(listed);
        (versions, own.into_iter().chain(settled).collect())
    }

    /// Returns at most one batch of keys, encrypted for the transfer, and records their export in the audit log.
    async fn keys(&self, hsm: &Hsm, handles: &[KeyHandle], replica: &Replica) -> Option<PeerResponse> {
        let handles = handles.get(..pull::BATCH.min(handles.len()))?;
        let offered = hsm.offer(handles);
        let exported = offered.iter().filter(|offered| offered.key.is_some());
        let exported: Vec<_> = exported.map(|offered| offered.handle).collect();
        let masked = replica.worker.with_vault(move |vault| {
            let mask = |key| vault.mask(CopiedObject::Key(key));
            offered.into_iter().map(|offered| offered.map(mask)).collect::<Result<_, _>>()
        });
        let masked = masked.await?.ok()?;
        replica.engine.transact(move |hsm, now| Ok(hsm.offered(&exported, now))).await.ok()?;
        Some(PeerResponse::Keys(masked))
    }
}

fn invalid_data(error: MessageError) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, error)
}
