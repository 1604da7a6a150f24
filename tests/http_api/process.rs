//! Runs `hsmd service` as a child process.

use std::fs;
use std::io::{BufRead, BufReader, Read};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, ChildStderr, Command, Output, Stdio};

use tempfile::TempDir;
use testutils::environment::clean_command;
use testutils::needs;
use testutils::privileges::may_unshare;
use testutils::tools::skip_for_privilege;

use crate::client::{Connection, get, round_trip};
use crate::json::{JSON, request};

/// A running service. Dropping it kills it.
struct Program {
    child: Child,
    log: BufReader<ChildStderr>,
    address: String,
    /// The log up to the line with the address.
    start_up: String,
}

impl Program {
    fn start(directory: &TempDir, arguments: &[&str]) -> Self {
        Self::start_as(hsmd(&[]), directory, arguments)
    }

    /// `command` runs `hsmd`, and has none of its arguments yet.
    fn start_as(mut command: Command, directory: &TempDir, arguments: &[&str]) -> Self {
        command.args(["service", "--listen", "127.0.0.1:0", "--log-format", "json", "--dir"]);
        command.arg(directory.path().join("account")).args(arguments);
        let mut child = command.stderr(Stdio::piped()).spawn().unwrap();
        let mut log = BufReader::new(child.stderr.take().unwrap());
        let mut start_up = String::new();
        let address = loop {
            let mut line = String::new();
            assert!(log.read_line(&mut line).unwrap() > 0, "it ended");
            if line.contains("\"listening\"") {
                let line: serde_json::Value = serde_json::from_str(&line).unwrap();
                break line["address"].as_str().unwrap().to_owned();
            }
            start_up.push_str(&line);
        };
        Self { child, log, address, start_up }
    }

