//! What each injected fault does to a connection. The HSM and the [`Relay`](super::Relay) both use these functions, so
//! that a fault looks the same from either.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use rustls::ServerConfig;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::version::TLS13;
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};
use tokio_rustls::TlsAcceptor;

use super::fault::Fault;
use crate::provisioning::pki;
use protocol::message::{Reservation, Response, Terms};
use protocol::{Reply, Request};
use wire::frame::{self, Frames};

/// The duration of a stall, which exceeds the clients' timeouts.
pub(crate) const STALL: Duration = Duration::from_secs(60);

/// Returns whether a request counts toward the N of a fault such as `server 1 dies after N`.
///
/// N must always denote the same request. So repeating a dry run or releasing a reservation does not count, because
/// that depends on timing. A client also sends `Retake` with any other request that it wants to keep out of the count.
pub(crate) fn is_counted(terms: &Terms) -> bool {
    !matches!(terms.reservation, Some(Reservation::Retake | Reservation::Release))
}

/// Returns whether a `hangs up after N` that is due may close the connection after the response to this request.
///
/// After their prompt, `syncUser` and `syncKey` extract the user or key again, in a request that is not counted.
/// Likewise, commands read users and keys to check their result or to give a hint, and `syncHSM` asks the members that
/// it does not address. The author of a transcript cannot see these requests, so the fault waits for a later request.
pub(crate) fn may_close_after(request: &Request, terms: &Terms) -> bool {
    use Request::{
        ExtractKey, ExtractUser, InspectKey, ListObstacles, ListUsers, PrintKeys, PrintUsers, RecallPast,
    };
    let is_about_users = matches!(request, ExtractUser(_) | ListUsers(_) | PrintUsers(_) | ListObstacles(_));
    let is_about_keys = matches!(request, ExtractKey(_) | InspectKey(_) | PrintKeys(_) | RecallPast(_));
    is_counted(terms) || !(is_about_users || is_about_keys)
}

/// Returns whether the fault closes the connection before the request is executed. If the fault is a stall,
/// this first waits until the client gives up, or for [`STALL`].
pub(crate) async fn loses_request<C>(fault: Fault, client: &mut Frames<C>) -> bool
where
    C: AsyncRead + AsyncWrite + Unpin,
{
    if fault == Fault::Stalls {
        // The client has given up when it closes the connection, or sends something else.
        let _ = timeout(STALL, client.next()).await;
    }
    matches!(fault, Fault::ClosesBefore | Fault::ClosesWithin | Fault::Dies | Fault::Stalls)
}

/// Sends a response as the fault alters it. Returns `None` to close the connection.
pub(crate) async fn respond<C>(fault: Fault, client: &mut Frames<C>, response: &[u8]) -> Option<()>
where
    C: AsyncRead + AsyncWrite + Unpin,
{
    if fault == Fault::Trickles {
        return trickle(client, &framed(response)?).await;
    }
    if fault == Fault::OtherToken {
        return client.send(with_other_users_token(response)?).await.ok();
    }
    send_raw(client, &corrupted(fault, response)?).await;
    None
}

/// Returns the bytes to send instead of a response, before the connection is closed. For some faults there are none.
fn corrupted(fault: Fault, response: &[u8]) -> Option<Vec<u8>> {
    match fault {
        Fault::HalfFrame => {
            let mut half = framed(response)?;
            half.truncate(half.len().div_ceil(2).max(PREFIX_LEN));
            Some(half)
        }
        Fault::Garbage => framed(&[0xff; 40]),
        // A length prefix of almost 2 GiB, and three bytes of content.
        Fault::Oversized => Some(vec![0x7f, 0xff, 0xff, 0xff, 1, 2, 3]),
        // The encoding of `Ok(Some(Reply::ListMembers(vec![])))`.
        Fault::WrongReply => framed(&[0, 1, 1, 0]),
        Fault::ClosesAfter
        | Fault::ClosesBefore
        | Fault::ClosesWithin
        | Fault::Dies
        | Fault::OtherToken
        | Fault::Stalls
        | Fault::Trickles => Some(Vec::new()),
    }
}

/// The size of a frame's length prefix.
const PREFIX_LEN: usize = 4;

fn framed(content: &[u8]) -> Option<Vec<u8>> {
    let length = u32::try_from(content.len()).ok()?.to_be_bytes();
    Some([&length[..], content].concat())
}

async fn send_raw<C: AsyncRead + AsyncWrite + Unpin>(client: &mut Frames<C>, bytes: &[u8]) {
    // Write errors do not matter: the connection is closed next.
    let _ = client.get_mut().write_all(bytes).await;
    let _ = client.get_mut().flush().await;
}

async fn trickle<C: AsyncRead + AsyncWrite + Unpin>(client: &mut Frames<C>, bytes: &[u8]) -> Option<()> {
    for byte in bytes {
        client.get_mut().write_all(&[*byte]).await.ok()?;
        client.get_mut().flush().await.ok()?;
        sleep(Duration::from_millis(1)).await;
    }
    Some(())
}

/// If a response carries a quorum token, changes the name of the token's user. Other responses are unchanged.
fn with_other_users_token(response: &[u8]) -> Option<Bytes> {
    let mut response: Response = frame::decode(response).ok()?;
    if let Ok(Some(Reply::GetToken(token))) = &mut response {
        "mallory".clone_into(&mut token.about.user);
    }
    frame::encode(&response).ok()
}

/// Sends an SSH banner, to imitate a server of another protocol.
pub(crate) async fn send_ssh_banner(mut tcp: TcpStream) {
    // A write error does not matter: the connection is closed next.
    let _ = tcp.write_all(b"SSH-2.0-OpenSSH_9.2p1\r\n").await;
    sleep(Duration::from_secs(1)).await;
}

/// Returns a TLS acceptor with a self-signed certificate.
pub(crate) fn untrusted_tls() -> Result<TlsAcceptor, rustls::Error> {
    let failed = |error: rcgen::Error| rustls::Error::General(error.to_string());
    let key = pki::generate_key().map_err(failed)?;
    let certificate = rcgen::CertificateParams::default().self_signed(&key).map_err(failed)?;
    acceptor(vec![certificate.der().clone()], PrivateKeyDer::Pkcs8(key.serialize_der().into()))
}

pub(super) fn acceptor(
    chain: Vec<CertificateDer<'static>>,
    key: PrivateKeyDer<'static>,
) -> Result<TlsAcceptor, rustls::Error> {
    let provider = wire::verifier::crypto_provider();
    let certified = CertifiedKey::new(chain, provider.key_provider.load_private_key(key)?);
    let config = ServerConfig::builder_with_provider(provider)
        .with_protocol_versions(&[&TLS13])?
        .with_no_client_auth()
        .with_cert_resolver(Arc::new(SingleCertAndKey::from(certified)));
    Ok(TlsAcceptor::from(Arc::new(config)))
}
