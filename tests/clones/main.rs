//! HSMs of one clone family: however they have diverged, syncUser and syncKey make them equal.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, clippy::panic, reason = "a test fails by panicking")]
#![allow(clippy::print_stdout, reason = "some report figures")]

mod batches;
mod changes;
mod console;
mod drift;
mod members;
mod operators;
mod replication;
mod wrapping;

use std::assert_matches;

use client::cluster::ServerError;
use console::{AES, Console, secret};
use protocol::Refusal;
use protocol::attribute::{Attribute, SetAttribute, Value};
use protocol::key::{DeleteKey, KeySpec, ShareKey, Sharing};
use protocol::masked::{Difference, ExtractKey, HandleChoice, InsertKey, InsertOutcome, OnConflict};
use protocol::user::{ChangePassword, UserType};
use testutils::random::SeededRandom;
use testutils::servers::Servers;

#[tokio::test(flavor = "multi_thread")]
async fn a_clone_holds_what_the_original_held_and_gets_what_came_later() {
    let mut original = Servers::start(2);
    let mut home = Console::activated(&original).await;
    home.create_user("alice").await;
    home.as_cu("alice").await;
    home.generate(0, AES).await;
    home.generate(0, KeySpec::Rsa { bits: 2048 }).await;
    home.as_officer().await;
    home.synchronize().await;
    let before = home.hash(0).await;

    original.add_clone();
    let mut both = Console::connect(&original).await;
    both.as_officer().await;
    assert_eq!(both.hash(2).await, before, "the clone holds the same keys");
    assert_eq!(both.users(2).await, both.users(0).await);

    both.create_user_on(0, "bob").await;
    both.as_cu_on(0, "bob").await;
    let late = both.generate(0, AES).await[0];
    both.as_officer().await;
    let refused = both.sync_key(late, 0, 2, OnConflict::Compare).await;
    assert_eq!(refused, Err(ServerError::Refused(Refusal::MaskedOwnerMissing)));
    both.sync_user("bob", 0, 2).await.unwrap();
    assert_eq!(both.sync_key(late, 0, 2, OnConflict::Compare).await, Ok(InsertOutcome::Created(late)));
    assert_eq!(both.sync_key(late, 0, 2, OnConflict::Compare).await, Ok(InsertOutcome::Equal(late)));
    assert_eq!(both.hash(2).await, both.hash(0).await);
    assert_ne!(both.hash(2).await, before);
    // The password was copied, too.
    both.as_cu_on(2, "bob").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_differing_copy_is_reported_and_replaced_only_on_request() {
    let cluster = Servers::start(2);
    let mut console = Console::activated(&cluster).await;
    for name in ["alice", "bob"] {
        console.create_user(name).await;
    }
    let bob = console.id(0, "bob").await;
    console.as_cu("alice").await;
    let handle = console.generate(0, AES).await[0];
    console.as_officer().await;
    console.synchronize().await;
    console.as_cu("alice").await;
    let share = ShareKey::new(handle, vec![bob], Sharing::Share);
    console.send(0, share).await.unwrap();
    console.as_officer().await;
    let compared = console.sync_key(handle, 0, 1, OnConflict::Compare).await;
    assert_eq!(compared, Ok(InsertOutcome::Differs(handle, vec![Difference::Sharing])));
    assert_ne!(console.hash(0).await, console.hash(1).await, "comparing changes nothing");
    assert_eq!(
        console.sync_key(handle, 0, 1, OnConflict::Replace).await,
        Ok(InsertOutcome::Replaced(handle))
    );
    assert_eq!(console.hash(0).await, console.hash(1).await);

    let name = "bob".to_owned();
    let change =
        ChangePassword { user_type: UserType::Cu, name, password: secret("rotated12"), second_factor: None };
    console.send(0, change).await.unwrap();
    let object = console.extract_user("bob", 0).await;
    let output = console.insert_user(&object, 1, OnConflict::Compare).await.unwrap();
    assert_matches!(output, InsertOutcome::Differs(_, differences) if differences == [Difference::Password]);
    let output = console.insert_user(&object, 1, OnConflict::Replace).await.unwrap();
    assert_matches!(output, InsertOutcome::Replaced(_));
    assert_matches!(console.insert_user(&object, 1, OnConflict::Compare).await, Ok(InsertOutcome::Equal(_)));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_forbidden_copy_is_refused_and_changes_nothing() {
    let cluster = Servers::start(2);
    let other_cluster = Servers::start(1);
    let mut console = Console::activated(&cluster).await;
    let mut foreign = Console::activated(&other_cluster).await;
    for name in ["alice", "bob"] {
        console.create_user(name).await;
        foreign.create_user(name).await;
    }
    console.as_cu("alice").await;
    let handle = console.generate(0, AES).await[0];
    let object = console.send(0, ExtractKey { handle }).await.unwrap();
    let insert = || InsertKey {
        object: object.clone(),
        place: HandleChoice::SameHandle,
        existing: OnConflict::Replace,
    };
    let refusal = |result: Result<_, ServerError>| match result {
        Err(ServerError::Refused(refusal)) => refusal,
        other => panic!("{other:?}"),
    };
    assert_eq!(refusal(foreign.send(0, insert()).await), Refusal::MaskedObjectForeign);
    console.as_cu("bob").await;
    assert_eq!(refusal(console.send(1, insert()).await), Refusal::KeyAccessDenied, "not bob's");
    let extracted = console.send(0, ExtractKey { handle }).await;
    assert_eq!(extracted, Err(ServerError::Refused(Refusal::KeyAccessDenied)), "not bob's");
    console.log_out().await;
    assert_eq!(refusal(console.send(1, insert()).await), Refusal::NotLoggedIn);
    console.as_cu("alice").await;
    console.send(1, insert()).await.unwrap();
    console.send(1, DeleteKey { handle }).await.unwrap();
    console.as_officer().await;
    assert_eq!(console.hash(1).await, None);
}

/// A CU cannot undo what a CO decided by inserting an older copy of its key.
#[tokio::test(flavor = "multi_thread")]
async fn an_old_copy_does_not_bring_back_a_cos_trust() {
    let cluster = Servers::start(1);
    let mut console = Console::activated(&cluster).await;
    console.create_user("alice").await;
    console.as_cu("alice").await;
    let handle = console.generate(0, AES).await[0];
    let trust = |value| SetAttribute { handle, attribute: Attribute::Trusted, value: Value::Byte(value) };
    console.as_officer().await;
    console.send(0, trust(1)).await.unwrap();
    console.as_cu("alice").await;
    let object = console.send(0, ExtractKey { handle }).await.unwrap();
    console.as_officer().await;
    console.send(0, trust(0)).await.unwrap();
    console.as_cu("alice").await;
    for delete in [false, true] {
        if delete {
            console.send(0, DeleteKey { handle }).await.unwrap();
        }
        let place = HandleChoice::SameHandle;
        let existing = OnConflict::Replace;
        console.send(0, InsertKey { object: object.clone(), place, existing }).await.unwrap();
        assert!(!console.describe(0, handle).await.1.trusted, "deleted before: {delete}");
    }
}

/// Two clones of one backup do not know of each other, and assign the same handles.
#[tokio::test(flavor = "multi_thread")]
async fn a_handle_that_is_another_key_is_refused() {
    let mut cluster = Servers::start(1);
    let mut home = Console::activated(&cluster).await;
    home.create_user("alice").await;
    cluster.add_clone();
    cluster.add_clone();
    let mut console = Console::connect(&cluster).await;
    console.as_cu("alice").await;
    let handle = console.generate(1, AES).await[0];
    assert_eq!(console.generate(2, AES).await, [handle]);
    let before = console.describe(2, handle).await;
    for existing in [OnConflict::Compare, OnConflict::Replace] {
        let refused = console.sync_key(handle, 1, 2, existing).await;
        assert_eq!(refused, Err(ServerError::Refused(Refusal::HandleTaken)));
    }
    assert_eq!(console.describe(2, handle).await, before);
}

/// Makes random changes on HSMs that do not replicate; then copies every user and key to where it is missing.
#[tokio::test(flavor = "multi_thread")]
async fn diverged_hsms_are_made_equal() {
    let mut random = SeededRandom::new(1, "changes");
    for round in 0..4 {
        let cluster = Servers::start(3);
        let mut console = Console::activated(&cluster).await;
        for _ in 0..14 {
            let server = random.below(3);
            let name = format!("user_{}", random.below(5));
            match random.below(3) {
                // The name may be taken there.
                0 => drop(console.try_create_user(server, &name).await),
                1 => console.make_key_if_user(server, &name).await,
                _ => console.share_some_key(server, &mut random).await,
            }
            console.as_officer().await;
        }
        console.synchronize().await;
        let hashes = [console.hash(0).await, console.hash(1).await, console.hash(2).await];
        assert!(hashes[0] == hashes[1] && hashes[1] == hashes[2], "round {round}: {hashes:?}");
        assert_eq!(console.names(0).await, console.names(1).await, "round {round}");
        assert_eq!(console.names(0).await, console.names(2).await, "round {round}");
    }
}
