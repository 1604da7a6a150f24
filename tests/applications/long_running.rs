//! An application keeps its handles and its login while the cluster changes.

use std::collections::BTreeMap;
use std::io::stdin;
use std::time::{Duration, Instant};
use std::{fs, thread};

use cryptoki::error::Error;
use cryptoki::mechanism::Mechanism;
use cryptoki::object::{Attribute, CertificateType, KeyType, ObjectClass, ObjectHandle};
use cryptoki::session::{Session, UserType};
use cryptoki::types::AuthPin;
use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::process::{Exited, Process, hsmd, run, wait_until};

use crate::scenarios::{initialize, log_in};
use crate::{PIN, cluster, start_test};

/// Executes lines such as `sign a`, and remembers the last handle of each label.
#[test]
#[ignore = "run by another test"]
#[expect(clippy::print_stdout, reason = "another test reads it")]
fn application() {
    let (pkcs11, slot) = initialize();
    let _first = log_in(&pkcs11, slot);
    let mut session = pkcs11.open_rw_session(slot).unwrap();
    let mut handles = BTreeMap::new();
    println!("={}", pkcs11.get_token_info(slot).unwrap().serial_number());
    for line in stdin().lines().map(Result::unwrap) {
        let (verb, label) = line.split_once(' ').unwrap_or((&line, ""));
        let done = match verb {
            "login" => session.login(UserType::User, Some(&AuthPin::new(PIN.into()))),
            "logout" => session.logout(),
            "close" => std::mem::replace(&mut session, pkcs11.open_rw_session(slot).unwrap()).close(),
            "sign" => session.sign(&Mechanism::AesCMac, handles[label], b"data").map(drop),
            "encrypt" => session.encrypt(&Mechanism::AesEcb, handles[label], &[0; 16]).map(drop),
            "destroy" => session.destroy_object(handles[label]),
            "change" => session.update_attributes(handles[label], &[Attribute::Id(vec![1])]),
            _ => object(&session, verb, label).map(|handle| handles.extend([(label.to_owned(), handle)])),
        };
        match done {
            Ok(()) => println!("=ok"),
            Err(Error::Pkcs11(code, _)) => println!("={code:?}"),
            Err(_) => println!("=none"),
        }
    }
}

fn object(session: &Session, verb: &str, label: &str) -> Result<ObjectHandle, Error> {
    use Attribute::{Class, Label, Subject, Token, Value, ValueLen};
    let label = Label(label.into());
    let token = Token(verb != "import-for-session");
    match verb {
        "find" => session.find_objects(&[label])?.first().copied().ok_or(Error::InvalidValue),
        "find-for-session" => {
            session.find_objects(&[label, Token(false)])?.first().copied().ok_or(Error::InvalidValue)
        }
        "generate" => session.generate_key(&Mechanism::AesKeyGen, &[label, token, ValueLen(32.into())]),
        "certify" => session.create_object(&[
            label,
            Class(ObjectClass::CERTIFICATE),
            Attribute::CertificateType(CertificateType::X_509),
            Subject(vec![1]),
            Value(vec![2]),
        ]),
        _ => session.create_object(&[
            label,
            token,
            Class(ObjectClass::SECRET_KEY),
            Attribute::KeyType(KeyType::AES),
            Attribute::Sign(true),
            Value(vec![7; 16]),
        ]),
    }
}

pub(crate) struct Application {
    process: Process,
    serial: String,
}

impl Application {
    pub(crate) fn on(cluster: &Cluster) -> Self {
        let mut process = start_test("long_running::application", &cluster.path("cloudhsm-pkcs11.cfg"));
        process.wait_for("=");
        Self { serial: process.wait_for("\n"), process }
    }

    fn execute(&mut self, line: &str) -> String {
        self.process.send(&format!("{line}\n"));
        self.process.wait_for("=");
        self.process.wait_for("\n")
    }

