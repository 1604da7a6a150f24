//! Key replication between the HSMs of a cluster, under random histories, partitions and crashes.

use std::collections::BTreeSet;

use data_encoding::HEXLOWER;
use hsm::{Event, KeyState, Verdict, VersionOrder};
use proptest::prelude::*;
use protocol::message::OperationId;
use protocol::user::UserType;
use protocol::{Refusal, Reply, Request};
use wire::frame::encode;

use crate::key_users::OFFICER;
use crate::model::{self};

use crate::members::{Changes, Cluster, KeyChange, Member, step};
use crate::shared_key::Command::{DeleteUser, Label, Share, Trust, Unshare};
use crate::shared_key::{ALL, SharedKey};

proptest! {
    #![proptest_config(ProptestConfig { cases: 256, ..ProptestConfig::default() })]

    /// No two changes are made on different sides of a partition, so the last one must win everywhere.
    #[test]
    fn the_newest_version_wins_and_no_deleted_key_comes_back(steps in prop::collection::vec(step(), 1..60)) {
        let mut cluster = Cluster::new();
        for step in &steps {
            cluster.run_step(step, Changes::NewestCopies)?;
        }
        cluster.exchange_all()?;
        for (handle, newest) in cluster.keys.iter().zip(&cluster.newest) {
            for version in cluster.versions(*handle) {
                // The deletion's version may have been dropped by now.
                let is_gone = newest.state == KeyState::DELETED && version.is_none();
                prop_assert!(is_gone || version == Some(*newest), "{version:?}, not {newest:?}");
            }
        }
    }

    #[test]
    fn all_members_converge_even_after_changes_on_both_sides_of_a_partition(steps in prop::collection::vec(step(), 1..60)) {
        let mut cluster = Cluster::new();
        for step in &steps {
            cluster.run_step(step, Changes::AnyCopy)?;
        }
        for _ in 0..4 {
            cluster.exchange_all()?;
        }
        for handle in cluster.keys.clone() {
            let states = cluster.versions(handle).into_iter().map(|version| version.map_or(KeyState::DELETED, |of| of.state));
            prop_assert_eq!(states.collect::<BTreeSet<_>>().len(), 1);
        }
    }

    #[test]
    fn every_deletion_is_forgotten_once_all_have_seen_it(steps in prop::collection::vec(step(), 1..40)) {
        let mut cluster = Cluster::new();
        for step in &steps {
            cluster.run_step(step, Changes::NewestCopies)?;
        }
        for _ in 0..4 {
            cluster.exchange_all()?;
        }
        for handle in &cluster.keys {
            for version in cluster.versions(*handle) {
                prop_assert!(version.is_none_or(|version| version.state != KeyState::DELETED));
            }
        }
    }
}

/// Members of different releases pass these bytes on, and compare the hashes in them. After its change count, a record
/// has a tag, a hash of the step or the state, and a hash of the operation.
#[test]
fn the_records_of_operations_keep_their_encoding() {
    let mut key = SharedKey::new();
    let first = "002ee86eb672d4795cc6bc82417de283f0";
    let shared = "0133afcc006927bb8ec005459b3246bc8d";
    let made = "01ffffffffff019265f16582680506e04c";
    let unchanged = "01ffffffffff0233afcc0091e14cc7a02d";
    // After the unshare, the key has its first state again, and so has the record of the repeated share.
    let carried_over = "01ffffffffff022ee86eb691e14cc7a02d";
    let revoked = "02ffffffffff037529e20b91946d587681";

    for (command, expected) in [
        (Share("bob"), &[first, made][..]),
        (Share("bob"), &[first, made, unchanged]),
        (Unshare("bob"), &[first, made, carried_over, shared, revoked]),
    ] {
        key.run(ALL, command);
        let past = key.cluster.members[0].hsm().offer(&[key.handle]).remove(0).past;
        let entries = past.versions.iter().map(|entry| HEXLOWER.encode(&encode(entry).unwrap()));
        assert_eq!(Vec::from_iter(entries), expected);
    }
}

