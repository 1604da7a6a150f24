//! During an outage, `shareKey` by ID changes only the shares of the user who was meant.

use std::ops::Range;

use testutils::process::{Exited, Process, console, run, utf8};
use testutils::random::SeededRandom;

/// ID 4 is bob on both servers. ID 5 is dan on server 0, and eve on server 1, where dan has 6.
const DIVERGED: &str = "\
#! setup createUser CU alice crypto123
#! setup createUser CU bob crypto123
#! setup loginHSM CU alice crypto123
#! setup genSymKey -t 31 -s 32 -l key
#! clone 1
loginHSM CO admin password1
server 1
createUser CU eve crypto123
exit
createUser CU dan crypto123
loginHSM CU alice crypto123
";

const SHARE_WITH_ALL: &str = "shareKey 6 bob,dan 1\nserver 1\nshareKey 6 eve 1\nexit\n";

/// The lines above the command, its arguments, and each server's shares before it and after its repair.
const CASES: [(&str, &str, [&str; 2], [&str; 2]); 4] = [
    ("", "5 1", ["-", "-"], ["dan", "dan"]),
    ("", "5,bob 1", ["-", "-"], ["bob,dan", "bob,dan"]),
    (SHARE_WITH_ALL, "4,5 0", ["bob,dan", "bob,dan,eve"], ["-", "eve"]),
    (SHARE_WITH_ALL, "bob,5 0", ["bob,dan", "bob,dan,eve"], ["-", "eve"]),
];

/// Returns the run, and the users with whom each server shares the key afterwards.
fn play(options: &[&str], script: &str) -> (Exited, Vec<String>) {
    let inspection =
        "#! server all is back\nloginHSM CU alice crypto123\nserver 0\nlistKeys\nserver 1\nlistKeys\n";
    let ended =
        run(console(&["--dev", "1", "--yes"]).args(options), &format!("{DIVERGED}{script}{inspection}"));
    let rows = ended.stdout.lines().filter(|line| line.starts_with("6 "));
    let shares = rows.map(|row| row.split_whitespace().nth(3).unwrap().to_owned()).collect();
    (ended, shares)
}

#[test]
fn a_retry_changes_nothing_if_the_id_is_another_users() {
    for (above, arguments, before, _) in CASES {
        for down in ["0", "1", "all"] {
            let script = format!(
                "{above}#! server {down} is down\nshareKey 6 {arguments}\n#! server all is back\nR\nR\n"
            );
            let (ended, shares) = play(&[], &script);
            assert_eq!(shares, before, "{script}");
            assert!(ended.with_code(1).stdout.contains("shareKey failed: user 5 is "), "{script}");
        }
    }
}

#[test]
fn the_repair_lines_reach_the_user_who_was_meant() {
    for (above, arguments, _, repaired) in CASES {
        for options in [&[][..], &["--allow-unreachable"]] {
            let script = format!("{above}#! server 1 is down\nshareKey 6 {arguments}\nI\n");
            let output = play(options, &script).0.stdout;
            let repair =
                output.split_once("one at a time:\n").unwrap().1.split_once("If approvals").unwrap().0;
            let script = format!("{script}#! server 1 is back\n{}", repair.replace("-hpswd", "crypto123"));
            assert_eq!(play(options, &script).1, repaired, "{script}");
        }
    }
}

/// The recording has a fault at each request after a retry. Its repair lines have IDs, where today's have names.
#[test]
fn outages_that_release_1_4_recorded_differ_only_in_their_repair_lines() {
    let directory = tempfile::tempdir().unwrap();
    let copy = directory.path().join("outages.transcript");
    let recorded = std::fs::read_to_string("tests/earlier/5da890ca-outages.transcript").unwrap();
    std::fs::write(&copy, &recorded).unwrap();

    run(&mut console(&["check", "--strict", "--update", copy.to_str().unwrap()]), "").with_code(0);

    let updated = std::fs::read_to_string(&copy).unwrap();
    assert_eq!(updated.lines().count(), recorded.lines().count());
    for (before, after) in recorded.lines().zip(updated.lines()).filter(|(before, after)| before != after) {
        assert_eq!(after, before.replace("shareKey 6 4", "shareKey 6 bob"));
    }
}

