//! `hsmd run --metrics`: the metrics and health endpoints, and their limits.

use std::fs;
use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::time::Duration;

use exposition::Page;
use serde_json::json;
use testutils::cluster::{CO_PASSWORD, Cluster, listed_users, unused_net};
use testutils::process::{Process, hsmd, inspectable_hsmd, kmu, run, utf8, wait_until};
use testutils::raw_client::{self, LONG_TIMEOUTS, dial};
use testutils::slot::lease_fixed_address;
use testutils::socket::Socket;

mod exposition;

/// An HTTP response.
pub(crate) struct Reply {
    pub(crate) head: String,
    pub(crate) body: String,
}

#[test]
fn the_endpoint_listens_only_if_requested() {
    let cluster = Cluster::new(2);
    for (options, count) in [(&[][..], 2), (&["--metrics", &endpoint(&cluster)], 3)] {
        let Some(mut command) = inspectable_hsmd(&["run", utf8(&cluster.path(""))]) else { return };
        let daemon = Process::start(command.args(options));
        daemon.wait_until_ready();
        assert_eq!(listeners(&daemon), count);
    }
}

#[test]
fn the_metrics_count_requests_and_sessions() {
    let cluster = Cluster::activated(2);
    let _daemon = with_metrics(&cluster);
    let fresh = page(&cluster);
    assert_eq!(fresh.value(concat!("hsmd_build_info{version=\"", env!("CARGO_PKG_VERSION"), "\"}")), 1);
    for (name, value) in [("up", 1), ("takes_changes", 1), ("connections", 0), ("users", 2), ("tokens", 0)] {
        assert_eq!(fresh.each(&format!("hsmd_{name}")), [value; 2], "{name}");
    }
    assert_eq!(fresh.each("hsmd_reboots_total"), [2; 2]);
    assert_eq!(fresh.each("hsmd_store_commits_total"), [0; 2]);
    for outcome in ["ok", "refused", "rehearsed"] {
        assert_eq!(fresh.requests("Sign", outcome), [0; 2], "{outcome}");
    }

    let mut console = cluster.logged_in();
    console.command("createUser CU alice crypto12\ny");
    console.command("createUser CU alice crypto12\ny\nA");
    let after = page(&cluster);
    assert_eq!(after.requests("Login", "ok"), [1; 2]);
    assert_eq!(after.requests("CreateUser", "rehearsed"), [1; 2]);
    assert_eq!(after.requests("CreateUser", "ok"), [1; 2]);
    assert_eq!(after.requests("CreateUser", "refused"), [1; 2]);
    for (name, value) in [("connections", 1), ("logged_in_sessions", 1), ("users", 3), ("keys", 0)] {
        assert_eq!(after.each(&format!("hsmd_{name}")), [value; 2], "{name}");
    }
    for name in ["hsmd_store_commits_total", "hsmd_audit_sequence"] {
        assert!(after.each(name).iter().zip(fresh.each(name)).all(|(after, fresh)| *after > fresh), "{name}");
    }
    assert_eq!(after.each("hsmd_store_failures_total"), [0; 2]);
}

#[test]
fn the_metrics_count_lockouts_and_keys() {
    let cluster = Cluster::activated(1);
    let _daemon = with_metrics(&cluster);
    cluster.play(&format!("loginHSM CO admin {CO_PASSWORD}\ncreateUser CU alice crypto12\ny\n")).with_code(0);
    let config = cluster.config();
    let login = ["singlecmd", "loginHSM", "-u", "CU", "-s", "alice", "-p", "crypto12"];
    let make = ["genSymKey", "-t", "31", "-s", "32", "-l", "one"];
    run(&mut kmu(&[&[utf8(&config)], &login[..], &make[..]].concat()), "").with_code(0);
    cluster.play(&"loginHSM CU alice wrong12\n".repeat(6)).with_code(1);
    let page = page(&cluster);
    assert_eq!(page.requests("GenerateKey", "ok"), [1]);
    assert_eq!(page.requests("Login", "refused"), [6]);
    let counted = [("keys", 1), ("login_failures_total", 5), ("locked_out_users", 1), ("tokens", 0)];
    for (name, value) in counted {
        assert_eq!(page.each(&format!("hsmd_{name}")), [value], "{name}");
    }
}

#[tokio::test]
async fn the_metrics_count_login_timeouts() {
    let cluster = Cluster::new(1);
    cluster.set(0, |settings| settings["without_login"] = json!({ "seconds": 1 }));
    let _daemon = with_metrics(&cluster);
    let _link = raw_client::connect(&dial(&cluster, 0), &LONG_TIMEOUTS).await.unwrap();
    wait_until(|| page(&cluster).each("hsmd_no_login_in_time_total") == [1]);
}

