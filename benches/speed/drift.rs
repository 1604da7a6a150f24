//! Times `compareHSM` and `syncHSM` as whole processes, including their logins.

use std::cell::Cell;
use std::fs;
use std::net::{Ipv4Addr, SocketAddr};
use std::ops::Range;
use std::path::PathBuf;
use std::process::Command;
use std::time::{Duration, Instant};

use client::cluster::Cluster;
use client::interrupt::Interrupt;
use futures_util::future::join_all;
use protocol::Secret;
use protocol::key::MAX_KEYS;
use protocol::key::Template;
use protocol::session::Login;
use protocol::user::MAX_USERS;
use protocol::user::{CreateUser, UserId, UserType};
use serde_json::Value;
use tokio::runtime::Runtime;
use wire::Limits;

use super::hsms::{Hsms, PASSWORD, add_keys, send, session};
use super::process::{Background, run, wait_for};
use super::rounds::{Comparison, Row};
use super::subject;

/// The number of HSMs: the source, twelve that receive all keys, one that receives some, and ten for growth rates.
const NODES: u8 = 24;

/// The destinations of the small and of the large copies. A copy needs an empty HSM, so each gives one time for a median.
const FOR_FEW: Range<usize> = 14..19;
const FOR_MANY: Range<usize> = 19..24;

/// The two key counts between which growth is measured.
const FEW: usize = 2_000;
const MANY: usize = 8_000;

/// The smaller of the two user counts, not counting the three initial users.
const FEW_USERS: usize = MAX_USERS / 4;

/// The largest number of servers in a comparison.
const SERVERS: usize = 8;

/// The comparisons in one session. A single one would be lost in the time of the logins.
const TIMES: u32 = 40;

/// The keys that one round of the `syncKey` script copies.
const LINES: usize = 500;

pub(crate) fn compare() -> Vec<Row> {
    let hsms = Hsms::start(NODES, 95);
    let bench = Bench { hsms, login: format!("loginHSM CO admin {PASSWORD}") };
    let runtime = Runtime::new().unwrap();
    let mut rows = Vec::from(bench.growth_by_users(&runtime));
    let sizes = [(FEW, FEW, FOR_FEW), (MANY, MANY - FEW, FOR_MANY)].map(|(keys, more, servers)| {
        runtime.block_on(add_keys(&bench.hsms, more, &Template::default()));
        let copied = bench.beyond_login(&servers, |server| bench.copy_keys(server, keys));
        (keys, copied, bench.one_comparison(&[0, servers.start]))
    });
    runtime.block_on(add_keys(&bench.hsms, MAX_KEYS - MANY, &Template::default()));
    rows.extend(bench.copying());
    rows.push(bench.comparing());
    rows.extend(exponents(["copying, by keys", "comparing, by keys"], sizes));
    let times =
        [2, SERVERS].map(|servers| (servers, bench.one_comparison(&(0..servers).collect::<Vec<_>>())));
    rows.push(exponent("comparing, by servers", times[0], times[1]));
    drop(bench);
    rows.push(copying_with_quorum(&runtime));
    rows
}

/// Measures a CU copying keys with an M value, for which the HSM must search for approvals and for protected keys with
/// the same material.
fn copying_with_quorum(runtime: &Runtime) -> Row {
    let hsms = Hsms::start(11, 96);
    let officer = [format!("loginHSM CO admin {PASSWORD}"), "createUser CU bob bobpassword1".to_owned()];
    session(hsms.console().arg("--yes"), &officer.each_ref().map(String::as_str));
    let bench = Bench { hsms, login: "loginHSM CU alice alicepw1".to_owned() };
    // User 4 is bob, after the CO, the appliance user and alice.
    let template = Template { m_value: 2, shared_with: vec![UserId(4)], ..Template::default() };
    let [few, many] = [(FEW, FEW, 1..6), (MANY, MANY - FEW, 6..11)].map(|(keys, more, servers)| {
        runtime.block_on(add_keys(&bench.hsms, more, &template));
        (keys, bench.beyond_login(&servers, |server| bench.copy_keys(server, keys)))
    });
    exponent("copying a CU's keys with an M value, by keys", few, many)
}

struct Bench {
    hsms: Hsms,
    login: String,
}

