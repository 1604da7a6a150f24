//! Histories that are too rare to leave to chance.

use std::thread::{self, sleep};
use std::time::{Duration, Instant};

use client::cluster::{Choice, Cluster, Dial, PreparedRequest, Server, ServerError};
use client::interrupt::Interrupt;
use client::{Connection, Error};
use files::config::Config;
use hsmd::provisioning::backup::Backup;
use libtest_mimic::Trial;
use protocol::Secret;
use protocol::key::FindKeys;
use protocol::message::LEASE;
use protocol::session::Login;
use protocol::user::{CreateUser, UserType};
use testutils::cluster::CO_PASSWORD;
use testutils::environment::clean_command;
use testutils::process::{self, kmu, utf8, wait_until};
use testutils::random::SeededRandom;
use testutils::raw_client::socket_address;
use tokio::runtime::{Handle, Runtime};
use wire::Limits;
use wire::link::Address;

use super::key::Model;
use super::network::{Direction, Path};
use super::owner::find;
use super::testbed::{Actor, Testbed};
use crate::nodes::run;

pub(crate) fn all() -> Vec<Trial> {
    let trial = |name, scenario: fn(&Testbed)| {
        Trial::test(name, move || {
            let runtime = Runtime::new().unwrap();
            let _inside = runtime.enter();
            scenario(&Testbed::new(3));
            Ok(())
        })
    };
    vec![
        trial("no_late_request_undoes_a_later_change", late_requests),
        trial("a_late_creation_does_not_undo_delete_key_of_the_key_tool", late_for_the_key_tool),
        trial("an_expired_reservation_counts_only_if_its_client_confirms_it", slow_commit),
        trial("an_old_copy_of_an_hsm_brings_no_deleted_key_back", old_copy),
        trial("a_configured_address_takes_precedence_over_the_advertised_one", mapped_port),
        trial("closed_sessions_stay_closed_after_restarts", closed_sessions),
    ]
}

#[derive(Clone, Copy, Debug)]
enum Change {
    Create,
    Share,
    Unshare,
    Relabel,
    Delete,
}

/// How long a request is held back: the next change is done by then, unless it waits.
const LATE: Duration = Duration::from_millis(600);

/// An upper bound on the requests that a change sends to one HSM.
const REQUESTS: usize = 8;

/// Holds back each request of one change in turn, and makes another change meanwhile.
fn late_requests(testbed: &Testbed) {
    use Change::{Create, Delete, Relabel, Share, Unshare};
    let pairs = [
        (Create, Delete),
        (Create, Unshare),
        (Create, Relabel),
        (Share, Unshare),
        (Unshare, Share),
        (Relabel, Relabel),
        (Share, Delete),
    ];
    thread::scope(|scope| {
        for (late, next) in pairs {
            let alice = alice(testbed);
            scope.spawn(move || {
                let acknowledged = (0..REQUESTS).filter(|skip| overtake(&alice, *skip, late, next)).count();
                assert!(acknowledged > 0, "{next:?} never succeeds after a late {late:?}");
            });
        }
    });
}

/// Returns whether the second change was acknowledged.
fn overtake(alice: &Actor, skip: usize, late: Change, next: Change) -> bool {
    let path = &alice.paths[2];
    let result = alice.client.run(async |cluster| {
        let name = format!("{late:?}-{next:?}-{skip}");
        if matches!(late, Change::Create) {
            path.hold_request(skip, LATE);
        }
        let mut model = Model::create(cluster, &name).await?;
        if matches!(late, Change::Share) {
            model.share(cluster, false).await?;
        }
        if !matches!(late, Change::Create) {
            path.hold_request(skip, LATE);
            let _ = make(cluster, &mut model, late, "late").await;
        }
        let arrival = path.heal().unwrap();
        make(cluster, &mut model, next, "next").await?;
        while Instant::now() < arrival + LATE / 2 {
            let _ = model.audit(cluster, &model.key).await;
            sleep(Duration::from_millis(30));
        }
        Ok(())
    });
    result.is_ok()
}

async fn make(cluster: &mut Connection, model: &mut Model, change: Change, label: &str) -> Result<(), Error> {
    match change {
        Change::Create => Ok(()),
        Change::Share => model.share(cluster, true).await,
        Change::Unshare => model.share(cluster, false).await,
        Change::Relabel => model.set_label(cluster, label.to_owned()).await,
        Change::Delete => model.delete(cluster).await,
    }
}

fn late_for_the_key_tool(testbed: &Testbed) {
    let alice = alice(testbed);
    for skip in 0..REQUESTS {
        alice.paths[2].hold_request(skip, LATE * 2);
        let created = alice.client.run(async |cluster| Model::create(cluster, &format!("key{skip}")).await);
        let Ok(mut model) = created else { continue };
        let mut delete =
            kmu(&[utf8(&testbed.cluster.config()), "singlecmd", "loginHSM", "-u", "CU", "-s", "alice"]);
        delete.args(["-p", CO_PASSWORD, "deleteKey", "-k", &model.key.handle.to_string()]);
        model.exists = (process::run(&mut delete, "").code == Some(0)).then_some(false);
        testbed.heal();
        for _ in 0..5 {
            let _ = alice.client.run(async |cluster| model.audit(cluster, &model.key).await);
        }
    }
}

