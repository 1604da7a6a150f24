//! Advice about a cluster and its clone keeps the direction that the operator has chosen, and never undoes a revocation.

use std::collections::BTreeSet;
use std::fs;

use proptest::collection::vec;
use proptest::prelude::*;
use serde_json::Value;
use testutils::cluster::{CO_PASSWORD, Cluster, edit_servers, listed_users, use_fast_password_hash};
use testutils::process::{Exited, Process, console, hsmd, kmu, run, utf8};

const USERS: [&str; 4] = ["alice", "bob", "carol", "dave"];
const PASSWORDS: [&str; 2] = ["crypto123", "crypto456"];

/// A cluster of servers 0 and 1, and its clone of servers 2 and 3. Both start with alice and bob, alice's key 6, which is
/// shared with bob, and bob's key 7.
struct Family {
    clusters: [Cluster; 2],
    _daemons: [Process; 2],
}

impl Family {
    fn new() -> Self {
        let east = Cluster::activated(2);
        let daemon = east.run();
        let users = "createUser CU alice crypto123\ny\ncreateUser CU bob crypto123\ny\n";
        east.play(&format!("loginHSM CO admin {CO_PASSWORD}\n{users}")).with_code(0);
        key_tool(&east, "alice", "genSymKey -t 31 -s 32 -l payments -u 4").with_code(0);
        key_tool(&east, "bob", "genSymKey -t 31 -s 32 -l notes").with_code(0);
        let backup = east.path("backup");
        run(&mut hsmd(&["backup", utf8(&east.path("hsm0")), "--out", utf8(&backup)]), "").with_code(0);
        let west = Cluster::clone_of(&backup, 2);
        west.set_replication_interval(None);
        ["hsm0", "hsm1"].iter().for_each(|name| use_fast_password_hash(&west.path(name)));
        Self { _daemons: [daemon, west.run()], clusters: [east, west] }
    }

    /// Runs lines on all four servers, as a CO.
    fn play(&self, lines: &str) -> Exited {
        self.play_with(&[], &format!("loginHSM CO admin {CO_PASSWORD}\n{lines}\n"))
    }

    fn play_with(&self, options: &[&str], lines: &str) -> Exited {
        let configs = self.clusters.each_ref().map(Cluster::config);
        run(console(options).args(configs).args(["--yes", "--on-refusal", "abort"]), lines)
    }

    /// Runs a line as a user, on the servers of one cluster.
    fn play_on(&self, cluster: usize, login: &str, line: &str) -> Exited {
        let mut command =
            console(&[utf8(&self.clusters[cluster].config()), "--yes", "--on-refusal", "abort"]);
        run(&mut command, &format!("loginHSM {login}\n{line}\n"))
    }

    fn administer(&self, cluster: usize, line: &str) -> Exited {
        self.play_on(cluster, &format!("CO admin {CO_PASSWORD}"), line)
    }

    /// Returns a server's users as `CU alice`, and its keys as rows that start with the handle.
    fn contents(&self, server: usize) -> BTreeSet<String> {
        let listed = self.play(&format!("server {server}\nlistUsers\nlistKeys")).with_code(0).stdout;
        let users = listed_users(listed.split("listKeys").next().unwrap()).concat();
        let users = users.iter().map(|user| user.split_once(' ').unwrap().1.to_owned());
        let rows =
            listed.split("listKeys").nth(1).unwrap().lines().filter(|row| row.starts_with(char::is_numeric));
        users.chain(rows.map(|row| row.split_whitespace().collect::<Vec<_>>().join(" "))).collect()
    }

    /// Counts the changes of users and keys in a server's audit log.
    fn changes(&self, server: usize) -> usize {
        let directory = self.clusters[server / 2].path(&format!("hsm{}", server % 2));
        let log = run(&mut hsmd(&["audit", utf8(&directory)]), "").with_code(0).stdout;
        let opcodes = ["CREATE", "DELETE", "CHANGE", "INSERT", "SHARE", "MODIFY", "DESTROY", "GENERATE"];
        opcodes.iter().map(|opcode| log.matches(&format!("CN_{opcode}_")).count()).sum()
    }

