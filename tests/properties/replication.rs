//! Key replication between the HSMs of a cluster, under random histories, partitions and crashes.

use hsm::{Event, KeyState, Verdict};
use proptest::prelude::*;
use protocol::message::OperationId;
use protocol::user::UserType;
use protocol::{Refusal, Reply, Request};

use crate::key_users::OFFICER;
use crate::model::{self};

use crate::members::{Changes, Cluster, KeyChange, Member, step};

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
            prop_assert_eq!(states.collect::<std::collections::BTreeSet<_>>().len(), 1);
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
