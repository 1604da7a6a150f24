//! An HSM and its clone, which an earlier release has changed and copied between. `tests/earlier/make-clones` created
//! them, and says what has happened to each key and user.

use testutils::process::{Exited, Process, console, hsmd, run, utf8};

use crate::Fixture;

const RELEASES: [&str; 4] = ["4069609-clones", "cfe7037-clones", "bdae4d9-clones", "e0f40e4-clones"];

/// The archive of `tests/earlier/make-certificates`.
const CERTIFICATES: &str = "e0f40e4-certificates";

/// Server 0 is the cluster, and server 1 its clone. Each runs in a fixture of its own, which has its own address.
struct Pair {
    _daemons: [Process; 2],
    fixtures: [Fixture; 2],
}

impl Pair {
    fn of(release: &str) -> Self {
        let fixtures = [release; 2].map(Fixture::of);
        Self { _daemons: [fixtures[0].run("cluster"), fixtures[1].run("clone")], fixtures }
    }

    fn play(&self, lines: &str) -> Exited {
        let configs = [self.fixtures[0].configure("cluster"), self.fixtures[1].configure("clone")];
        run(console(&["--yes"]).args(configs), &format!("loginHSM CO admin officer123\n{lines}\n"))
    }

    /// Returns whether a server has these users, keys and shares with bob.
    fn has<const COUNT: usize>(&self, server: usize, items: [&str; COUNT]) -> [bool; COUNT] {
        let listed = self.play(&format!("server {server}\nlistUsers\nlistKeys")).with_code(0).stdout;
        items.map(|item| listed.lines().any(|row| item.split(' ').all(|word| row.contains(word))))
    }
}

#[test]
fn a_mirror_gives_back_nothing_that_an_earlier_release_has_ended_on_the_clone() {
    for release in RELEASES {
        let pair = Pair::of(release);
        for _ in 0..2 {
            let output = pair.play("server 0\nsyncHSM all -delete").with_code(4).stdout;
            assert_eq!(pair.has(1, ["drilled bob", "rescued", "deleted"]), [false; 3], "{release}: {output}");
            assert!(
                output.contains("7: the share of bob was") && output.contains("not copied: Key 9"),
                "{output}"
            );
        }
        pair.play("server 0\nsyncHSM all -restore").with_code(0);
        assert_eq!(pair.has(1, ["drilled bob", "rescued", "regranted bob", "dave"]), [true; 4], "{release}");
    }
}

#[test]
fn a_copy_from_the_clone_gives_back_no_key_that_an_earlier_release_has_deleted() {
    for release in RELEASES {
        let pair = Pair::of(release);
        let output = pair.play("server 1\nsyncHSM all").with_code(4).stdout;
        assert_eq!(pair.has(0, ["deleted", "rescued", "dave"]), [false, true, true], "{release}: {output}");
    }
}

#[test]
fn a_masked_object_is_not_shared_with_the_successor_of_a_deleted_user() {
    for release in RELEASES {
        let pair = Pair::of(release);
        let file = pair.fixtures[0].path("data/masked");
        pair.fixtures[0].keys("cluster", &[format!("insertMaskedObject -f {}", utf8(&file))]);
        assert_eq!(pair.has(0, ["filed bob", "filed erin"]), [true, false], "{release}");
    }
}

#[test]
fn a_copied_certificate_is_still_on_the_clone_and_a_removed_one_is_not() {
    let pair = Pair::of(CERTIFICATES);
    pair.play("compareHSM").with_code(0);
    let output = pair.play("server 1\nsyncHSM all -delete").with_code(0).stdout;
    assert!(!output.contains("certificate"), "{output}");

    testutils::needs!("pkcs11-tool");
    let clone = &pair.fixtures[1];
    assert_eq!(clone.certificate("clone", "copied"), std::fs::read(clone.path("data/copied")).ok());
    assert_eq!(clone.certificate("clone", "removed"), None);
}

#[test]
fn a_backup_with_copied_certificates_is_restored_but_none_that_a_rehearsal_has_made() {
    let fixture = Fixture::of(CERTIFICATES);
    let restore = |backup: &str| {
        let [new, backup] = ["new", backup].map(|name| fixture.path(name));
        run(&mut hsmd(&["cluster", "init", utf8(&new), "--from-backup", utf8(&backup)]), "")
    };

    let refusal = restore("data/rehearsed.backup").with_code(1).stderr;
    assert!(refusal.contains("made in a rehearsal"), "{refusal}");
    restore("data/clone.backup").with_code(0);
}
