//! An HSM as clients knew it in an earlier protocol version.

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;

use protocol::message::{Hello, Welcome};
use rustls::ServerConfig;
use rustls::crypto::aws_lc_rs::default_provider;
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::TlsAcceptor;
use wire::Limits;
use wire::frame::{MAX_CALL, decode, decode_call, encode, frames};
use wire::link::{Address, Link};
use wire::pem_file::{load_chain, load_key};
use wire::verifier::{Trust, client_config};

/// Returns an address that disconnects on every request that this version lacks, and forwards the others.
pub async fn older_hsm(version: u16, dir: &Path, hsm: SocketAddr) -> SocketAddr {
    let tls = acceptor(dir);
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    tokio::spawn(async move {
        while let Ok((tcp, _)) = listener.accept().await {
            tokio::spawn(serve(version, tcp, tls.clone(), hsm));
        }
    });
    address
}

/// Returns an acceptor with the certificate and key in an HSM's directory.
pub(crate) fn acceptor(dir: &Path) -> TlsAcceptor {
    let chain = load_chain(&dir.join("cluster.crt")).unwrap();
    let key = load_key(&dir.join("cluster.key")).unwrap();
    let provider = Arc::new(default_provider());
    let certified = CertifiedKey::new(chain, provider.key_provider.load_private_key(key).unwrap());
    let config =
        ServerConfig::builder_with_provider(provider).with_protocol_versions(&[&rustls::version::TLS13]);
    let config = config.unwrap().with_no_client_auth();
    TlsAcceptor::from(Arc::new(config.with_cert_resolver(Arc::new(SingleCertAndKey::from(certified)))))
}

async fn serve(version: u16, tcp: TcpStream, tls: TlsAcceptor, hsm: SocketAddr) -> Option<()> {
    tcp.set_nodelay(true).ok()?;
    let mut client = frames(tls.accept(tcp).await.ok()?, MAX_CALL);
    let hello: Hello = decode(&client.next().await?.ok()?).ok()?;
    let tls = Arc::new(client_config(Trust::Nobody, None).unwrap());
    let mut link = Link::open_as(version, &Address::Socket(hsm), tls, &Limits::default()).await.ok()?;
    let welcome = Welcome { version, hsm_id: link.hsm_id().to_owned() };
    client.send(encode(&welcome).unwrap()).await.ok()?;
    if hello.version != version {
        return None;
    }
    loop {
        let frame = client.next().await?.ok()?;
        decode_call(&frame).ok().filter(|(call, _)| call.request.since() <= version)?;
        let response;
        (link, response) = link.call(frame, &Limits::default()).await.ok()?;
        client.send(encode(&response).unwrap()).await.ok()?;
    }
}
