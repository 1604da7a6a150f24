//! On SIGTERM or SIGINT during a command, a script reports what was done, and the signal then ends the program.

use std::io::{Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread;

use serde_json::Value;
use testutils::cluster::{CO_PASSWORD, Cluster, listed_users};
use testutils::environment::clean_command;
use testutils::process::{PROMPT, Process, console, kmu, utf8, wait_until};

/// A TCP proxy in front of a server, which can drop the console's requests.
#[derive(Clone, Default)]
struct Proxy {
    /// The number of responses after which requests are dropped, or 0 for no limit.
    responses_left: Arc<AtomicUsize>,
    drops: Arc<AtomicBool>,
    disconnects: Arc<AtomicBool>,
    has_dropped: Arc<AtomicBool>,
}

impl Proxy {
    /// Starts a proxy for this server, and points the configuration at it.
    fn before(cluster: &Cluster, node: u32) -> Self {
        let proxy = Self::default();
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        let hsm = (cluster.address(node), cluster.port);
        let path = cluster.config();
        let mut config: Value = serde_json::from_slice(&std::fs::read(&path).unwrap()).unwrap();
        config["servers"][node as usize]["hostname"] = "127.0.0.1".into();
        config["servers"][node as usize]["port"] = port.into();
        std::fs::write(path, config.to_string()).unwrap();
        let this = proxy.clone();
        thread::spawn(move || {
            for console in listener.incoming() {
                let Ok(hsm) = TcpStream::connect(hsm.clone()) else { return };
                this.relay(console.unwrap(), hsm);
            }
        });
        proxy
    }

    fn relay(&self, console: TcpStream, hsm: TcpStream) {
        let to = self.clone();
        let back = self.clone();
        let cut = console.try_clone().unwrap();
        let from_console = console.try_clone().unwrap();
        let to_hsm = hsm.try_clone().unwrap();
        thread::spawn(move || {
            forward(from_console, to_hsm, || {
                let drops = to.drops.load(Ordering::SeqCst);
                if drops && to.disconnects.load(Ordering::SeqCst) {
                    cut.shutdown(Shutdown::Both).unwrap();
                }
                to.has_dropped.fetch_or(drops, Ordering::SeqCst);
                !drops
            });
        });
        thread::spawn(move || {
            forward(hsm, console, || {
                let left =
                    back.responses_left.update(Ordering::SeqCst, Ordering::SeqCst, |it| it.saturating_sub(1));
                back.drops.fetch_or(left == 1, Ordering::SeqCst);
                true
            });
        });
    }

    /// Lets the next request through, and drops the ones after its response.
    fn drop_after_next_request(&self) {
        self.responses_left.store(1, Ordering::SeqCst);
    }

    /// Drops the commit of `createUser`, which follows a request for the name's past, and the dry run.
    fn drop_commit_of_creation(&self) {
        self.responses_left.store(2, Ordering::SeqCst);
    }

    fn drop_all(&self) {
        self.drops.store(true, Ordering::SeqCst);
    }

    fn restore(&self) {
        self.responses_left.store(0, Ordering::SeqCst);
        self.drops.store(false, Ordering::SeqCst);
    }

    fn wait_until_dropped(&self) {
        wait_until(|| self.has_dropped.load(Ordering::SeqCst));
    }
}

/// Copies bytes from one stream to the other, and discards them while `may_pass` returns false.
fn forward(mut from: TcpStream, mut to: TcpStream, may_pass: impl Fn() -> bool) {
    let mut bytes = [0; 65536];
    while let Ok(count @ 1..) = from.read(&mut bytes) {
        if may_pass() && to.write_all(&bytes[..count]).is_err() {
            return;
        }
    }
}

const NO_RESPONSE: &str =
    "HSM CLUSTER ERROR: No answer from the server; it may or may not have done this (interrupted)";

/// Starts a console that logs every response.
fn with_debug_log(cluster: &Cluster, options: &[&str]) -> Process {
    Process::start(console(options).arg(cluster.config()).env("RUST_LOG", "debug"))
}

/// The line of that log which shows that the console has received server 0's response to the commit.
const COMMITTED: &str = r#"server=0 operation=CreateUser round="commit" outcome=ok"#;

#[test]
fn an_interrupted_change_is_reported() {
    let cluster = Cluster::activated(2);
    let _daemon = cluster.run();
    let proxy = Proxy::before(&cluster, 1);
    let mut console = with_debug_log(&cluster, &[]);
    console.send(&format!("loginHSM CO admin {CO_PASSWORD}\n"));
    console.send("createUser CU alice crypto12\n");
    console.wait_for("continue(y/n)?");
    proxy.drop_commit_of_creation();
    console.send("y\nlistUsers\n");
    proxy.wait_until_dropped();
    console.wait_for_log(COMMITTED);
    console.signal("-TERM");
    console.wait_for("Creating User alice(CU) on 2 nodes\n");
    let message = console.wait_for("disconnecting from servers, please wait...\n");
    let [one, other] = [0, 1].map(|node| format!("server {node}({})", cluster.address(node)));
    let expected = format!(
        "createUser success on {one}\ncreateUser failed: {NO_RESPONSE}\ncreating user on {other} failed\n\n\
         createUser was done on {one}\ncreateUser may have been done on {other}\nCompleted changes are not rolled back.\n"
    );
    assert!(message.starts_with(&expected), "{message}");
    assert!(
        message.contains(
            "To repair server 1, enter these lines, one at a time:\n\
            server 1\nloginHSM CO admin -hpswd\ncreateUser CU alice -hpswd\nexit\n"
        ),
        "{message}"
    );
    assert!(!message.contains(PROMPT), "nothing more is run: {message}");
    let output = console.wait();
    assert_eq!((output.code, output.signal), (None, Some(15)));
    proxy.restore();
    let users = listed_users(&cluster.play("listUsers\n").stdout);
    assert_eq!(users.iter().map(Vec::len).collect::<Vec<_>>(), [3, 2]);
}

/// The signal arrives during the dry run, so there is nothing to repair.
#[test]
fn an_interrupted_dry_run_is_reported_as_no_change() {
    let cluster = Cluster::activated(2);
    let _daemon = cluster.run();
    let proxy = Proxy::before(&cluster, 1);
    let mut console = cluster.logged_in();
    console.send("createUser CU alice crypto12\n");
    console.wait_for("continue(y/n)?");
    proxy.drop_all();
    console.send("y\n");
    proxy.wait_until_dropped();
    console.signal("-TERM");
    console.wait_for("creating user on server 1(");
    let message = console.wait_for("disconnecting");
    assert!(message.ends_with(" failed\nNothing was changed on any server.\n"), "{message}");
    assert_eq!(console.wait().signal, Some(15));
    proxy.restore();
    let users = listed_users(&cluster.play("listUsers\n").stdout);
    assert_eq!(users.iter().map(Vec::len).collect::<Vec<_>>(), [2, 2]);
}

/// No server is known to have made the change, but one may have.
#[test]
fn an_unknown_outcome_is_not_reported_as_no_change() {
    let cluster = Cluster::activated(1);
    let _daemon = cluster.run();
    let proxy = Proxy::before(&cluster, 0);
    let mut console = cluster.logged_in();
    console.send("createUser CU alice crypto12\n");
    console.wait_for("continue(y/n)?");
    proxy.drop_commit_of_creation();
    console.send("y\n");
    proxy.wait_until_dropped();
    console.signal("-TERM");
    let message = console.wait_for("disconnecting");
    assert!(message.contains("\ncreateUser may have been done on server 0("), "{message}");
    assert!(!message.contains("Nothing was changed"), "{message}");
    assert_eq!(console.wait().signal, Some(15));
    proxy.restore();
}

#[test]
fn an_interrupted_change_is_reported_in_json() {
    let cluster = Cluster::activated(2);
    let _daemon = cluster.run();
    let proxy = Proxy::before(&cluster, 1);
    let mut session = with_debug_log(&cluster, &["--yes", "--output", "json"]);
    session.send(&format!("loginHSM CO admin {CO_PASSWORD}\n"));
    session.wait_for("}\n");
    proxy.drop_commit_of_creation();
    session.send("createUser CU alice crypto12\nlistUsers\n");
    proxy.wait_until_dropped();
    session.wait_for_log(COMMITTED);
    session.signal("-TERM");
    let output = session.wait();
    assert_eq!((output.code, output.signal), (None, Some(15)));
    let objects: Vec<Value> = output.stdout.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    assert_eq!(objects.len(), 2, "{}", output.stdout);
    let [created, servers] = [&objects[1], &objects[1]["servers"]];
    assert_eq!((&created["ok"], &created["outcome"]), (&false.into(), &"partial".into()), "{created}");
    assert_eq!([&servers[0]["outcome"], &servers[1]["outcome"]], ["ok", "no_answer"], "{created}");
    proxy.restore();
}

#[test]
fn key_mgmt_util_reports_an_interrupted_command() {
    let cluster = Cluster::activated(2);
    let _daemon = cluster.run();
    cluster.play(&format!("loginHSM CO admin {CO_PASSWORD}\ncreateUser CU alice crypto12\ny\n")).with_code(0);
    let proxy = Proxy::before(&cluster, 1);
    let config = cluster.config();
    let mut session = Process::start(&mut kmu(&[utf8(&config)]));
    session.wait_for("Command:  ");
    session.send("loginHSM -u CU -s alice -p crypto12\n");
    session.wait_for("Command:  ");
    proxy.drop_after_next_request();
    session.send("listUsers\nlistUsers\n");
    proxy.wait_until_dropped();
    session.signal("-TERM");
    let output = session.wait();
    assert_eq!((output.code, output.signal), (None, Some(15)));
    assert!(output.stdout.contains("Node id 1"), "{}", output.stdout);
    proxy.restore();
}

/// One server has the change when the prompt appears.
#[test]
fn a_signal_at_the_retry_prompt_reports_the_partial_change() {
    let cluster = Cluster::activated(2);
    let _daemon = cluster.run();
    let proxy = Proxy::before(&cluster, 1);
    proxy.disconnects.store(true, Ordering::SeqCst);
    let mut console = cluster.logged_in();
    console.send("createUser CU alice crypto12\n");
    console.wait_for("continue(y/n)?");
    proxy.drop_commit_of_creation();
    console.send("y\n");
    console.wait_for("Retry/Ignore/Abort?(R/I/A):");
    console.signal("-TERM");
    let message = console.wait_for("disconnecting from servers, please wait...\n");
    assert!(message.contains("\ncreateUser was done on server 0("), "{message}");
    assert!(message.contains("\ncreateUser may have been done on server 1("), "{message}");
    assert_eq!(console.wait().signal, Some(15));
    proxy.restore();
}

/// At the main prompt nothing is in flight. At any other prompt, the command finishes first.
#[test]
fn a_signal_at_a_prompt_ends_the_console_immediately() {
    let cluster = Cluster::activated(1);
    let _daemon = cluster.run();
    let authdata = cluster.path("authdata");
    let stopped = "disconnecting from servers, please wait...\n";
    for (line, prompt, end) in [
        ("", "", "aws-cloudhsm>"),
        (
            "createUser CU alice crypto12\n",
            "continue(y/n)?",
            &format!("?\nNot confirmed: interrupted\n{stopped}"),
        ),
        (
            "loginHSM CU alice -hpswd\n",
            "Enter password: ",
            &format!(": \nNo password: interrupted\n{stopped}"),
        ),
        (
            &format!("createUser CO bob officer12 -2fa {}\ny\n", utf8(&authdata)),
            "Enter filename:",
            &format!(
                ":\ncreateUser failed: nothing was signed\nNothing was changed on any server.\n{stopped}"
            ),
        ),
    ] {
        let mut console = cluster.logged_in();
        console.send(line);
        console.wait_for(prompt);
        console.signal("-TERM");
        let output = console.wait();
        assert_eq!((output.code, output.signal), (None, Some(15)), "{line}");
        assert!(output.stdout.ends_with(end), "{}", output.stdout);
    }
}

/// Restore the default handler, because the test runner may ignore SIGINT and its children would inherit that.
#[test]
fn ctrl_c_ends_a_script_that_waits_for_its_next_line() {
    let cluster = Cluster::new(1);
    let _daemon = cluster.run();
    let mut command = clean_command("env");
    command.args(["--default-signal=INT", env!("CARGO_BIN_EXE_cloudhsm_mgmt_util")]);
    let mut console = Process::start(command.arg(cluster.config()));
    console.wait_for(PROMPT);
    console.signal("-INT");
    assert_eq!(console.wait().signal, Some(2));
}

/// A shell script starts its background jobs this way, so that Ctrl-C does not reach them.
#[test]
fn a_signal_that_is_ignored_from_the_start_stays_ignored() {
    let cluster = Cluster::activated(1);
    let _daemon = cluster.run();
    let config = cluster.config();
    let ignoring = ["-c", "trap '' INT; exec \"$@\"", "-", env!("CARGO_BIN_EXE_cloudhsm_mgmt_util")];
    let mut console = Process::start(clean_command("sh").args(ignoring).arg(&config));
    console.wait_for(PROMPT);
    console.signal("-INT");
    assert!(console.command("listUsers").contains("admin"));
    console.end().with_code(0);
}
