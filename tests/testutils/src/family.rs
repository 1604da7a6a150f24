//! A cluster and its clone, and generated histories that make their HSMs differ.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use proptest::collection::vec;
use proptest::prelude::Strategy;
use serde_json::{Value, json};

use crate::cluster::{CO_PASSWORD, Cluster, listed_users};
use crate::process::{Exited, Process, console, hsmd, kmu, run, utf8};

pub const USERS: [&str; 4] = ["alice", "bob", "carol", "dave"];
pub const PASSWORDS: [&str; 2] = ["crypto123", "crypto456"];

const GENERATE: &str = "genSymKey -t 31 -s 32 -l later";

/// A cluster of servers 0 and 1, and its clone of servers 2 and 3. Both start with alice and bob, alice's key 6, which is
/// shared with bob, and bob's key 7. No HSM replicates, so every difference stays.
pub struct Family {
    /// The process of each server, or `None` while it is down.
    daemons: Vec<Option<Process>>,
    pub clusters: [Cluster; 2],
}

impl Family {
    pub fn start() -> Self {
        let east = Cluster::activated(2);
        let mut daemons = vec![Some(east.run_hsm(0)), Some(east.run_hsm(1))];
        let users = "createUser CU alice crypto123\ny\ncreateUser CU bob crypto123\ny\n";
        east.play(&format!("loginHSM CO admin {CO_PASSWORD}\n{users}")).with_code(0);
        key_tool(&east.config(), "alice", "genSymKey -t 31 -s 32 -l payments -u 4").with_code(0);
        key_tool(&east.config(), "bob", "genSymKey -t 31 -s 32 -l notes").with_code(0);
        let west = east.cloned(2);
        daemons.extend([Some(west.run_hsm(0)), Some(west.run_hsm(1))]);
        Self { daemons, clusters: [east, west] }
    }

    /// Kills an HSM.
    pub fn stop(&mut self, server: usize) {
        self.daemons[server] = None;
    }

    pub fn restart(&mut self, server: usize) {
        self.stop(server);
        self.daemons[server] = Some(self.clusters[server / 2].run_hsm((server % 2).try_into().unwrap()));
    }

    /// Sends a signal, such as `-STOP`, to an HSM that is running.
    pub fn signal(&self, server: usize, name: &str) {
        self.daemons[server].as_ref().unwrap().signal(name);
    }

    /// Runs lines on all four servers, as a CO.
    pub fn play(&self, lines: &str) -> Exited {
        self.play_with(&[], &format!("loginHSM CO admin {CO_PASSWORD}\n{lines}\n"))
    }

    pub fn play_with(&self, options: &[&str], lines: &str) -> Exited {
        let configs = self.clusters.each_ref().map(Cluster::config);
        run(console(options).args(configs).args(["--yes", "--on-refusal", "abort"]), lines)
    }

    /// Runs a line as a user, on the servers of one cluster.
    pub fn play_on(&self, cluster: usize, login: &str, line: &str) -> Exited {
        play(&self.clusters[cluster].config(), login, line)
    }

    pub fn administer(&self, cluster: usize, line: &str) -> Exited {
        administer(&self.clusters[cluster].config(), line)
    }

    /// Writes a configuration that lists only this server.
    pub fn config_of(&self, server: usize) -> PathBuf {
        let cluster = &self.clusters[server / 2];
        let path = cluster.path("one.cfg");
        fs::write(&path, json!({ "servers": [cluster.servers()[server % 2]] }).to_string()).unwrap();
        path
    }

    /// Writes a configuration for `cloudhsm-cli` that lists the clusters under the IDs `east` and `west`.
    pub fn config_for_cli(&self) -> PathBuf {
        let mut entries = Vec::new();
        for (cluster, id) in self.clusters.iter().zip(["east", "west"]) {
            let config: Value =
                serde_json::from_slice(&fs::read(cluster.path("cloudhsm-pkcs11.cfg")).unwrap()).unwrap();
            let mut entry = config["clusters"][0].clone();
            entry["cluster"]["cluster_id"] = id.into();
            entries.push(entry);
        }
        let path = self.clusters[0].path("both.cfg");
        fs::write(&path, json!({ "clusters": entries }).to_string()).unwrap();
        path
    }

    /// Returns a server's users as `CU alice`, and its keys as rows that start with the handle.
    pub fn contents(&self, server: usize) -> BTreeSet<String> {
        let listed = self.play(&format!("server {server}\nlistUsers\nlistKeys")).with_code(0).stdout;
        let users = listed_users(listed.split("listKeys").next().unwrap()).concat();
        let users = users.iter().map(|user| user.split_once(' ').unwrap().1.to_owned());
        let rows =
            listed.split("listKeys").nth(1).unwrap().lines().filter(|row| row.starts_with(char::is_numeric));
        users.chain(rows.map(|row| row.split_whitespace().collect::<Vec<_>>().join(" "))).collect()
    }