#[test]
fn after_retry_only_the_user_who_had_the_id_gains_or_loses_the_key() {
    assert_only_the_meant_user_is_affected("R", 0..8);
}

#[test]
fn after_ignore_only_the_user_who_had_the_id_gains_or_loses_the_key() {
    assert_only_the_meant_user_is_affected("I", 8..16);
}

#[test]
fn after_abort_nobody_gains_or_loses_the_key() {
    assert_only_the_meant_user_is_affected("A", 16..24);
}

fn assert_only_the_meant_user_is_affected(answer: &str, seeds: Range<u64>) {
    for seed in seeds {
        let mut random = SeededRandom::new(seed, "users");
        let mut names = || {
            let mut left = vec!["ann", "bob", "cat"];
            [3, 2, 1].map(|count| left.remove(random.below(count)))
        };
        let first = names();
        let second = names();
        let meant = random.below(3);
        let is_down = seed % 2 == 0;
        let sharing = seed / 2 % 2;

        // Server 1 is down, or lacks the ID. During the prompt, it comes back and gets its remaining users.
        let known = if is_down { 3 } else { random.below(meant + 1) };
        let cluster = Drifted::new(sharing == 0);
        cluster.add_users(0, &first);
        cluster.add_users(1, &second[..known]);
        let mut operator = cluster.operator();
        if is_down {
            operator.send("#! server 1 is down\n");
        }
        operator.send(&format!("shareKey 6 {} {sharing}\n", 4 + meant));
        operator.wait_for("(R/I/A):");
        cluster.add_users(1, &second[known..]);
        let output = operator.command(&format!("#! server 1 is back\n{answer}"));

        if let Some((_, advice)) = output.split_once("one at a time:\n") {
            operator.send(&advice.split_once("If approvals").unwrap().0.replace("-hpswd", "crypto123"));
        }
        operator.send("loginHSM CU alice crypto123\nserver 0\nlistKeys\nserver 1\nlistKeys\n");
        let output = operator.end().stdout;

        let is_done = answer == "I" || (answer == "R" && first[meant] == second[meant]);
        let rows: Vec<_> = output.lines().filter(|line| line.starts_with("6 ")).collect();
        for name in first {
            let has_key = (sharing == 1) == (is_done && name == first[meant]);
            assert_eq!(
                [rows[0].contains(name), rows[1].contains(name)],
                [has_key; 2],
                "seed {seed}, {name}: {output}"
            );
        }
    }
}

/// Two HSMs with alice's key, whose further users are created on each separately.
struct Drifted {
    home: tempfile::TempDir,
    /// Whether each new user gets the key.
    shares: bool,
}

impl Drifted {
    fn new(shares: bool) -> Self {
        let cluster = Self { home: tempfile::tempdir().unwrap(), shares };
        let setup = "#! setup createUser CU alice crypto123\n#! setup loginHSM CU alice crypto123\n#! setup genSymKey -t 31 -s 32 -l key\n";
        run(&mut cluster.console(), setup).with_code(0);
        cluster
    }

    fn console(&self) -> std::process::Command {
        console(&["--dev", "2", "--yes", "--dev-dir", utf8(&self.home.path().join("cluster"))])
    }

    fn add_users(&self, server: usize, names: &[&str]) {
        if names.is_empty() {
            return;
        }
        let mut script = format!("server {server}\nloginHSM CO admin password1\n");
        script.extend(names.iter().map(|name| format!("createUser CU {name} crypto123\n")));
        if self.shares {
            script += &format!("loginHSM CU alice crypto123\nshareKey 6 {} 1\n", names.join(","));
        }
        run(&mut self.console(), &script).with_code(0);
    }

    fn operator(&self) -> Process {
        let mut operator = Process::start(&mut self.console());
        operator.send("loginHSM CU alice crypto123\n");
        operator
    }
}