#[test]
fn a_share_and_trust_on_one_member_outlast_any_command_on_all_and_a_restart() {
    for command in [Share("dave"), Share("bob"), Unshare("carol"), Label(1), DeleteUser("carol")] {
        let mut key = SharedKey::new();
        key.run(ALL, Share("carol"));
        key.run(&[1], Share("bob"));
        key.run(&[1], Trust(1));
        key.run(ALL, command);
        let expected = key.shares(1);
        key.cluster.members.iter_mut().for_each(|member| member.kill().unwrap());

        assert_eq!(key.settle(), expected, "{command:?}");
        assert!(expected.contains(&"bob".to_owned()) && key.key(0).attributes.trusted, "{command:?}");
    }
}

#[test]
fn both_members_merge_to_the_same_version_which_succeeds_both() {
    let mut key = SharedKey::new();
    key.run(&[1], Share("bob"));
    key.run(ALL, Label(1));
    let before = [0, 1].map(|member| key.version(member));
    let offers = [1, 0].map(|member| key.cluster.members[member].hsm().offer(&[key.handle]));

    for (member, offer) in key.cluster.members.iter_mut().zip(offers) {
        member.world.apply(member.hsm().replicate_keys(offer, 0).events);
    }

    assert_eq!(key.version(0), key.version(1));
    for version in before {
        assert!(version.changes < key.version(0).changes);
        assert_eq!(key.cluster.members[0].hsm().order(key.handle, version, None), VersionOrder::Known);
    }
}

#[test]
fn a_second_share_outlasts_the_merge_of_the_first() {
    let mut key = SharedKey::new();
    key.run(&[1], Share("bob"));
    key.run(ALL, Label(1));
    key.cluster.exchange(0, 1).unwrap();
    key.run(&[1], Share("carol"));
    assert_eq!(key.settle(), ["bob", "carol"]);
}

#[test]
fn the_deletion_of_a_user_counts_as_applied_where_the_share_was_revoked_already() {
    let mut key = SharedKey::new();
    key.run(ALL, Share("carol"));
    key.run(&[1], Share("bob"));
    key.run(&[1], Unshare("carol"));
    key.run(ALL, DeleteUser("carol"));
    assert_eq!(key.settle(), ["bob"]);
}

#[test]
fn the_deletion_of_a_user_counts_as_applied_where_a_merge_has_ended_the_share() {
    let mut key = SharedKey::new();
    key.run(&[0], Share("carol"));
    // The merge ends carol's share on member 1. With two changes, that member's label wins, so the members' versions
    // still differ after the deletion, and must be merged again.
    key.run(&[1], Label(1));
    key.run(&[1], Label(2));
    key.cluster.exchange(1, 0).unwrap();
    key.run(&[1], Share("bob"));
    key.run(ALL, DeleteUser("carol"));
    assert_eq!(key.settle(), ["bob"]);
}

#[test]
fn the_deletion_of_a_user_counts_as_applied_where_the_user_never_had_the_share() {
    let mut key = SharedKey::new();
    key.run(&[2], Share("carol"));
    key.run(&[1], Label(1));
    key.run(&[1], Label(2));
    // On member 2, the deletion is a revocation. Member 1 must not seem to have missed it.
    key.run(ALL, DeleteUser("carol"));
    key.run(ALL, Label(3));
    key.run(&[1], Share("bob"));
    assert_eq!(key.settle(), ["bob"]);
}

#[test]
fn a_revocation_back_to_the_first_state_is_a_change() {
    let mut key = SharedKey::new();
    key.run(ALL, Share("bob"));
    key.run(&[0], Unshare("bob"));
    key.run(ALL, Label(1));
    key.run(&[1], Label(2));
    assert!(key.settle().is_empty());
}

#[test]
fn a_change_of_an_earlier_release_is_concurrent_even_after_a_repeated_command() {
    let mut key = SharedKey::new();
    key.run(ALL, Share("bob"));
    key.run(ALL, Share("bob"));
    key.earlier_members.insert(0);
    key.run(&[0], Unshare("bob"));
    key.earlier_members.clear();
    key.run(ALL, Label(1));
    key.run(ALL, Label(1));
    key.run(&[1], Share("carol"));
    assert!(key.settle().is_empty());
}

