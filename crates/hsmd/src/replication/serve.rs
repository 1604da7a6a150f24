//! The server side of an exchange, in which another member, the *caller*, pulls newer keys from this HSM. The server
//! reveals nothing to a caller that has not proved to be a member of this cluster.

use std::collections::BTreeSet;
use std::io;

use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::server::TlsStream;

use super::Replica;
use super::membership::EXPORTER;
use super::message::{PeerInfo, PeerRejectedError, PeerRequest, PeerResponse, Proof, ProofResponse};
use super::view::{ListedKey, View, deleted_users_in, keys_in};
use super::{PeerGroup, pull};
use hsm::{CopiedKey, CopiedObject, OfferedKey};
use protocol::message::Resource;
use protocol::search::KeyRef;
use wire::frame::{self, Frames, MAX_HELLO, MAX_RESPONSE, MessageError};

type Connection = Frames<TlsStream<TcpStream>>;

/// The size at which a response gets no more records, in bytes. A record is usually below 100 bytes, but has up to 600
/// for each user from whom a share was withdrawn.
const MAX_RECORD_BYTES: usize = MAX_RESPONSE / 4;

/// Reads the caller's proof of membership and responds to it; `None` if the caller is rejected.
pub(crate) async fn admit_peer(
    frames: &mut Connection,
    replica: &Replica,
) -> io::Result<Option<AuthenticatedPeer>> {
    // Anyone can send a member's hello, so the frame limit stays small until the proof is verified.
    frames.set_limit(MAX_HELLO);
    let Some(frame) = frames.next().await else { return Ok(None) };
    let proof: Proof = frame::decode(&frame?).map_err(invalid_data)?;
    let response = authenticate(frames, replica, proof).await;
    frames.send(frame::encode(&response).map_err(invalid_data)?).await?;
    frames.set_limit(MAX_RESPONSE);
    Ok(response.is_ok().then_some(AuthenticatedPeer(())))
}

/// A caller that has proved to be a member.
pub(crate) struct AuthenticatedPeer(());

/// Verifies a caller's proof, and returns the response to send.
async fn authenticate(frames: &mut Connection, replica: &Replica, proof: Proof) -> ProofResponse {
    let group = replica.replication.peer_group().ok_or(PeerRejectedError::Off)?;
    let (_, tls) = frames.get_mut().get_ref();
    let exporter = tls.export_keying_material([0; 32], EXPORTER, None);
    if !exporter.is_ok_and(|exporter| group.membership.accepts(&proof, &exporter)) {
        return Err(PeerRejectedError::NotAMember);
    }
    let view = group.view(&replica.engine).await.ok_or(PeerRejectedError::Off)?;
    group.record_call(&proof.info, &view);
    Ok(group.membership.info(view.root))
}

/// Serves the requests of a member until it disconnects.
pub(crate) async fn serve_peer(
    frames: &mut Connection,
    replica: &Replica,
    _proof: AuthenticatedPeer,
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
        let response = group.respond(request, replica).await;
        let response = response.ok_or_else(|| io::Error::other("the HSM cannot respond now"))?;
        frames.send(frame::encode(&response).map_err(invalid_data)?).await?;
    }
}

impl PeerGroup {
    /// Records a calling member's root digest, which is the hash of all its keys. If the digest equals this HSM's, the
    /// member has all of this HSM's tombstones. Otherwise this HSM schedules its own exchange with the member.
    fn record_call(&self, info: &PeerInfo, view: &View) {
        let mut peers = self.peers();
        if info.root == view.root {
            peers.peer(info.node_id).tombstones = view.tombstones().collect();
        } else if peers.hint(info.node_id, view, info.root) {
            self.hinted.notify_one();
        }
    }

    /// Returns the response to a request; `None` if the HSM is stopping, or its store fails.
    async fn respond(&self, request: PeerRequest, replica: &Replica) -> Option<PeerResponse> {
        // A client reserves a key on the HSMs while it changes the key, and a reserved key must not be copied. Read the
        // reservations before taking the snapshot. If a change ends between these two steps, it is in the snapshot. If
        // a change begins between them, it also reserves the key on the caller, which then discards the copy.
        let reserved = replica.engine.reservations.reserved(|resource| request.copies(resource));
        // Use a plain snapshot instead of `self.view`, which hashes all keys again after each change. That would be
        // slow, because an exchange can have hundreds of requests.
        let hsm = replica.engine.snapshot().await?;

        let offers = |keys: Vec<KeyRef>| {
            let free = keys
                .into_iter()
                .take(pull::BATCH)
                .filter(|key| !reserved.contains(&Resource::Key(key.handle)));
            within_limit(free.filter_map(|key| hsm.offer(key)))
        };
        match request {
            PeerRequest::Digests => {
                Some(PeerResponse::Digests(self.view(&replica.engine).await?.digests.clone()))
            }
            PeerRequest::DeletedUsers(bucket) => {
                Some(PeerResponse::DeletedUsers(deleted_users_in(&hsm, bucket)))
            }
            PeerRequest::Bucket(bucket, of_caller) => {
                let keys: BTreeSet<_> = keys_in(&hsm, bucket).chain(of_caller).collect();
                Some(PeerResponse::Bucket(
                    keys.into_iter().filter_map(|key| ListedKey::of(&hsm, key)).collect(),
                ))
            }
            PeerRequest::Records(keys) => {
                let without_value = |OfferedKey { reference, record, owner, .. }| OfferedKey {
                    reference,
                    record,
                    owner,
                    key: None,
                };
                Some(PeerResponse::Offers(offers(keys).into_iter().map(without_value).collect()))
            }
            PeerRequest::Keys(keys) => export(offers(keys), replica).await.map(PeerResponse::Offers),
            PeerRequest::Certificates => {
                let mut versions = hsm.certificate_versions();
                versions.retain(|id, _| !reserved.contains(&Resource::Certificate(*id)));
                Some(PeerResponse::Certificates(versions))
            }
            PeerRequest::Certificate(id) => hsm.offer_certificate(id).map(PeerResponse::Certificate),
        }
    }
}

/// Returns the first offers, as long as their records fit into a response.
fn within_limit(offers: impl Iterator<Item = OfferedKey<CopiedKey>>) -> Vec<OfferedKey<CopiedKey>> {
    let mut bytes = 0_usize;
    let fits = |offer: &OfferedKey<CopiedKey>| {
        let fits = bytes < MAX_RECORD_BYTES;
        bytes = bytes.saturating_add(postcard::serialized_size(&offer.record).unwrap_or_default());
        fits
    };
    offers.take_while(fits).collect()
}

/// Encrypts offered keys for the transfer, and records their export in the audit log.
async fn export(offers: Vec<OfferedKey<CopiedKey>>, replica: &Replica) -> Option<Vec<OfferedKey<Vec<u8>>>> {
    let exported: Vec<_> = offers.iter().filter_map(|offer| Some(offer.key.as_ref()?.handle)).collect();
    let masked = replica.worker.with_vault(move |vault| {
        let mask = |key| vault.mask(CopiedObject::Key(key));
        offers.into_iter().map(|offer| offer.map(mask)).collect::<Result<_, _>>()
    });
    let masked = masked.await?.ok()?;
    replica.engine.transact(move |hsm, now| Ok(hsm.offered(&exported, now))).await.ok()?;
    Some(masked)
}

fn invalid_data(error: MessageError) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, error)
}
