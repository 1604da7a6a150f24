//! Measures the processor time of the HSM that receives a mirror of 16,000 keys and 1,000 users, against a tenth of both.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use futures_util::future::join_all;
use protocol::Secret;
use protocol::key::{GenerateKey, KeySpec, Template};
use protocol::user::{CreateUser, DeleteUser, UserId, UserType};
use tokio::runtime::Runtime;

use super::hsms::{Hsms, PASSWORD, send, session};
use super::process::{Background, run};
use super::rounds::{Comparison, Row};
use super::subject;

const ROUNDS: u8 = 3;
const KEYS_PER_USER: usize = 16;

/// The number of concurrent clients that fill the source.
const CLIENTS: usize = 8;

pub(crate) fn compare() -> Vec<Row> {
    let runtime = Runtime::new().unwrap();
    let sizes = [(1_000, 60), (100, 70)].map(|(users, net)| Size::start(&runtime, users, net));
    let measure = |what, arguments| {
        let [mut large, mut small] =
            sizes.each_ref().map(|size| size.clones.iter().map(move |it| size.mirror(it, arguments)));
        Comparison { what, peer: "a tenth of both", budget: Some(12.0), rounds: ROUNDS.into() }
            .run(|| large.next().unwrap(), || small.next().unwrap())
    };

    let users = measure("the receiver's processor time for 1,000 users, before their 16,000 keys", "users");
    let keys = measure("the receiver's processor time for 16,000 keys of 1,000 users", "keys");
    sizes.iter().for_each(|size| runtime.block_on(size.replace_half()));
    let replaced = measure("the receiver's processor time to replace half of those users", "-delete");
    vec![users, keys, replaced]
}

/// A source of one size, and an empty clone for each round and for the warm-up.
struct Size {
    users: usize,
    clones: Vec<(PathBuf, Background)>,
    source: Hsms,
}

impl Size {
    /// `net` is the second octet of the source's address. The clones get those that follow.
    fn start(runtime: &Runtime, users: usize, net: u8) -> Self {
        let source = Hsms::start(1, net);
        let clone = |round: u8| {
            let directory = source.path().join(format!("clone{round}"));
            let net = format!("127.{}.0.0", net + 1 + round);
            let clone = ["cluster", "clone", "--net", &net];
            run(subject::program("hsmd").args(clone).arg(source.path().join("cluster")).arg(&directory));
            let daemon = Background::start(subject::program("hsmd").arg("run").arg(&directory));
            run(subject::program("hsmd").arg("wait").arg(&directory));
            (directory, daemon)
        };
        let size = Self { users, clones: (0..=ROUNDS).map(clone).collect(), source };
        runtime.block_on(join_all((0..CLIENTS).map(|client| size.fill(client))));
        size
    }

    /// Creates one client's part of the users, and for each the keys that alice shares with her.
    async fn fill(&self, client: usize) {
        let mut officer = self.source.officer().await;
        let mut alice = self.source.alice().await;
        for number in (client..self.users).step_by(CLIENTS) {
            let id: UserId = send(&mut officer, creation(number, "first password")).await;
            for _ in 0..KEYS_PER_USER {
                let template = Template { shared_with: vec![id], ..Template::default() };
                send(&mut alice, GenerateKey { spec: KeySpec::Aes { bytes: 32 }, template }).await;
            }
        }
    }

    async fn replace_half(&self) {
        let mut officer = self.source.officer().await;
        for number in (0..self.users).step_by(2) {
            send(&mut officer, DeleteUser { user_type: UserType::Cu, name: format!("user{number}") }).await;
            send(&mut officer, creation(number, "second password")).await;
        }
    }

    /// Returns the processor time that a clone takes for `syncHSM` with these arguments, without that of the login.
    fn mirror(&self, (directory, daemon): &(PathBuf, Background), arguments: &str) -> Duration {
        let login = format!("loginHSM CO admin {PASSWORD}");
        let time = |lines: &[&str]| {
            let before = thread_times(daemon);
            session(self.source.console().arg(directory).arg("--yes"), lines);
            let spent =
                thread_times(daemon).into_iter().map(|(id, time)| time - before.get(&id).unwrap_or(&0));
            Duration::from_nanos(spent.sum())
        };
        let for_login = time(&[&login]);
        time(&[&login, "server 0", &format!("syncHSM 1 {arguments}")]).saturating_sub(for_login)
    }
}

fn creation(number: usize, password: &str) -> CreateUser {
    let password = Secret::new(password.to_owned());
    CreateUser { user_type: UserType::Cu, name: format!("user{number}"), password, second_factor: None }
}

/// Returns the nanoseconds for which each thread of a process has run. The process's own total has only hundredths of a
/// second.
fn thread_times(process: &Background) -> BTreeMap<PathBuf, u64> {
    let threads = fs::read_dir(format!("/proc/{}/task", process.0.id())).unwrap().flatten();
    let time = |thread: PathBuf| {
        let nanoseconds =
            fs::read_to_string(thread.join("schedstat")).ok()?.split(' ').next()?.parse().ok()?;
        Some((thread, nanoseconds))
    };
    threads.filter_map(|thread| time(thread.path())).collect()
}
