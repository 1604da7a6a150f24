//! Deletions, restorations, and the insertion of a masked object that has lain in a file.

use hsm::{CopiedKey, SessionId};
use protocol::Refusal;
use protocol::attribute::Attribute;
use protocol::creation::{CreateKeys, KeySource};
use protocol::fence::FenceKey;
use protocol::key::{DeleteKey, DescribeKey, GenerateByTemplate, ShareKey, Sharing};
use protocol::masked::{ExtractKey, HandleChoice, InsertKey, ListLeftOut, OnConflict};
use protocol::right::Right;
use protocol::user::UserType;

use crate::key_users::{AES, ALICE};
use crate::keys::key_template;
use crate::model;
use crate::restrictions::{insertion, plain_key, restricted};
use crate::sequences::{Replay, play};

#[test]
fn whether_the_key_exists_after_replication() {
    for (sequence, exists) in [
        ("0 delete; 1 share dave; 2 label x", false),
        // A restoration beats a deletion that has not heard of it, whatever the clocks say. The deletion can be
        // repeated.
        ("1 clock 100000; 012 delete; 0 restore", true),
        ("1 restore; 0 delete", true),
        ("1 restore; 0 delete; settle; 0 delete", false),
        ("0 clock 100000; 012 delete; 0 restore; settle; 1 delete", false),
        // An old directory brings nothing back, although the tombstone has been settled.
        ("2 save; 012 delete; settle; 012 restart; 2 revert", false),
        ("2 restore; 2 save; 2 delete; 01 delete; 2 revert", false),
        ("012 delete; settle; 2 replace 0; 01 replace 2; 1 restore", true),
        ("1 lose key", true),
    ] {
        assert_eq!(play(sequence).settled_shares() != "deleted", exists, "{sequence}");
    }
}

#[test]
fn a_restoration_outlasts_any_number_of_changes() {
    let mut replay = play("012 delete; 0 restore");
    for label in 0..300 {
        replay.play(&format!("0 label {label}"));
    }
    assert_eq!(replay.settled_shares(), "bob,carol");
}

#[test]
fn a_restoration_has_the_rights_of_its_copy() {
    assert_eq!(
        play("012 unshare bob; 012 share dave; 012 delete; settle; 0 restore").settled_shares(),
        "bob,carol"
    );
}

#[test]
fn a_deletion_fails_on_a_member_that_gets_a_copy_between_the_phases() {
    assert_eq!(play("0 late 1 delete; 1 restore").run("retry"), Err(Refusal::Reserved));
}

#[test]
fn members_no_longer_compare_a_settled_tombstone() {
    let mut replay = play("012 delete");
    assert_eq!(replay.members[0].hashes().len(), 1);
    assert!(replay.play("settle").members[0].hashes().is_empty());
    assert_eq!(replay.run("0 create"), Err(Refusal::KeySuperseded));
}

#[test]
fn a_copy_with_another_owner_replaces_the_key_on_all_members() {
    let mut replay = play("settle");
    let of_dave = CopiedKey { owner: (UserType::Cu, "dave".to_owned()), ..plain_key() };
    replay.members[0].send(crate::key_users::OFFICER, 1, insertion(of_dave, OnConflict::Replace)).unwrap();
    assert_eq!(replay.play("settle").key(2).unwrap().owner.1, "dave");
}

#[test]
fn a_fence_stops_the_creation_of_a_key_but_not_its_replication() {
    const OTHER: SessionId = SessionId(9);
    let mut replay = Replay::new();
    let source = KeySource::Generate(GenerateByTemplate { spec: AES, templates: vec![key_template("", "")] });
    let [maker, holder, lacking] = &mut replay.members;
    let key = maker.send(ALICE, 1, CreateKeys { source, properties: Vec::new() }).unwrap()[0];
    let object = maker.send(ALICE, 2, ExtractKey { handle: key.handle }).unwrap();
    let commit = InsertKey { object, place: HandleChoice::SameHandle, existing: OnConflict::Commit };
    maker.world.execute(&model::login(UserType::Cu, "alice", true), OTHER);
    assert_eq!(maker.send(OTHER, 3, DescribeKey { handle: key.handle }), Err(Refusal::InvalidHandle));

    holder.send(ALICE, 4, commit.clone()).unwrap();
    assert!(holder.send(ALICE, 5, FenceKey { key }).unwrap().has_key);
    for member in [maker, lacking] {
        assert!(!member.send(ALICE, 5, FenceKey { key }).unwrap().has_key);
        assert_eq!(member.send(ALICE, 4, commit.clone()), Err(Refusal::KeySuperseded));
        assert_eq!(member.send(ALICE, 6, DescribeKey { handle: key.handle }), Err(Refusal::InvalidHandle));
    }

    replay.settle();
    assert!(replay.members.iter().all(|member| member.hsm().key_ref(key.handle) == Ok(key)));
}

