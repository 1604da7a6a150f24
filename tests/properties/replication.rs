//! Key replication in chosen sequences, each of which needs one rule. `histories` tries random ones.

use hsm::{Event, Verdict};
use protocol::Refusal;
use protocol::dots::{ChangeContext, Dot, Dots};
use protocol::key::{ShareKey, Sharing};
use protocol::user::UserType;

use crate::key_users::ALICE;
use crate::model;
use crate::restrictions::HANDLE;
use crate::sequences::{Replay, play};

#[test]
fn the_shares_after_replication() {
    for (sequence, expected) in [
        // A withdrawal beats a concurrent grant, but not a later one.
        ("0 unshare bob; 1 share bob", "carol"),
        ("012 unshare bob; 0 share bob", "bob,carol"),
        ("0 unshare bob; 0 share bob; 1 unshare bob", "carol"),
        ("012 unshare bob; 12 label 2; 12 label 3; 02 share bob; 0 unshare bob; 0 pull 1; 0 pull 2", "carol"),
        // Commands on single members cost no other share.
        ("0 share dave; 1 unshare bob; 2 unshare bob; 2 label x", "carol,dave"),
        // No clock decides, and neither does the node.
        ("1 clock 100000; 012 unshare bob; 012 share bob; 0 unshare bob", "carol"),
        (
            "0 clock 100000; 0 save; 0 unshare bob; 0 share bob; 1 pull 0; 0 revert; 0 clock 0; 0 unshare bob",
            "carol",
        ),
        ("0 save; 012 unshare bob; 0 revert", "carol"),
        // A late retry undoes no later command.
        ("0 late 12 share dave; 0 unshare dave; retry", "bob,carol"),
        ("0 late 12 unshare bob; 0 share bob; retry", "bob,carol"),
        // A namesake inherits nothing, not even a share that its HSM had not heard of.
        ("1 share dave; 0 deleteUser dave; 0 createUser dave", "bob,carol"),
        ("012 deleteUser bob; 012 createUser bob; 1 share bob", "bob,carol"),
        ("0 late 1 deleteUser bob; 1 pull 0; 1 share bob; retry; 01 createUser bob", "carol"),
        // A copy sets the rights that it knows of, and leaves a grant alone that it has not heard of.
        ("0 unshare bob; 0 copy 1", "bob,carol"),
        ("2 share dave; 0 copy 1", "bob,carol,dave"),
        ("1 share dave; 2 pull 1; 1 unshare dave; 0 copy 1; 1 replace 2", "bob,carol"),
    ] {
        assert_eq!(play(sequence).settled_shares(), expected, "{sequence}");
    }
}

#[test]
fn a_withdrawal_that_changes_nothing_on_its_member_reaches_the_others() {
    let mut replay = play("1 trusted 1; 0 trusted 0; settle");
    assert!(!replay.key(1).unwrap().attributes.trusted);
    assert!(replay.play("2 trusted 1; settle").key(0).unwrap().attributes.trusted);
}

#[test]
fn a_share_and_a_label_outlast_any_number_of_other_changes() {
    let mut replay = play("1 share dave; 1 label kept");
    for count in 0..300 {
        replay.play(&format!("012 decrypt {}", count % 2));
    }
    assert_eq!(replay.settled_shares(), "bob,carol,dave");
    assert_eq!(replay.key(0).unwrap().attributes.label, "kept");
}

#[test]
fn a_later_label_wins_against_a_clock_that_is_ahead() {
    let replay = play("1 clock 100000; 012 label first; 0 label second; settle");
    assert_eq!(replay.key(1).unwrap().attributes.label, "second");
}

#[test]
fn a_retry_succeeds_if_its_change_has_arrived_by_replication() {
    for command in ["unshare bob", "delete"] {
        let mut replay = play(&format!("0 late 1 {command}; 1 pull 0"));
        let before = replay.members[1].hashes();
        assert_eq!(replay.run("retry"), Ok(()), "{command}");
        assert_eq!(replay.members[1].hashes(), before, "{command}");
        assert!(replay.run(&format!("1 {command}")).is_err(), "another {command} is still refused");
    }
}