/// Members 1 and 2 reach the same version in different ways, and member 0 covers only the way of member 2.
#[test]
fn a_revocation_is_not_hidden_by_an_equal_version_that_was_covered() {
    for later_commands in 0..2 {
        let mut key = SharedKey::new();
        key.run(&[0, 2], Label(1));
        key.run(&[0, 2], Label(2));
        key.run(&[0, 1], Share("bob"));
        key.run(&[1], Unshare("bob"));
        key.run(ALL, Label(3));
        assert_eq!(key.version(1), key.version(2));
        key.cluster.exchange(0, 2).unwrap();
        (0..later_commands).for_each(|_| key.run(ALL, Label(4)));

        key.cluster.exchange(1, 0).unwrap();

        assert!(key.settle().is_empty(), "{later_commands}");
    }
}

#[test]
fn an_overwritten_label_on_one_member_withdraws_no_later_share() {
    let mut key = SharedKey::new();
    key.run(&[0], Label(1));
    key.run(&[1, 2], Label(2));
    key.run(ALL, Label(3));
    key.run(&[1], Share("carol"));
    key.run(ALL, Label(4));
    key.cluster.exchange(2, 1).unwrap();
    key.cluster.exchange(1, 2).unwrap();
    key.run(&[1, 2], Share("bob"));
    assert_eq!(key.settle(), ["bob", "carol"]);
}

#[test]
fn commands_without_effect_do_not_push_out_the_records_of_changes() {
    let mut key = SharedKey::new();
    key.run(&[1], Share("bob"));
    (0..70).for_each(|_| key.run(ALL, Label(1)));
    assert_eq!(key.settle(), ["bob"]);
}

/// Member 0 is not trusted yet when it is told to withdraw the trust, and then replicates the trust from member 1.
#[test]
fn a_command_without_effect_does_not_count_for_a_key_that_replication_has_replaced() {
    let mut key = SharedKey::new();
    key.run(ALL, Label(1));
    key.run(&[1, 2], Trust(1));
    key.run(&[0, 2], Trust(0));
    key.run(&[1], Label(2));
    key.cluster.exchange(0, 1).unwrap();
    assert!(key.key(0).attributes.trusted);

    key.cluster.exchange(2, 0).unwrap();

    assert!(!key.key(2).attributes.trusted);
}

#[test]
fn a_share_outlasts_64_commands_however_long_the_history() {
    for (earlier, later, expected) in [(300, 64, &["bob"][..]), (0, 65, &[])] {
        let mut key = SharedKey::new();
        (0..earlier).for_each(|label| key.run(ALL, Label(label)));
        key.run(&[1], Share("bob"));
        (0..later).for_each(|label| key.run(ALL, Label(label)));
        assert_eq!(key.settle(), expected, "{later}");
    }
}

#[test]
fn the_records_of_operations_leave_the_history_its_256_changes() {
    let mut key = SharedKey::new();
    key.run(ALL, Label(0));
    (1..=255).for_each(|label| key.run(&[0], Label(label)));
    assert_eq!(key.cluster.members[0].hsm().order(key.handle, key.version(1), None), VersionOrder::Known);
}

#[test]
fn a_covering_version_waits_for_its_users() {
    let mut key = SharedKey::new();
    key.run(&[0], DeleteUser("bob"));
    key.run(&[1], Share("bob"));
    key.run(ALL, Label(1));

    let outcome =
        key.cluster.members[0].hsm().replicate_keys(key.cluster.members[1].hsm().offer(&[key.handle]), 0);

    assert_eq!(outcome.waiting, [(key.handle, Refusal::MaskedOwnerMissing)]);
    assert!(outcome.unordered.is_empty());
}

/// A client retries after losing its connection, and the HSM has meanwhile replicated the change.
#[test]
fn a_retry_after_replication_is_recognized_as_done() {
    let mut cluster = Cluster::new();
    cluster.generate_and_copy_everywhere();
    let handle = cluster.keys[0];
    cluster.members[0].change(7, handle, KeyChange::Share).unwrap();
    cluster.members[0].change(8, handle, KeyChange::Unshare).unwrap();
    cluster.exchange(1, 0).unwrap();
    assert_eq!(
        cluster.members[1].change(9, handle, KeyChange::Unshare),
        Err(Refusal::InvalidInput),
        "another one"
    );
    cluster.members[0].change(10, handle, KeyChange::Delete).unwrap();
    cluster.exchange(1, 0).unwrap();
    assert_eq!(
        cluster.members[1].change(11, handle, KeyChange::Delete),
        Err(Refusal::InvalidHandle),
        "another one"
    );
    assert_eq!(cluster.members[1].change(10, handle, KeyChange::Delete), Ok(()));
    assert_eq!(cluster.members[2].change(10, handle, KeyChange::Delete), Ok(()), "it deletes");
    assert_eq!(cluster.exchange(2, 0).unwrap(), 1, "the longer past");
    let versions = cluster.versions(handle);
    assert!(versions.iter().all(|version| *version == versions[0]));
}

