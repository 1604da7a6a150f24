//! Injects every fault on every server, in both rounds of a change. The other servers' responses must be complete and
//! in order, and a retry with the same operation ID must not repeat the change.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, clippy::panic, reason = "a test fails by panicking")]

mod connections;

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::time::{Duration, Instant};

use client::cluster::{
    Choice, Cluster, OpenOutcome, Permit, PreparedRequest, Server, ServerError, ServerResult, Supervisor,
};
use client::interrupt::Interrupt;
use hsmd::storage::settings::HashCost;
use protocol::session::Login;
use protocol::user::{ChangePassword, CreateUser, ListUsers, UserId, UserType};
use protocol::{Refusal, Secret};
use testutils::process::wait_limit;
use testutils::servers::{REQUEST_FAULTS, SHORT_TIMEOUTS, Servers};
use tokio::runtime::Builder;
use tokio::time::sleep;
use wire::Limits;

const ALL_SERVERS: [usize; 3] = [0, 1, 2];
const PASSWORD: &str = "newpassword1";

/// The round of a change in which a fault occurs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Round {
    DryRun,
    Commit,
}

#[tokio::test(flavor = "multi_thread")]
async fn no_change_is_sent_with_a_permit_to_read() {
    let cluster = Servers::start(3);
    let mut console = activate_and_log_in(&cluster).await;
    let password = Secret::new("another123".to_owned());
    let change =
        ChangePassword { user_type: UserType::Co, name: "admin".to_owned(), password, second_factor: None };
    let change = PreparedRequest::new(change).unwrap();
    console.set_permit(Permit::Read);

    assert!(console.dry_run(&ALL_SERVERS, &change).await.iter().all(Result::is_ok));
    for result in console.execute(&ALL_SERVERS, &change).await {
        assert_eq!(result, Err(ServerError::Refused(Refusal::PolicyViolation)));
    }
    let mut leave_out = |_: &Server, _: &ServerError| Choice::LeaveOut;
    assert_eq!(console.change(&ALL_SERVERS, &change, &mut leave_out).await.missing.len(), 3);
    // The earlier password is still valid.
    log_in(&mut console).await;

    console.set_permit(Permit::Change);
    assert_eq!(console.change(&ALL_SERVERS, &change, &mut leave_out).await.done, ALL_SERVERS);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_fault_in_either_round_affects_only_the_faulty_server() {
    let cluster = Servers::start(3);
    let mut console = activate_and_log_in(&cluster).await;
    let mut users = 3;
    for fault in REQUEST_FAULTS.into_iter().filter(|fault| *fault != "dies") {
        for faulty in ALL_SERVERS {
            for round in [Round::DryRun, Round::Commit] {
                users += 1;
                create_user_with_fault(&cluster, &mut console, fault, faulty, round, users).await;
            }
        }
    }
}

/// Creates a user with one fault on one server in one round, and checks that a retry completes the change.
async fn create_user_with_fault(
    cluster: &Servers,
    console: &mut Cluster,
    fault: &str,
    faulty: usize,
    round: Round,
    user: u32,
) {
    let context = format!("{fault:?} on server {faulty} in {round:?}");
    let request = create_user(user);
    cluster.inject(faulty, &format!("{fault} after {}", usize::from(round == Round::Commit)));
    let dry_run = async |console: &mut Cluster| console.dry_run(&ALL_SERVERS, &request).await;
    let commit = async |console: &mut Cluster| console.execute(&ALL_SERVERS, &request).await;
    match round {
        Round::DryRun => {
            let responses = under_fault(console, fault, dry_run).await;
            assert_only_faulty_failed(&responses, &[(); 3], faulty, fault, round, &context);
            log_in(console).await;
            commit(console).await;
        }
        Round::Commit => {
            assert_eq!(dry_run(console).await, [Ok(()), Ok(()), Ok(())], "{context}");
            let responses = under_fault(console, fault, commit).await;
            assert_only_faulty_failed(&responses, &[UserId(user - 1); 3], faulty, fault, round, &context);
        }
    }
    log_in(console).await;
    let again = console.execute(&ALL_SERVERS, &request).await;
    assert_eq!(again, vec![Ok(UserId(user - 1)); 3], "{context}: asked again");
    assert_eq!(count_users(console).await, [user as usize - 1; 3], "{context}");
}

/// Asserts that the two healthy servers succeeded and the faulty one failed, in server order.
fn assert_only_faulty_failed<R: PartialEq + Debug>(
    responses: &[ServerResult<R>],
    good: &[R],
    faulty: usize,
    fault: &str,
    round: Round,
    context: &str,
) {
    assert_eq!(responses.len(), 3, "{context}");
    for (number, response) in responses.iter().enumerate() {
        if number != faulty || fault == "trickles" {
            assert_eq!(response.as_ref(), Ok(&good[number]), "{context}: server {number}");
            continue;
        }
        let has_timed_out = format!("{response:?}").contains("not done within");
        assert_eq!(has_timed_out, fault == "stalls", "{context}: {response:?}");
        match (response, round) {
            (Err(ServerError::NoAnswer(_)), Round::Commit) => {}
            (Err(ServerError::NotReached(_)), Round::DryRun) => {}
            (Err(ServerError::NotReached(_)), Round::Commit) if fault == "hangs up" => {}
            other => panic!("{context}: {other:?}"),
        }
    }
}

/// The supervisor's decision about the faulty server determines which servers get the user.
#[tokio::test(flavor = "multi_thread")]
async fn the_supervisor_decides_which_servers_get_a_change() {
    let cluster = Servers::start(3);
    let mut console = activate_and_log_in(&cluster).await;
    let mut users = [2; 3];
    let faults = ["stalls", "hangs up on a call", "sends garbage", "sends another answer"];
    for (user, (fault, faulty)) in faults.into_iter().zip(ALL_SERVERS.into_iter().cycle()).enumerate() {
        for (round, choice) in [
            (Round::DryRun, Choice::Stop),
            (Round::DryRun, Choice::Veto),
            (Round::DryRun, Choice::Retry),
            (Round::DryRun, Choice::LeaveOut),
            (Round::Commit, Choice::Stop),
            (Round::Commit, Choice::Retry),
        ] {
            let context = format!("{fault:?} on server {faulty} in {round:?}, {choice:?}");
            let request = create_user_named(&format!("{choice:?}_{round:?}_{user}"));
            cluster.inject(faulty, &format!("{fault} after {}", usize::from(round == Round::Commit)));
            let mut failures = Vec::new();
            let mut supervisor = |server: &Server, failure: &ServerError| {
                failures.push((server.number(), failure.clone()));
                // A new connection is not logged in, so the retry is refused, which ends the retries.
                if matches!(failure, ServerError::Refused(_)) { Choice::LeaveOut } else { choice }
            };
            let change = async |it: &mut Cluster| it.change(&ALL_SERVERS, &request, &mut supervisor).await;
            let changed = under_fault(&mut console, fault, change).await;
            log_in(&mut console).await;
            assert_eq!(failures[0].0, faulty, "{context}: {failures:?}");
            let others: Vec<usize> = ALL_SERVERS.into_iter().filter(|number| *number != faulty).collect();
            let missing: Vec<usize> = changed.missing.iter().map(|(number, _)| *number).collect();
            match (round, choice) {
                (Round::DryRun, Choice::Stop | Choice::Veto) => {
                    assert_eq!((changed.done.len(), missing.len()), (0, 0), "{context}");
                }
                (Round::DryRun, Choice::LeaveOut | Choice::Retry) => {
                    assert_eq!((changed.done.as_slice(), missing), (&others[..], vec![faulty]), "{context}");
                }
                // An HSM that has committed the change repeats its response for that ID, even without a login.
                (Round::Commit, Choice::Retry) if changed.unknown.is_empty() => {
                    assert_eq!(changed.done, ALL_SERVERS, "{context}");
                }
                // The commit was sent, so it may still be in flight whatever the server responds later.
                (Round::Commit, _) => {
                    assert_eq!(changed.done, others, "{context}");
                    assert_eq!(changed.unknown, [faulty], "{context}");
                }
            }
            changed.done.iter().for_each(|number| users[*number] += 1);
            let counts = count_users(&mut console).await;
            if round == Round::Commit && !changed.done.contains(&faulty) {
                // Listing the users resolves the unknown outcome.
                assert!(
                    (users[faulty]..=users[faulty] + 1).contains(&counts[faulty]),
                    "{context}: {counts:?}"
                );
                users[faulty] = counts[faulty];
            }
            assert_eq!(counts, users, "{context}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_interrupt_ends_the_wait_and_keeps_the_responses_received() {
    let cluster = Servers::start(3);
    let interrupt = Interrupt::default();
    let mut console = cluster.console(&interrupt);
    console.open(&ALL_SERVERS, |_| (), |_, _| ()).await;
    cluster.inject(1, "stalls after 0");
    let pending = console.pending();
    let request = PreparedRequest::new(ListUsers).unwrap();
    let start = Instant::now();
    let raise = async {
        while pending.names(|number, _| number.to_string()) != ["1"] {
            assert!(start.elapsed() < wait_limit(), "server 1 alone is never waited for");
            sleep(Duration::from_millis(5)).await;
        }
        interrupt.raise();
    };
    let (responses, ()) = tokio::join!(console.execute(&ALL_SERVERS, &request), raise);
    assert!(responses[0].is_ok() && responses[2].is_ok());
    assert_eq!(responses[1], Err(ServerError::Interrupted));
}

/// syncHSM relies on this to wait for the requests in flight.
#[tokio::test(flavor = "multi_thread")]
async fn a_replaced_interrupt_does_not_cancel_requests() {
    let cluster = Servers::start(1);
    let interrupt = Interrupt::default();
    let mut console = cluster.console(&interrupt);
    console.open(&[0], |_| (), |_, _| ()).await;
    interrupt.raise();
    let previous = console.set_interrupt(Interrupt::default());
    assert_eq!(count_users(&mut console).await, [2]);
    console.set_interrupt(previous);
    let request = PreparedRequest::new(ListUsers).unwrap();
    assert_eq!(console.execute(&[0], &request).await, [Err(ServerError::Interrupted)]);
}

/// Only a commit counts failed logins, but a change must be refused before any server commits it.
#[tokio::test(flavor = "multi_thread")]
async fn a_dry_run_compares_passwords_for_changes_but_not_for_logins() {
    let cluster = Servers::start(3);
    let mut console = activate_and_log_in(&cluster).await;
    let password = Secret::new("wrongpassword".to_owned());
    let login = Login { user_type: UserType::Co, name: "admin".to_owned(), password, second_factor: None };
    assert_eq!(console.dry_run(&[0], &PreparedRequest::new(login).unwrap()).await, [Ok(())]);
    console.execute(&[0], &create_user(1)).await[0].clone().unwrap();
    let again = console.dry_run(&ALL_SERVERS, &create_user(1)).await;
    assert_eq!(again, [Err(ServerError::Refused(Refusal::CreatedAlready)), Ok(()), Ok(())]);
}

/// A supervisor that records which servers agreed, and always retries.
#[derive(Default)]
struct RecordingSupervisor {
    agreed: BTreeMap<usize, bool>,
    failed: usize,
}

impl Supervisor<ListUsers> for RecordingSupervisor {
    fn failed(&mut self, server: &Server, _failure: &ServerError) -> Choice {
        assert_eq!(self.agreed.get(&server.number()), Some(&false));
        self.failed += 1;
        Choice::Retry
    }

    fn dry_run_completed(&mut self, server: &Server, response: Result<(), &ServerError>) {
        self.agreed.insert(server.number(), response.is_ok());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_supervisor_is_told_when_a_retry_succeeds() {
    let cluster = Servers::start(3);
    let mut console = activate_and_log_in(&cluster).await;
    cluster.inject(1, "hangs up after 0");
    let mut supervisor = RecordingSupervisor::default();
    let agreement =
        console.prepare(&ALL_SERVERS, &PreparedRequest::new(ListUsers).unwrap(), &mut supervisor).await;
    assert_eq!((agreement.servers(), supervisor.failed), (&ALL_SERVERS[..], 1));
    assert_eq!(supervisor.agreed, BTreeMap::from(ALL_SERVERS.map(|number| (number, true))));
}

/// A single-threaded runtime polls its sockets only while it waits.
#[test]
fn a_single_threaded_console_notices_a_lost_connection_and_login() {
    let own = Builder::new_current_thread().enable_all().build().unwrap();
    let mut cluster = Servers::start(1);
    let mut console = own.block_on(activate_and_log_in(&cluster));
    cluster.kill(0);
    assert_eq!(own.block_on(console.lost(&[0])), [0]);
    assert!(!console.servers()[0].is_connected());
    assert!(console.servers()[0].login().is_some(), "who has to log in again");
    assert_eq!(own.block_on(console.reconnect(&[0])).len(), 1);
    assert!(console.servers()[0].is_connected() && console.servers()[0].login().is_none());
}

/// The login takes seconds to hash, and the same HSM serves another session meanwhile.
#[tokio::test(flavor = "multi_thread")]
async fn hashing_a_password_does_not_block_other_sessions() {
    let cost = HashCost { memory_kib: 64 * 1024, iterations: 15, parallelism: 1 };
    let cluster = testutils::cluster::Cluster::new(1);
    cluster.hash_passwords(cost);
    let cluster = Servers::of(cluster);
    let limits = Limits { call: Duration::from_secs(300), ..Limits::default() };
    let connect = || Cluster::new(cluster.dials(), limits, Interrupt::default());
    let mut busy = connect();
    let mut other = connect();
    for console in [&mut busy, &mut other] {
        console.open(&[0], |_| (), |_, _| ()).await;
    }
    let login = |user_type, password: &str| {
        let name = "admin".to_owned();
        let password = Secret::new(password.to_owned());
        PreparedRequest::new(Login { user_type, name, password, second_factor: None }).unwrap()
    };
    busy.execute(&[0], &login(UserType::PreCo, "password")).await[0].clone().unwrap();
    let user_type = UserType::PreCo;
    let name = "admin".to_owned();
    let password = Secret::new("password1".to_owned());
    let change = ChangePassword { user_type, name, password, second_factor: None };
    busy.execute(&[0], &PreparedRequest::new(change).unwrap()).await[0].clone().unwrap();
    let login = login(UserType::Co, "password1");
    let logging_in = tokio::spawn(async move { busy.execute(&[0], &login).await });
    let mut listed = 0;
    while !logging_in.is_finished() && listed < 20 {
        assert_eq!(count_users(&mut other).await, [2]);
        listed += 1;
    }
    assert_eq!(listed, 20, "they were served before the login was");
    assert!(!logging_in.is_finished());
    logging_in.await.unwrap()[0].clone().unwrap();
}

/// Runs the step that meets a fault. Only a stall needs a timeout to end, so only then is the timeout short.
async fn under_fault<T>(console: &mut Cluster, fault: &str, step: impl AsyncFnOnce(&mut Cluster) -> T) -> T {
    if fault == "stalls" {
        console.set_call_timeout(SHORT_TIMEOUTS.call);
    }
    let result = step(console).await;
    console.set_call_timeout(wait_limit());
    result
}

async fn activate_and_log_in(cluster: &Servers) -> Cluster {
    let mut console = cluster.console(&Interrupt::default());
    let scope = console.server_numbers();
    console.open(&scope, |_| (), |_, _| ()).await;
    let secret = |text: &str| Secret::new(text.to_owned());
    let name = || "admin".to_owned();
    let login =
        Login { user_type: UserType::PreCo, name: name(), password: secret("password"), second_factor: None };
    let activate = ChangePassword {
        user_type: UserType::PreCo,
        name: name(),
        password: secret(PASSWORD),
        second_factor: None,
    };
    let login = PreparedRequest::new(login).unwrap();
    assert!(console.execute(&scope, &login).await.iter().all(ServerResult::is_ok));
    let activate = PreparedRequest::new(activate).unwrap();
    assert!(console.execute(&scope, &activate).await.iter().all(ServerResult::is_ok));
    console
}

/// Reconnects where necessary, and logs in on every server.
async fn log_in(console: &mut Cluster) {
    let scope = console.server_numbers();
    console.reconnect(&scope).await;
    let password = Secret::new(PASSWORD.to_owned());
    let login = Login { user_type: UserType::Co, name: "admin".to_owned(), password, second_factor: None };
    let login = PreparedRequest::new(login).unwrap();
    let responses = console.execute(&scope, &login).await;
    assert!(responses.iter().all(ServerResult::is_ok), "{responses:?}");
}

fn create_user(number: u32) -> PreparedRequest<CreateUser> {
    create_user_named(&format!("user_{number}"))
}

fn create_user_named(name: &str) -> PreparedRequest<CreateUser> {
    let password = Secret::new("password1".to_owned());
    PreparedRequest::new(CreateUser {
        user_type: UserType::Cu,
        name: name.to_owned(),
        password,
        second_factor: None,
    })
    .unwrap()
}

async fn count_users(console: &mut Cluster) -> Vec<usize> {
    let request = PreparedRequest::new(ListUsers).unwrap();
    let scope = console.server_numbers();
    let responses = console.execute(&scope, &request).await;
    responses.into_iter().map(|response| response.unwrap().len()).collect()
}

fn describe(opened: &OpenOutcome) -> String {
    match opened {
        OpenOutcome::Trusted(_) => "trusted".to_owned(),
        OpenOutcome::Limited(..) => "limited".to_owned(),
        OpenOutcome::Failed(reason) => reason.clone(),
    }
}