#[test]
fn a_retry_is_refused_if_only_another_command_has_ended_the_share() {
    assert_eq!(
        play("2 clock 100000; 2 late 1 unshare bob; 1 unshare bob").run("retry"),
        Err(Refusal::InvalidInput)
    );
}

#[test]
fn a_retried_deletion_of_a_user_deletes_the_user() {
    let mut replay = play("0 late 1 deleteUser bob; 1 pull 0");
    assert!(replay.members[1].world.has_user((UserType::Cu, "bob")), "users do not replicate");
    assert_eq!(replay.shares(1), "carol");
    assert!(!replay.play("retry").members[1].world.has_user((UserType::Cu, "bob")));
}

#[test]
fn deleted_users_leave_nothing_in_a_record() {
    let size = |replay: &Replay| {
        let (key, _) = replay.members[0].hashes()[0];
        wire::frame::encode(&replay.members[0].hsm().record(key)).unwrap().len()
    };
    let mut replay = play("settle");
    let before = size(&replay);
    for name in ["u1", "u2", "u3"] {
        replay.play(&format!(
            "012 createUser {name}; 012 share {name}; 0 unshare {name}; 012 deleteUser {name}"
        ));
    }
    assert_eq!(size(replay.play("settle")), before);
}

#[test]
fn a_missing_user_delays_nothing_and_gets_the_share_on_arrival() {
    let mut replay = play("1 lose bob; 1 lose key; 0 unshare carol; 1 pull 0; 1 restart");
    assert_eq!(replay.shares(1), "");
    assert_eq!(replay.play("settle").shares(0), "bob");
    assert_eq!(replay.play("1 createUser bob").shares(1), "bob");
}

#[test]
fn a_lost_user_does_not_get_back_a_share_that_has_ended_meanwhile() {
    for ending in ["02 unshare bob", "02 deleteUser bob"] {
        assert_eq!(
            play(&format!("1 lose bob; {ending}; settle; 1 createUser bob")).shares(1),
            "carol",
            "{ending}"
        );
    }
}

#[test]
fn a_copy_has_the_shares_of_missing_users_but_gives_them_no_new_one() {
    assert_eq!(play("1 lose bob; 0 copy 1; 1 createUser bob").settled_shares(), "bob,carol");
    assert_eq!(play("1 lose dave; 0 share dave").run("1 copy 0"), Err(Refusal::MaskedOwnerMissing));
}

#[test]
fn a_key_waits_for_its_owner_and_nothing_is_stored_meanwhile() {
    let mut replay = play("1 lose key; 1 lose alice");
    let source = replay.members[0].hsm().clone();
    let outcome = replay.members[1].pull(&source);
    assert_eq!((outcome.waiting, outcome.events.len()), (vec![(HANDLE, Refusal::MaskedOwnerMissing)], 0));
    assert_eq!(replay.play("1 createUser alice").members[1].pull(&source).taken, [HANDLE]);
}

#[test]
fn two_keys_with_one_handle_stay_until_one_is_deleted() {
    let mut replay = play("1 lose key; 1 create-other");
    let source = replay.members[0].hsm().clone();
    let outcome = replay.members[1].pull(&source);
    assert_eq!((outcome.colliding, outcome.events.len()), (vec![HANDLE], 0));

    replay.play("02 delete").settled_shares();
    assert_eq!(replay.key(0).unwrap().material.fingerprint, [2; 32]);
}

#[test]
fn no_old_copy_removes_a_quorum_or_a_template() {
    let replay = play("0 template 1; 0 restrict quorum-2; 1 restore; 0 restore; settle");
    let key = replay.key(1).unwrap();
    assert_eq!((key.m_value, key.properties.templates.is_some()), (2, true));
    assert_eq!(play("0 restrict quorum-3").run("0 restore no-bob"), Err(Refusal::KeyQuorumNeedsUser));
}

#[test]
fn a_quorum_counts_the_users_whom_a_member_lacks() {
    let mut replay = play("012 restrict quorum-2; 1 lose bob");
    assert_eq!(replay.run("1 deleteUser carol"), Ok(()));
    assert_eq!(replay.play("0 pull 1").run("0 deleteUser bob"), Err(Refusal::KeyQuorumNeedsUser));
}

