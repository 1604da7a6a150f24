//! The hint after a refused unshare is true of the servers, and following it ends the shares.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use serde_json::Value;
use testutils::cluster::Cluster;
use testutils::family::Family;
use testutils::process::{console, run};
use testutils::random::{SeededRandom, seed};

const ALICE: &str = "loginHSM CU alice crypto123";
const USERS: [&str; 4] = ["bob", "AppUser", "dave", "77(CU)"];
const STEPS: &str = "A server refuses to end a share that it lacks, so enter: ";
const IN_A_SCRIPT: &str = "In a script, run these commands by themselves, with ";

/// For each user who has a share of key 6, as in [`USERS`], the servers that have the share.
type Shares = BTreeMap<&'static str, BTreeSet<usize>>;

#[test]
fn following_the_advice_in_a_file_ends_random_shares_that_it_has_described_truly() {
    let family = Family::start();
    // The clone gives these users other IDs.
    for (cluster, users) in [(0, ["AppUser", "dave", "77"]), (1, ["77", "AppUser", "dave"])] {
        for user in users {
            family.administer(cluster, &format!("createUser CU {user} crypto123")).with_code(0);
        }
    }
    family.play("createUser CU erin crypto123").with_code(0);
    let mut random = SeededRandom::new(seed(), "shares");

    for _ in 0..30 {
        share_at_random(&family, &mut random);
        let before = shares(&family);
        let named: Vec<&str> = USERS.into_iter().filter(|_| random.below(3) > 0).collect();
        // erin has no share, so that every server refuses.
        let command = format!("shareKey 6 {} 0", [&named[..], &["erin"]].concat().join(","));
        let hint = family.play_with(&[], &format!("{ALICE}\n{command}\n")).with_code(1).stderr;
        let context = format!("{command}\n{before:?}\n{hint}");

        let (to_end, to_keep): (Shares, Shares) =
            before.clone().into_iter().partition(|(user, _)| named.contains(user));
        let described = if to_end.is_empty() { &before } else { &to_end };
        assert_eq!(&stated_shares(&hint), described, "{context}");
        for user in named.iter().chain(&["erin"]) {
            let is_denied = hint.contains(&format!("Key 6 is not shared with user {user} on any server\n"));
            assert_eq!(is_denied, !before.contains_key(user), "{context}");
        }
        assert_eq!(hint.contains("shared with nobody"), before.is_empty(), "{context}");

        let commands: Vec<&str> =
            after(&hint, STEPS).iter().flat_map(|steps| steps.split(", then ")).collect();
        let sets_of_servers = BTreeSet::from_iter(to_end.values());
        assert_eq!(commands.len(), sets_of_servers.len(), "{context}");
        let needs_ignore = sets_of_servers.iter().any(|servers| servers.len() < 4);
        assert_eq!(hint.contains(IN_A_SCRIPT), needs_ignore, "{context}");

        let script = family.clusters[0].path("advice.txt");
        fs::write(&script, format!("{ALICE}\n{}\n", commands.join("\n"))).unwrap();
        let options = after(&hint, IN_A_SCRIPT).unwrap_or_default().split_whitespace();
        let configs = family.clusters.iter().map(Cluster::config);
        run(console(&["--yes", "-f"]).arg(script).args(options).args(configs), "")
            .with_code(if needs_ignore { 4 } else { 0 });
        assert_eq!(shares(&family), to_keep, "{context}");
    }
}

