//! The events that make a cluster and its clone differ before a copy.

use std::fs;
use std::path::PathBuf;

use testutils::cluster::CO_PASSWORD;
use testutils::family::{Family, PASSWORDS, key_tool};
use testutils::process::{Exited, Process, cli, console, run, utf8};
use testutils::test_keys::pem_key;

use crate::daemon::certificates::openssl;
use Event::{Alice, AliceSets, Locked, NewKey, Officer, RegisteredKey, SecondFactor};
use Role::{Admin, Owner};

pub(super) const EAST: &[usize] = &[0, 1];
pub(super) const WEST: &[usize] = &[2, 3];
pub(super) const BOTH: &[usize] = &[0, 1, 2, 3];

#[derive(Clone, Copy, Debug)]
pub(super) enum Role {
    Admin,
    /// alice, who owns key 6. The key is shared with bob.
    Owner,
}

/// Something that has happened on these servers before the copy.
#[derive(Debug)]
pub(super) enum Event {
    /// The CO runs a line of the console.
    Officer(&'static [usize], &'static str),
    /// alice runs a line of the console.
    Alice(&'static [usize], &'static str),
    /// alice sets an attribute of key 6 that only `cloudhsm-cli` can set, on all servers of the cluster.
    AliceSets(&'static [usize], &'static str),
    /// alice generates key 8 in the east.
    NewKey,
    /// bob is locked out by wrong passwords.
    Locked(&'static [usize]),
    /// The CO olivia exists, and has a second factor.
    SecondFactor(&'static [usize]),
    /// bob registers a key for approvals.
    RegisteredKey(&'static [usize]),
}

pub(super) fn run_cli(family: &Family, role: Role, command: &str) -> Exited {
    let (role, pin) = match role {
        Admin => ("admin", format!("admin:{CO_PASSWORD}")),
        Owner => ("crypto-user", format!("alice:{}", PASSWORDS[0])),
    };
    let mut program = cli(&command.split(' ').collect::<Vec<_>>());
    program.env("CLOUDHSM_CONFIG_FILENAME", family.config_for_cli());
    program.env("CLOUDHSM_ROLE", role).env("CLOUDHSM_PIN", &pin);
    program.env("DESTINATION_CLOUDHSM_ROLE", role).env("DESTINATION_CLOUDHSM_PIN", &pin);
    run(&mut program, "")
}

/// Starts a cluster and its clone, and lets these events happen.
pub(super) fn after(history: &[Event]) -> Family {
    let family = Family::start();
    for event in history {
        event.apply(&family);
    }
    family
}

impl Event {
    fn apply(&self, family: &Family) {
        let admin = format!("loginHSM CO admin {CO_PASSWORD}");
        let on_each = |servers: &[usize], login: &str, lines: &str| {
            for server in servers {
                family.play_with(&[], &format!("{login}\nserver {server}\n{lines}\n")).with_code(0);
            }
        };
        match *self {
            Officer(servers, lines) => on_each(servers, &admin, lines),
            Alice(servers, lines) => on_each(servers, "loginHSM CU alice crypto123", lines),
            AliceSets(servers, attribute) => {
                let cluster = if servers == EAST { "east" } else { "west" };
                let (name, value) = attribute.split_once(' ').unwrap();
                let set = format!("key set-attribute --filter key-reference=6 --name {name} --value {value}");
                run_cli(family, Owner, &format!("{set} --cluster-id {cluster}")).with_code(0);
            }
            NewKey => {
                key_tool(&family.clusters[0].config(), "alice", "genSymKey -t 31 -s 32 -l later")
                    .with_code(0);
            }
            Locked(servers) => {
                for server in servers {
                    let attempts = "loginHSM CU bob mistaken1\n".repeat(5);
                    run(&mut console(&[utf8(&family.config_of(*server))]), &attempts);
                }
            }
            SecondFactor(servers) => {
                for server in servers {
                    create_with_second_factor(family, *server);
                }
            }
            RegisteredKey(servers) => {
                let register = format!("registerQuorumPubKey CU bob {}", registration_files(family));
                on_each(servers, "loginHSM CU bob crypto123", &register);
            }
        }
    }
}

fn create_with_second_factor(family: &Family, server: usize) {
    let key = write_private_key(family);
    let digests = family.clusters[0].path("digests");
    let mut session = Process::start(&mut console(&[utf8(&family.config_of(server)), "--yes"]));
    session.send(&format!("loginHSM CO admin {CO_PASSWORD}\n"));
    session.send(&format!("createUser CO olivia officer234 -2fa {}\n", utf8(&digests)));
    session.wait_for("Enter filename:");
    run(&mut console(&["sign", "--key", utf8(&key), utf8(&digests)]), "").with_code(0);
    session.send(&format!("{}\n", utf8(&digests)));
    // The configuration lists only one member.
    session.end().with_code(4);
}

/// Writes a token, its signature and the public key, and returns their paths as arguments of `registerQuorumPubKey`.
pub(super) fn registration_files(family: &Family) -> String {
    let directory = family.clusters[0].path("");
    let key = write_private_key(family);
    fs::write(directory.join("token"), "a token").unwrap();
    openssl(&directory, &["rsa", "-in", utf8(&key), "-pubout", "-out", "public"]);
    openssl(&directory, &["dgst", "-sha256", "-sign", utf8(&key), "-out", "signature", "token"]);
    ["token", "signature", "public"].map(|name| utf8(&directory.join(name)).to_owned()).join(" ")
}

fn write_private_key(family: &Family) -> PathBuf {
    let path = family.clusters[0].path("private");
    fs::write(&path, pem_key("rsa-2048")).unwrap();
    path
}