    /// Stops the service, and returns the rest of its log.
    fn stop(mut self) -> String {
        let id = rustix::process::Pid::from_child(&self.child);
        rustix::process::kill_process(id, rustix::process::Signal::TERM).unwrap();
        let mut rest = String::new();
        self.log.read_to_string(&mut rest).unwrap();
        assert_eq!(self.child.wait().unwrap().code(), Some(0), "{rest}");
        rest
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

fn hsmd(arguments: &[&str]) -> Command {
    let mut command = clean_command(env!("CARGO_BIN_EXE_hsmd"));
    command.args(arguments);
    command
}

fn printed(Output { stdout, stderr, .. }: &Output) -> String {
    String::from_utf8([stdout.clone(), stderr.clone()].concat()).unwrap()
}

#[test]
fn each_call_is_logged() {
    let directory = tempfile::tempdir().unwrap();
    let program = Program::start(&directory, &["--region", "eu-west-1"]);
    let response = round_trip(program.address.parse().unwrap(), &request("DescribeClusters", "{}"));
    assert_eq!(response.status, 200);
    let log = program.stop();
    let line = log.lines().find(|line| line.contains("DescribeClusters")).unwrap();
    let line: serde_json::Value = serde_json::from_str(line).unwrap();
    assert_eq!((&line["region"], &line["outcome"]), (&"eu-west-1".into(), &"ok".into()));
    assert_eq!(line["request_id"], response.header("x-amzn-requestid"));
}

#[test]
fn check_reports_the_services_health() {
    let directory = tempfile::tempdir().unwrap();
    let program = Program::start(&directory, &[]);
    let check = |listen: &str| hsmd(&["service", "--check", "--listen", listen]).output().unwrap();
    let healthy = check(&program.address);
    assert_eq!((healthy.status.code(), printed(&healthy).as_str()), (Some(0), "ok\n"));
    let anywhere = program.address.replace("127.0.0.1", "0.0.0.0");
    assert_eq!(check(&anywhere).status.code(), Some(0));
    let address = program.address.clone();
    program.stop();
    let gone = check(&address);
    assert_eq!(gone.status.code(), Some(1));
    assert!(printed(&gone).starts_with(&format!("hsmd: {address}: ")), "{}", printed(&gone));
}

#[test]
fn a_public_address_needs_credentials() {
    let directory = tempfile::tempdir().unwrap();
    let account = directory.path().join("account");
    let refused = hsmd(&["service", "--listen", "0.0.0.0:0", "--dir"]).arg(&account).output().unwrap();
    assert_eq!(refused.status.code(), Some(1));
    assert_eq!(
        printed(&refused),
        "hsmd: --listen 0.0.0.0:0: other machines can reach this address, so --credentials is required\n"
    );
    assert!(!account.exists());
    let file = directory.path().join("credentials");
    fs::write(&file, "[default]\naws_access_key_id = AKIDEXAMPLE\naws_secret_access_key = secret\n").unwrap();
    let program = Program::start(&directory, &["--credentials", file.to_str().unwrap()]);
    let address = program.address.parse().unwrap();
    assert_eq!(round_trip(address, &request("DescribeClusters", "{}")).status, 403);
    assert_eq!(round_trip(address, &get("/health")).status, 200);
    let log = program.stop();
    assert!(log.contains("MissingAuthenticationTokenException"), "{log}");
}

#[test]
fn another_user_needs_the_option_except_for_the_health_check() {
    const NOBODY: u32 = 65534;
    needs!("curl");
    if !rustix::process::geteuid().is_root() || clean_command("true").uid(NOBODY).status().is_err() {
        return skip_for_privilege("the test may not act as another user");
    }
    let as_nobody = |arguments: &[&str]| {
        let mut curl = clean_command("curl");
        curl.args(["--disable", "--silent", "--noproxy", "*"]).args(arguments);
        printed(&curl.uid(NOBODY).output().unwrap())
    };

    for (options, expected) in [(&[][..], "AccessDeniedException"), (&["--allow-other-users"], "Clusters")] {
        let directory = tempfile::tempdir().unwrap();
        let program = Program::start(&directory, options);
        let content_type = format!("{}: {}", JSON.0, JSON.1);
        let call = ["-H", &content_type, "-H", "X-Amz-Target: BaldrApiService.DescribeClusters", "-d", "{}"];

        for signature in [&[][..], &["--aws-sigv4", "aws:amz:us-east-1:cloudhsm", "--user", "any:any"]] {
            let response = as_nobody(&[&call, signature, &[&program.address]].concat());
            assert!(response.contains(expected), "{options:?} {signature:?}: {response}");
        }
        assert_eq!(as_nobody(&[&format!("{}/health", program.address)]), "ok\n");
        assert_eq!(
            round_trip(program.address.parse().unwrap(), &request("DescribeClusters", "{}")).status,
            200
        );
    }
}

#[test]
fn a_client_that_closes_its_sending_side_gets_its_response() {
    let directory = tempfile::tempdir().unwrap();
    let program = Program::start(&directory, &[]);
    for _ in 0..20 {
        let mut connection = Connection::to(program.address.parse().unwrap());
        connection.send(&request("DescribeClusters", "{}")).unwrap();
        connection.close_sending_side();
        assert_eq!(connection.response().unwrap().status, 200);
        assert!(connection.is_closed());
    }
}

#[test]
fn the_overflow_user_of_a_namespace_does_not_claim_to_know_its_callers() {
    if !may_unshare(&[]) {
        return;
    }
    let overflow = fs::read_to_string("/proc/sys/kernel/overflowuid").unwrap();
    for (user, policy) in [(overflow.trim(), "any caller is accepted"), ("1000", "only this user and root")] {
        let directory = tempfile::tempdir().unwrap();
        let mut unshare = clean_command("unshare");
        unshare.args(["--map-user", user, "--map-group", user, env!("CARGO_BIN_EXE_hsmd")]);
        let program = Program::start_as(unshare, &directory, &[]);

        assert_eq!(
            round_trip(program.address.parse().unwrap(), &request("DescribeClusters", "{}")).status,
            200
        );
        assert!(program.start_up.contains(policy), "{user}: {}", program.start_up);
    }
}

#[test]
fn a_running_service_creates_backups_on_demand() {
    let directory = tempfile::tempdir().unwrap();
    let account = directory.path().join("account");
    let back_up =
        |cluster: &str| hsmd(&["service", "backup", "--dir"]).arg(&account).arg(cluster).output().unwrap();
    let dir = account.display();
    let not_running = format!(
        "hsmd: {dir}: no service is running in this directory; start it with `hsmd service --dir {dir}`\n"
    );
    assert_eq!(printed(&back_up("cluster-22222222222")), not_running);
    let program = Program::start(&directory, &[]);
    let created = round_trip(
        program.address.parse().unwrap(),
        &request("CreateCluster", r#"{"HsmType": "hsm1.medium", "SubnetIds": ["subnet-0e358c43"]}"#),
    );
    let id = created.json()["Cluster"]["ClusterId"].as_str().unwrap().to_owned();
    let refused = back_up(&id);
    assert_eq!(refused.status.code(), Some(1));
    assert_eq!(printed(&refused), format!("hsmd: Cluster {id} is not initialized.\n"));
    assert_eq!(back_up("cluster-1").status.code(), Some(2));
    let log = program.stop();
    assert!(log.contains("on-demand backup failed") && log.contains(&id), "{log}");
    assert_eq!(printed(&back_up(&id)), not_running);
}

/// Each error is printed once, with its cause.
#[test]
fn startup_errors_name_their_cause() {
    let directory = tempfile::tempdir().unwrap();
    let path = |name: &str| directory.path().join(name).to_str().unwrap().to_owned();
    let assert_error = |arguments: &[&str], expected: &str| {
        let output = hsmd(&[&["service"], arguments].concat()).output().unwrap();
        assert_eq!(output.status.code(), Some(1), "{arguments:?}");
        let printed = printed(&output);
        let line = printed.lines().last().unwrap();
        assert_eq!(line, format!("hsmd: {expected}"), "{arguments:?}");
    };
    fs::write(path("file"), "").unwrap();
    assert_error(&["--dir", &path("file")], &format!("{}: Not a directory", path("file")));
    assert_error(&["--dir", &path("file/account")], &format!("{}: Not a directory", path("file/account")));
    fs::create_dir(path("other")).unwrap();
    fs::write(path("other/notes"), "").unwrap();
    let foreign = format!("{}: not empty, and not an account: it has no account.json", path("other"));
    assert_error(&["--dir", &path("other")], &foreign);
    fs::create_dir(path("damaged")).unwrap();
    fs::write(path("damaged/account.json"), "{").unwrap();
    let damaged = "EOF while parsing an object at line 1 column 1";
    assert_error(&["--dir", &path("damaged")], &format!("{}/account.json: {damaged}", path("damaged")));
    let missing = format!("--credentials: {}: No such file or directory", path("none"));
    assert_error(&["--dir", &path("new"), "--credentials", &path("none")], &missing);
    let program = Program::start(&directory, &[]);
    assert_error(
        &["--dir", &path("account")],
        &format!("{}: another hsmd serves this account", path("account")),
    );
    let taken = format!("--listen: cannot listen on {}: Address already in use", program.address);
    assert_error(&["--listen", &program.address, "--dir", &path("new")], &taken);
    assert!(!Path::new(&path("new")).exists());
}