    /// Enters every command that `compareHSM` suggests, and returns whether there was any.
    fn follow_advice(&self, source: usize) -> bool {
        let advice = self.play(&format!("compareHSM {source}")).stderr;
        let hints: Vec<_> = advice.lines().filter(|line| line.starts_with("To ")).collect();
        for (purpose, steps) in hints.iter().map(|hint| hint.rsplit_once(": ").unwrap()) {
            let lines = steps.replace(", then ", "\n");
            if !purpose.contains("key_mgmt_util") {
                let played = self.play(&lines.replace("-hpswd", PASSWORDS[0]));
                assert_eq!(played.code, Some(0), "{advice}\n{}", played.stdout);
                continue;
            }
            let cluster = usize::from(purpose.contains(" from servers 2,3,"));
            let (login, deletions) = lines.split_once('\n').unwrap();
            let owner = login.split(' ').nth(4).unwrap();
            self.administer(cluster, &format!("changePswd CU {owner} {}", PASSWORDS[0])).with_code(0);
            let lines = format!("{login}\n{}\n{deletions}\n", PASSWORDS[0]);
            run(&mut kmu(&[utf8(&self.clusters[cluster].config())]), &lines).with_code(0);
        }
        !hints.is_empty()
    }
}

fn key_tool(cluster: &Cluster, owner: &str, line: &str) -> Exited {
    let login = format!("loginHSM -u CU -s {owner} -p {}", PASSWORDS[0]);
    run(&mut kmu(&[utf8(&cluster.config())]), &format!("{login}\n{line}\n"))
}

/// One step of a history. Many are rejected, which is a history too.
#[derive(Clone, Debug)]
struct Step {
    kind: u8,
    server: usize,
    user: &'static str,
    /// Selects the password, the key, or the user to share with.
    choice: usize,
}

impl Step {
    fn any() -> impl Strategy<Value = Self> {
        (0..11_u8, 0..4_usize, 0..USERS.len(), 0..60_usize).prop_map(|(kind, server, user, choice)| Self {
            kind,
            server,
            user: USERS[user],
            choice,
        })
    }

    fn apply(&self, family: &Family) {
        let Self { kind, server, user, choice } = *self;
        let cluster = server / 2;
        let password = PASSWORDS[choice % 2];
        let login = format!("CU {user} {}", PASSWORDS[0]);
        let key = || {
            let rows = family.contents(server);
            let own = rows.iter().filter(|row| row.contains(&format!(" AES {user} ")));
            own.cycle().nth(choice).map_or("6", |row| object(row)).to_owned()
        };
        match kind {
            0 | 1 => family.administer(cluster, &format!("createUser CU {user} {}", PASSWORDS[0])),
            2 => family.administer(cluster, &format!("deleteUser CU {user}")),
            3 => family.administer(cluster, &format!("changePswd CU {user} {password}")),
            4 => family.play(&format!("server {server}\ncreateUser CU {user} {password}")),
            5 => family.play(&format!("server {server}\ndeleteUser CU {user}")),
            6 | 7 => key_tool(&family.clusters[cluster], user, "genSymKey -t 31 -s 32 -l later"),
            8 => key_tool(&family.clusters[cluster], user, &format!("deleteKey -k {}", key())),
            9 => family.play_on(
                cluster,
                &login,
                &format!("shareKey {} {} {}", key(), USERS[choice / 15], choice % 2),
            ),
            _ => family.play(&format!("server {server}\nsyncKey {} {}", key(), choice % 4)),
        };
    }
}

