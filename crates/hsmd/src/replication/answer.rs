//! The called end of an exchange. It gives nothing to a caller who has not proved to be a member of this cluster.

use std::io;
use std::sync::Arc;

use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::server::TlsStream;

use super::Replica;
use super::membership::EXPORTER;
use super::message::{Ask, Deletion, Met, Proof, Told, TurnedAway, Who};
use super::view::View;
use super::{PeerGroup, pull};
use hsm::{Copied, Version};
use protocol::key::KeyHandle;
use protocol::message::Resource;
use protocol::release::SECOND;
use wire::frame::{self, Frames, Garbage, MAX_CALL, MAX_HELLO};
use wire::link::{Address, Link};

type Connection = Frames<TlsStream<TcpStream>>;

/// Reads the caller's proof and answers it; `None` if the caller is turned away.
pub(crate) async fn admit_peer(frames: &mut Connection, replica: &Replica) -> io::Result<Option<Member>> {
    // A stranger may say the same hello.
    frames.set_limit(MAX_HELLO);
    let Some(frame) = frames.next().await else { return Ok(None) };
    let proof: Proof = frame::decode(&frame?).map_err(garbage)?;
    let (met, member) = meet(frames, replica, proof).await;
    frames.send(frame::encode(&met).map_err(garbage)?).await?;
    frames.set_limit(MAX_CALL);
    Ok(member)
}

/// A caller who has proved to be a member.
pub(crate) struct Member(Who);

async fn meet(frames: &mut Connection, replica: &Replica, proof: Proof) -> (Met, Option<Member>) {
    let Some(following) = replica.part.now() else { return (Err(TurnedAway::Off), None) };
    let (_, tls) = frames.get_mut().get_ref();
    let exporter = tls.export_keying_material([0; 32], EXPORTER, None);
    if !exporter.is_ok_and(|exporter| following.membership.accepts(&proof, &exporter)) {
        return (Err(TurnedAway::NotAMember), None);
    }
    let Some(view) = following.view(&replica.engine).await else { return (Err(TurnedAway::Off), None) };
    following.called(&proof.who, &view);
    (Ok(following.membership.who(view.root)), Some(Member(proof.who)))
}

/// Answers the questions of a member until it goes.
pub(crate) async fn serve_peer(
    frames: &mut Connection,
    replica: &Replica,
    Member(who): Member,
) -> io::Result<()> {
    let Some(following) = replica.part.now() else { return Ok(()) };
    loop {
        let frame = match timeout(replica.limits.call, frames.next()).await {
            Ok(Some(Ok(frame))) => frame,
            // It has all that it wants.
            Ok(None) => return Ok(()),
            Ok(Some(Err(error))) if error.kind() == io::ErrorKind::UnexpectedEof => return Ok(()),
            Ok(Some(Err(error))) => return Err(error),
            Err(_) => return Err(io::ErrorKind::TimedOut.into()),
        };
        let ask: Ask = frame::decode(&frame).map_err(garbage)?;
        let told = following.told(ask, who.node_id, replica).await;
        let told = told.ok_or_else(|| io::Error::other("the HSM cannot answer now"))?;
        frames.send(frame::encode(&told).map_err(garbage)?).await?;
    }
}

impl PeerGroup {
    /// Notes what a member says that it has, and whether to ask it.
    fn called(&self, who: &Who, view: &View) {
        let mut board = self.board();
        if who.root == view.root {
            board.deletions.all_seen_by(who.node_id, view.all());
        } else if board.hint(who.node_id, view, who.root) {
            self.hinted.notify_one();
        }
    }

    /// `None` if the HSM is stopping, or its store fails.
    async fn told(&self, ask: Ask, caller: u32, replica: &Replica) -> Option<Told> {
        // Before the view: a change that ends in between is in it, and the caller sees one that begins in between.
        let reserved = replica.engine.reservations.reserved(|resource| ask.copies(resource));
        let view = self.view(&replica.engine).await?;
        match ask {
            Ask::Buckets => Some(Told::Buckets(view.buckets.clone())),
            Ask::Bucket(number, named) => {
                let (versions, deletions) = self.bucket(&view, number, &named, caller);
                Some(Told::Bucket(versions, deletions))
            }
            Ask::Keys(mut handles) => {
                handles.retain(|handle| !reserved.contains(&Resource::Key(*handle)));
                self.keys(&view, &handles, caller, replica).await
            }
            Ask::Certificates => {
                let mut versions = view.hsm.certificate_versions();
                versions.retain(|id, _| !reserved.contains(&Resource::Certificate(*id)));
                Some(Told::Certificates(versions))
            }
            Ask::Certificate(id) => view.hsm.offer_certificate(id).map(Told::Certificate),
        }
    }

    fn bucket(
        &self,
        view: &View,
        number: u32,
        named: &[Deletion],
        caller: u32,
    ) -> (Vec<(KeyHandle, Version)>, Vec<Deletion>) {
        let deletions = &mut self.board().deletions;
        deletions.learn(named, caller, |handle| view.hsm.version(handle));
        let own = deletions.of(view.bucket(number));
        let settled = deletions.settled(named);
        (view.bucket(number).collect(), own.into_iter().chain(settled).collect())
    }

    async fn keys(&self, view: &View, handles: &[KeyHandle], caller: u32, replica: &Replica) -> Option<Told> {
        let handles = handles.get(..pull::BATCH.min(handles.len()))?;
        let mut offered = view.hsm.offer(handles);
        // A member drops the whole batch for one part that it cannot read. All that replicate have the second version.
        if offered.iter().any(|offered| offered.since() > SECOND)
            && let Some(version) = self.version_of(caller, replica).await
        {
            offered = offered.into_iter().filter_map(|offered| offered.as_known_to(version)).collect();
        }
        let named = offered.iter().filter(|offered| offered.key.is_some());
        let named: Vec<_> = named.map(|offered| offered.handle).collect();
        let masked = replica.worker.with_vault(move |vault| {
            let mask = |key| vault.mask(Copied::Key(key));
            offered.into_iter().map(|offered| offered.map(mask)).collect::<Result<_, _>>()
        });
        let masked = masked.await?.ok()?;
        replica.engine.by_owner(move |hsm, now| Ok(hsm.offered(&named, now))).await.ok()?;
        Some(Told::Keys(masked))
    }

    /// A member's hello has no version, but its welcome to a client has.
    async fn version_of(&self, node_id: u32, replica: &Replica) -> Option<u16> {
        let member = self.membership.others.iter().find(|member| member.node_id == node_id)?;
        let address = Address::Named(member.hostname.clone(), member.port);
        let link = Link::open(&address, Arc::clone(&self.membership.tls), &replica.limits).await.ok()?;
        let version = link.version();
        link.close(&replica.limits).await;
        Some(version)
    }
}

fn garbage(error: Garbage) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, error)
}
