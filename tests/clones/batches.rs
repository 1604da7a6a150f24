//! Batches that are longer than any other call.

use std::assert_matches;

use client::cluster::ServerError;
use protocol::key::KeySpec;
use protocol::masked::{ExtractKeys, InsertKeys, InsertOutcome, KeyCopy, OnConflict};
use testutils::servers::Servers;
use wire::frame::MAX_CALL;

use crate::console::Console;

#[tokio::test(flavor = "multi_thread")]
async fn a_long_batch_is_accepted_only_after_a_login() {
    let cluster = Servers::start(2);
    let mut console = Console::activated(&cluster).await;
    console.create_user("alice").await;
    console.as_cu("alice").await;
    let mut handles = Vec::new();
    for _ in 0..40 {
        handles.extend(console.generate(0, KeySpec::GenericSecret { bytes: 3584 }).await);
    }
    let objects = console.send(0, ExtractKeys { handles: handles.clone() }).await.unwrap();
    let copy = |object| KeyCopy { object, existing: OnConflict::Compare, planned: None };
    let copies: Vec<_> = objects.into_iter().map(|object| copy(object.unwrap())).collect();
    assert!(copies.iter().map(|copy| copy.object.0.len()).sum::<usize>() > 2 * MAX_CALL);
    let rows = console.send(1, InsertKeys { copies: copies.clone() }).await.unwrap();
    assert!(rows == handles.into_iter().map(|handle| Ok(InsertOutcome::Created(handle))).collect::<Vec<_>>());
    console.log_out().await;
    let unread = console.send(1, InsertKeys { copies }).await;
    assert_matches!(unread, Err(ServerError::NoAnswer(_)), "the connection is closed");
}