#[test]
fn only_metrics_and_health_are_served_and_only_for_reading() {
    let cluster = Cluster::new(1);
    let _daemon = with_metrics(&cluster);
    let metrics = get(&cluster, "/metrics");
    let content_type = "content-type: application/openmetrics-text; version=1.0.0; charset=utf-8\r\n";
    assert!(metrics.head.starts_with("HTTP/1.1 200 OK\r\n"), "{}", metrics.head);
    assert!(metrics.head.contains(content_type), "{}", metrics.head);
    let health = get(&cluster, "/health");
    assert!(health.head.starts_with("HTTP/1.1 200 OK\r\n"), "{}", health.head);
    assert_eq!(health.body, "ok\n");
    let head = send(&cluster, "HEAD /metrics HTTP/1.1\r\nHost: hsmd\r\n\r\n");
    assert!(head.head.contains(content_type) && head.body.is_empty(), "{}", head.head);
    assert!(get(&cluster, "/").head.starts_with("HTTP/1.1 404 "));
    let posted = send(&cluster, "POST /health HTTP/1.1\r\nHost: hsmd\r\nContent-Length: 2\r\n\r\nup");
    assert!(posted.head.starts_with("HTTP/1.1 405 "), "{}", posted.head);
}

#[test]
fn the_documentation_names_every_metric() {
    let cluster = Cluster::new(1);
    let _daemon = with_metrics(&cluster);
    let documentation = fs::read_to_string("docs/hsms/deployment.md").unwrap();
    let page = page(&cluster);
    assert_eq!(page.names().len(), 22);
    for name in page.names() {
        assert!(documentation.contains(&format!("`{name}`")), "{name}");
    }
}

#[test]
fn a_cluster_without_an_owner_is_not_healthy() {
    let home = tempfile::tempdir().unwrap();
    let (net, port) = unused_net();
    let dir = home.path().join("cluster");
    let init = ["cluster", "init", "--csr", "--nodes", "2", "--dir", utf8(&dir), "--net"];
    run(&mut hsmd(&[&init[..], &[&format!("{net}.0"), "--port", &port.to_string()]].concat()), "")
        .with_code(0);
    let address = format!("{net}.101:{port}");
    let daemon = Process::start(&mut hsmd(&["run", utf8(&dir), "--metrics", &address]));
    daemon.wait_until_ready();
    let health = send_to(&address, "GET /health HTTP/1.1\r\nHost: hsmd\r\n\r\n");
    assert!(health.head.starts_with("HTTP/1.1 503 "), "{}", health.head);
    let lines: Vec<_> = health.body.lines().collect();
    assert_eq!(lines.len(), 2, "{}", health.body);
    assert!(lines.iter().all(|line| line.starts_with("hsm-") && line.ends_with(": not initialized")));
    let page = Page::read(&send_to(&address, "GET /metrics HTTP/1.1\r\nHost: hsmd\r\n\r\n").body);
    assert_eq!((page.each("hsmd_up"), page.each("hsmd_takes_changes")), (vec![1; 2], vec![0; 2]));
}

#[test]
fn slow_and_endless_requests_are_disconnected_while_the_hsms_keep_serving() {
    let cluster = Cluster::new(1);
    let _daemon = with_metrics(&cluster);
    // One more than the connection limit.
    let mut half: Vec<_> = (0..9).map(|_| connect(&endpoint(&cluster))).collect();
    for stream in &mut half {
        stream.write_all(b"GET /metrics HTTP/1.1\r\nHo").unwrap();
    }
    assert_eq!(listed_users(&cluster.play("listUsers\n").with_code(0).stdout).len(), 1);
    for mut stream in half {
        assert!(!rest(&mut stream).starts_with("HTTP/1.1 200 "));
    }
    let mut endless = connect(&endpoint(&cluster));
    let sent = endless.write_all(b"GET /metrics HTTP/1.1\r\nX: ");
    let flood = sent.and_then(|()| (0..4096).try_for_each(|_| endless.write_all(&[b'a'; 4096])));
    assert!(flood.is_err(), "16 MiB of a header were taken");
    assert!(!rest(&mut endless).starts_with("HTTP/1.1 200 "));
    page(&cluster);
}

#[test]
fn an_address_that_cannot_be_used_is_named() {
    let cluster = Cluster::new(1);
    let dir = cluster.path("");
    let nonsense = run(&mut hsmd(&["run", utf8(&dir), "--metrics", "here"]), "").with_code(2);
    assert!(nonsense.stderr.contains("invalid value 'here' for '--metrics [<ADDR>]'"), "{}", nonsense.stderr);
    let _lease = lease_fixed_address("127.0.0.1:9225");
    // Occupy the default address, unless something else already has.
    let _occupant = TcpListener::bind("127.0.0.1:9225").map(Socket);
    let taken = run(&mut hsmd(&["run", utf8(&dir), "--metrics"]), "").with_code(1);
    let expected = "hsmd: --metrics: cannot listen on 127.0.0.1:9225: Address already in use";
    assert!(taken.stderr.contains(expected), "{}", taken.stderr);
    assert!(!taken.stderr.contains("listening"), "{}", taken.stderr);
}

