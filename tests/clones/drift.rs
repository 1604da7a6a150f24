//! HSMs diverge by random changes, with cut connections and kills. Then the plan of compareHSM, or syncHSM, runs under
//! the same faults: what it promises becomes equal, and everything else is untouched.

use std::io::Cursor;
use std::rc::Rc;
use std::time::Duration;

use client::cluster::{Cluster, ServerError};
use client::interrupt::Interrupt;
use cloudhsm::internal::cmu::{self, Caution, Session, Unreachable};
use cloudhsm::internal::runner;
use cloudhsm::internal::ui::{EchoedBy, Script};
use protocol::Refusal;
use protocol::compare::{PrintKeys, PrintUsers};
use protocol::key::KeyHandle;
use protocol::masked::{
    ExtractKeys, InsertKeys, InsertOutcome, KeyCopy, MAX_BATCH, MaskedObject, OnConflict,
};
use testutils::random::SeededRandom;
use testutils::servers::Servers;
use tokio::join;
use tokio::runtime::Runtime;
use tokio::task::{JoinHandle, spawn_blocking};
use tokio::time::sleep;

use crate::changes::{Change, Contents};
use crate::console::{AES, Console};

const SERVERS: usize = 3;

/// Faults that leave the outcome of a call in doubt.
const CUTS: [&str; 7] = [
    "hangs up on a call",
    "loses an answer",
    "dies",
    "sends half an answer",
    "sends garbage",
    "sends too much",
    "sends another answer",
];

#[tokio::test(flavor = "multi_thread")]
async fn the_plan_and_sync_hsm_make_diverged_hsms_equal_despite_faults() {
    let mut random = SeededRandom::new(7, "changes");
    for round in 0..5 {
        let mut family = Family::new().await;
        for _ in 0..20 {
            family.change(&mut random).await;
        }
        let mut cluster = family.cluster;
        let source = random.below(SERVERS);
        put_back_older_credentials(&cluster, source).await;
        let before = contents(&cluster).await;
        let expected: Vec<Contents> =
            before.iter().map(|there| there.overlaid_with(&before[source])).collect();
        // The plan leaves out what was deleted or withdrawn, and only `-restore` then makes the servers equal.
        let planned = if round % 2 == 0 { plan(&cluster, source).await } else { String::new() };
        let lines =
            format!("{}server {source}\nsyncHSM all -restore\n", planned.replace("syncHSM all keys\n", ""));
        let mut output = Vec::new();
        for _ in 0..2 {
            output.push(play_with_fault(&mut cluster, &mut random, &lines).await);
            for (server, now) in contents(&cluster).await.iter().enumerate() {
                let is_between = now.is_between(&before[server], &expected[server]);
                assert!(is_between, "round {round}, server {server}: {output:?}\n{now:#?}");
            }
        }
        output.push(play(&cluster, &lines).await.unwrap());
        let after = contents(&cluster).await;
        for (server, (expected, after)) in expected.iter().zip(&after).enumerate() {
            assert!(
                expected == after,
                "round {round}, server {server}: {output:?}\n{expected:#?}\n{after:#?}"
            );
        }
        let again = play(&cluster, &format!("server {source}\nsyncHSM all\n")).await.unwrap();
        assert_eq!(again.matches(": nothing to copy\n").count(), SERVERS - 1, "{again}");
        assert_eq!(contents(&cluster).await, after);
    }
}

/// Replaces the credentials that are newer than the source's, which neither the plan nor `syncHSM` does.
pub(crate) async fn put_back_older_credentials(cluster: &Servers, source: usize) {
    let compared = play(cluster, &format!("compareHSM {source}\n")).await.unwrap();
    let mut lines = format!("server {source}\n");
    for line in compared.lines().filter(|line| line.contains("the destination has newer credentials")) {
        let (server, users) = line.strip_prefix("Left on server ").unwrap().split_once(": ").unwrap();
        for user in users.split([' ', ',', ':']).filter(|word| word.ends_with(')')) {
            lines += &format!("syncUser {user} {server}\n");
        }
    }
    play(cluster, &lines).await.unwrap();
}

