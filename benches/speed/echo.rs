//! TLS servers that send a fixed response to every request: the lower bound for the cost of a fan-out.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;

use futures_util::future::join_all;
use rustls::crypto::aws_lc_rs::default_provider;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, PrivatePkcs8KeyDer, ServerName};
use rustls::version::TLS13;
use rustls::{ClientConfig, RootCertStore, ServerConfig};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Runtime;
use tokio_rustls::client::TlsStream;
use tokio_rustls::{TlsAcceptor, TlsConnector};

use super::certificate::self_signed;
use super::process::Background;

/// The argument that makes this executable run the servers. The directory, the number of servers and the request length
/// follow it.
pub(crate) const SERVE: &str = "serve-echoes";

const NAME: &str = "localhost";

/// The file that holds the response.
const RESPONSE_FILE: &str = "answer";

/// Echo servers in a separate process, and a connection to each.
pub(crate) struct EchoServers {
    _servers: Background,
    links: Vec<TlsStream<TcpStream>>,
    request: Vec<u8>,
    response_len: usize,
}

impl EchoServers {
    /// Starts the servers, with their files in `directory`, and connects to each.
    pub(crate) async fn start(directory: &Path, count: usize, request: Vec<u8>, response: &[u8]) -> Self {
        let generated = self_signed(NAME);
        fs::write(directory.join("crt"), generated.cert.der()).unwrap();
        fs::write(directory.join("key"), generated.signing_key.serialize_der()).unwrap();
        fs::write(directory.join(RESPONSE_FILE), response).unwrap();
        let mut servers = Command::new(std::env::current_exe().unwrap());
        servers.arg(SERVE).arg(directory).args([count.to_string(), request.len().to_string()]);
        let mut servers = servers.stdout(Stdio::piped()).spawn().unwrap();
        let ports = ports(&mut servers, count);
        let connector = connector(generated.cert.der().clone());
        let links = join_all(ports.into_iter().map(|port| connect(&connector, port))).await;
        Self { _servers: Background(servers), links, request, response_len: response.len() }
    }

    /// Sends the request to all servers concurrently, and waits for all responses.
    pub(crate) async fn send_to_all(&mut self) {
        let request = &self.request;
        let response_len = self.response_len;
        let exchanges = self.links.iter_mut().map(async |link| {
            link.write_all(request).await.unwrap();
            link.flush().await.unwrap();
            let mut response = vec![0; response_len];
            link.read_exact(&mut response).await.unwrap();
        });
        join_all(exchanges).await;
    }
}

fn ports(servers: &mut Child, count: usize) -> Vec<u16> {
    let lines = BufReader::new(servers.stdout.take().unwrap()).lines();
    lines.take(count).map(|line| line.unwrap().parse().unwrap()).collect()
}

fn connector(certificate: CertificateDer<'static>) -> TlsConnector {
    let mut roots = RootCertStore::empty();
    roots.add(certificate).unwrap();
    let config = ClientConfig::builder_with_provider(default_provider().into());
    let config = config.with_protocol_versions(&[&TLS13]).unwrap();
    TlsConnector::from(Arc::new(config.with_root_certificates(roots).with_no_client_auth()))
}

async fn connect(connector: &TlsConnector, port: u16) -> TlsStream<TcpStream> {
    let tcp = TcpStream::connect((Ipv4Addr::LOCALHOST, port)).await.unwrap();
    tcp.set_nodelay(true).unwrap();
    connector.connect(ServerName::try_from(NAME).unwrap(), tcp).await.unwrap()
}

/// Runs the servers: prints their ports, and serves until the process is killed.
pub(crate) fn serve(arguments: &[String]) {
    let [directory, count, request_len] = arguments else { panic!("{arguments:?}") };
    let directory = Path::new(directory);
    let request_len = request_len.parse().unwrap();
    let response: Arc<[u8]> = fs::read(directory.join(RESPONSE_FILE)).unwrap().into();
    let chain = vec![CertificateDer::from(fs::read(directory.join("crt")).unwrap())];
    let key = PrivateKeyDer::from(PrivatePkcs8KeyDer::from(fs::read(directory.join("key")).unwrap()));
    let config = ServerConfig::builder_with_provider(default_provider().into());
    let config = config.with_protocol_versions(&[&TLS13]).unwrap().with_no_client_auth();
    let acceptor = TlsAcceptor::from(Arc::new(config.with_single_cert(chain, key).unwrap()));
    let servers =
        (0..count.parse().unwrap()).map(|_| echo(acceptor.clone(), request_len, Arc::clone(&response)));
    // Use a multi-threaded runtime, as hsmd does.
    Runtime::new().unwrap().block_on(async {
        join_all(servers.map(tokio::spawn)).await;
    });
}

/// Serves one client on a new port.
async fn echo(acceptor: TlsAcceptor, request_len: usize, response: Arc<[u8]>) {
    let listener = TcpListener::bind(SocketAddr::from((Ipv4Addr::LOCALHOST, 0))).await.unwrap();
    println!("{}", listener.local_addr().unwrap().port());
    std::io::stdout().flush().unwrap();
    let (tcp, _) = listener.accept().await.unwrap();
    tcp.set_nodelay(true).unwrap();
    let mut tls = acceptor.accept(tcp).await.unwrap();
    let mut request = vec![0; request_len];
    while tls.read_exact(&mut request).await.is_ok() {
        tls.write_all(&response).await.unwrap();
        tls.flush().await.unwrap();
    }
}