#[test]
fn a_public_address_gets_a_warning() {
    let cluster = Cluster::new(1);
    let dir = cluster.path("");
    for (address, warnings) in [("0.0.0.0:0", 1), ("127.0.0.1:0", 0), ("[::ffff:127.0.0.1]:0", 0)] {
        let daemon = Process::start(&mut hsmd(&["run", utf8(&dir), "--metrics", address]));
        daemon.wait_until_ready();
        daemon.signal("-TERM");
        let log = daemon.end().with_code(0).stderr;
        let message =
            log.lines().filter(|line| line.contains("WARN") && line.contains("anyone who can reach"));
        assert_eq!(message.count(), warnings, "{log}");
    }
}

#[test]
fn no_page_and_no_log_line_holds_a_password_a_user_or_a_label() {
    let cluster = Cluster::activated(1);
    let arguments =
        ["run", utf8(&cluster.path("")), "--metrics", &endpoint(&cluster), "--log-format", "json"]
            .map(str::to_owned);
    let arguments: Vec<_> = arguments.iter().map(String::as_str).collect();
    let daemon = Process::start(hsmd(&arguments).env("RUST_LOG", "trace"));
    daemon.wait_until_ready();
    cluster
        .play(&format!("loginHSM CO admin {CO_PASSWORD}\ncreateUser CU canaryname canary12pw\ny\n"))
        .with_code(0);
    let config = cluster.config();
    let login = ["singlecmd", "loginHSM", "-u", "CU", "-s", "canaryname", "-p", "canary12pw"];
    let make = ["genSymKey", "-t", "31", "-s", "32", "-l", "canarylabel"];
    run(&mut kmu(&[&[utf8(&config)], &login[..], &make[..]].concat()), "").with_code(0);
    cluster.play("loginHSM CU canaryname canarywrong\n").with_code(1);
    let pages = ["/metrics", "/health", "/canary"].map(|path| get(&cluster, path));
    daemon.signal("-TERM");
    let log = daemon.end().with_code(0).stderr;
    // The requests are logged, but without their secrets.
    assert!(log.contains("\"call\":\"CreateUser\"") && log.contains("\"call\":\"GenerateKey\""), "{log}");
    for written in pages.iter().map(|page| &page.body).chain([&log]) {
        for secret in ["canary", CO_PASSWORD] {
            assert!(!written.contains(secret), "{written}");
        }
    }
}

/// Starts the cluster with a metrics endpoint, and waits until it is ready.
pub(crate) fn with_metrics(cluster: &Cluster) -> Process {
    let dir = cluster.path("");
    let address = endpoint(cluster);
    let daemon = Process::start(&mut hsmd(&["run", utf8(&dir), "--metrics", &address]));
    daemon.wait_until_ready();
    daemon
}

pub(crate) fn endpoint(cluster: &Cluster) -> String {
    format!("{}:{}", cluster.address(100), cluster.port)
}

pub(crate) fn page(cluster: &Cluster) -> Page {
    Page::read(&get(cluster, "/metrics").body)
}

pub(crate) fn get(cluster: &Cluster, path: &str) -> Reply {
    send(cluster, &format!("GET {path} HTTP/1.1\r\nHost: hsmd\r\n\r\n"))
}

fn send(cluster: &Cluster, request: &str) -> Reply {
    send_to(&endpoint(cluster), request)
}

fn send_to(address: &str, request: &str) -> Reply {
    let mut stream = connect(address);
    stream.write_all(request.as_bytes()).unwrap();
    let reply = rest(&mut stream);
    let (head, body) = reply.split_once("\r\n\r\n").expect(&reply);
    Reply { head: format!("{head}\r\n"), body: body.to_owned() }
}

fn connect(address: &str) -> TcpStream {
    let stream = TcpStream::connect(address).unwrap();
    stream.set_read_timeout(Some(Duration::from_secs(30))).unwrap();
    stream
}

/// Reads until the peer closes or resets the connection.
fn rest(stream: &mut TcpStream) -> String {
    let mut bytes = Vec::new();
    match stream.read_to_end(&mut bytes) {
        Err(error) if error.kind() == std::io::ErrorKind::WouldBlock => {
            panic!("the connection is still open")
        }
        _ => String::from_utf8(bytes).unwrap(),
    }
}

/// Counts the listening TCP sockets of a process.
fn listeners(process: &Process) -> usize {
    let own: Vec<_> = fs::read_dir(format!("/proc/{}/fd", process.id()))
        .unwrap()
        .filter_map(|entry| fs::read_link(entry.unwrap().path()).ok())
        .map(|link| utf8(&link).to_owned())
        .collect();
    let tables = ["/proc/net/tcp", "/proc/net/tcp6"].map(|path| fs::read_to_string(path).unwrap_or_default());
    let rows = tables.iter().flat_map(|table| table.lines().skip(1));
    let listening = rows.map(|row| row.split_whitespace().collect::<Vec<_>>()).filter(|row| row[3] == "0A");
    listening.filter(|row| own.contains(&format!("socket:[{}]", row[9]))).count()
}