#[test]
fn a_creation_has_the_same_record_on_every_member() {
    let replay = play("0 restart");
    assert!(replay.members.iter().all(|member| member.hashes() == replay.members[0].hashes()));
}

/// Inserts `object` under a new handle on member 0, and returns what was left out, and the result.
fn insert_anew(replay: &mut Replay, object: CopiedKey) -> (Vec<Right>, Result<CopiedKey, Refusal>) {
    let member = &mut replay.members[0];
    let insert =
        InsertKey { place: HandleChoice::NewHandle(Vec::new()), ..insertion(object, OnConflict::Compare) };
    let id = 10 * member.world.history.len() as u128;
    let left_out = member.send(ALICE, id, ListLeftOut { object: insert.object.clone() }).unwrap();
    (
        [left_out.withdrawn, left_out.missing].concat(),
        member.send(ALICE, id + 1, insert).map(|outcome| member.key(*outcome.id()).unwrap()),
    )
}

#[test]
fn an_old_masked_object_gives_back_nothing_that_was_withdrawn() {
    let bob = || Right::Share("bob".to_owned());
    for (sequence, expected) in [
        ("settle", vec![]),
        ("012 unshare bob", vec![bob()]),
        ("012 unshare bob; 012 share bob", vec![]),
        ("012 unshare bob; 012 delete; settle", vec![bob()]),
        ("012 deleteUser bob", vec![bob()]),
        ("012 deleteUser bob; 012 createUser bob", vec![bob()]),
        ("012 deleteUser bob; 012 createUser bob; 0 lose key", vec![bob()]),
        ("0 lose bob", vec![bob()]),
        ("012 decrypt 0", vec![Right::Permission(Attribute::Decrypt)]),
        ("012 unextractable; 012 delete", vec![Right::Permission(Attribute::Extractable)]),
        ("012 wrap_with_trusted 1; 012 delete", vec![Right::Unguarded]),
    ] {
        let rights = |key: &CopiedKey| {
            let shares = key.shared_with.iter().map(|(_, name)| Right::Share(name.clone()));
            Vec::from_iter(key.attributes.rights().chain(shares))
        };

        let (left_out, inserted) = insert_anew(&mut play(sequence), plain_key());

        assert_eq!(left_out, expected, "{sequence}");
        let kept: Vec<_> =
            rights(&plain_key()).into_iter().filter(|right| !expected.contains(right)).collect();
        assert_eq!(rights(&inserted.unwrap()), kept, "{sequence}");
    }
}

#[test]
fn an_old_masked_object_gives_back_nothing_that_was_withdrawn_from_an_earlier_insertion() {
    let bob = [Right::Share("bob".to_owned())];
    let mut replay = play("012 delete");
    let mut id = 1000;
    let mut share = |replay: &mut Replay, handle, sharing| {
        id += 1;
        let request = ShareKey::new(handle, vec![replay.members[0].user("bob")], sharing);
        replay.members[0].send(ALICE, id, request).unwrap();
    };
    let (left_out, first) = insert_anew(&mut replay, plain_key());
    let first = first.unwrap().handle;
    assert_eq!(left_out, []);

    share(&mut replay, first, Sharing::Unshare);
    assert_eq!(insert_anew(&mut replay, plain_key()).0, bob);
    replay.members[0].send(ALICE, 1, DeleteKey { handle: first }).unwrap();
    let (left_out, third) = insert_anew(&mut replay, plain_key());
    assert_eq!(left_out, bob);

    // A later grant counts, also in a file whose key is gone by now.
    let third = third.unwrap().handle;
    share(&mut replay, third, Sharing::Share);
    let file = replay.members[0].key(third).unwrap();
    replay.members[0].send(ALICE, 2, DeleteKey { handle: third }).unwrap();
    assert_eq!(insert_anew(&mut replay, file).0, []);
}

#[test]
fn a_masked_object_keeps_the_share_of_a_user_whose_namesake_was_deleted() {
    let mut replay = play("012 deleteUser bob; 012 createUser bob; 1 share bob; 0 lose key");
    let file = replay.key(1).unwrap();
    assert_eq!(insert_anew(&mut replay, file).0, []);
}

#[test]
fn an_old_masked_object_of_a_quorum_key_is_refused_if_too_few_users_remain() {
    let object = || restricted(plain_key(), &["quorum-3"]);
    let (left_out, inserted) = insert_anew(&mut play("012 deleteUser bob"), object());
    assert_eq!((left_out.len(), inserted.err()), (1, Some(Refusal::KeyQuorumNeedsUser)));

    let (_, inserted) = insert_anew(&mut play("0 restore quorum-3 approved-1"), object());
    assert_eq!(inserted.err(), Some(Refusal::CopyIsOlder));
}
