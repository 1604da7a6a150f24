//! Two consoles at once: a copy or a login waits for the other console's change, instead of undoing or splitting it.
//!
//! A copy can still undo a change that begins between its last extraction and its insertion, as
//! docs/clients/guarantees.md says.

use std::path::Path;
use std::thread;

use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::commit_relay::CommitRelay;
use testutils::family::key_tool;
use testutils::process::{Exited, PROMPT, Process, console, hsmd, run, utf8, wait_until};

const ADMIN: &str = "CO admin officer123";
const ALICE: &str = "CU alice crypto123";
const RESERVED: &str = "Another client is changing this";

/// A change, and how to copy and to observe its item.
struct Change {
    login: &'static str,
    line: &'static str,
    /// Copies the item from server 0 to server 1.
    copy: &'static str,
    /// Makes the item differ on one server, so that a copy prompts.
    diverge: &'static str,
    /// A command, and a text that it prints once for each server that does not have the change.
    probe: (&'static str, &'static str),
}

const OF_USER: Change = Change {
    login: ADMIN,
    line: "deleteUser CU bob",
    copy: "syncUser bob 1",
    // The source gets the newer credentials, because `syncHSM` replaces no others.
    diverge: "changePswd CU bob diverged1\nserver 0\nchangePswd CU bob crypto123",
    probe: ("listUsers", "bob"),
};

const OF_KEY: Change = Change {
    login: ALICE,
    line: "setAttribute 6 3 renamed",
    copy: "syncKey 6 1",
    // The source withdraws the right, because `syncHSM` would not give it back.
    diverge: "server 0\nsetAttribute 6 260 0",
    probe: ("getAttribute 6 3", "original"),
};

const CHANGES: [Change; 5] = [
    OF_USER,
    Change {
        line: "changePswd CU bob rotated12",
        probe: ("loginHSM CU bob rotated12", "RET_USER_LOGIN_FAILURE"),
        ..OF_USER
    },
    OF_KEY,
    Change { line: "shareKey 6 guest 0", probe: ("getKeyInfo 6", " 1 user(s)"), ..OF_KEY },
    Change { line: "shareKey 6 bob 1", probe: ("getKeyInfo 6", " 1 user(s)"), ..OF_KEY },
];

#[test]
fn no_copy_undoes_a_change_whose_commit_is_under_way() {
    // `syncHSM` extracts nothing while only its source lacks a change.
    for change @ Change { copy, .. } in &CHANGES {
        let stage = Stage::new();
        let (relay, changing, copying) = stage.overlap(change, copy);
        relay.wait_for_extraction();
        // An HSM that did not hold back the extraction would respond to it before it has served a whole new session.
        stage.cluster.play("listUsers\n").with_code(0);
        relay.release();

        changing.end().with_code(0);
        copying.end().with_code(change.exit_code_of(copy));
        stage.assert_everywhere(change, copy);
    }
}

#[test]
fn no_copy_undoes_a_change_during_its_prompt() {
    for_each_pair(|change, copy| {
        let stage = Stage::new();
        let mut copying = stage.at_confirmation(change, copy);
        stage.play(change.login, change.line).with_code(0);
        copying.send("y\n");

        let output = copying.end().with_code(change.exit_code_of(copy)).stdout;
        assert!(output.matches("ExtractMaskedObject").count() <= 1, "{output}");
        stage.assert_everywhere(change, copy);
    });
}

#[test]
fn a_commit_fails_if_a_copy_has_outlasted_its_lease() {
    // `syncHSM` extracts nothing while only its source lacks a change.
    for change @ Change { copy, .. } in &CHANGES {
        let stage = Stage::new();
        let (relay, changing, copying) = stage.overlap(change, copy);
        copying.end().with_code(0);
        relay.release();

        let output = changing.end().with_code(4).stdout;
        assert!(output.contains(RESERVED) && output.contains("was NOT done on server 0"), "{output}");
        // The option still applies to a commit.
        assert!(output.contains("):I\n"), "{output}");
    }
}

