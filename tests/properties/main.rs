//! Invariants for every sequence of requests, every byte sequence and every store failure.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, clippy::panic, reason = "a test fails by panicking")]

mod applications;
mod approvals;
mod attacks;
mod certificates;
mod closed_sessions;
mod copies;
mod crash_disk;
mod data_keys;
mod derivation;
mod direction;
mod direction_oracle;
mod encrypted_data;
mod expected_approvals;
mod expected_keys;
mod family;
mod find_and_share;
mod formats;
mod histories;
mod key_properties;
mod key_templates;
mod key_users;
mod keys;
mod leaks;
mod masked_copies;
mod members;
mod model;
mod officers;
mod permissions;
mod persistence;
mod quorum;
mod quotas;
mod repairs;
mod replication;
mod restorations;
mod restrictions;
mod retries;
mod rules;
mod second_factor;
mod sequences;
mod stale_work;
mod symbolic_crypto;
mod templates;
mod tokens;
mod unauthenticated;
mod users;

use std::time::Duration;

use crash_disk::Disk;
use hsm::{Event, Hsm, SessionId, Verdict, audit};
use hsmd::engine::clock::Clock;
use hsmd::engine::{Attempt, Engine};
use hsmd::storage::store::Store;
use model::{Step, TestRequest, World, new_hsm, request, step};
use proptest::prelude::*;
use protocol::message::{Call, Hello, OperationId, Response, Round, Welcome};
use protocol::user::{ListUsers, UserType};
use protocol::{Effect, Refusal, Reply, Request};
use wire::frame::{MAX_CALL, decode, encode, frames};