/// Returns the user or the key's handle in a row of [`Family::contents`].
fn object(row: &str) -> &str {
    if row.starts_with(char::is_numeric) { row.split(' ').next().unwrap() } else { row }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 6, max_shrink_iters: 0, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn following_the_advice_never_changes_the_source(history in vec(Step::any(), 10..25), source in 0..4_usize) {
        let family = Family::new();
        history.iter().for_each(|step| step.apply(&family));
        let before = (family.contents(source), family.changes(source));
        // key_mgmt_util cannot delete a key while one HSM of the cluster lacks its owner, and no advice covers that.
        let lacks_owner = |server: usize| {
            let [own, sibling] = [server, server ^ 1].map(|server| family.contents(server));
            let is_stranded = |user: &&str| [&sibling, &before.0].iter().all(|rows| !rows.contains(&format!("CU {user}")));
            USERS.into_iter().filter(is_stranded).any(|user| own.iter().any(|row| row.contains(&format!(" AES {user} "))))
        };
        prop_assume!(!(0..4).filter(|server| server / 2 != source / 2).any(lacks_owner));
        prop_assert!((0..4).any(|_| !family.follow_advice(source)), "the advice goes in a circle");
        prop_assert_eq!(&(family.contents(source), family.changes(source)), &before);

        let report = family.play(&format!("compareHSM {source}")).stdout;
        let named = named_differences(&family);
        let sibling = family.contents(source ^ 1);
        for server in 0..4 {
            for row in family.contents(server).symmetric_difference(&before.0) {
                prop_assert!(named.contains(object(row)), "{row} on server {server}:\n{report}");
                let is_on = |rows: &BTreeSet<String>| rows.iter().any(|other| object(other) == object(row));
                prop_assert!(is_on(&sibling) && !is_on(&before.0), "{row} is left on {server}:\n{report}");
            }
        }
    }
}

fn named_differences(family: &Family) -> BTreeSet<String> {
    let lines = format!("loginHSM CO admin {CO_PASSWORD}\ncompareHSM\n");
    let output = family.play_with(&["--output", "json"], &lines).stdout;
    let compared: Value = serde_json::from_str(output.lines().nth(1).unwrap()).unwrap();
    let name = |row: &Value| match row["user"]["name"].as_str() {
        Some(name) => format!("CU {name}"),
        None => row["key_handle"].to_string(),
    };
    compared["differences"].as_array().unwrap().iter().map(name).collect()
}

#[test]
fn a_leaver_is_removed_from_the_clone_by_hand_and_never_by_the_plan() {
    let family = Family::new();
    key_tool(&family.clusters[0], "bob", "deleteKey -k 7").with_code(0);
    family.administer(0, "deleteUser CU bob").with_code(0);
    let plan = family.clusters[0].path("plan.txt");
    let compared = family.play(&format!("compareHSM 0 {}", plan.display())).with_code(4);
    for hint in [
        "The servers form 2 clusters: servers 0,1; servers 2,3\n",
        "Labels: Keys 6 \"payments\", 7 \"notes\"\n",
        "To remove Key 7 \"notes\" from servers 2,3, the owner bob runs key_mgmt_util on that cluster: \
         loginHSM -u CU -s bob -hpswd, then deleteKey -k 7\n",
        "To remove User bob(CU) from servers 2,3: server 2, then deleteUser CU bob, then server 3, then deleteUser CU bob, \
         then exit\n",
    ] {
        assert!(compared.stderr.contains(hint), "{hint}{}", compared.stderr);
    }
    let json =
        family.play_with(&["--output", "json"], &format!("loginHSM CO admin {CO_PASSWORD}\ncompareHSM 0\n"));
    for unattended in [compared.stdout, fs::read_to_string(plan).unwrap(), json.stdout] {
        assert!(!unattended.contains("deleteUser") && !unattended.contains("deleteKey"), "{unattended}");
    }
    let undirected = family.play("compareHSM").stderr;
    assert!(
        undirected.contains("You must choose the source") && !undirected.contains("sync"),
        "{undirected}"
    );

    // The leaver can still log in on the clone, and must not be copied back for the sake of a command.
    for line in ["compareHSM 0", "server 0\nsyncHSM all"] {
        let login = "server 2\nloginHSM CU bob crypto123\nexit";
        let advice = family.play_with(&[], &format!("{login}\n{line}\n")).stderr;
        assert!(advice.contains("Server 0 has no bob(CU)") && !advice.contains("syncUser"), "{advice}");
    }
    let advice = family.play_with(&[], "loginHSM CU bob crypto123\n").stderr;
    assert!(advice.contains("a copy would undo it\nbob(CU) is missing on servers 0,1"), "{advice}");

    assert!(family.follow_advice(0));
    family.play("compareHSM 0").with_code(0);
}

