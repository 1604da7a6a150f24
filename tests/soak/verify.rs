//! The final check that everything that was acknowledged is there.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use client::cluster::Dial;
use protocol::Operation;
use protocol::attribute::{Attributes, ReadAttributes};
use protocol::key::{DeleteKey, FindKeys, KeyClass, KeyHandle};
use protocol::user::UserType;
use serde_json::Value;
use testutils::cluster::CO_PASSWORD;
use testutils::process::{console, run, utf8};
use testutils::raw_client::{LONG_TIMEOUTS, connect, login, send};

use crate::context::{Context, SERVERS};
use crate::model::{Cell, KeyModel};
use crate::officers::{Officer, password};
use crate::user_session::UserSession;
use crate::worker::{label, number};

const ATTEMPTS: u32 = 20;

/// A user's keys on one server.
type Found = BTreeMap<KeyHandle, Key>;

struct Key {
    /// The number in the key's label.
    number: Option<u64>,
    class: KeyClass,
    kcv: Option<[u8; 3]>,
}

/// Compares the keys of one user with the model, and makes all servers equal.
pub(crate) async fn keys(context: &Arc<Context>, name: &str, password: &str, model: &KeyModel) {
    let mut session =
        UserSession::new(context, &context.direct, UserType::Cu, name, password).with_long_timeouts();
    session.ready().await;
    let mut found = Vec::new();
    for server in 0..SERVERS {
        let Some(keys) = keys_on(&mut session, server, model).await else {
            return session.violation(&format!("server {server} does not say which keys there are"));
        };
        compare(&session, model, server, &keys);
        found.push(keys);
    }
    compare_servers(&session, &found);
    make_equal(&mut session, &found).await;
}

async fn keys_on(session: &mut UserSession, server: usize, model: &KeyModel) -> Option<Found> {
    let mut found = Found::new();
    for handle in own_handles(session, server, model).await? {
        let Attributes { label, class, kcv, .. } =
            with_retries(session, server, ReadAttributes { handle }).await?;
        found.insert(handle, Key { number: number(&label), class, kcv });
    }
    Some(found)
}

/// Returns the user's own keys. A search also finds the public keys of all other users.
async fn own_handles(
    session: &mut UserSession,
    server: usize,
    model: &KeyModel,
) -> Option<BTreeSet<KeyHandle>> {
    let mut handles = BTreeSet::new();
    for class in [KeyClass::Secret, KeyClass::Private] {
        handles.extend(
            with_retries(session, server, FindKeys { class: Some(class), ..FindKeys::default() }).await?,
        );
    }
    let public = FindKeys { class: Some(KeyClass::Public), ..FindKeys::default() };
    let public = with_retries(session, server, public).await?;
    handles.extend(public.into_iter().filter(|handle| model.keys.contains_key(handle)));
    for (_, number) in model.orphans.iter().filter(|(of, _)| *of == server) {
        let label = Some(label(&session.name, *number));
        handles.extend(with_retries(session, server, FindKeys { label, ..FindKeys::default() }).await?);
    }
    Some(handles)
}

/// Executes an operation with retries, because on a busy machine an HSM may not be reached at once.
async fn with_retries<O: Operation + Clone>(
    session: &mut UserSession,
    server: usize,
    operation: O,
) -> Option<O::Reply> {
    for _ in 0..ATTEMPTS {
        if let Ok(reply) = session.execute(server, operation.clone()).await {
            return Some(reply);
        }
        session.ready().await;
    }
    None
}

fn compare(session: &UserSession, model: &KeyModel, server: usize, found: &Found) {
    let report = &session.context.report;
    let handles: BTreeSet<KeyHandle> = model.keys.keys().chain(found.keys()).copied().collect();
    for handle in handles {
        let is = found.get(&handle).and_then(|key| key.number);
        if model.allows(server, handle, is) {
            report.count("verified at the end: keys, on each server");
        } else {
            let cell = model.keys.get(&handle).map(|cells| &cells[server]);
            session.violation(&format!(
                "at the end, key {handle} on server {server} is {is:?}, expected {cell:?}"
            ));
        }
        let has_doubt = |cells: &Vec<Cell<_>>| cells[server].values().count() > 1;
        if model.keys.get(&handle).is_some_and(has_doubt) {
            report.count("keys in doubt at the end, on each server");
        }
    }
    // The halves of a pair share their label.
    let own = found.values().filter(|key| key.class != KeyClass::Public);
    let labels: Vec<_> = own.filter_map(|key| key.number).collect();
    let once: BTreeSet<_> = labels.iter().collect();
    if labels.len() > once.len() {
        session.violation(&format!("server {server} has made a key twice: {labels:?}"));
    }
}