    /// Runs steps such as `find a, sign a: DeviceError`. A step without a result must succeed.
    #[track_caller]
    pub(crate) fn expect(&mut self, steps: &str) {
        for step in steps.split(", ") {
            let (line, expected) = step.split_once(": ").unwrap_or((step, "ok"));
            assert_eq!(self.execute(line), expected, "{line}: {}", self.process.log());
        }
    }
}

fn start_separately(nodes: u32, replication: Option<u32>) -> (Cluster, Vec<Process>) {
    let (cluster, _) = cluster(nodes);
    cluster.set_replication_interval(replication);
    let hsms = (0..nodes).map(|node| cluster.run_hsm(node)).collect();
    (cluster, hsms)
}

fn run_as_co(cluster: &Cluster, commands: &str) -> Exited {
    cluster.play(&format!("loginHSM CO admin {CO_PASSWORD}\n{commands}\n"))
}

#[test]
fn a_handle_from_before_a_logout_stays_invalid() {
    let (cluster, _daemon) = cluster(2);
    Application::on(&cluster).expect("generate a, generate b, logout, login, find b, sign a: KeyHandleInvalid, destroy a: ObjectHandleInvalid, sign b");
}

#[test]
fn a_reassigned_handle_never_refers_to_the_new_key() {
    let (cluster, daemon) = cluster(1);
    let store = cluster.path("hsm0/hsm.redb");
    let older = fs::read(&store).unwrap();
    let mut first = Application::on(&cluster);
    first.expect("generate a, sign a, import-for-session same");
    drop(daemon);
    fs::write(store, older).unwrap();
    let _daemon = cluster.run();
    let mut second = Application::on(&cluster);
    second.expect("generate b, import same");
    first.expect("close, sign a: KeyHandleInvalid, destroy a: ObjectHandleInvalid, find b, sign b, sign a: KeyHandleInvalid");
    second.expect("find b, find same");
}

#[test]
fn a_search_omits_the_session_keys_that_are_lost() {
    for find in ["find", "find-for-session"] {
        for restarts in [true, false] {
            let (cluster, mut hsms) = start_separately(2, None);
            let mut program = Application::on(&cluster);
            program.expect(&format!("import-for-session s, import-for-session t, {find} s, sign s"));
            hsms.remove(0).kill();
            hsms.extend(restarts.then(|| cluster.run_hsm(0)));
            program.expect(&format!("{find} t: none, import-for-session s, {find} s, sign s"));
        }
    }
}

#[test]
fn a_search_returns_the_session_keys_of_a_silent_hsm_last() {
    let (cluster, hsms) = start_separately(2, None);
    let mut program = Application::on(&cluster);
    program.expect("import-for-session s, import-for-session t");
    hsms[0].signal("-STOP");
    program.expect("find t, import-for-session s, find s, sign s");
    hsms[0].signal("-CONT");
    program.expect("sign t");
}

#[test]
fn a_missing_response_is_not_reported_as_deleted_or_not_found() {
    let (cluster, mut hsms) = start_separately(2, None);
    let mut program = Application::on(&cluster);
    program.expect("generate a, generate b, certify c");
    hsms.pop();
    program.expect("destroy a: DeviceError, destroy a: DeviceError, destroy c: DeviceError");
    hsms.pop();
    program.expect("destroy b: DeviceError, find b: DeviceError");
    let _daemon = cluster.run();
    program.expect("sign b, destroy a, destroy c, find a: none, find c: none");
}

#[test]
fn closed_sessions_log_the_application_out_and_remove_nothing() {
    let (cluster, _daemon) = cluster(2);
    let mut program = Application::on(&cluster);
    program.expect("generate a, certify c");
    run_as_co(&cluster, "server 1\ncloseSessions CU alice\ny").with_code(0);
    program.expect("change c: UserNotLoggedIn");
    run_as_co(&cluster, "compareHSM").with_code(0);
    program.expect("sign a: UserNotLoggedIn, login, find a, change c");
    run_as_co(&cluster, "closeSessions CU alice\ny").with_code(0);
    program.expect("destroy a: UserNotLoggedIn, sign a: UserNotLoggedIn, login, find a, sign a");
}