proptest! {
    #![proptest_config(ProptestConfig { cases: 128, ..ProptestConfig::default() })]

    #[test]
    fn a_refusal_changes_nothing_but_counted_failures(steps in prop::collection::vec(any_step(), 1..60)) {
        let mut world = World::with_users();
        for step in &steps {
            let Step::Send { request: TestRequest(request), session } = step else { world.run_step(step); continue };
            let dry_run = world.dry_run(request, *session);
            prop_assert!(dry_run.events.iter().all(|event| event.record().is_some()));
            let executed = world.execute(request, *session);
            let allowed = |event: &Event| event.record().is_some()
                || matches!(event, Event::LoginFailed(_) | Event::ChallengeUsed(_));
            if let Verdict::Refused(refusal) = executed.verdict {
                prop_assert!(executed.events.iter().all(allowed));
                // A request that passes its dry run is refused only for reasons that take work to detect.
                let foreseen = matches!(dry_run.verdict, Verdict::Refused(foreseen) if foreseen == refusal);
                let takes_work = matches!(dry_run.verdict, Verdict::Needs(_)) && [
                    Refusal::LoginFailure,
                    Refusal::WrappedKeyInvalid,
                    Refusal::CreatedAlready,
                    Refusal::UserExists,
                ].contains(&refusal);
                prop_assert!(foreseen || takes_work, "{refusal:?}");
            } else {
                prop_assert!(!matches!(dry_run.verdict, Verdict::Refused(_)));
            }
        }
    }

    #[test]
    fn the_history_gives_the_state_and_the_audit_log_its_chain(steps in prop::collection::vec(any_step(), 1..60)) {
        let mut world = World::with_users();
        steps.iter().for_each(|step| world.run_step(step));
        let mut replayed = Hsm::default();
        world.history.iter().flatten().for_each(|event| replayed.apply(event));
        // Sessions are not part of the history or of the serialized state.
        prop_assert!(encode(&replayed).unwrap() == encode(&world.hsm).unwrap());
        let log: Vec<_> = world.history.iter().flatten().filter_map(Event::record).collect();
        prop_assert_eq!(audit::verify(&log), Ok(()));
        if log.len() > 2 {
            let mut gap = log.clone();
            gap.remove(1);
            prop_assert!(audit::verify(&gap).is_err());
            let mut altered = log;
            altered[0].time += 1;
            prop_assert!(audit::verify(&altered).is_err());
        }
    }

    #[test]
    fn an_operation_id_does_its_operation_once(steps in prop::collection::vec(any_step(), 1..40)) {
        let mut world = World::with_users();
        for step in &steps {
            let Step::Send { request: TestRequest(request), session } = step else { world.run_step(step); continue };
            let id = OperationId(world.history.len() as u128 + 1000);
            let first = world.execute_with_id(request, *session, id);
            let (Verdict::Reply(reply), Effect::Change) = (&first.verdict, request.effect()) else { continue };
            // A retry needs no login, because the ID identifies the operation.
            let again = world.execute_with_id(request, SessionId(99), id);
            prop_assert!(again.events.is_empty());
            prop_assert!(matches!(&again.verdict, Verdict::Reply(second) if second == reply));
            let other = Request::ListUsers(ListUsers);
            let misused = world.execute_with_id(&other, *session, id);
            prop_assert!(matches!(misused.verdict, Verdict::Refused(Refusal::OperationIdReused)));
            if let Some(another) = model::with_another_password(request) {
                let misused = world.execute_with_id(&another, *session, id);
                prop_assert!(matches!(misused.verdict, Verdict::Refused(Refusal::OperationIdReused)));
            }
            let another = model::with_another_subject(request);
            if another.subject() != request.subject() {
                let misused = world.execute_with_id(&another, *session, id);
                prop_assert!(matches!(misused.verdict, Verdict::Refused(Refusal::OperationIdReused)));
            }
        }
    }

    #[test]
    fn any_bytes_are_a_message_or_an_error(bytes in prop::collection::vec(any::<u8>(), 0..200)) {
        // The test passes if no decoder panics or allocates gigabytes.
        let _ = decode::<Hello>(&bytes);
        let _ = decode::<Welcome>(&bytes);
        let _ = decode::<Call>(&bytes);
        let _ = decode::<Response>(&bytes);
    }

    #[test]
    fn a_call_is_read_as_it_was_written_and_only_whole(request in request(), id in any::<u128>(), cut in 1usize..20) {
        let call = Call { round: Round::Perform(OperationId(id)), request: request.0 };
        let bytes = encode(&call).unwrap();
        let read: Call = decode(&bytes).unwrap();
        prop_assert!(encode(&read).unwrap() == bytes);
        let cut = bytes.len().saturating_sub(cut);
        prop_assert!(decode::<Call>(&bytes[..cut]).is_err());
        prop_assert!(decode::<Call>(&[&bytes[..], &[0]].concat()).is_err());
    }

    #[test]
    fn a_frame_over_the_limit_is_refused_before_it_is_read(length in (MAX_CALL as u32 + 1)..) {
        let header = length.to_be_bytes();
        let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
        let (ours, mut theirs) = tokio::io::duplex(64);
        let refused = runtime.block_on(async {
            tokio::io::AsyncWriteExt::write_all(&mut theirs, &header).await.unwrap();
            frames(ours, MAX_CALL).next().await
        });
        prop_assert!(refused.unwrap().is_err());
    }
}