/// A commit that arrives after its reservation has expired counts only if its client is still waiting.
fn slow_commit(testbed: &Testbed) {
    let runtime = Handle::current();
    for is_waiting in [false, true] {
        let name = format!("waiting_{is_waiting}");
        let path = Path::to(socket_address(&testbed.cluster, 0));
        let config = Config::load(&testbed.cluster.config()).unwrap();
        let dial =
            Dial { address: Address::Socket(path.address), ..Dial::new(&config.entries()[0]).unwrap() };
        let mut cluster = Cluster::new(vec![dial], Limits::default(), Interrupt::default());
        let password = Secret::new(CO_PASSWORD.to_owned());
        let login = Login {
            user_type: UserType::Co,
            name: "admin".to_owned(),
            password: password.clone(),
            second_factor: None,
        };
        let create =
            CreateUser { user_type: UserType::Cu, name: name.clone(), password, second_factor: None };
        let request = PreparedRequest::new(create).unwrap();
        let mut supervisor = |_: &Server, _: &ServerError| Choice::Stop;
        let changed = runtime.block_on(async {
            cluster.open(&[0], |_| (), |_, _| ()).await;
            assert_eq!(cluster.read(&[0], login).await.unwrap(), [Ok(())]);
            let prepared = cluster.prepare(&[0], &request, &mut supervisor).await;
            let time = LEASE + Duration::from_secs(1);
            if is_waiting {
                path.cut(Direction::Request, time);
            } else {
                path.hold_request(0, time);
            }
            cluster.commit(prepared, &request, &mut supervisor).await
        });
        sleep(path.heal().unwrap().saturating_duration_since(Instant::now()) + LATE);
        assert_eq!(changed.done.len(), usize::from(is_waiting));
        assert_eq!(testbed.cluster.play("listUsers\n").stdout.contains(&name), is_waiting);
    }
}

fn old_copy(testbed: &Testbed) {
    let alice = alice(testbed);
    let [mut deleted, kept] =
        ["deleted", "kept"].map(|name| retry(&alice, async |cluster| Model::create(cluster, name).await));
    testbed.converge();
    let node = &testbed.nodes[0];
    let store = node.directory().join("hsm.redb");
    let copy = testbed.cluster.path("old.redb");
    node.end("-TERM");
    assert!(run(clean_command("cp").args([&store, &copy])));
    node.start_again();
    wait_until(|| {
        alice
            .client
            .run(async |cluster| deleted.delete(cluster).await)
            .err()
            .is_none_or(|error| error.is_gone())
    });
    // Each HSM settles the tombstone once all HSMs have seen it. The restart then empties their memory, too.
    for node in &testbed.nodes {
        wait_until(|| {
            Backup::of(&node.directory()).unwrap().hsm.compared_keys().all(|key| key != deleted.key.id())
        });
    }
    testbed.nodes.iter().for_each(|node| node.end("-KILL"));
    assert!(run(clean_command("cp").args([&copy, &store])));
    testbed.nodes.iter().for_each(crate::nodes::Node::start_again);
    testbed.converge();
    let count = |name| retry(&alice, async |cluster| find(cluster, name).await).len();
    assert_eq!([count(&deleted.name), count(&kept.name)], [0, 1]);
}

/// Closes the sessions of an application that has a ticket of the restarting HSM, and of one that logged in while it was down.
fn closed_sessions(testbed: &Testbed) {
    for was_down in [false, true] {
        let node = &testbed.nodes[0];
        if was_down {
            node.end("-TERM");
        }
        let application = testbed.actor(SeededRandom::new(0, "dave"), UserType::Cu, "dave");
        if was_down {
            node.start_again();
        }
        // A resumed login states its age, so the time that its request takes makes the login seem more recent. This
        // pause keeps the login clearly older than the closing. There is no event to wait for.
        sleep(Duration::from_secs(1));
        testbed
            .cluster
            .play(&format!("loginHSM CO admin {CO_PASSWORD}\ncloseSessions CU dave\ny\n"))
            .with_code(0);
        testbed.nodes.iter().for_each(|node| node.end("-KILL"));
        node.start_again();
        let search = || application.client.run(async |cluster| cluster.send(&[], FindKeys::default()).await);
        wait_until(|| {
            assert!(search().is_err(), "closeSessions has not lasted");
            !application.client.is_logged_in()
        });
        testbed.nodes[1..].iter().for_each(crate::nodes::Node::start_again);
        wait_until(|| application.log_in() && search().is_ok());
    }
}

fn mapped_port(testbed: &Testbed) {
    let alice = alice(testbed);
    let before: Vec<_> = alice.paths.iter().map(|path| path.heal()).collect();
    wait_until(|| {
        let found = alice.client.run(async |cluster| cluster.send_to_all(&[], FindKeys::default()).await);
        found.is_ok_and(|found| found.iter().map(|(number, _)| *number).eq(0..3))
    });
    assert!(alice.paths.iter().zip(before).all(|(path, before)| path.heal() > before), "a path is unused");
}

fn alice(testbed: &Testbed) -> Actor {
    testbed.actor(SeededRandom::new(0, "alice"), UserType::Cu, "alice")
}

/// Retries a call, because an HSM on a busy machine may be too slow at times.
fn retry<T>(actor: &Actor, call: impl AsyncFn(&mut Connection) -> Result<T, Error>) -> T {
    (0..50).find_map(move |_| actor.client.run(&call).ok()).unwrap()
}
