//! Which changes of a key count as revocations, and where replication can still undo one.

use hsm::KeyState;
use wire::frame::encode;

use crate::sequences::last_outcome;
use crate::shared_key::Command::{Label, Share, Trust, Unshare};
use crate::shared_key::{ALL, SharedKey};

#[test]
fn a_change_is_recorded_as_a_revocation_only_if_it_ends_a_share_or_the_trust() {
    let has_tag_of_revocation =
        |state: KeyState| encode(&state).unwrap().starts_with(b"\xff\xff\xff\xff\xff\x03");
    let mut key = SharedKey::new();
    for (command, is_revocation) in [
        (Label(1), false),
        (Share("bob"), false),
        (Unshare("bob"), true),
        (Share("bob"), false),
        (Trust(1), false),
        (Label(2), false),
        (Share("carol"), false),
        (Unshare("carol"), true),
        (Trust(0), true),
    ] {
        key.run(ALL, command);
        let past = key.cluster.members[0].hsm().offer(&[key.handle]).remove(0).past;
        assert_eq!(has_tag_of_revocation(past.versions.last().unwrap().state), is_revocation, "{command:?}");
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
