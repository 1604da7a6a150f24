//! The HSMs of a cluster as values, with changes, replication, partitions and crashes.

use hsm::{Event, Hsm, Identity, SessionId, Verdict, Version, VersionOrder};
use hsmd::replication::deletions::DeletionTracker;
use proptest::prelude::*;
use protocol::attribute::{Attribute, SetAttribute, Value};
use protocol::key::{DeleteKey, GenerateKey, KeyHandle, ShareKey, Sharing, Template};
use protocol::key_templates::{KeyTemplates, SetKeyTemplates};
use protocol::masked::{ExtractKey, HandleChoice, InsertKey, OnConflict};
use protocol::message::OperationId;
use protocol::user::{UserId, UserRow, UserType};
use protocol::{Operation, Refusal};
use wire::frame::encode;

use crate::key_users::{AES, ALICE, OFFICER};
use crate::model::{self, World};

pub(crate) const NODES: u32 = 3;

/// An action of a console or of a member.
#[derive(Clone, Debug)]
pub(crate) enum Step {
    /// Generates a key on one HSM, and copies it to others.
    Make {
        on: usize,
        copies: [bool; NODES as usize],
    },
    /// Changes a key on the reachable HSMs, with one operation ID.
    Change {
        on: [bool; NODES as usize],
        key: usize,
        what: KeyChange,
    },
    Exchange {
        to: usize,
        from: usize,
    },
    Kill(usize),
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum KeyChange {
    Label(u8),
    Share,
    Unshare,
    Trust(u8),
    Templates,
    Delete,
}

pub(crate) fn step() -> impl Strategy<Value = Step> {
    let nodes = NODES as usize;
    let what = prop_oneof![
        (0..3u8).prop_map(KeyChange::Label),
        Just(KeyChange::Share),
        Just(KeyChange::Unshare),
        (0..2u8).prop_map(KeyChange::Trust),
        Just(KeyChange::Templates),
        Just(KeyChange::Delete),
    ];
    prop_oneof![
        1 => (0..nodes, any::<[bool; NODES as usize]>()).prop_map(|(on, copies)| Step::Make { on, copies }),
        4 => (any::<[bool; NODES as usize]>(), 0..4usize, what)
            .prop_map(|(on, key, what)| Step::Change { on, key, what }),
        4 => (0..nodes, 1..nodes).prop_map(move |(to, other)| Step::Exchange { to, from: (to + other) % nodes }),
        1 => (0..nodes).prop_map(Step::Kill),
    ]
}

/// One HSM of a cluster. Its user IDs differ from those of the others.
pub(crate) struct Member {
    pub(crate) world: World,
    pub(crate) deletions: DeletionTracker,
}

pub(crate) struct Cluster {
    pub(crate) members: Vec<Member>,
    pub(crate) keys: Vec<KeyHandle>,
    /// The newest version of each key, provided that only members with that version change it.
    pub(crate) newest: Vec<Version>,
    pub(crate) operations: u128,
}

impl Member {
    pub(crate) fn new(node_id: u32) -> Self {
        let mut world = World::new();
        let hsm_id = format!("hsm-{node_id}");
        let serial_number = node_id.to_string();
        let others = (0..node_id).map(|other| model::user(3 + other, UserType::Co, &format!("other{other}")));
        let users = [(UserType::Cu, "alice"), (UserType::Cu, "bob"), (UserType::Co, "officer")];
        let users =
            (3 + node_id..).zip(users).map(|(id, (user_type, name))| model::user(id, user_type, name));
        // A world names key values after the length of its history, so offset it to keep the members' values distinct.
        (0..node_id * 1000).for_each(|_| world.apply(Vec::new()));
        world.apply(vec![Event::Made(Identity { hsm_id, serial_number, node_id })]);
        world.apply(others.chain(users).collect());
        let mut member = Self { world, deletions: deletions(node_id) };
        member.log_in();
        member
    }

    pub(crate) fn log_in(&mut self) {
        self.world.execute(&model::login(UserType::Cu, "alice", true), ALICE);
        self.world.execute(&model::login(UserType::Co, "officer", true), OFFICER);
    }