impl Bench {
    fn growth_by_users(&self, runtime: &Runtime) -> [Row; 2] {
        let sizes = [(0, FEW_USERS, FOR_FEW), (FEW_USERS, MAX_USERS - 3, FOR_MANY)];
        let sizes = sizes.map(|(before, users, servers)| {
            runtime.block_on(self.add_users(&(before..users).collect::<Vec<_>>()));
            let copied = self.beyond_login(&servers, |server| self.copy_users(server, users));
            (users, copied, self.one_comparison(&[0, servers.start]))
        });
        // Both numbers of keys are copied to HSMs that have all users.
        for server in FOR_FEW {
            self.copy_users(server, MAX_USERS - 3 - FEW_USERS);
        }
        exponents(["copying, by users", "comparing, by users"], sizes)
    }

    fn copying(&self) -> Vec<Row> {
        let next = Cell::new(1);
        let line = Cell::new(0);
        let copy = || {
            let server = next.replace(next.get() + 1);
            self.copy_keys(server, MAX_KEYS) / u32::try_from(MAX_KEYS).unwrap()
        };
        let lines = || {
            let from = line.replace(line.get() + LINES);
            self.copy_lines(from) / u32::try_from(LINES).unwrap()
        };
        let what = "a key of 16,666 copied by syncHSM to an empty HSM";
        let peer = "per key, with 500 `syncKey` lines";
        let piped = Comparison { what, peer, budget: Some(0.05), rounds: 3 }.run(copy, lines);
        let restore = Cell::new(0);
        let copy = || {
            let server = next.replace(next.get() + 1);
            self.copy_keys(server, MAX_KEYS)
        };
        let restored = || self.back_up_and_restore(restore.replace(restore.get() + 1));
        let what = "16,666 keys copied by syncHSM to an empty HSM";
        let peer = "`hsmd backup`, `cluster init --from-backup`, started";
        vec![piped, Comparison { what, peer, budget: Some(2.0), rounds: 7 }.run(copy, restored)]
    }

    fn comparing(&self) -> Row {
        for server in 1..SERVERS {
            self.copy_users(server, MAX_USERS - 3);
        }
        let what = "three HSMs with 1,024 users and 16,666 keys compared";
        let comparison = Comparison { what, peer: "`findAllKeys 0 0` on one", budget: Some(3.0), rounds: 15 };
        comparison.run(|| self.compare_time(&[0, 1, 2], 1), || self.list_time())
    }

    /// Copies the users that a server lacks, and checks their number.
    fn copy_users(&self, server: usize, users: usize) -> Duration {
        self.copy(server, "users", &format!(": {users} users and 0 keys copied\n"))
    }

    /// Copies all keys to a server, and checks their number.
    fn copy_keys(&self, server: usize, keys: usize) -> Duration {
        self.copy(server, "keys", &format!(": 0 users and {keys} keys copied\n"))
    }

    fn copy(&self, server: usize, what: &str, summary: &str) -> Duration {
        let start = Instant::now();
        let lines = [&self.login, "server 0", &format!("syncHSM 1 {what}")];
        let copied = session(self.console(&[0, server]).arg("--yes"), &lines);
        let time = start.elapsed();
        assert!(copied.contains(summary) && copied.contains("syncHSM success\n"), "{copied}");
        time
    }

    /// Returns the median time of `work` on these servers, minus that of a session that only logs in.
    fn beyond_login(&self, servers: &Range<usize>, work: impl Fn(usize) -> Duration) -> Duration {
        let (logins, sessions) =
            servers.clone().map(|server| (self.compare_time(&[0, server], 0), work(server))).unzip();
        median(sessions).saturating_sub(median(logins))
    }

    /// Returns the median time of one comparison, without the logins.
    fn one_comparison(&self, servers: &[usize]) -> Duration {
        let time = |_| {
            let one = self.compare_time(servers, 1);
            self.compare_time(servers, 1 + TIMES).saturating_sub(one) / TIMES
        };
        median((0..5).map(time).collect())
    }

    /// Copies keys to server 13, with one `syncKey` line for each.
    fn copy_lines(&self, from: usize) -> Duration {
        let keys = (from..from + LINES).map(|index| format!("syncKey {} 1\n", index + 6));
        let script = format!("{}\nserver 0\n{}", self.login, keys.collect::<String>());
        let path = self.hsms.path().join("lines.txt");
        fs::write(&path, script).unwrap();
        let start = Instant::now();
        run(self.console(&[0, 13]).arg("-f").arg(path));
        start.elapsed()
    }

