//! A relay to one HSM that never tells a client that the HSM has closed its end of a connection.

use std::future::pending;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use rustls::pki_types::ServerName;
use serde_json::{Value, json};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Runtime;
use tokio_rustls::{TlsAcceptor, TlsConnector};
use wire::frame::{MAX_BATCH_CALL, MAX_RESPONSE, frames};
use wire::verifier::{Trust, client_config};

use crate::acceptor::acceptor;
use crate::cluster::{Cluster, edit_servers};
use crate::raw_client::socket_address;

/// A relay to the first HSM of a cluster. Dropping it closes its connections.
pub struct CloseRelay {
    last_response: Arc<Mutex<Option<Instant>>>,
    _runtime: Runtime,
}

impl CloseRelay {
    /// Starts the relay, and makes it server 0 in the configurations of the console and of applications.
    pub fn start(cluster: &Cluster) -> Self {
        let runtime = Runtime::new().unwrap();
        let listener = runtime.block_on(TcpListener::bind("127.0.0.1:0")).unwrap();
        let hsm = socket_address(cluster, 0);

        let redirect = |server: &mut Value| {
            server["hostname"] = json!("127.0.0.1");
            server["port"] = json!(listener.local_addr().unwrap().port());
        };
        edit_servers(cluster, |servers| redirect(&mut servers[0]));
        cluster.configure_applications(|cluster| redirect(&mut cluster["servers"][0]));

        let last_response = Arc::default();
        let shared = Arc::clone(&last_response);
        let tls = acceptor(&cluster.path("hsm0"));
        runtime.spawn(async move {
            while let Ok((tcp, _)) = listener.accept().await {
                tokio::spawn(serve(tcp, tls.clone(), hsm, Arc::clone(&shared)));
            }
        });
        Self { last_response, _runtime: runtime }
    }

    /// Call this when a client has exited. Asserts that the client has waited out its second after its last response.
    /// There is no upper limit, so a busy machine cannot fail the assertion.
    #[track_caller]
    pub fn assert_client_waited(&self) {
        let waited = self.last_response.lock().unwrap().take().unwrap().elapsed();
        assert!(waited >= Duration::from_secs(1), "the client has waited for only {waited:?}");
    }
}

async fn serve(
    tcp: TcpStream,
    tls: TlsAcceptor,
    hsm: SocketAddr,
    last_response: Arc<Mutex<Option<Instant>>>,
) -> Option<()> {
    tcp.set_nodelay(true).ok()?;
    let mut client = frames(tls.accept(tcp).await.ok()?, MAX_BATCH_CALL);
    let tcp = TcpStream::connect(hsm).await.ok()?;
    tcp.set_nodelay(true).ok()?;
    let tls = TlsConnector::from(Arc::new(client_config(Trust::Nobody, None).unwrap()));
    let mut hsm = frames(tls.connect(ServerName::from(hsm.ip()), tcp).await.ok()?, MAX_RESPONSE);

    while let Some(Ok(request)) = client.next().await {
        hsm.send(request).await.ok()?;
        let response = hsm.next().await?.ok()?;
        *last_response.lock().unwrap() = Some(Instant::now());
        client.send(response).await.ok()?;
    }

    // The connection to the client stays open for as long as the relay runs.
    drop(hsm);
    pending().await
}