    pub(crate) fn send<O: Operation>(
        &mut self,
        caller: SessionId,
        id: u128,
        operation: O,
    ) -> Result<O::Reply, Refusal> {
        let verdict = self.world.execute_with_id(&operation.into_request(), caller, OperationId(id)).verdict;
        match verdict {
            Verdict::Reply(reply) => Ok(O::reply(reply).unwrap()),
            Verdict::Refused(refusal) => Err(refusal),
            Verdict::Needs(_) => panic!("all work was done"),
        }
    }

    pub(crate) fn user(&self, name: &str) -> UserId {
        self.world.users().into_iter().find(|row| row.name == name).unwrap().id
    }

    pub(crate) fn change(&mut self, id: u128, handle: KeyHandle, what: KeyChange) -> Result<(), Refusal> {
        let set = |attribute, value| SetAttribute { handle, attribute, value };
        match what {
            KeyChange::Label(label) => {
                self.send(ALICE, id, set(Attribute::Label, Value::Text(label.to_string())))
            }
            KeyChange::Trust(flag) => self.send(OFFICER, id, set(Attribute::Trusted, Value::Byte(flag))),
            KeyChange::Templates => {
                let templates =
                    KeyTemplates { wrap: vec![(Attribute::Encrypt, Value::Byte(1))], unwrap: Vec::new() };
                self.send(ALICE, id, SetKeyTemplates { handle, templates })
            }
            KeyChange::Delete => self.send(ALICE, id, DeleteKey { handle }),
            KeyChange::Share | KeyChange::Unshare => {
                let sharing =
                    if matches!(what, KeyChange::Share) { Sharing::Share } else { Sharing::Unshare };
                let users = vec![self.user("bob")];
                self.send(ALICE, id, ShareKey { handle, users, sharing })
            }
        }
    }

    pub(crate) fn hsm(&self) -> &Hsm {
        &self.world.hsm
    }

    /// Simulates a crash and a restart, and checks that the snapshot equals the replayed history.
    pub(crate) fn kill(&mut self) -> Result<(), TestCaseError> {
        let bytes = encode(&self.hsm().snapshot()).unwrap();
        let stored = Hsm::from_snapshot(&bytes).unwrap();
        let mut replayed = Hsm::default();
        self.world.history.iter().flatten().for_each(|event| replayed.apply(event));
        prop_assert!(encode(&replayed.snapshot()).unwrap() == bytes, "replay gives what a snapshot has");
        self.world.hsm = stored;
        self.world.apply(vec![Event::Started]);
        let node_id = self.hsm().identity().node_id;
        self.deletions = deletions(node_id);
        self.log_in();
        Ok(())
    }
}

pub(crate) fn deletions(node_id: u32) -> DeletionTracker {
    DeletionTracker::new(node_id, 0..NODES)
}

/// Which copies of a key a change may reach.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Changes {
    AnyCopy,
    /// No two changes conflict.
    NewestCopies,
}

impl Cluster {
    pub(crate) fn new() -> Self {
        let members = (0..NODES).map(Member::new).collect();
        Self { members, keys: Vec::new(), newest: Vec::new(), operations: 1 << 64 }
    }

    pub(crate) fn run_step(&mut self, step: &Step, changes: Changes) -> Result<(), TestCaseError> {
        self.operations += 1;
        match step {
            Step::Make { on, copies } => self.generate(*on, copies),
            Step::Change { on, key, what } => {
                if let Some(handle) = self.keys.get(*key).copied() {
                    self.change(on, *key, handle, *what, changes)?;
                }
            }
            Step::Exchange { to, from } => drop(self.exchange(*to, *from)?),
            Step::Kill(node) => self.members[*node].kill()?,
        }
        Ok(())
    }

    /// Generates a key on the first member, and copies it to the others.
    pub(crate) fn generate_and_copy_everywhere(&mut self) {
        self.generate(0, &[false, true, true]);
    }

    pub(crate) fn generate_on_first_only(&mut self) {
        self.generate(0, &[false; 3]);
    }