#[test]
fn diverged_versions_merge_to_what_both_allow_with_the_label_of_the_longer_history() {
    let mut cluster = Cluster::new();
    cluster.generate_and_copy_everywhere();
    let handle = cluster.keys[0];
    for (id, what) in (1..).zip([KeyChange::Label(1), KeyChange::Share, KeyChange::Trust(1)]) {
        cluster.members[0].change(id, handle, what).unwrap();
    }
    cluster.members[1].change(4, handle, KeyChange::Label(2)).unwrap();
    cluster.exchange_all().unwrap();
    for member in &cluster.members {
        let key = member.hsm().offer(&[handle]).remove(0).key.unwrap();
        assert_eq!(
            (key.attributes.label.as_str(), key.attributes.trusted, key.shared_with.len()),
            ("1", false, 0)
        );
    }
}

#[test]
fn a_key_waits_for_its_owner_and_for_those_who_share_it() {
    let mut cluster = Cluster::new();
    cluster.generate_on_first_only();
    let handle = cluster.keys[0];
    cluster.members[0].change(1, handle, KeyChange::Share).unwrap();
    for gone in ["alice", "bob"] {
        let mut other = Member::new(1);
        let gone_id = other.user(gone);
        other.world.apply(vec![Event::UserDeleted(gone_id)]);
        let offered = || cluster.members[0].hsm().offer(&[handle]);
        let followed = other.hsm().replicate_keys(offered(), 0);
        assert_eq!(followed.waiting, [(handle, Refusal::MaskedOwnerMissing)], "{gone}");
        assert!(followed.events.is_empty());
        other.world.apply(vec![model::user(9, UserType::Cu, gone)]);
        let followed = other.hsm().replicate_keys(offered(), 0);
        assert_eq!(followed.taken, [handle]);
        other.world.apply(followed.events);
        assert_eq!(other.hsm().version(handle), cluster.versions(handle)[0]);
    }
}

/// Deleting a user on one HSM must not delete the user on another.
#[test]
fn an_ended_share_replicates_but_a_users_deletion_does_not() {
    let mut cluster = Cluster::new();
    cluster.generate_and_copy_everywhere();
    let handle = cluster.keys[0];
    for member in &mut cluster.members {
        member.change(1, handle, KeyChange::Share).unwrap();
    }
    let delete = || {
        Request::DeleteUser(protocol::user::DeleteUser { user_type: UserType::Cu, name: "bob".to_owned() })
    };
    let send = |member: &mut Member| member.world.execute_with_id(&delete(), OFFICER, OperationId(2)).verdict;
    assert!(matches!(send(&mut cluster.members[0]), Verdict::Reply(Reply::DeleteUser(()))));
    assert_eq!(cluster.exchange(1, 0).unwrap(), 1);
    assert!(cluster.members[1].world.has_user((UserType::Cu, "bob")));
    assert!(matches!(send(&mut cluster.members[1]), Verdict::Reply(Reply::DeleteUser(()))));
    assert!(!cluster.members[1].world.has_user((UserType::Cu, "bob")));
    assert_eq!(cluster.versions(handle)[0], cluster.versions(handle)[1]);
}

#[test]
fn replication_is_audited_as_the_au() {
    let mut cluster = Cluster::new();
    cluster.generate_on_first_only();
    cluster.exchange(1, 0).unwrap();
    let events = cluster.members[1].world.history.iter().flatten();
    let records: Vec<_> = events.filter_map(Event::record).collect();
    assert_eq!(hsm::audit::verify(&records), Ok(()));
    let [login, insert, logout] = &records[records.len() - 3..] else { panic!("{records:?}") };
    assert_eq!(login.user, Some((UserType::Au, "app_user".to_owned())));
    let names = [login, insert, logout].map(|record| record.opcode.name());
    assert_eq!(names, ["CN_LOGIN", "CN_INSERT_MASKED_OBJECT_USER", "CN_LOGOUT"]);
    assert_eq!(insert.key, Some(cluster.keys[0]));
}
