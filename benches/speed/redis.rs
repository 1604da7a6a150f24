//! A Redis server with TLS, and its client.

use std::fs;
use std::net::{Ipv4Addr, SocketAddr};
use std::process::Command;

use tempfile::TempDir;

use super::certificate::self_signed;
use super::hsms::{directory, session};
use super::process::{Background, is_installed, run, wait_for};

/// The programs that the comparison needs.
pub(crate) const REQUIRED: &str = "redis-server and redis-cli";

const PORT: &str = "16379";

/// A server that runs until it is dropped.
pub(crate) struct Redis {
    _server: Background,
    directory: TempDir,
}

impl Redis {
    /// Starts a server without persistence. Returns `None` if Redis is not installed.
    pub(crate) fn start() -> Option<Self> {
        if !is_installed("redis-server") || !is_installed("redis-cli") {
            return None;
        }
        let directory = directory();
        let generated = self_signed("127.0.0.1");
        fs::write(directory.path().join("redis.crt"), generated.cert.pem()).unwrap();
        fs::write(directory.path().join("redis.key"), generated.signing_key.serialize_pem()).unwrap();
        let server = Background::start(
            redis("redis-server")
                .current_dir(directory.path())
                .args(["--port", "0", "--tls-port", PORT, "--bind", "127.0.0.1", "--save", ""])
                .args(["--tls-cert-file", "redis.crt", "--tls-key-file", "redis.key"])
                .args(["--tls-auth-clients", "no"]),
        );
        wait_for(SocketAddr::from((Ipv4Addr::LOCALHOST, PORT.parse().unwrap())));
        Some(Self { _server: server, directory })
    }

    pub(crate) fn client(&self) -> Command {
        let mut client = redis("redis-cli");
        client.current_dir(self.directory.path()).args(["--tls", "--cacert", "redis.crt", "-p", PORT]);
        client
    }

    /// Stores the rows of the console's user list under the key `users`.
    pub(crate) fn store_users(&self, console: &mut Command) {
        let listed = session(console, &["listUsers"]);
        let rows: Vec<&str> = listed.lines().filter(|line| line.starts_with("         ")).collect();
        assert_eq!(rows.len(), 3, "{listed}");
        run(self.client().args(["RPUSH", "users"]).args(rows));
    }
}

/// Returns a command for a Redis program. Redis uses jemalloc, so allocator settings meant for rustc are removed.
fn redis(program: &str) -> Command {
    let mut command = Command::new(program);
    command.env_remove("MALLOC_CONF");
    command
}
