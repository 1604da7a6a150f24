//! Requests from unauthenticated clients do not make the store grow in proportion to their number.

use std::time::{Duration, Instant};

use hsm::audit::{self, AuditRecord};
use hsm::{Hsm, SessionId, Verdict};
use hsmd::engine::clock::Clock;
use hsmd::engine::{Attempt, Engine};
use hsmd::storage::store::Store;
use protocol::message::{OperationId, Round};
use protocol::user::UserType;
use protocol::{Refusal, Request};

use crate::crash_disk::Disk;
use crate::model::{self, CLIENT};

/// Requests of each kind per minute. With one record each, they would fill more than a megabyte.
const COMMANDS: u64 = 2000;
const MINUTES: u64 = 10;

struct Flood {
    engine: Engine,
    session: SessionId,
}

impl Flood {
    async fn expect_refusal(&self, request: &Request, round: Round) -> Refusal {
        let attempt = Attempt {
            request: request.clone().into(),
            round,
            caller: self.session,
            worked: None,
            terms: Default::default(),
        };
        match self.engine.decide(attempt).await {
            Verdict::Refused(refusal) => refusal,
            Verdict::Reply(_) | Verdict::Needs(_) => panic!("the request needs a login"),
        }
    }
}

fn log_of(disk: &Disk) -> (Vec<AuditRecord>, Hsm) {
    let (store, hsm) = Store::on(disk.backend(None), &[]).unwrap();
    (store.audit_part(0).unwrap().records().unwrap(), hsm)
}

#[tokio::test(flavor = "multi_thread")]
async fn ten_minutes_of_unauthenticated_requests_take_less_than_a_megabyte() {
    let disk = Disk::new();
    let clock = Clock::default();
    let (store, hsm) = Store::on(disk.backend(None), &model::new_hsm()).unwrap();
    let certificates = model::certificates();
    let (engine, owner) = Engine::start(store, hsm, Vec::new(), 900, certificates, clock.clone()).unwrap();
    let session = engine.open(CLIENT).await.unwrap();
    let flood = Flood { engine, session };
    let before = disk.length();
    let login = model::login(UserType::Cu, "nobody", false);
    let create = model::create_user("eve");
    for number in 0..COMMANDS * MINUTES {
        assert_eq!(flood.expect_refusal(&login, Round::Rehearse).await, Refusal::NoSuchUser);
        let round = Round::Perform(OperationId(number.into()));
        assert_eq!(flood.expect_refusal(&create, round).await, Refusal::NotLoggedIn);
        if number % COMMANDS == 0 {
            clock.advance(Duration::from_secs(60));
        }
    }
    drop(flood);
    owner.await.unwrap();
    let growth = disk.length().saturating_sub(before);
    assert!(growth < 1_000_000, "{growth}");

    let (log, hsm) = log_of(&disk);
    assert_eq!(audit::verify(&log), Ok(()));
    assert_eq!(log.last().unwrap().head(), *hsm.audit_head());
    let most = usize::try_from(2 * (MINUTES + 2)).unwrap();
    assert!(log.len() <= most, "{}", log.len());
    for refusal in [Refusal::NoSuchUser, Refusal::NotLoggedIn] {
        let of_a_kind = log.iter().filter(|record| record.refusal == Some(refusal));
        let tallies = of_a_kind.map(|record| record.tally.as_ref().unwrap());
        let counted: u64 = tallies
            .inspect(|tally| assert!(tally.addresses.contains(&CLIENT)))
            .map(|tally| tally.count)
            .sum();
        assert_eq!(counted, COMMANDS * MINUTES, "{refusal:?}");
    }
    // The first login gets its own record, as at AWS, and so does the next, because a minute has passed. Those of the
    // following minute share one record, which also covers the first login after that minute if it arrives before the
    // HSM checks the clock.
    let logins: Vec<_> = log.iter().filter(|record| record.refusal == Some(Refusal::NoSuchUser)).collect();
    assert!(logins[0].to_string().ends_with("User Type : CN_CRYPTO_USER (1)\n"), "{}", logins[0]);
    let count = logins[2].tally.as_ref().unwrap().count;
    assert!((COMMANDS - 1..=COMMANDS).contains(&count), "{}", logins[2]);
    let end = format!("Count : {count}\nFrom : 127.0.0.1\n");
    assert!(logins[2].to_string().ends_with(&end), "{}", logins[2]);
}

/// A pending tally is recorded when its minute ends, even if no further request arrives.
#[tokio::test(flavor = "multi_thread")]
async fn the_last_unauthenticated_request_is_recorded_in_time() {
    let disk = Disk::new();
    let clock = Clock::default();
    let (store, hsm) = Store::on(disk.backend(None), &model::new_hsm()).unwrap();
    let certificates = model::certificates();
    let (engine, _owner) = Engine::start(store, hsm, Vec::new(), 900, certificates, clock.clone()).unwrap();
    let session = engine.open(CLIENT).await.unwrap();
    let flood = Flood { engine, session };
    let login = model::login(UserType::Cu, "nobody", false);
    // Read the disk as after a power failure, because a request would wake the HSM.
    let recorded = || log_of(&disk.left()[1]).0.len();
    assert_eq!(flood.expect_refusal(&login, Round::Rehearse).await, Refusal::NoSuchUser);
    let first = recorded();
    clock.advance(Duration::from_millis(59_900));
    assert_eq!(flood.expect_refusal(&login, Round::Rehearse).await, Refusal::NoSuchUser);
    let deadline = Instant::now() + Duration::from_secs(30);
    while recorded() == first {
        assert!(Instant::now() < deadline, "it was never recorded");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

/// A flood must not hide wrong passwords for existing users, or the actions of logged-in users.
#[test]
fn password_guesses_and_users_actions_are_recorded_individually() {
    let mut world = model::World::with_users();
    let anonymous = SessionId(1);
    let alice = SessionId(2);
    for _ in 0..3 {
        let guess = world.execute(&model::login(UserType::Cu, "bob", false), anonymous);
        assert_eq!((guess.events.len(), guess.unauthenticated), (2, None));
        let unknown = world.execute(&model::login(UserType::Cu, "nobody", false), anonymous);
        assert!(unknown.events.is_empty() && unknown.unauthenticated.is_some());
    }
    assert!(world.execute(&model::login(UserType::Cu, "alice", true), alice).unauthenticated.is_none());
    for _ in 0..3 {
        let decision = world.dry_run(&model::create_user("eve"), alice);
        assert_eq!((decision.events.len(), decision.unauthenticated), (1, None));
    }
}
