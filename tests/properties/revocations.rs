//! Which changes of a key count as revocations, and where replication can still undo one.

use hsm::Version;
use wire::frame::encode;

use crate::restrictions::HANDLE;
use crate::sequences::{Replay, last_outcome};
use crate::shared_key::Command::{Label, Trust};
use crate::shared_key::{ALL, SharedKey};

#[test]
fn a_change_is_recorded_as_a_revocation_only_if_it_ends_a_share_or_the_trust() {
    let has_tag_of_revocation =
        |entry: &&Version| encode(&entry.state).unwrap().starts_with(b"\xff\xff\xff\xff\xff\x03");
    let mut replay = Replay::new();
    replay.run("012 create");
    replay.run("1 unshare carol");
    let mut revocations = 0;

    for (step, is_revocation) in [
        ("0 label 1", false),
        ("0 encrypt 0", false),
        ("0 unshare bob", true),
        // The copy replaces carol's share by bob's.
        ("0 copy 1", true),
        ("0 share carol", false),
        ("0 trusted 1", false),
        ("0 label 2", false),
        ("0 unshare carol", true),
        ("0 trusted 0", true),
    ] {
        replay.run(step);
        revocations += usize::from(is_revocation);
        let past = replay.members[0].hsm().offer(&[HANDLE]).remove(0).past;
        assert_eq!(past.versions.iter().filter(has_tag_of_revocation).count(), revocations, "{step}");
    }
}

/// Members 1 and 2 reach the same version in different ways, and member 0 covers only the way of member 2.
#[test]
fn a_withdrawal_of_trust_is_not_hidden_by_an_equal_version_that_was_covered() {
    let mut key = SharedKey::new();
    // The first trust marks the key for good. Without that mark on all members, their versions could not be equal.
    key.run(ALL, Trust(1));
    key.run(ALL, Trust(0));
    key.run(&[0, 2], Label(1));
    key.run(&[0, 2], Label(2));
    key.run(&[0, 1], Trust(1));
    key.run(&[1], Trust(0));
    key.run(ALL, Label(3));
    assert_eq!(key.version(1), key.version(2));
    key.cluster.exchange(0, 2).unwrap();
    assert!(key.key(0).attributes.trusted);

    key.cluster.exchange(1, 0).unwrap();
    key.settle();

    assert!(!key.key(0).attributes.trusted);
}

/// A limit that docs/clients/guarantees.md states. After the unshare, member 0 has the state of member 1, with fewer
/// changes. It takes member 1's version for newer, and member 2's share succeeds that version.
#[test]
fn an_equal_key_with_more_changes_can_undo_a_revocation() {
    let changes = "012 create; 012 unshare bob; 012 label 1; \
        12 label 2; 12 label 3; 12 label 1; 02 share bob; 0 unshare bob";
    assert!(last_outcome(&format!("{changes}; 0 pull 2")).contains("[carol]"));
    assert!(last_outcome(&format!("{changes}; 0 pull 1; 0 pull 2")).contains("[bob,carol]"));
}