#[test]
fn concurrent_withdrawals_both_hold_and_an_officers_backup_repairs_the_quorum() {
    let mut replay = play("012 restore quorum-2 approved-1");
    assert_eq!(replay.run("0 restore quorum-2"), Err(Refusal::CopyIsOlder));

    replay.play("0 deleteUser bob; 1 deleteUser carol; 0 createUser bob; 1 createUser carol");
    assert_eq!(replay.settled_shares(), "");

    assert_eq!(replay.play("0 restore quorum-2").settled_shares(), "bob,carol");
}

#[test]
fn a_change_of_a_quorum_key_counts_once() {
    // Trusting the key guards it, which counts as an approved change.
    let replay = play("012 restrict quorum-2; 0 late 12 trusted 1; 1 pull 0; retry; 012 trusted 1; settle");
    assert_eq!(replay.key(1).unwrap().approved & !protocol::compare::MARKS, 1);
}

#[test]
fn concurrent_grants_may_exceed_eight_shares_and_only_further_grants_are_refused() {
    let mut replay = play("settle");
    for count in 0..8 {
        replay.play(&format!("012 createUser u{count}; {} share u{count}", count % 2));
    }
    assert_eq!(replay.settled_shares().split(',').count(), 10);
    assert_eq!(replay.run("012 share dave"), Err(Refusal::InvalidInput));
    replay.play("012 share bob; 012 unshare bob");
}

#[test]
fn a_guard_beats_a_concurrent_copy_that_lifts_it() {
    let replay = play("012 wrap_with_trusted 1; 0 trusted 1; 1 restore; settle");
    assert!(replay.key(1).unwrap().attributes.wrap_with_trusted);
}

/// Sends a command to member 0 with a context that no dry run has given.
fn forge(replay: &mut Replay, command: &[&str], alter: impl FnOnce(&mut ChangeContext)) -> Verdict {
    let (caller, request) = replay.request(0, command).unwrap();
    let world = &mut replay.members[0].world;
    let mut context = world.hsm.change_context(&request, &[], &world.stamper, world.now);
    alter(&mut context);
    world.terms.context = Some(context);
    let verdict = world.execute(&request, caller).verdict;
    world.terms.context = None;
    verdict
}

#[test]
fn a_forged_withdrawal_grants_nothing() {
    let mut replay = play("012 unextractable");
    forge(&mut replay, &["unextractable"], |context| {
        context.fresh =
            Dot { stamp: 1, actor: context.rights.values().flat_map(Dots::open_dots).next().unwrap().actor };
    });
    assert!(!replay.play("settle").key(0).unwrap().attributes.extractable);
}

#[test]
fn an_owner_cannot_lift_the_guard_of_another_member_with_its_dots() {
    let mut replay = play("1 wrap_with_trusted 1");
    let (_, request) = replay.request(1, &["wrap_with_trusted", "1"]).unwrap();
    let world = &replay.members[1].world;
    let seen = world.hsm.change_context(&request, &[], &world.stamper, world.now);
    forge(&mut replay, &["wrap_with_trusted", "0"], |context| context.join(&seen));
    assert!(replay.play("settle").key(0).unwrap().attributes.wrap_with_trusted);
}

#[test]
fn a_forged_stamp_blocks_no_later_change() {
    for stamp in [u64::MAX, 1 << 62] {
        let mut replay = play("settle");
        forge(&mut replay, &["label", "z"], |context| context.fresh.stamp = stamp);
        assert_eq!(replay.play("012 label a; settle").key(0).unwrap().attributes.label, "a");
    }
}

#[test]
fn a_context_for_another_key_is_refused() {
    let verdict =
        forge(&mut play("settle"), &["label", "x"], |context| context.key.as_mut().unwrap().identity[0] ^= 1);
    assert!(matches!(verdict, Verdict::Refused(Refusal::InvalidHandle)));
}

#[test]
fn an_unshare_of_several_users_is_one_withdrawal_of_each() {
    let mut replay = play("settle");
    let users = ["bob", "carol"].map(|name| replay.members[0].user(name)).to_vec();
    replay.members[0].send(ALICE, 1, ShareKey::new(HANDLE, users, Sharing::Unshare)).unwrap();
    assert_eq!(replay.play("1 pull 0; 1 share carol").settled_shares(), "carol");
}

