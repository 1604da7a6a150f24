//! An operator who deletes keys on single HSMs, and restores them on purpose to any, whatever those know of each other.

use std::sync::{Arc, Mutex};
use std::thread::sleep;

use protocol::key::{DeleteKey, FindKeys, KeyHandle};
use protocol::masked::{ExtractKey, HandleChoice, InsertKey, MaskedObject, OnConflict};
use protocol::search::SearchKeys;
use testutils::random::SeededRandom;

use super::direct::{DirectClient, RequestError};
use super::{Actor, Role};

pub(super) struct Restorer {
    /// The members that are not about to leave.
    members: Arc<Mutex<Vec<DirectClient>>>,
    random: SeededRandom,
    keys: Vec<Model>,
    restorations: usize,
}

struct Model {
    handle: KeyHandle,
    copy: MaskedObject,
    /// Whether the last acknowledged command created or restored the key.
    exists: bool,
    /// The members on which the key was restored, and not deleted since. A deletion on another member may not have
    /// heard of that restoration, which then wins.
    restored_on: Vec<String>,
}

impl Restorer {
    pub(super) fn new(members: Arc<Mutex<Vec<DirectClient>>>, random: SeededRandom) -> Self {
        Self { members, random, keys: Vec::new(), restorations: 0 }
    }

    fn create(&mut self, member: &DirectClient) {
        let Some(handle) = member.generate() else { return };
        if let Ok(copy) = member.send(ExtractKey { handle }) {
            self.keys.push(Model { handle, copy, exists: true, restored_on: Vec::new() });
        }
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
        let Model { handle, copy, exists, .. } = &self.keys[at];
        let restores = (self.random.below(4) == 0) == *exists;
        let done = if restores {
            let place = HandleChoice::SameHandle;
            member.send(InsertKey { object: copy.clone(), place, existing: OnConflict::Replace }).map(drop)
        } else {
            member.send(DeleteKey { handle: *handle })
        };
        match done {
            Ok(()) => {
                self.restorations += usize::from(restores && !exists);
                let model = &mut self.keys[at];
                model.exists = restores;
                model.restored_on.retain(|name| *name != member.name());
                model.restored_on.extend(restores.then(|| member.name()));
            }
            Err(RequestError::NotDone) => {}
            Err(RequestError::InDoubt) => drop(self.keys.remove(at)),
        }
    }

    fn verify(&mut self, verifier: &Actor) -> String {
        let search = SearchKeys::Held(FindKeys::default());
        let found = verifier.client.run(async |cluster| cluster.find(&search).await).unwrap();
        for Model { handle, exists, restored_on, .. } in &self.keys {
            let is_found = found.iter().any(|key| key.handle == *handle);
            assert!(is_found || !exists, "a restored key is gone again: {handle}");
            assert!(
                !is_found || *exists || !restored_on.is_empty(),
                "a restoration has undone a later deletion: {handle}"
            );
        }
        format!("{} restorations of {} keys", self.restorations, self.keys.len())
    }
}