#[test]
fn workers_with_an_old_password_do_not_lock_the_user_out() {
    let (cluster, daemon) = cluster(2);
    let mut workers: Vec<_> = (0..7).map(|_| Application::on(&cluster)).collect();
    workers.iter_mut().for_each(|worker| worker.expect("generate a, sign a"));
    drop(daemon);
    let _daemon = cluster.run();
    run_as_co(&cluster, "changePswd CU alice another12\ny").with_code(0);
    workers.iter_mut().for_each(|worker| worker.expect("sign a: UserNotLoggedIn, sign a: UserNotLoggedIn"));
    cluster.play("loginHSM CU alice another12\n").with_code(0);
}

#[test]
fn a_repaired_hsm_a_late_key_and_a_new_usage_are_noticed() {
    let (cluster, mut hsms) = start_separately(2, Some(1));
    cluster
        .configure_applications(|cluster| cluster["options"]["disable_key_availability_check"] = true.into());
    run_as_co(&cluster, "server 1\ndeleteUser CU alice").with_code(0);
    hsms.pop();
    let mut program = Application::on(&cluster);
    program.expect("generate a, encrypt a: KeyFunctionNotPermitted");
    hsms.push(cluster.run_hsm(1));
    program.expect("generate b");
    run_as_co(&cluster, "server 0\nsyncUser 3 1\ny");
    wait_until(|| run_as_co(&cluster, "compareHSM").code == Some(0));
    cluster.play("loginHSM CU alice crypto12\nsetAttribute 6 260 1\ny\n").with_code(0);
    hsms.remove(0);
    program.expect("encrypt a");
    assert_eq!(Application::on(&cluster).serial, program.serial);
}

#[test]
fn certificates_and_their_removal_replicate() {
    let (cluster, mut hsms) = start_separately(2, None);
    let mut program = Application::on(&cluster);
    program.expect("certify removed, certify changed");
    hsms.pop();
    program.expect("certify new, destroy removed: DeviceError, change changed: DeviceError");
    hsms.push(cluster.run_hsm(1));
    let compared = run_as_co(&cluster, "compareHSM").with_code(4).stdout;
    assert!(
        compared.contains("Certificate \"new\": content A on server 0; missing on server 1\n"),
        "{compared}"
    );
    // A backup prefers a running member, but not one that has missed these changes.
    drop(hsms.remove(0));
    let backup = run(hsmd(&["backup"]).args([cluster.path(""), cluster.path("backup")]), "").with_code(0);
    assert!(backup.stdout.ends_with("hsm0\n"), "{}", backup.stdout);
    hsms.clear();
    cluster.set_replication_interval(Some(1));
    let _daemon = cluster.run();
    wait_until(|| run_as_co(&cluster, "compareHSM").code == Some(0));
    program.expect("find new, find changed, find removed: none");
}

#[test]
fn a_hung_hsm_causes_one_delay_and_keeps_its_session_keys() {
    let (cluster, hsms) = start_separately(3, None);
    cluster.configure_applications(|cluster| cluster["options"]["failover_timeout_ms"] = 10_000.into());
    let mut program = Application::on(&cluster);
    program.expect("generate a, import-for-session s, sign a");
    hsms[0].signal("-STOP");
    let timed = |step| {
        let start = Instant::now();
        program.expect(step);
        let took = start.elapsed();
        thread::sleep(Duration::from_millis(200));
        took
    };
    let times: Vec<_> = ["sign a", "find a", "generate b"].repeat(8).into_iter().map(timed).collect();
    let pauses: Vec<_> = times.iter().filter(|took| took.as_secs() >= 10).collect();
    // Without failover, the delay would be the request timeout of 30 seconds.
    assert!(pauses.len() == 1 && pauses[0].as_secs() < 30, "{times:?}");
    hsms[0].signal("-CONT");
    program.expect("destroy s, destroy a");
}