#[test]
fn a_grant_to_several_users_closes_only_what_it_has_seen_of_each() {
    let mut replay = play("0 unshare bob; 0 clock 50; 01 unshare carol");
    let users = ["bob", "carol"].map(|name| replay.members[1].user(name)).to_vec();
    replay.members[1].send(ALICE, 1, ShareKey::new(HANDLE, users, Sharing::Share)).unwrap();
    assert_eq!(replay.settled_shares(), "carol");
}

#[test]
fn an_unshare_ends_the_share_that_waits_for_a_missing_user() {
    let unshare = |sequence: &str, name: &str| {
        let mut replay = play(sequence);
        let request = ShareKey {
            absent: vec![name.to_owned()],
            ..ShareKey::new(HANDLE, Vec::new(), Sharing::UnshareIfShared)
        };
        replay.members[1].send(ALICE, 1, request).map(|()| replay.play("1 createUser bob").shares(1))
    };
    assert_eq!(unshare("1 lose bob", "bob"), Ok("carol".to_owned()));
    assert_eq!(unshare("1 lose bob", "erin"), Ok("bob,carol".to_owned()));
    assert_eq!(unshare("012 restrict quorum-3; 1 lose bob", "bob"), Err(Refusal::MxnAuthFailed));
}

#[test]
fn an_owners_copy_brings_back_no_right_of_a_quorum_key() {
    for (quorum, expected) in [("quorum-2", Err(Refusal::CopyIsOlder)), ("nothing", Ok(()))] {
        let mut replay = play(&format!("012 restrict {quorum}; 0 deleteUser bob; 0 createUser bob"));
        assert_eq!(replay.run("0 owners-copy 1"), expected);
        // The other direction withdraws, and a CO may do either.
        replay.play("2 owners-copy 0; 2 owners-copy 0; 0 copy 1; 0 owners-copy 1");
    }
}

#[test]
fn a_member_lacks_a_change_only_if_a_client_would_see_it() {
    for (sequence, lacks) in [
        ("1 share dave", true),
        ("1 delete", true),
        ("0 lose key", true),
        ("1 deleteUser bob", true),
        ("1 deleteUser dave", false),
        ("1 unshare bob; 1 share bob; 1 copy 0", false),
        ("0 delete", false),
        ("0 share dave", false),
    ] {
        let [own, other, _] = play(sequence).members;
        assert_eq!(!own.hsm().keys_behind(other.hsm()).is_empty(), lacks, "{sequence}");
    }
}

#[test]
fn replication_is_audited_as_the_au_if_a_client_could_see_the_change() {
    let audited = |sequence: &str| {
        let mut replay = play(sequence);
        let source = replay.members[0].hsm().clone();
        let events = replay.members[1].pull(&source).events;
        let log: Vec<_> =
            replay.members[1].world.history.iter().flatten().filter_map(Event::record).collect();
        assert_eq!(hsm::audit::verify(&log), Ok(()));
        Vec::from_iter(events.iter().filter_map(Event::record))
    };

    let [login, insert, logout] = &audited("1 lose key")[..] else { panic!("three records") };
    assert_eq!(login.user, Some((UserType::Au, "app_user".to_owned())));
    let names = [login, insert, logout].map(|record| record.opcode.name());
    assert_eq!(names, ["CN_LOGIN", "CN_INSERT_MASKED_OBJECT_USER", "CN_LOGOUT"]);
    assert_eq!(insert.key, Some(HANDLE));
    assert_eq!(audited("0 deleteUser bob").len(), 3);
    assert!(audited("0 unshare bob; 0 share bob").is_empty());
}

#[test]
fn a_user_is_created_without_the_share_of_a_namesake_on_a_clone() {
    let mut clone = play("0 deleteUser bob").members[0].hsm().clone_as(hsm::Identity::default());
    clone.apply(&model::user(50, UserType::Cu, "bob"));
    assert_eq!(clone.token_keys().next().unwrap().1.shared_with.len(), 1);
}