/// Two HSMs and a clone of one of them.
struct Family {
    cluster: Servers,
    /// A client of all three HSMs.
    console: Console,
    /// The contents of each HSM.
    contents: Vec<Contents>,
}

impl Family {
    async fn new() -> Self {
        let mut cluster = Servers::start(2);
        let mut console = Console::activated(&cluster).await;
        console.create_user("user_0").await;
        console.as_cu("user_0").await;
        console.generate(0, AES).await;
        cluster.add_clone();
        let mut console = Console::connect(&cluster).await;
        console.as_officer().await;
        let contents = Contents::of_all(&mut console).await;
        Self { cluster, console, contents }
    }

    /// Makes one change on one server, which may be cut off or killed meanwhile. An acknowledged change holds, a
    /// refused one did not happen, and everything else is as before.
    async fn change(&mut self, random: &mut SeededRandom) {
        let server = random.below(SERVERS);
        self.console.as_officer().await;
        let Some(change) = Change::on(&mut self.console, server, random).await else { return };
        let done = self.execute(&change, server, random).await;
        if !matches!(done, Ok(()) | Err(ServerError::Refused(_))) {
            self.cluster.inject(server, "is back");
            self.console = Console::connect(&self.cluster).await;
        }
        self.console.as_officer().await;
        let now = Contents::of_all(&mut self.console).await;
        for (other, (before, after)) in self.contents.iter().zip(&now).enumerate() {
            let is_right = match &done {
                Ok(()) if other == server => {
                    change.explains(before, after) && change.is_visible(before, after)
                }
                Err(ServerError::Refused(_)) => before == after,
                Err(_) if other == server => change.explains(before, after),
                Ok(()) | Err(_) => before == after,
            };
            assert!(is_right, "{change:?} on {server}: {done:?}; {other}: {before:#?}\n{after:#?}");
        }
        self.contents = now;
    }

    async fn execute(
        &mut self,
        change: &Change,
        server: usize,
        random: &mut SeededRandom,
    ) -> Result<(), ServerError> {
        match random.below(4) {
            0 => {
                self.cluster.inject(server, &format!("{} after 0", CUTS[random.below(CUTS.len())]));
                change.execute(&mut self.console, server).await
            }
            1 => {
                let delay = Duration::from_micros(random.below(4000) as u64);
                let kill = async {
                    sleep(delay).await;
                    self.cluster.kill(server);
                };
                let (done, ()) = join!(change.execute(&mut self.console, server), kill);
                self.console = Console::connect(&self.cluster).await;
                done
            }
            _ => change.execute(&mut self.console, server).await,
        }
    }
}

/// Returns the contents of each HSM, read over new connections.
pub(crate) async fn contents(cluster: &Servers) -> Vec<Contents> {
    let mut console = Console::connect(cluster).await;
    console.as_officer().await;
    Contents::of_all(&mut console).await
}

/// Runs the commands while one server, or its connection, fails.
async fn play_with_fault(cluster: &mut Servers, random: &mut SeededRandom, lines: &str) -> String {
    let server = random.below(SERVERS);
    let calls = random.below(10);
    let fault = CUTS[random.below(CUTS.len())];
    let delay = Duration::from_millis(random.below(300) as u64);
    let kills = random.below(2) == 0;
    if !kills {
        cluster.inject(server, &format!("{fault} after {calls}"));
    }
    let playing = play(cluster, lines);
    if kills {
        sleep(delay).await;
        cluster.kill(server);
    }
    let output = playing.await.unwrap();
    cluster.inject(server, "is back");
    format!("{server} {kills} {calls} {fault:?} {delay:?}: {output}")
}

/// Returns the commands that compareHSM prints for this source.
async fn plan(cluster: &Servers, source: usize) -> String {
    let file = cluster.path("plan.txt");
    play(cluster, &format!("compareHSM {source} {}\n", file.display())).await.unwrap();
    std::fs::read_to_string(file).unwrap()
}