/// Whichever write or sync fails, the reopened store has every acknowledged change and at most the one in flight, with
/// or without the unsynced data. The same holds after a crash.
#[test]
fn a_store_that_fails_keeps_what_it_acknowledged() {
    let mut world = World::new();
    world.create_users(5);
    let (first, later) = world.history.split_first().unwrap();
    let commits = later.len();
    let mut failures = 0;
    for countdown in 0.. {
        let disk = Disk::new();
        drop(Store::on(disk.backend(None), first).unwrap());
        let mut acknowledged = 0;
        let mut left = Vec::new();
        if let Ok((mut store, _)) = Store::on(disk.backend(Some(countdown)), &[]) {
            acknowledged = later.iter().take_while(|changes| store.commit(&[changes]).is_ok()).count();
            // The states after a crash while the store is open.
            left.extend(disk.left());
        }
        // The states after the store has closed, which writes too, or has failed to open.
        left.extend(disk.left());
        for disk in left {
            let (_, reopened) = Store::on(disk.backend(None), &[]).unwrap();
            let found =
                (0..=commits).find(|count| state(first, &later[..*count]) == encode(&reopened).unwrap());
            let found = found.expect("a state that never was");
            assert!(
                (acknowledged..=acknowledged + 1).contains(&found),
                "{countdown}: {acknowledged}, {found}"
            );
        }
        if acknowledged == commits {
            break;
        }
        failures += 1;
    }
    assert!(failures > 2 * commits, "each commit writes and syncs: {failures}");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_hsm_whose_store_failed_refuses_changes_and_goes_on_reading() {
    let disk = Disk::new();
    drop(Store::on(disk.backend(None), &new_hsm()).unwrap());
    let (store, hsm) = Store::on(disk.backend(Some(40)), &[]).unwrap();
    let (engine, owner) =
        Engine::start(store, hsm, Vec::new(), 900, model::certificates(), Clock::default()).unwrap();
    let session = engine.open(model::CLIENT).await.unwrap();
    let send = async |request: &Request| {
        let round = Round::Perform(OperationId(0));
        let worked = Some(model::right_password(request));
        engine
            .decide(Attempt {
                request: request.clone().into(),
                round,
                caller: session,
                worked,
                terms: Default::default(),
            })
            .await
    };
    let login = model::login(UserType::PreCo, "admin", true);
    let mut failed = false;
    for _ in 0..100 {
        match send(&login).await {
            Verdict::Refused(Refusal::StoreFailure) => failed = true,
            Verdict::Reply(_) => assert!(!failed, "a change after the store failed"),
            Verdict::Refused(_) | Verdict::Needs(_) => panic!("the login is right"),
        }
    }
    assert!(failed);
    let Verdict::Reply(Reply::ListUsers(users)) = send(&Request::ListUsers(ListUsers)).await else {
        panic!("reads go on")
    };
    assert_eq!(users.len(), 2);
    drop(engine);
    owner.await.unwrap();
}

/// Password hashing and key generation use the runtime's few blocking threads. Commits must not wait for them.
#[test]
fn an_hsm_commits_while_all_threads_for_slow_work_are_busy() {
    let runtime =
        tokio::runtime::Builder::new_multi_thread().enable_time().max_blocking_threads(1).build().unwrap();
    let (done, work) = std::sync::mpsc::channel::<()>();
    let busy = runtime.spawn_blocking(move || work.recv());
    runtime.block_on(async {
        let (store, hsm) = Store::on(Disk::new().backend(None), &new_hsm()).unwrap();
        let (engine, owner) =
            Engine::start(store, hsm, Vec::new(), 900, model::certificates(), Clock::default()).unwrap();
        let caller = engine.open(model::CLIENT).await.unwrap();
        let request = model::login(UserType::PreCo, "admin", true);
        let worked = Some(model::right_password(&request));
        let attempt = Attempt {
            request: request.into(),
            round: Round::Perform(OperationId(0)),
            caller,
            worked,
            terms: Default::default(),
        };
        let decided = tokio::time::timeout(Duration::from_secs(60), engine.decide(attempt)).await;
        assert!(matches!(decided, Ok(Verdict::Reply(_))));
        drop(engine);
        owner.await.unwrap();
    });
    done.send(()).unwrap();
    runtime.block_on(busy).unwrap().unwrap();
}

/// Generates steps for users, keys and sessions.
fn any_step() -> impl Strategy<Value = Step> {
    prop_oneof![step(), keys::step()]
}

fn state(first: &[Event], later: &[Vec<Event>]) -> bytes::Bytes {
    let mut hsm = Hsm::default();
    first.iter().chain(later.iter().flatten()).for_each(|event| hsm.apply(event));
    encode(&hsm).unwrap()
}