    /// Returns a server's contents, and the number of changes of users and keys in its audit log.
    pub fn state(&self, server: usize) -> (BTreeSet<String>, usize) {
        let directory = self.clusters[server / 2].path(&format!("hsm{}", server % 2));
        let log = run(&mut hsmd(&["audit", utf8(&directory)]), "").with_code(0).stdout;
        let opcodes = ["CREATE", "DELETE", "CHANGE", "INSERT", "SHARE", "MODIFY", "DESTROY", "GENERATE"];
        let changes = opcodes.iter().map(|opcode| log.matches(&format!("CN_{opcode}_")).count()).sum();
        (self.contents(server), changes)
    }

    /// Deletes keys in `key_mgmt_util`, as a hint describes it.
    pub fn delete_keys(&self, hint: &str) {
        let words: Vec<_> = hint.split_whitespace().collect();
        let after = |marks: &[&str]| words.windows(2).find(|pair| marks.contains(&pair[0])).unwrap()[1];
        let owner = after(&["owner"]);
        let server: usize = after(&["server", "servers"])[..1].parse().unwrap();
        let is_alone = hint.contains("lists only");
        let config = if is_alone { self.config_of(server) } else { self.clusters[server / 2].config() };
        // The owner knows the password. Where the HSMs disagree on it, a CO takes over the account.
        let logs_in = |password: &&str| play(&config, &format!("CU {owner} {password}"), "").code == Some(0);
        let password = PASSWORDS.into_iter().rev().find(logs_in).unwrap_or_else(|| {
            administer(&config, &format!("changePswd CU {owner} {}", PASSWORDS[0])).with_code(0);
            PASSWORDS[0]
        });
        let handles = words.windows(2).filter(|pair| pair[1].starts_with('"') && pair[0] != "or");
        let deletions: String = handles.map(|pair| ["deleteKey -k ", pair[0], "\n"].concat()).collect();
        assert!(!deletions.is_empty(), "{hint}");
        let lines = format!("loginHSM -u CU -s {owner} -hpswd\n{password}\n{deletions}");
        // The tool reports the member that a configuration of one server lacks.
        run(&mut kmu(&[utf8(&config)]), &lines).with_code(is_alone.into());
    }

    fn keys_of(&self, server: usize, owner: &str) -> Vec<String> {
        let rows = self.contents(server);
        let own = rows.iter().filter(|row| row.contains(&format!(" AES {owner} ")));
        own.map(|row| row.split(' ').next().unwrap().to_owned()).collect()
    }
}

/// Runs lines in `key_mgmt_util`, as a user who has the first password.
pub fn key_tool(config: &Path, owner: &str, lines: &str) -> Exited {
    let login = format!("loginHSM -u CU -s {owner} -p {}", PASSWORDS[0]);
    run(&mut kmu(&[utf8(config)]), &format!("{login}\n{lines}\n"))
}

fn play(config: &Path, login: &str, line: &str) -> Exited {
    let mut command = console(&[utf8(config), "--yes", "--on-refusal", "abort"]);
    run(&mut command, &format!("loginHSM {login}\n{line}\n"))
}

fn administer(config: &Path, line: &str) -> Exited {
    play(config, &format!("CO admin {CO_PASSWORD}"), line)
}

/// One step of a history. Many are rejected, which is a history too.
#[derive(Clone, Debug)]
pub struct Step {
    kind: u8,
    server: usize,
    /// Whether the other HSM of the server's cluster misses the step.
    is_missed: bool,
    user: &'static str,
    /// Selects the password, the key, or the user to share with.
    choice: usize,
}

pub fn histories() -> impl Strategy<Value = Vec<Step>> {
    let parts = (0..9_u8, 0..4_usize, proptest::bool::ANY, 0..USERS.len(), 0..60_usize);
    let step = |(kind, server, is_missed, user, choice): (_, _, _, usize, _)| Step {
        kind,
        server,
        is_missed,
        user: USERS[user],
        choice,
    };
    vec(parts.prop_map(step), 8..20)
}

impl Step {
    pub fn apply(&self, family: &Family) {
        let Self { kind, server, is_missed, user, choice } = *self;
        let config = if is_missed { family.config_of(server) } else { family.clusters[server / 2].config() };
        let password = PASSWORDS[choice % 2];
        let key = || family.keys_of(server, user).into_iter().cycle().nth(choice).unwrap_or("6".to_owned());
        match kind {
            0 => administer(&config, &format!("createUser CU {user} {password}")),
            1 => administer(&config, &format!("deleteUser CU {user}")),
            2 => administer(&config, &format!("changePswd CU {user} {password}")),
            3 => key_tool(&config, user, GENERATE),
            4 => key_tool(&config, user, &format!("deleteKey -k {}", key())),
            5 => {
                administer(&config, &format!("createUser CU {user} {}", PASSWORDS[0]));
                key_tool(&config, user, GENERATE)
            }
            6 => {
                let keys = family.keys_of(server, user);
                key_tool(
                    &config,
                    user,
                    &keys.iter().map(|key| ["deleteKey -k ", key, "\n"].concat()).collect::<String>(),
                );
                administer(&config, &format!("deleteUser CU {user}"))
            }
            7 => {
                let line = format!("shareKey {} {} {}", key(), USERS[choice / 15], choice % 2);
                play(&config, &format!("CU {user} {}", PASSWORDS[0]), &line)
            }
            _ => family.play(&format!("server {server}\nsyncKey {} {}", key(), choice % 4)),
        };
    }
}