#[test]
fn one_approval_serves_all_users_whose_shares_are_on_the_same_servers() {
    let directory = tempfile::tempdir().unwrap();
    let mut approved = String::from("#! setup createUser CU dave crypto123\n");
    for user in ["alice", "bob", "carol"] {
        approved += &format!(
            "#! setup createUser CU {user} crypto123\n\
             #! sign --officer {user} --public-key {user}.pub {user}.reg\n"
        );
    }
    for user in ["bob", "carol", "alice"] {
        approved += &format!(
            "#! setup loginHSM CU {user} crypto123\n\
             #! setup registerQuorumPubKey CU {user} {user}.reg {user}.reg.sig {user}.pub\n"
        );
    }
    approved += &format!(
        "#! setup genSymKey -t 31 -s 32 -l k -u 5,6 -m_value 3\n{ALICE}\ngetToken 6 alice token 6\n"
    );
    for user in ["alice", "bob", "carol"] {
        approved += &format!("#! sign --officer {user} --type CU --approval approval.txt token\n");
    }
    let play = |name: &str, lines: &str| {
        fs::create_dir(directory.path().join(name)).unwrap();
        let mut command = console(&["--dev", "2", "--yes"]);
        run(
            command.current_dir(directory.path().join(name)),
            &format!("{approved}approveToken approval.txt\n{lines}\n"),
        )
    };

    let hint = play("refused", "shareKey 6 bob,carol,dave 0").with_code(1).stderr;
    let steps = after(&hint, STEPS).unwrap().replace(", then ", "\n");
    let output = play("advised", &format!("{steps}\nlistKeys")).with_code(0).stdout;

    let row = output.lines().find(|line| line.starts_with("6 ")).unwrap();
    assert_eq!(Vec::from_iter(row.split_whitespace()), ["6", "AES", "alice", "-", "-", "k"]);
}

#[test]
fn a_user_is_not_said_to_be_no_cu_while_a_server_is_down() {
    let mut family = Family::start();
    family.play("server 3\ncreateUser CU carol crypto123").with_code(0);
    family.stop(3);

    for sharing in [0, 1] {
        let lines = format!("{ALICE}\nshareKey 6 5 {sharing}\n");
        let mut command = console(&["--yes", "--allow-unreachable", "--on-refusal", "ignore"]);
        let hint = run(command.args(family.clusters.iter().map(Cluster::config)), &lines).stderr;

        assert!(hint.contains("User 5 can be a CU only on server 3, which could not be asked\n"), "{hint}");
        assert!(!hint.contains("is not a CU"), "{hint}");
    }
}

/// Gives each user's share to no server, to all, to one cluster, or to any servers.
fn share_at_random(family: &Family, random: &mut SeededRandom) {
    let before = shares(family);
    let mut lines = format!("{ALICE}\n");
    for user in USERS {
        let any_servers = random.below(16);
        let bits = random.weighted(&[(3, 0), (2, 0b1111), (2, 0b0011), (3, any_servers)]);
        for server in 0..4 {
            let sharing = bits >> server & 1;
            if before.get(user).is_some_and(|servers| servers.contains(&server)) != (sharing == 1) {
                lines += &format!("server {server}\nshareKey 6 {user} {sharing}\n");
            }
        }
    }
    family.play_with(&[], &lines).with_code(0);
}

/// Returns the shares that the servers have.
fn shares(family: &Family) -> Shares {
    let output = family.play_with(&["--output", "json"], &format!("{ALICE}\nlistKeys\n")).with_code(0).stdout;
    let listing: Value = serde_json::from_str(output.lines().last().unwrap()).unwrap();
    let mut shares = Shares::new();
    for version in listing["keys"].as_array().unwrap().iter().filter(|key| key["handle"] == 6) {
        let servers: Vec<usize> = serde_json::from_value(version["servers"].clone()).unwrap();
        for name in version["shared_with"].as_array().unwrap() {
            let is_user = |user: &&str| user.trim_end_matches("(CU)").to_lowercase() == *name;
            shares.entry(USERS.into_iter().find(is_user).unwrap()).or_default().extend(&servers);
        }
    }
    shares
}

/// Returns the shares that a hint states, in lines such as `Key 6 is shared with user bob on servers 0-2`.
fn stated_shares(hint: &str) -> Shares {
    let mut shares = Shares::new();
    for line in hint.lines().filter_map(|line| line.strip_prefix("Key 6 is shared with user ")) {
        let [name, "on", _, ranges] = Vec::from_iter(line.split(' '))[..] else { panic!("{line}") };
        let servers = ranges.split(',').flat_map(|range| {
            let (first, last) = range.split_once('-').unwrap_or((range, range));
            first.parse().unwrap()..=last.parse().unwrap()
        });
        let user = USERS.into_iter().find(|user| *user == name).unwrap();
        assert!(shares.insert(user, servers.collect()).is_none(), "{hint}");
    }
    shares
}

/// Returns the rest of the hint's line that begins with this text.
fn after<'h>(hint: &'h str, beginning: &str) -> Option<&'h str> {
    hint.lines().find_map(|line| line.strip_prefix(beginning))
}
