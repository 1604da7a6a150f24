//! A cluster whose members differed at the upgrade to 2.0.0. `tests/earlier/make-replication` created the fixture.

use std::thread;
use std::time::Duration;

use testutils::process::{Process, hsmd, utf8, wait_until};

use crate::{Fixture, stop};

const AS_ALICE: &str = "loginHSM CU alice crypto123";
const AS_OFFICER: &str = "loginHSM CO admin officer123";

/// The keys after replication. Key 6 was behind on one member, 7 was deleted, 8 had diverged, and 9 was restored.
const KEYS: [&str; 4] = [
    "6 AES alice carol,dave - renamed",
    "8 AES alice carol - diverged",
    "9 AES alice bob,carol - restored",
    "10 AES alice - - new",
];

/// Unpacks the cluster, and moves it to addresses that no other test uses.
fn fixture() -> Fixture {
    let fixture = Fixture::of("4069609-replication");
    fixture.move_members(&["cloudhsm_mgmt_util.cfg", "hsm0/hsmd.json", "hsm1/hsmd.json", "hsm2/hsmd.json"]);
    fixture
}

fn start(fixture: &Fixture, node: usize) -> Process {
    Process::start(&mut hsmd(&["run", utf8(&fixture.path(&format!("cluster/hsm{node}")))]))
}

fn start_in_order(fixture: &Fixture, order: [usize; 3]) -> [Process; 3] {
    order.map(|node| {
        let daemon = start(fixture, node);
        daemon.wait_until_ready();
        daemon
    })
}

fn assert_converges(fixture: &Fixture) {
    wait_until(|| fixture.play("cluster", &format!("{AS_OFFICER}\ncompareHSM\n")).code == Some(0));
    let listed = fixture.play("cluster", &format!("{AS_ALICE}\nlistKeys\n")).with_code(0).stdout;
    let rows = listed.lines().filter(|row| row.starts_with(char::is_numeric) && row.contains("AES"));
    assert_eq!(Vec::from_iter(rows.map(|row| Vec::from_iter(row.split_whitespace()).join(" "))), KEYS);
}

#[test]
fn a_member_that_was_behind_catches_up_and_diverged_members_keep_the_shares_that_both_have() {
    for order in [[0, 1, 2], [2, 1, 0]] {
        let fixture = fixture();
        let _daemons = start_in_order(&fixture, order);
        assert_converges(&fixture);
    }
}

#[test]
fn a_kill_during_the_migration_loses_nothing() {
    let fixture = fixture();
    for millis in (0..150).step_by(5) {
        let daemon = start(&fixture, usize::try_from(millis % 3).unwrap());
        thread::sleep(Duration::from_millis(millis));
        daemon.kill();
    }
    start_in_order(&fixture, [0, 1, 2]).into_iter().for_each(stop);

    let _daemons = start_in_order(&fixture, [0, 1, 2]);
    assert_converges(&fixture);
}

#[test]
fn an_earlier_masked_object_gives_no_share_back_and_a_migrated_key_may_have_encrypted() {
    let fixture = fixture();
    let _daemons = start_in_order(&fixture, [0, 1, 2]);
    assert_converges(&fixture);

    fixture.keys("cluster", &[format!("insertMaskedObject -f {}", utf8(&fixture.path("data/masked")))]);

    let listed = fixture.play("cluster", &format!("{AS_ALICE}\nlistKeys\n")).with_code(0).stdout;
    let row = listed.lines().find(|row| row.ends_with("behind")).unwrap();
    assert!(row.contains("carol") && !row.contains("bob"), "{row}");
    let trust = format!("{AS_OFFICER}\nsetAttribute 10 134 1\ny\n");
    assert!(fixture.play("cluster", &trust).with_code(1).stdout.contains("This key may have encrypted data"));
}
