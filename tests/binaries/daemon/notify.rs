//! The notifications that `hsmd` sends to a service manager.

use std::fs;
use std::net::TcpStream;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::time::{Duration, Instant};

use tempfile::TempDir;
use testutils::cluster::Cluster;
use testutils::environment::clean_command;
use testutils::process::{Process, hsmd, run, utf8};

/// The socket that systemd provides to a service of `Type=notify`.
struct ServiceManager {
    home: TempDir,
    socket: UnixDatagram,
}

#[test]
fn readiness_and_stopping_are_announced() {
    let cluster = Cluster::new(2);
    let manager = ServiceManager::new();
    let daemon = manager.start(&cluster, None);
    assert_eq!(manager.next(), "READY=1\nSTATUS=HSMs listening: 2\n");
    for node in 0..2 {
        TcpStream::connect((cluster.address(node), cluster.port)).unwrap();
    }
    daemon.signal("-TERM");
    assert_eq!(manager.next(), "STOPPING=1\nSTATUS=finishing open calls\n");
    daemon.end().with_code(0);
    assert!(manager.is_drained());
}

#[test]
fn the_watchdog_is_fed_if_it_is_enabled() {
    let cluster = Cluster::new(2);
    let manager = ServiceManager::new();
    let daemon = manager.start(&cluster, Some("200000"));
    let mut fed = 0;
    let mut ready = 0;
    while fed < 3 || ready < 1 {
        match manager.next().as_str() {
            "WATCHDOG=1\n" => fed += 1,
            "READY=1\nSTATUS=HSMs listening: 2\n" => ready += 1,
            other => panic!("{other}"),
        }
    }
    daemon.signal("-TERM");
    daemon.end().with_code(0);
}

#[test]
fn the_watchdog_is_fed_soon_after_a_slow_sync() {
    const INTERVAL: Duration = Duration::from_secs(8);
    let cluster = Cluster::activated(1);
    let [shim, stalled] = ["disk.so", "stalled"].map(|name| cluster.path(name));
    let source = "tests/binaries/daemon/slow_disk.c";
    run(clean_command("cc").args(["-shared", "-fPIC", "-Wall", "-Werror", source, "-o", utf8(&shim)]), "")
        .with_code(0);

    let manager = ServiceManager::new();
    let mut daemon = manager.daemon(&cluster);
    daemon.env("WATCHDOG_USEC", (INTERVAL * 2).as_micros().to_string());
    let daemon = Process::start(daemon.envs([("LD_PRELOAD", &shim), ("STALLED", &stalled)]));
    daemon.wait_until_ready();
    let mut console = cluster.logged_in();

    fs::write(&stalled, "").unwrap();
    console.send("createUser CU alice crypto12\ny\n");
    daemon.wait_for_log("watchdog is not fed");
    while !manager.is_drained() {}
    manager.socket.set_nonblocking(false).unwrap();

    fs::remove_file(&stalled).unwrap();
    let recovery = Instant::now();
    assert_eq!(manager.next(), "WATCHDOG=1\n");
    // The interval and the probe's two seconds have passed, so this much is left of the watchdog's period.
    assert!(recovery.elapsed() < Duration::from_secs(6), "{:?}", recovery.elapsed());
}

/// Uses an abstract socket, as containers and user sessions do.
#[test]
fn the_service_feeds_its_watchdog_too() {
    let dir = tempfile::tempdir().unwrap();
    let name = format!("hsmd-test-{}", std::process::id());
    let address = SocketAddr::from_abstract_name(&name).unwrap();
    let manager = ServiceManager {
        socket: ServiceManager::with_timeout(UnixDatagram::bind_addr(&address).unwrap()),
        home: dir,
    };
    let account = manager.home.path().join("account");
    let mut service = hsmd(&["service", "--listen", "127.0.0.1:0", "--dir", utf8(&account)]);
    let service =
        Process::start(service.env("NOTIFY_SOCKET", format!("@{name}")).env("WATCHDOG_USEC", "200000"));
    assert!(manager.next().starts_with("READY=1\nSTATUS=serving on 127.0.0.1:"));
    for _ in 0..3 {
        assert_eq!(manager.next(), "WATCHDOG=1\n");
    }
    service.signal("-TERM");
    while manager.next() != "STOPPING=1\nSTATUS=finishing open calls\n" {}
    service.end().with_code(0);
}

#[test]
fn a_daemon_that_cannot_run_is_never_ready() {
    let cluster = Cluster::new(2);
    let manager = ServiceManager::new();
    let _occupant = std::net::TcpListener::bind((cluster.address(1), cluster.port)).unwrap();
    run(&mut manager.daemon(&cluster), "").with_code(1);
    assert!(manager.is_drained());
}

#[test]
fn a_missing_manager_does_not_stop_the_daemon() {
    let cluster = Cluster::new(1);
    let manager = ServiceManager::new();
    fs::remove_file(manager.home.path().join("notify")).unwrap();
    let daemon = manager.start(&cluster, None);
    daemon.wait_until_ready();
    assert!(daemon.log().contains("cannot notify the service manager"), "{}", daemon.log());
    daemon.signal("-TERM");
    daemon.end().with_code(0);
}

impl ServiceManager {
    fn new() -> Self {
        let home = tempfile::tempdir().unwrap();
        let socket = Self::with_timeout(UnixDatagram::bind(home.path().join("notify")).unwrap());
        Self { home, socket }
    }

    fn with_timeout(socket: UnixDatagram) -> UnixDatagram {
        socket.set_read_timeout(Some(Duration::from_secs(120))).unwrap();
        socket
    }

    fn daemon(&self, cluster: &Cluster) -> std::process::Command {
        let mut daemon = hsmd(&["run", utf8(&cluster.path(""))]);
        daemon.env("NOTIFY_SOCKET", self.home.path().join("notify"));
        daemon
    }

    /// Starts the daemon, optionally with a watchdog interval in microseconds.
    fn start(&self, cluster: &Cluster, watchdog: Option<&str>) -> Process {
        Process::start(self.daemon(cluster).envs(watchdog.map(|limit| ("WATCHDOG_USEC", limit))))
    }

    /// Receives the next datagram.
    fn next(&self) -> String {
        let mut bytes = [0; 1024];
        let length = self.socket.recv(&mut bytes).unwrap();
        String::from_utf8(bytes[..length].to_vec()).unwrap()
    }

    fn is_drained(&self) -> bool {
        self.socket.set_nonblocking(true).unwrap();
        self.socket.recv(&mut [0]).is_err()
    }
}
