//! One connection of a [`Relay`](super::Relay). This forwards frames between a client and the HSM, and injects the
//! fault that the test has planned.

use std::sync::Arc;

use bytes::Bytes;
use rustls::pki_types::ServerName;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_rustls::{TlsAcceptor, TlsConnector};

use super::damage::{is_counted, loses_request, respond};
use super::fault::Fault;
use super::plan::Plan;
use wire::frame::{self, Frames, MAX_BATCH_CALL, MAX_RESPONSE, frames};
use wire::verifier::{Trust, client_config};

/// Relays frames until either side closes. An error ends only this connection.
pub(super) async fn serve(tcp: TcpStream, tls: &TlsAcceptor, plan: &Plan) -> Option<()> {
    let _open = plan.open_connections.token();
    tcp.set_nodelay(true).ok()?;
    let mut client = frames(tls.accept(tcp).await.ok()?, MAX_BATCH_CALL);
    let hsm = plan.hsm;
    let tcp = TcpStream::connect(hsm).await.ok()?;
    tcp.set_nodelay(true).ok()?;
    // The HSM is local and under test, so its certificate is not verified.
    let tls = TlsConnector::from(Arc::new(client_config(Trust::Nobody, None).ok()?));
    let mut hsm = frames(tls.connect(ServerName::from(hsm.ip()), tcp).await.ok()?, MAX_RESPONSE);
    // The first exchange is the greeting of the protocol, which does not count as a request.
    let hello = client.next().await?.ok()?;
    let welcome = forward(&mut hsm, hello).await?;
    client.send(welcome).await.ok()?;
    while let Some(()) = relay_one(&mut client, &mut hsm, plan).await {}
    Some(())
}

/// Relays one request and its response. Returns `None` to close the connection.
async fn relay_one<C, H>(client: &mut Frames<C>, hsm: &mut Frames<H>, plan: &Plan) -> Option<()>
where
    C: AsyncRead + AsyncWrite + Unpin,
    H: AsyncRead + AsyncWrite + Unpin,
{
    // This fault closes the connection without waiting for the next request.
    if plan.take_due(|fault| fault == Fault::ClosesBefore).is_some() {
        return None;
    }
    // The HSM may close its connection while the relay waits for a request. The client's connection then closes too.
    let call = tokio::select! { call = client.next() => call?.ok()?, _ = hsm.next() => return None };
    if frame::decode_call(&call).is_ok_and(|(_, terms)| !is_counted(&terms)) {
        return client.send(forward(hsm, call).await?).await.ok();
    }
    let Some(fault) = plan.take_due(|_| true) else {
        let response = forward(hsm, call).await?;
        plan.count_down();
        return client.send(response).await.ok();
    };
    if fault == Fault::Dies {
        plan.stop_listening().await;
    }
    if loses_request(fault, client).await {
        return None;
    }
    respond(fault, client, &forward(hsm, call).await?).await
}

/// Sends a frame to the HSM, and returns the frame with which the HSM responds.
async fn forward<S: AsyncRead + AsyncWrite + Unpin>(hsm: &mut Frames<S>, call: Bytes) -> Option<Bytes> {
    hsm.send(call).await.ok()?;
    hsm.next().await?.ok()
}