/// Checks that the copies under one handle are copies of one key.
fn compare_servers(session: &UserSession, found: &[Found]) {
    for (handle, key) in &found[0] {
        for (server, other) in found.iter().enumerate().skip(1) {
            if other.get(handle).is_some_and(|other| other.kcv != key.kcv) {
                session.violation(&format!("key {handle} is another one on server {server}"));
            }
        }
    }
}

/// Deletes the keys that some server lacks from the others, as their owner would.
async fn make_equal(session: &mut UserSession, found: &[Found]) {
    let all: BTreeSet<KeyHandle> = found.iter().flat_map(Found::keys).copied().collect();
    for handle in all.into_iter().filter(|handle| !found.iter().all(|keys| keys.contains_key(handle))) {
        session.context.report.count("keys that not all servers had, deleted at the end");
        for server in (0..SERVERS).filter(|server| found[*server].contains_key(&handle)) {
            if with_retries(session, server, DeleteKey { handle }).await.is_none() {
                session.violation(&format!("key {handle} cannot be deleted from server {server}"));
            }
        }
    }
}

/// Compares the users of an officer with what the servers list, and logs them in.
pub(crate) async fn users(context: &Arc<Context>, officer: &Officer, listed: &[Value]) {
    for (server, row) in listed.iter().enumerate() {
        officer.compare(server, &row["data"]["users"]);
        let there: BTreeSet<&str> = row["data"]["users"]
            .as_array()
            .unwrap()
            .iter()
            .filter_map(|user| user["name"].as_str())
            .collect();
        for (name, cells) in officer.users.iter().filter(|(name, _)| there.contains(name.as_str())) {
            let passwords: Vec<u64> = cells[server].values().copied().flatten().collect();
            if can_log_in(&context.direct[server], name, &passwords).await {
                context.report.count("verified at the end: users with their passwords, on each server");
            } else {
                context
                    .report
                    .violation(format!("{name} is not let in on {server} with any of {passwords:?}"));
            }
        }
    }
}

async fn can_log_in(dial: &Dial, name: &str, passwords: &[u64]) -> bool {
    for number in passwords {
        let Some(link) = connect(dial, &LONG_TIMEOUTS).await else { return false };
        if let Some((_, Ok(_))) = send(link, login(UserType::Cu, name, &password(*number))).await {
            return true;
        }
    }
    false
}

/// Runs a command in the real console, and returns one row for each server.
pub(crate) fn rows(context: &Context, command: &str) -> Vec<Value> {
    let login = format!("loginHSM CO admin {CO_PASSWORD}");
    let config = context.cluster.config();
    let arguments = [utf8(&config), "--output", "json", "-c", &login, "-c", command];
    let shown = || run(&mut console(&arguments), "");
    let shown = (1..ATTEMPTS).map(|_| shown()).find(|exited| exited.code == Some(0)).unwrap_or_else(shown);
    let last: Value = serde_json::from_str(shown.with_code(0).stdout.lines().last().unwrap()).unwrap();
    last["servers"].as_array().unwrap().clone()
}

/// Checks that handles, key material, owners and sharing are the same everywhere.
pub(crate) fn hashes(context: &Context) {
    let hashes: BTreeSet<String> =
        rows(context, "findAllKeys 0 1").iter().map(|row| row["data"]["hash"].to_string()).collect();
    match hashes.len() {
        1 => context.report.line("hashes of all keys", "equal on all servers"),
        _ => context.report.violation(format!("the servers have not the same keys: {hashes:?}")),
    }
}
