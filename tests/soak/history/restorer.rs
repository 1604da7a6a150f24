//! An operator who deletes keys on single HSMs, and restores them on purpose to any, whatever those know of each other.

use std::sync::{Arc, Mutex};
use std::thread::sleep;

use client::cluster::Dial;
use protocol::key::{DeleteKey, GenerateKey, KeyHandle, KeySpec, Template};
use protocol::masked::{ExtractKey, HandleChoice, InsertKey, MaskedObject, OnConflict};
use protocol::search::SearchKeys;
use protocol::user::UserType;
use protocol::{Operation, Refusal};
use testutils::cluster::CO_PASSWORD;
use testutils::raw_client::{LONG_TIMEOUTS, connect, login, send};
use tokio::runtime::Handle;

use super::{Actor, Role};
use crate::random::SeededRandom;

pub(super) struct Restorer {
    /// The members that are not about to leave.
    members: Arc<Mutex<Vec<Dial>>>,
    random: SeededRandom,
    runtime: Handle,
    keys: Vec<Model>,
    restorations: usize,
}

struct Model {
    handle: KeyHandle,
    copy: MaskedObject,
    /// Whether the last acknowledged command created or restored the key.
    exists: bool,
}

/// The outcome of a request to one HSM.
enum Outcome<R> {
    Done(R),
    NotDone,
    InDoubt,
}

impl Restorer {
    pub(super) fn new(members: Arc<Mutex<Vec<Dial>>>, random: SeededRandom) -> Self {
        Self { members, random, runtime: Handle::current(), keys: Vec::new(), restorations: 0 }
    }

    fn create(&mut self, member: &Dial) {
        let generate = GenerateKey { spec: KeySpec::Aes { bytes: 16 }, template: Template::default() };
        let Outcome::Done(handles) = self.send(member, generate) else { return };
        let handle = handles[0];
        if let Outcome::Done(copy) = self.send(member, ExtractKey { handle }) {
            self.keys.push(Model { handle, copy, exists: true });
        }
    }

    fn send<O: Operation>(&self, member: &Dial, operation: O) -> Outcome<O::Reply> {
        self.runtime.block_on(async {
            let Some(link) = connect(member, &LONG_TIMEOUTS).await else { return Outcome::NotDone };
            let Some((link, Ok(_))) = send(link, login(UserType::Cu, "alice", CO_PASSWORD)).await else {
                return Outcome::NotDone;
            };
            match send(link, operation.into_request()).await {
                Some((_, Ok(reply))) => Outcome::Done(reply.and_then(O::reply).unwrap()),
                Some((_, Err(Refusal::StoreFailure))) | None => Outcome::InDoubt,
                Some((_, Err(_))) => Outcome::NotDone,
            }
        })
    }
}

impl Role for Restorer {
    fn step(&mut self) {
        sleep(self.random.millis(0..400));
        let members = self.members.lock().unwrap().clone();
        let member = &members[self.random.below(members.len())];
        if self.keys.is_empty() || self.random.below(6) == 0 {
            return self.create(member);
        }
        // Mostly a recent key, but also one whose deletion has long been settled.
        let recent = self.random.weighted(&[(4, 3), (1, usize::MAX)]).min(self.keys.len());
        let at = self.keys.len() - 1 - self.random.below(recent);
        let Model { handle, copy, exists } = &self.keys[at];
        let restores = (self.random.below(4) == 0) == *exists;
        let is_done = if restores {
            let place = HandleChoice::SameHandle;
            self.send(member, InsertKey { object: copy.clone(), place, existing: OnConflict::Replace })
                .is_done()
        } else {
            self.send(member, DeleteKey { handle: *handle }).is_done()
        };
        match is_done {
            Some(true) => {
                self.restorations += usize::from(restores && !exists);
                self.keys[at].exists = restores;
            }
            Some(false) => {}
            None => drop(self.keys.remove(at)),
        }
    }

    fn verify(&mut self, verifier: &Actor) -> String {
        let search = SearchKeys::Held(Default::default());
        let found = verifier.client.run(async |cluster| cluster.find(&search).await).unwrap();
        for Model { handle, exists, .. } in &self.keys {
            let is_found = found.iter().any(|key| key.handle == *handle);
            assert!(is_found || !exists, "a restored key is gone again: {handle}");
            assert!(!is_found || *exists, "a restoration has undone a later deletion: {handle}");
        }
        format!("{} restorations of {} keys", self.restorations, self.keys.len())
    }
}

impl<R> Outcome<R> {
    fn is_done(&self) -> Option<bool> {
        match self {
            Self::Done(_) => Some(true),
            Self::NotDone => Some(false),
            Self::InDoubt => None,
        }
    }
}