#[test]
fn a_deleted_user_does_not_cancel_the_other_copies() {
    let stage = Stage::new();
    stage.play(ADMIN, "server 0\ncreateUser CU carol crypto123").with_code(0);
    let (relay, changing, copying) = stage.overlap(&OF_USER, "syncHSM all");
    relay.wait_for_extraction();
    relay.release();

    changing.end().with_code(0);
    copying.end().with_code(0);
    assert_eq!(stage.count(("listUsers", "carol")), 3);
}

#[test]
fn a_user_who_is_created_during_the_prompt_is_not_copied_in_place_of_the_deleted_one() {
    let stage = Stage::new();
    let mut copying = stage.at_confirmation(&OF_USER, "syncUser 5 1");
    stage.play(ADMIN, "server 0\ndeleteUser CU bob\ncreateUser CU carol crypto123").with_code(0);
    copying.send("y\n");

    copying.end().with_code(1);
    assert_eq!(stage.count(("listUsers", "carol")), 1);
}

#[test]
fn a_preco_who_becomes_a_co_during_the_prompt_is_not_copied() {
    for (meanwhile, code) in [("listUsers", 0), ("changePswd PRECO dana officer34", 1)] {
        let stage = Stage::new();
        stage.play(ADMIN, "server 0\ncreateUser PRECO dana officer12").with_code(0);
        let diverged = Change { diverge: "createUser PRECO dana officer23", ..OF_USER };
        let mut copying = stage.at_confirmation(&diverged, "syncUser dana 1");
        stage.play(ADMIN, &format!("server 0\n{meanwhile}")).with_code(0);
        copying.send("y\n");

        copying.end().with_code(code);
        assert_eq!(stage.count(("listUsers", "dana")), 2);
    }
}

#[test]
fn nothing_is_copied_if_the_source_is_lost_during_the_prompt() {
    for change in [OF_USER, Change { diverge: "setAttribute 6 260 0", ..OF_KEY }] {
        let stage = Stage::new();
        let mut copying = stage.at_confirmation(&change, change.copy);
        run(&mut hsmd(&["fault", "--dir", utf8(&stage.cluster.path("")), "server 0 restarts"]), "")
            .with_code(0);
        copying.send("y\n");

        assert_ne!(copying.end().code, Some(0));
        stage.play(ADMIN, "compareHSM").with_code(4);
    }
}

/// The faults are injected before the copies, and at their prompts.
#[test]
fn copies_that_release_1_7_recorded_with_faults_pass_until_a_source_is_lost_at_a_prompt() {
    let checked = run(&mut console(&["check", "tests/earlier/30ef4b70-copies.transcript"]), "").with_code(1);
    // The changelog names both differences.
    let changes = Vec::from_iter(checked.stdout.lines().skip(2).filter(|line| line.starts_with(['+', '-'])));
    assert_eq!(changes[..3], ["+The credentials on server 1 are newer than those on server 0"; 3]);
    assert_eq!(changes[3..5], ["-InsertMaskedObject: 0x0 !", "-syncUser success"]);
    assert!(changes[6].starts_with("+syncUser failed on server 0"), "{changes:?}");
}

#[test]
fn only_a_typed_answer_ignores_a_reserved_server() {
    for (option, answer, code, copies) in
        [("--on-refusal=ignore", "", 1, 0), ("--on-error=stop", "I\n", 4, 2)]
    {
        let stage = Stage::new();
        let relay = CommitRelay::start(&stage.cluster);
        let mut creating = logged_in(&stage.cluster.config(), ADMIN, &["--yes", "--timeout=2", option]);
        let _changing = stage.hold(&relay, &OF_USER);
        creating.send(&format!("createUser CU carol crypto123\n{answer}"));

        let output = creating.end().with_code(code).stdout;
        assert!(output.contains(RESERVED), "{output}");
        assert_eq!(stage.count(("listUsers", "carol")), copies);
    }
}

/// Runs a test for each change, with both commands that copy its item. The two mostly wait, so they run at once.
fn for_each_pair(test: fn(&Change, &str)) {
    for change in &CHANGES {
        thread::scope(|scope| {
            scope.spawn(|| test(change, change.copy));
            test(change, "syncHSM all");
        });
    }
}