    /// Generates a key on a member. `copies` says for each member whether it gets a copy.
    pub(crate) fn generate(&mut self, on: usize, copies: &[bool]) {
        if self.keys.len() == 4 {
            return;
        }
        let id = self.operations << 8;
        let maker = &mut self.members[on];
        let created = maker.send(ALICE, id, GenerateKey { spec: AES, template: Template::default() });
        let Ok([handle]) = created.as_deref() else { panic!("alice makes keys") };
        let object = maker.send(ALICE, id + 1, ExtractKey { handle: *handle }).unwrap();
        self.newest.push(maker.hsm().version(*handle).unwrap());
        self.keys.push(*handle);
        for (member, _) in self.members.iter_mut().zip(copies).filter(|(_, is_copied)| **is_copied) {
            let object = object.clone();
            let place = HandleChoice::SameHandle;
            let existing = OnConflict::Compare;
            member.send(ALICE, id + 2, InsertKey { object, place, existing }).unwrap();
        }
    }

    pub(crate) fn change(
        &mut self,
        on: &[bool],
        key: usize,
        handle: KeyHandle,
        what: KeyChange,
        changes: Changes,
    ) -> Result<(), TestCaseError> {
        let id = self.operations << 8;
        let only_newest = changes == Changes::NewestCopies;
        let newest = self.newest[key];
        let mut after = None;
        for (member, _) in self.members.iter_mut().zip(on).filter(|(_, is_on)| **is_on) {
            if only_newest && member.hsm().version(handle) != Some(newest) {
                continue;
            }
            if member.change(id, handle, what).is_ok() {
                let version = member.hsm().version(handle).unwrap();
                prop_assert!(!only_newest || after.is_none_or(|after| after == version), "equal changes");
                after = Some(version);
            }
        }
        self.newest[key] = after.unwrap_or(newest);
        Ok(())
    }

    /// Replicates as the daemons do, and returns the number of keys taken.
    pub(crate) fn exchange(&mut self, to: usize, from: usize) -> Result<usize, TestCaseError> {
        let users = self.users();
        let [to, from] = self.members.get_disjoint_mut([to, from]).unwrap();
        let named = to.deletions.of(to.world.hsm.versions());
        let own = to.hsm().identity().node_id;
        let other = from.hsm().identity().node_id;
        from.deletions.learn(&named, own, |handle| from.world.hsm.version(handle));
        let mut message = from.deletions.of(from.world.hsm.versions());
        message.extend(from.deletions.settled(&named));
        to.deletions.learn(&message, other, |handle| to.world.hsm.version(handle));
        let wanted = from.hsm().versions().filter(|(handle, version)| {
            to.hsm().order(*handle, *version, None) != VersionOrder::Known
                && !to.deletions.is_forgotten(*handle, *version)
        });
        let wanted: Vec<_> = wanted.map(|(handle, _)| handle).collect();
        let followed = to.hsm().replicate_keys(from.hsm().offer(&wanted), 0);
        prop_assert!(followed.waiting.is_empty());
        to.world.apply(followed.events);
        let settled = to.deletions.to_forget();
        let handles: Vec<_> = settled.iter().map(|(handle, _)| *handle).collect();
        let known = to.hsm().offer(&handles);
        let forgotten = to.hsm().forgotten(&settled);
        to.world.apply(forgotten);
        to.deletions.forget(known);
        prop_assert_eq!(users, self.users(), "no user follows");
        Ok(followed.taken.len())
    }

    pub(crate) fn users(&self) -> Vec<Vec<UserRow>> {
        self.members.iter().map(|member| member.world.users()).collect()
    }

    /// Replicates between all members until nothing changes.
    pub(crate) fn exchange_all(&mut self) -> Result<(), TestCaseError> {
        for _ in 0..8 {
            let mut taken = 0;
            for (to, from) in (0..3).flat_map(|to| [(to, (to + 1) % 3), (to, (to + 2) % 3)]) {
                taken += self.exchange(to, from)?;
            }
            if taken == 0 {
                return Ok(());
            }
        }
        prop_assert!(false, "it never ends");
        Ok(())
    }

    pub(crate) fn versions(&self, handle: KeyHandle) -> Vec<Option<Version>> {
        self.members.iter().map(|member| member.hsm().version(handle)).collect()
    }
}
