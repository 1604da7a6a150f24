//! Keys for a test transcript, which are generated on server 0 and copied to the others as clients do.

use client::cluster::{Cluster, PreparedRequest};
use protocol::key::{GenerateKey, KeySpec, Lifetime, Template};
use protocol::masked::{ExtractKey, HandleChoice, InsertKey, OnConflict};
use protocol::session::Login;
use protocol::user::{UserId, UserType};
use protocol::{Operation, Secret};

/// Parses `AES key`, `session AES key`, `RSA pair` or `generic secret`, followed by any of `labelled x`, `shared with
/// 4,5` and `needing 2`.
pub(crate) fn parse(words: &[&str]) -> GenerateKey {
    let (lifetime, words) = match words {
        ["session", rest @ ..] => (Lifetime::Session, rest),
        _ => (Lifetime::Token, words),
    };
    let (spec, mut rest) = match words {
        ["AES", "key", rest @ ..] => (KeySpec::Aes { bytes: 32 }, rest),
        ["RSA", "pair", rest @ ..] => (KeySpec::Rsa { bits: 2048 }, rest),
        ["generic", "secret", rest @ ..] => (KeySpec::GenericSecret { bytes: 20 }, rest),
        _ => panic!("no such key: {words:?}"),
    };
    let mut template = Template { lifetime, ..Template::default() };
    loop {
        rest = match rest {
            [] => return GenerateKey { spec, template },
            ["labelled", label, rest @ ..] => {
                template.label = (*label).to_owned();
                rest
            }
            ["shared", "with", users, rest @ ..] => {
                template.shared_with = users.split(',').map(|user| UserId(user.parse().unwrap())).collect();
                rest
            }
            ["needing", users, rest @ ..] => {
                template.m_value = users.parse().unwrap();
                rest
            }
            _ => panic!("no such property of a key: {rest:?}"),
        };
    }
}

/// Generates keys as a CU on the first of these servers, and copies them to the others. The connection stays open.
pub(crate) async fn make(cluster: &mut Cluster, name: &str, new: &GenerateKey, everywhere: &[usize]) {
    cluster.open(everywhere, |_| (), |_, _| ()).await;
    let password = Secret::new(format!("{name}password"));
    send(
        cluster,
        everywhere,
        Login { user_type: UserType::Cu, name: name.to_owned(), password, second_factor: None },
    )
    .await;
    let handles = send(cluster, &everywhere[..1], new.clone()).await.remove(0);
    if new.template.lifetime == Lifetime::Session {
        return;
    }
    for handle in handles {
        let object = send(cluster, &everywhere[..1], ExtractKey { handle }).await.remove(0);
        let place = HandleChoice::SameHandle;
        let existing = OnConflict::Compare;
        send(cluster, &everywhere[1..], InsertKey { object, place, existing }).await;
    }
}

pub(crate) async fn send<O: Operation>(
    cluster: &mut Cluster,
    scope: &[usize],
    operation: O,
) -> Vec<O::Reply> {
    let request = PreparedRequest::new(operation).unwrap();
    let responses = cluster.execute(scope, &request).await;
    responses.into_iter().map(|response| response.unwrap()).collect()
}
