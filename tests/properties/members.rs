//! The HSMs of a cluster as values, with changes, replication and crashes.

use hsm::{CopiedKey, Event, Hsm, Identity, RecordHash, ReplicationOutcome, SessionId, Stamper, Verdict};
use protocol::key::KeyHandle;
use protocol::message::OperationId;
use protocol::search::KeyRef;
use protocol::user::{UserId, UserType};
use protocol::{Operation, Refusal};
use wire::frame::encode;

use crate::key_users::{ALICE, OFFICER};
use crate::model::{self, World};

/// One HSM of a cluster. Its user IDs differ from those of the others.
pub(crate) struct Member {
    pub(crate) world: World,
    /// The number of starts, from which the next actor is made.
    starts: u64,
}

impl Member {
    pub(crate) fn new(node_id: u32) -> Self {
        let mut world = World::new();
        let identity =
            Identity { hsm_id: format!("hsm-{node_id}"), serial_number: node_id.to_string(), node_id };
        let others = (0..node_id).map(|other| model::user(3 + other, UserType::Co, &format!("other{other}")));
        let users = ["alice", "bob", "carol", "dave"].map(|name| (UserType::Cu, name));
        let users = users.into_iter().chain([(UserType::Co, "officer")]);
        let users =
            (3 + node_id..).zip(users).map(|(id, (user_type, name))| model::user(id, user_type, name));
        world.apply(vec![Event::Made(identity)]);
        world.apply(others.chain(users).collect());
        let mut member = Self { world, starts: 0 };
        member.start();
        member
    }

    /// Starts the HSM with a new actor, and logs in alice and the officer.
    pub(crate) fn start(&mut self) {
        self.starts += 1;
        // The order of the actors is unrelated to that of the nodes and starts.
        let actor =
            (self.starts << 8 | u64::from(self.hsm().identity().node_id)).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        self.world.stamper = Stamper::new(actor);
        self.world.apply(vec![Event::Started]);
        self.world.execute(&model::login(UserType::Cu, "alice", true), ALICE);
        self.world.execute(&model::login(UserType::Co, "officer", true), OFFICER);
    }

    pub(crate) fn send<O: Operation>(
        &mut self,
        caller: SessionId,
        id: u128,
        operation: O,
    ) -> Result<O::Reply, Refusal> {
        match self.world.execute_with_id(&operation.into_request(), caller, OperationId(id)).verdict {
            Verdict::Reply(reply) => Ok(O::reply(reply).unwrap()),
            Verdict::Refused(refusal) => Err(refusal),
            Verdict::Needs(_) => panic!("all work was done"),
        }
    }

    /// Returns the ID of a user, or an ID that nobody has.
    pub(crate) fn user(&self, name: &str) -> UserId {
        self.hsm().users().find(|(_, user)| user.name.as_str() == name).map_or(UserId(0), |(id, _)| id)
    }

    pub(crate) fn hsm(&self) -> &Hsm {
        &self.world.hsm
    }

    pub(crate) fn key(&self, handle: KeyHandle) -> Option<CopiedKey> {
        copy_of(self.hsm(), handle)
    }

    /// Restarts the HSM from its snapshot, which must hold all of it.
    pub(crate) fn restart(&mut self) {
        let stored = Hsm::from_snapshot(&encode(&self.hsm().snapshot()).unwrap()).unwrap();
        assert!(stored.token_keys().eq(self.hsm().token_keys()), "a snapshot has the keys as they were");
        self.world.hsm = stored;
        self.start();
    }

    /// Replicates from another HSM as the daemon does, and returns the outcome of the records.
    pub(crate) fn pull(&mut self, from: &Hsm) -> ReplicationOutcome {
        let deleted_users = from.deleted_users().map(|(name, dots)| (name.clone(), dots.clone())).collect();
        let of_users = self.hsm().replicate_deleted_users(deleted_users, 0).events;
        self.apply_stored(&of_users);

        let mut keys: Vec<KeyRef> = from.compared_keys().chain(self.hsm().compared_keys()).collect();
        keys.sort_by_key(|key| (from.record(*key).is_some_and(|record| record.exists()), *key));
        keys.dedup();
        let offers = keys.into_iter().filter_map(|key| from.offer(key)).collect();
        let mut outcome = self.hsm().replicate_keys(offers, 0);
        self.apply_stored(&outcome.events);
        outcome.events.extend(of_users);
        outcome
    }

    /// Returns the hash of each record that members compare.
    pub(crate) fn hashes(&self) -> Vec<(KeyRef, RecordHash)> {
        self.hsm().compared_keys().map(|key| (key, self.hsm().record(key).unwrap().hash())).collect()
    }

    /// Applies events in the form in which a store would give them back.
    fn apply_stored(&mut self, events: &[Event]) {
        self.world.apply(Event::read_stored(&encode(&(hsm::EVENTS, events)).unwrap()).unwrap());
    }
}

/// Returns a token key as a masked object would have it.
pub(crate) fn copy_of(hsm: &Hsm, handle: KeyHandle) -> Option<CopiedKey> {
    hsm.offer(hsm.key_ref(handle).ok()?)?.key
}