#[test]
fn nothing_is_removed_that_the_sources_own_cluster_has() {
    let family = Family::new();
    family.play("createUser CU carol crypto123\nserver 0\ndeleteUser CU carol").with_code(0);
    let advice = family.play("compareHSM 0").with_code(4).stderr;
    assert!(advice.contains("There is more on server 1, in the same cluster as server 0"), "{advice}");
    assert!(!advice.contains("deleteUser") && !advice.contains("syncHSM"), "{advice}");
}

#[test]
fn the_plan_names_each_replacement_before_the_prompt() {
    let family = Family::new();
    family.play_on(0, "CU alice crypto123", "shareKey 6 bob 0\nsetAttribute 6 3 invoices").with_code(0);
    family.administer(0, "changePswd CU alice crypto456").with_code(0);
    family.administer(1, "createUser CU carol crypto123").with_code(0);
    let mut session = Process::start(console(&[]).args(family.clusters.each_ref().map(Cluster::config)));
    session.send(&format!("loginHSM CO admin {CO_PASSWORD}\nserver 2\nsyncHSM all\n"));
    let aws = session.wait_for("(y/n)?");
    assert!(aws.contains("2 users and 1 key to copy") && !aws.contains("replace"), "{aws}");
    session.wait_for_log(
        "Plan for servers 0,1, from server 2: 1 to add, 2 to replace\n  \
         add      User carol(CU)\n  \
         replace  User alice(CU): changes the credentials\n  \
         replace  Key 6 \"invoices\" or \"payments\": shares with bob; changes attributes, including the label from \
         \"invoices\" to \"payments\"\n",
    );
}

#[test]
fn a_key_copy_warns_if_a_user_of_the_key_has_other_credentials() {
    let family = Family::new();
    key_tool(&family.clusters[0], "alice", "genSymKey -t 31 -s 32 -l later").with_code(0);
    family.administer(0, "changePswd CU bob crypto456").with_code(0);
    let warnings = |line: &str| {
        let log = family.play(&format!("server 0\n{line}")).with_code(0).stderr;
        log.lines()
            .filter(|line| line.contains("different credentials"))
            .map(str::to_owned)
            .collect::<Vec<_>>()
    };
    assert_eq!(warnings("syncKey 8 2"), [""; 0], "bob cannot use this key");
    family.administer(0, "changePswd CU alice crypto456").with_code(0);
    let warning = "alice(CU), who can use key 8, has different credentials on server 2; if those on server 0 are right: \
        syncUser alice(CU) 2";
    assert_eq!(warnings("syncKey 8 2"), [warning]);
    assert_eq!(warnings("syncHSM 3 keys").len(), 1);
    assert_eq!(warnings("syncUser alice(CU) 2\nsyncKey 8 2"), [""; 0]);
}

#[test]
fn a_cluster_is_named_by_number_if_two_entries_share_a_name() {
    let family = Family::new();
    let [east, west] = &family.clusters;
    let mut other = west.servers().remove(0);
    edit_servers(east, |servers| {
        other["name"] = servers[0]["name"].clone();
        servers[1] = other;
    });
    let log = family.administer(0, "compareHSM").stderr;
    let own = format!("cluster of server 1({}:{})", west.address(0), west.port);
    let about_west: Vec<_> =
        log.lines().filter(|line| line.contains(&format!("{}:", west.address(1)))).collect();
    assert!(about_west.len() == 2 && about_west.iter().all(|line| line.contains(&own)), "{log}");
}
