//! A TCP forward, like that of `ssh -L`.

use std::net::{Ipv4Addr, SocketAddr};

use tokio::io::copy_bidirectional;
use tokio::net::{TcpSocket, TcpStream};
use tokio::runtime::{Builder, Runtime};

use crate::socket::Socket;

/// A local port that can be forwarded to one address after another.
pub struct Tunnel {
    pub port: u16,
    /// Keeps other tests from getting the port while the tunnel is closed.
    _reserved: TcpSocket,
    /// Owns the listener and all connections.
    runtime: Option<Runtime>,
}

impl Tunnel {
    pub fn to(target: SocketAddr) -> Self {
        let reserved = bind(0);
        let mut tunnel =
            Self { port: reserved.local_addr().unwrap().port(), _reserved: reserved, runtime: None };
        tunnel.reopen(target);
        tunnel
    }

    /// Closes all connections, and refuses new ones.
    pub fn close(&mut self) {
        self.runtime = None;
    }

    /// Closes all connections, and forwards new ones to `target`.
    pub fn reopen(&mut self, target: SocketAddr) {
        self.close();

        let runtime = Builder::new_multi_thread().worker_threads(1).enable_io().build().unwrap();
        let listener = runtime.block_on(async { Socket(bind(self.port).listen(16).unwrap()) });
        runtime.spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                let mut client = Socket(client);
                tokio::spawn(async move {
                    let mut server = Socket(TcpStream::connect(target).await?);
                    client.set_nodelay(true)?;
                    server.set_nodelay(true)?;
                    copy_bidirectional(&mut client.0, &mut server.0).await
                });
            }
        });
        self.runtime = Some(runtime);
    }
}

fn bind(port: u16) -> TcpSocket {
    let socket = TcpSocket::new_v4().unwrap();
    socket.set_reuseaddr(true).unwrap();
    socket.bind((Ipv4Addr::LOCALHOST, port).into()).unwrap();
    socket
}