impl Change {
    /// Returns the exit code of a copy that follows this change. Only that of a deleted user fails.
    fn exit_code_of(&self, copy: &str) -> i32 {
        i32::from(self.line == OF_USER.line && copy == OF_USER.copy)
    }
}

/// Three HSMs that do not replicate yet, with alice, guest, bob, and alice's key 6, which is shared with guest.
struct Stage {
    daemon: Process,
    cluster: Cluster,
}

impl Stage {
    fn new() -> Self {
        let cluster = Cluster::new(3);
        let stage = Self { daemon: cluster.run(), cluster };
        let users =
            ["alice", "guest", "bob"].map(|name| format!("createUser CU {name} crypto123\n")).concat();
        stage
            .play("PRECO admin password", &format!("changePswd PRECO admin {CO_PASSWORD}\n{users}"))
            .with_code(0);
        key_tool(&stage.cluster.config(), "alice", "genSymKey -t 31 -s 32 -l original -u 4").with_code(0);
        stage
    }

    /// Starts a change, and then a copy from server 0 while only that server lacks the commit.
    fn overlap(&self, change: &Change, copy: &str) -> (CommitRelay, Process, Process) {
        let relay = CommitRelay::start(&self.cluster);
        let mut copying = logged_in(&relay.config, ADMIN, &["--yes"]);
        let changing = self.hold(&relay, change);
        copying.send(&format!("server 0\n{copy}\n"));
        (relay, changing, copying)
    }

    fn hold(&self, relay: &CommitRelay, change: &Change) -> Process {
        assert_eq!(self.count(change.probe), 3, "{}", change.line);
        let mut changing = logged_in(&relay.config, change.login, &["--yes", "--on-refusal=ignore"]);
        changing.send(&format!("{}\n", change.line));

        relay.wait_for_commit();
        // Leave server 0 alone, where a login would wait for the change. A user who stays logged in is not replaced.
        let (line, text) = change.probe;
        let lines = [1, 2].map(|server| format!("server {server}\n{line}\nlogoutHSM\n")).concat();
        wait_until(|| self.count((&lines, text)) == 0);
        changing
    }

    /// Starts a copy from server 0, and waits for its prompt.
    fn at_confirmation(&self, change: &Change, copy: &str) -> Process {
        self.play(change.login, &format!("server 1\n{}", change.diverge)).with_code(0);
        let mut copying = self.cluster.logged_in();
        copying.send(&format!("server 0\n{copy}\n"));
        copying.wait_for("(y/n)?");
        copying
    }

    /// Asserts that every HSM has the change, and keeps it when they replicate.
    fn assert_everywhere(self, change: &Change, copy: &str) {
        assert_eq!(self.count(change.probe), 0, "{copy} has undone {}", change.line);

        let Self { daemon, cluster } = self;
        drop(daemon);
        cluster.set_replication_interval(Some(1));
        let stage = Self { daemon: cluster.run(), cluster };
        // A key from each HSM arrives on the others only by replication.
        for node in 0..3 {
            let config = stage.cluster.path("one.cfg");
            let servers = serde_json::json!({ "servers": [stage.cluster.servers()[node]] });
            std::fs::write(&config, servers.to_string()).unwrap();
            key_tool(&config, "alice", "genSymKey -t 31 -s 32 -l witness").with_code(0);
        }
        wait_until(|| stage.play(ADMIN, "compareHSM").code == Some(0));
        assert_eq!(stage.count(change.probe), 0, "after {copy}, replication has undone {}", change.line);
    }

    fn count(&self, (line, text): (&str, &str)) -> usize {
        self.play(ALICE, line).stdout.matches(text).count()
    }

    fn play(&self, login: &str, lines: &str) -> Exited {
        run(&mut console(&[utf8(&self.cluster.config()), "--yes"]), &format!("loginHSM {login}\n{lines}\n"))
    }
}

fn logged_in(config: &Path, login: &str, options: &[&str]) -> Process {
    let mut process = Process::start(console(options).arg(config));
    process.wait_for(PROMPT);
    process.command(&format!("loginHSM {login}"));
    process
}
