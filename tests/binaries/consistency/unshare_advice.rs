//! The hint after a refused unshare is true of the servers, and following it ends the shares.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use serde_json::Value;
use testutils::cluster::Cluster;
use testutils::family::Family;
use testutils::process::{Exited, console, run};
use testutils::random::{SeededRandom, seed};

const ALICE: &str = "loginHSM CU alice crypto123";
const USERS: [&str; 4] = ["bob", "AppUser", "dave", "77(CU)"];
const STEPS: &str = "To end each share wherever it exists: ";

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

        let command = after(&hint, STEPS);
        assert_eq!(command.is_none(), to_end.is_empty(), "{context}");

        // The command needs neither an option nor an answer.
        let script = family.clusters[0].path("advice.txt");
        fs::write(&script, format!("{ALICE}\n{}\n", command.unwrap_or_default())).unwrap();
        let configs = family.clusters.iter().map(Cluster::config);
        run(console(&["-f"]).arg(script).args(configs), "").with_code(0);
        assert_eq!(shares(&family), to_keep, "{context}");
    }
}

#[test]
fn one_approval_serves_all_users_whose_shares_are_on_the_same_servers() {
    let approved = approval("first", "alice bob");
    let hint = with_quorum_key(&format!("{approved}shareKey 6 bob,carol,dave 0")).with_code(1).stderr;
    assert!(!hint.contains("in server mode"), "{hint}");

    let steps = after(&hint, STEPS).unwrap();
    let output = with_quorum_key(&format!("{approved}{steps}\nlistKeys")).with_code(0).stdout;

    assert_eq!(rows_of_key(&output), ["6 AES alice erin - use 2, manage 2 k"]);
}

#[test]
fn if_shared_can_be_repeated_but_hides_no_mistake() {
    let family = Family::start();
    let unshare =
        |arguments: &str| family.play_with(&[], &format!("{ALICE}\nshareKey {arguments} -ifShared\n"));

    for _ in 0..2 {
        assert_eq!(unshare("6 bob 0").with_code(0).stdout.matches("shareKey success").count(), 4);
    }
    for mistake in ["60 bob 0", "6 bobb 0", "6 4,99 0", "6 bob 1", "7 bob 0"] {
        assert_ne!(unshare(mistake).code, Some(0), "{mistake}");
    }
}

#[test]
fn a_user_is_not_denied_while_a_server_is_down() {
    let mut family = Family::start();
    family.play("server 3\ncreateUser CU carol crypto123").with_code(0);
    family.stop(3);

    let by_id = "No server that responded lists user 5 as a CU; server 3 could not be asked\n";
    let by_name = "No server that responded has this user, but server 3 could not be asked";
    for (arguments, expected) in [("5 0", by_id), ("5 1", by_id), ("carol 0", by_name)] {
        let lines = format!("{ALICE}\nshareKey 6 {arguments}\n");
        let mut command = console(&["--yes", "--allow-unreachable", "--on-refusal", "ignore"]);
        let hint = run(command.args(family.clusters.iter().map(Cluster::config)), &lines).stderr;

        assert!(hint.contains(expected) && !hint.contains("is not a CU"), "{hint}");
    }
}

/// Runs lines as alice on two new HSMs. Her key 6 is shared with bob, carol and erin, and needs two approvers.
fn with_quorum_key(lines: &str) -> Exited {
    let users = ["alice", "bob", "carol", "dave", "erin"];
    let mut script = users.map(|user| format!("#! setup createUser CU {user} crypto123\n")).concat();
    for user in users {
        script += &format!(
            "#! sign --officer {user} --public-key {user}.pub {user}.reg\n#! setup loginHSM CU {user} crypto123\n\
             #! setup registerQuorumPubKey CU {user} {user}.reg {user}.reg.sig {user}.pub\n"
        );
    }
    script += &format!(
        "#! setup {ALICE}\n#! setup genSymKey -t 31 -s 32 -l k -u 4,5,7 -m_value 2\n{ALICE}\n{lines}\n"
    );
    let directory = tempfile::tempdir().unwrap();
    run(console(&["--dev", "2", "--yes", "--on-refusal", "ignore"]).current_dir(directory.path()), &script)
}

/// Returns the lines by which some users approve one change of key 6. `name` is for their files.
fn approval(name: &str, approvers: &str) -> String {
    let sign = |user| format!("#! sign --officer {user} --type CU --approval {name}.txt {name}.token\n");
    let signatures: String = approvers.split(' ').map(sign).collect();
    format!("getToken 6 alice {name}.token 6\n{signatures}approveToken {name}.txt\n")
}

/// Returns the rows that `listKeys` has printed for key 6, with single blanks.
fn rows_of_key(output: &str) -> Vec<String> {
    let rows = output.lines().filter(|line| line.starts_with("6 "));
    rows.map(|row| Vec::from_iter(row.split_whitespace()).join(" ")).collect()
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