/// Runs commands in the console, as a CO and with `--yes`, and returns the output.
pub(crate) fn play(cluster: &Servers, lines: &str) -> JoinHandle<String> {
    let interrupt = Interrupt::default();
    let hsms = cluster.console(&interrupt);
    let lines = format!("loginHSM CO admin password1\n{lines}");
    spawn_blocking(move || run_script(hsms, interrupt, lines))
}

fn run_script(hsms: Cluster, interrupt: Interrupt, lines: String) -> String {
    let mut text = Vec::new();
    let mut script = Script::new(Cursor::new(lines), &mut text, str::to_owned, EchoedBy::Console);
    let runtime = Rc::new(Runtime::new().unwrap());
    let mut session = Session::new(&mut script, hsms, interrupt, runtime);
    session.caution = Caution::Taken;
    // An unreachable server is reported in the output.
    if cmu::start_up(&mut session, false, Unreachable::GiveUp) {
        runner::run(&mut session, runner::OnError::Continue, drop);
    }
    drop(session);
    drop(script);
    String::from_utf8(text).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_bad_object_does_not_stop_the_rest_of_its_batch() {
    let cluster = Servers::start(2);
    let other_cluster = Servers::start(1);
    let mut console = Console::activated(&cluster).await;
    let mut foreign = Console::activated(&other_cluster).await;
    let mut objects = Vec::new();
    for console in [&mut console, &mut foreign] {
        console.create_user("alice").await;
        console.as_cu("alice").await;
        let handles = [console.generate(0, AES).await, console.generate(0, AES).await].concat();
        let rows = console.send(0, ExtractKeys { handles }).await.unwrap();
        objects.extend(rows.into_iter().map(|row| row.unwrap().0));
        console.as_officer().await;
    }
    let user = console.extract_user("alice", 0).await.0;
    let mut altered = objects[1].clone();
    altered[60] ^= 1;
    let cut = objects[1][..objects[1].len() - 1].to_vec();
    let batch = [altered, cut, objects[2].clone(), user, Vec::new(), objects[0].clone(), objects[0].clone()];
    let copy = |object: &Vec<u8>| KeyCopy {
        object: MaskedObject(object.clone()),
        existing: OnConflict::Replace,
        planned: None,
    };
    let insert = || InsertKeys { copies: batch.iter().map(copy).collect() };
    let rows = console.send(1, insert()).await.unwrap();
    let invalid = Err(Refusal::MaskedObjectInvalid);
    let created = Ok(InsertOutcome::Created(KeyHandle(6)));
    let equal = Ok(InsertOutcome::Equal(KeyHandle(6)));
    let foreign = Err(Refusal::MaskedObjectForeign);
    let expected =
        [invalid.clone(), invalid.clone(), foreign, invalid.clone(), invalid, created, equal.clone()];
    assert_eq!(rows, expected);
    assert_eq!(console.send(1, insert()).await.unwrap()[5], equal);

    let handles = vec![KeyHandle(6), KeyHandle(99), KeyHandle(7)];
    let rows = console.send(0, ExtractKeys { handles }).await.unwrap();
    assert_eq!(rows.iter().map(Result::is_ok).collect::<Vec<_>>(), [true, false, true]);
    let handles = vec![KeyHandle(6); MAX_BATCH + 1];
    assert!(console.send(0, ExtractKeys { handles }).await.is_err());
    console.create_user("bob").await;
    console.as_cu_on(0, "bob").await;
    let rows = console.send(0, ExtractKeys { handles: vec![KeyHandle(6)] }).await.unwrap();
    assert_eq!(rows, [Err(Refusal::KeyAccessDenied)]);
    assert_eq!(console.send(0, PrintKeys { after: None }).await.unwrap().keys, []);
    let users = console.send(0, PrintUsers).await.unwrap().users;
    assert!(users.iter().all(|user| user.details.is_none()), "not for a CU");
}
