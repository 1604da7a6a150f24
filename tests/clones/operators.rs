//! Two operators run syncHSM at the same time: the HSMs end up equal, or a failure is reported, and nothing is lost.

use protocol::user::{ChangePassword, UserType};
use testutils::servers::Servers;
use tokio::join;

use crate::changes::Contents;
use crate::console::{AES, Console, secret};
use crate::drift::{contents, play};

/// Returns a cluster in which each server has a user and keys of its own, and another password for alice.
async fn diverged_cluster() -> Servers {
    let cluster = Servers::start(3);
    let mut console = Console::activated(&cluster).await;
    console.create_user("alice").await;
    for server in 0..3 {
        let user_type = UserType::Cu;
        let name = "alice".to_owned();
        let password = secret(&format!("password{server}"));
        let change = ChangePassword { user_type, name, password, second_factor: None };
        console.send(server, change).await.unwrap();
        let name = format!("user{server}");
        console.create_user_on(server, &name).await;
        console.as_cu_on(server, &name).await;
        for _ in 0..40 {
            console.generate(server, AES).await;
        }
    }
    cluster
}

fn is_success(output: &str) -> bool {
    output.contains("\nsyncHSM success\n")
}

fn reports_failure(output: &str) -> bool {
    ["failed", "differs from server", "not copied or in doubt"].iter().any(|why| output.contains(why))
}

fn is_like(source: &Contents, destination: &Contents) -> bool {
    destination.overlaid_with(source) == *destination
}

/// Runs syncHSM twice concurrently, and returns both outputs with the contents before and after.
async fn both(
    cluster: &Servers,
    directions: [(usize, usize); 2],
) -> ([String; 2], Vec<Contents>, Vec<Contents>) {
    let before = contents(cluster).await;
    let [one, other] = directions.map(|(from, to)| play(cluster, &format!("server {from}\nsyncHSM {to}\n")));
    let (one, other) = join!(one, other);
    let output = [one.unwrap(), other.unwrap()];
    let after = contents(cluster).await;
    assert!(output.iter().all(|output| is_success(output) || reports_failure(output)), "{output:?}");
    for (server, now) in after.iter().enumerate() {
        let has_all = |old: &Contents| {
            old.users.keys().all(|name| now.users.contains_key(name))
                && old.keys.keys().all(|handle| now.keys.contains_key(handle))
        };
        assert!(has_all(&before[server]), "{output:?}");
        for (name, user) in &now.users {
            let was_somewhere = before.iter().any(|old| old.users.get(name) == Some(user));
            assert!(was_somewhere, "{name:?} on server {server}: {output:?}");
        }
    }
    (output, before, after)
}

/// Checks that a third run repairs what the two have left.
async fn settled(cluster: &Servers, from: usize) {
    crate::drift::put_back_older_credentials(cluster, from).await;
    let output = play(cluster, &format!("server {from}\nsyncHSM all\n")).await.unwrap();
    assert!(is_success(&output), "{output}");
    let after = contents(cluster).await;
    assert!(after.iter().all(|there| is_like(&after[from], there)), "{output}");
}

#[tokio::test(flavor = "multi_thread")]
async fn two_syncs_from_one_source_copy_it_once() {
    let cluster = diverged_cluster().await;
    let (output, before, after) = both(&cluster, [(0, 2), (0, 2)]).await;
    assert!(is_like(&before[0], &after[2]) || output.iter().any(|output| !is_success(output)), "{output:?}");
    settled(&cluster, 0).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn two_syncs_from_different_sources_copy_both() {
    let cluster = diverged_cluster().await;
    let (output, before, after) = both(&cluster, [(0, 2), (1, 2)]).await;
    if output.iter().all(|output| is_success(output)) {
        let keys = |source: &Contents| source.keys.iter().all(|(handle, key)| after[2].keys[handle] == *key);
        assert!(keys(&before[0]) && keys(&before[1]), "{output:?}");
        // The later one has replaced alice.
        assert!(is_like(&before[0], &after[2]) || is_like(&before[1], &after[2]), "{output:?}");
    }
    settled(&cluster, 1).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn two_syncs_in_opposite_directions_end_equal_or_report_a_failure() {
    for _ in 0..3 {
        let cluster = diverged_cluster().await;
        let (output, _, after) = both(&cluster, [(0, 1), (1, 0)]).await;
        let alice = (UserType::Cu, "alice".to_owned());
        if output.iter().all(|output| is_success(output)) {
            assert_eq!(after[0].users[&alice], after[1].users[&alice], "{output:?}");
            assert_eq!(after[0], after[1], "{output:?}");
        }
        settled(&cluster, 0).await;
    }
}