    fn back_up_and_restore(&self, round: u8) -> Duration {
        let backup = self.hsms.path().join(format!("backup{round}"));
        let directory = self.hsms.path().join(format!("clone{round}"));
        let start = Instant::now();
        let hsmd = || subject::program("hsmd");
        run(hsmd().arg("backup").arg(self.hsms.path().join("cluster/hsm0")).arg("--out").arg(&backup));
        let net = format!("127.{}.0.0", 100 + round);
        let init = ["cluster", "init", "--nodes", "1", "--net", &net, "--from-backup"];
        run(hsmd().args(init).arg(&backup).arg("--dir").arg(&directory));
        let _daemon = Background::start(hsmd().arg("run").arg(&directory));
        wait_for(SocketAddr::from((Ipv4Addr::new(127, 100 + round, 0, 1), 2225)));
        start.elapsed()
    }

    /// Times a session that runs `compareHSM` the given number of times.
    fn compare_time(&self, servers: &[usize], times: u32) -> Duration {
        let mut console = self.console(servers);
        console.args(["-c", &self.login]);
        console.args(["-c", "compareHSM"].repeat(usize::try_from(times).unwrap()));
        let start = Instant::now();
        let output = console.output().unwrap();
        let time = start.elapsed();
        let compared = String::from_utf8_lossy(&output.stdout).matches("compareHSM: ").count();
        assert!(output.status.success() && compared == usize::try_from(times).unwrap());
        time
    }

    fn list_time(&self) -> Duration {
        let start = Instant::now();
        let listed = session(&mut self.console(&[0]), &[&self.login, "findAllKeys 0 0"]);
        assert!(listed.contains(&format!("Number of keys found {MAX_KEYS}\n")));
        start.elapsed()
    }

    /// Returns a console command whose configuration has only these servers.
    fn console(&self, servers: &[usize]) -> Command {
        let path: PathBuf = self.hsms.path().join("cluster/cloudhsm_mgmt_util.cfg");
        let mut config: Value = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
        let all = config["servers"].as_array().unwrap().clone();
        config["servers"] = servers.iter().map(|server| all[*server].clone()).collect();
        let some = path.with_file_name(format!("{servers:?}.cfg"));
        fs::write(&some, config.to_string()).unwrap();
        let mut console = subject::program("cloudhsm_mgmt_util");
        console.arg(some);
        console
    }

    /// Creates users on server 0.
    async fn add_users(&self, numbers: &[usize]) {
        let officers = join_all(numbers.chunks(numbers.len().div_ceil(4)).map(async |numbers| {
            let mut cluster = Cluster::new(self.hsms.dials(), Limits::default(), Interrupt::default());
            cluster.open(&[0], |_| (), |_, _| ()).await;
            let name = "admin".to_owned();
            let password = Secret::new(PASSWORD.to_owned());
            send(&mut cluster, Login { user_type: UserType::Co, name, password, second_factor: None }).await;
            for number in numbers {
                let name = format!("user{number}");
                let password = Secret::new("a password".to_owned());
                let user_type = UserType::Cu;
                send(&mut cluster, CreateUser { user_type, name, password, second_factor: None }).await;
            }
        }));
        officers.await;
    }
}

fn median(mut times: Vec<Duration>) -> Duration {
    times.sort();
    times[times.len() / 2]
}

/// Returns the growth exponents of copying and of comparing.
fn exponents(what: [&'static str; 2], sizes: [(usize, Duration, Duration); 2]) -> [Row; 2] {
    let [few, many] = sizes;
    let [copying, comparing] = what;
    [
        exponent(copying, (few.0, few.1), (many.0, many.1)),
        exponent(comparing, (few.0, few.2), (many.0, many.2)),
    ]
}

/// Returns the exponent with which time grows with size: 1 is linear.
fn exponent(
    what: &'static str,
    (few, few_time): (usize, Duration),
    (many, many_time): (usize, Duration),
) -> Row {
    assert!(!few_time.is_zero() && !many_time.is_zero(), "{what}: a time was not measured");
    let growth = (many_time.as_secs_f64() / few_time.as_secs_f64()).ln() / (many as f64 / few as f64).ln();
    let comparison =
        Comparison { what, peer: "the exponent of a linear growth", budget: Some(1.1), rounds: 1 };
    comparison.counted(growth)
}
