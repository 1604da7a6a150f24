//! Plays commands and repairs, written as text, on a cluster of members 0 and 1, and its clone of members 2 and 3.
//! Member 4 is a restored backup from before the cloning.
//!
//! A step begins with the members that take it, as in `01 unshare 6 bob`. In `2 mirror 0`, member 2 is the destination,
//! and member 0 the source. `sync`, `mirror` and `restore` stand for `syncHSM` with each option. After `3 down`, member 3
//! takes part in nothing until `3 up`. After `0 fails 2`, the next `syncHSM` from member 0 ends after two steps of its plan.

use std::collections::{BTreeMap, BTreeSet};

use hsm::{CopiedKey, Identity, LostObject, SessionId, Verdict};
use protocol::attribute::{Attribute, SetAttribute, Value};
use protocol::direction::{Account, Evidence, Planned, RecallPast, Route};
use protocol::dots::ChangeContext;
use protocol::key::{DeleteKey, KeyHandle, ShareKey, Sharing};
use protocol::masked::{ExtractKey, ExtractUser, InsertKeys, InsertUser, KeyCopy, OnConflict};
use protocol::message::{OperationId, Terms};
use protocol::search::KeyRef;
use protocol::user::{CreateUser, DeleteUser, UserType};
use protocol::{Operation, Refusal, Request, Secret};

use crate::key_users::{ALICE, OFFICER};
use crate::members::Member;
use crate::restrictions::{insertion, other_key, plain_key};
use crate::sequences::numbers;

pub(crate) const USERS: [&str; 2] = ["bob", "carol"];

/// Key 6 is shared with both users from the start. Key 7 is made after the cloning, if at all.
pub(crate) const KEYS: [&str; 2] = ["6", "7"];

pub(crate) struct Family {
    pub(crate) members: [Member; 5],
    pub(crate) down: BTreeSet<usize>,
    /// The number of steps after which a member fails when it is next a source.
    pub(crate) failures: BTreeMap<usize, usize>,
    clock_leads: [u64; 5],
    steps: u64,
    requests: u128,
}

pub(crate) fn cluster_of(member: usize) -> usize {
    member / 2
}

pub(crate) fn handle(word: &str) -> KeyHandle {
    KeyHandle(word.parse().unwrap())
}

impl Family {
    /// Plays steps that are separated by `; `, each of which must succeed.
    pub(crate) fn play(sequence: &str) -> Self {
        let mut family = Self {
            members: [0, 1, 2, 3, 4].map(Member::new),
            down: BTreeSet::new(),
            failures: BTreeMap::new(),
            clock_leads: [0; 5],
            steps: 0,
            requests: 1 << 32,
        };
        for number in 0..5 {
            let identity: Identity = family.members[number].hsm().identity().clone();
            if number == 0 {
                family.send(0, ALICE, insertion(plain_key(), OnConflict::Commit)).unwrap();
            } else {
                family.members[number].world.hsm = family.members[0].hsm().clone_as(identity);
                family.members[number].start();
            }
        }
        family.then(sequence);
        family
    }

    pub(crate) fn then(&mut self, sequence: &str) -> &mut Self {
        for step in sequence.split("; ").filter(|step| !step.is_empty()) {
            self.run(step).unwrap_or_else(|refusal| panic!("{step}: {refusal:?}"));
        }
        self
    }

    pub(crate) fn run(&mut self, step: &str) -> Result<(), Refusal> {
        self.steps += 1;
        for (member, lead) in self.members.iter_mut().zip(self.clock_leads) {
            member.world.now = 1000 * (self.steps + lead);
        }
        let words: Vec<&str> = step.split(' ').collect();
        let mut on = numbers(words[0]);
        if words[1] == "up" {
            self.down.retain(|member| !on.contains(member));
            return Ok(());
        }
        on.retain(|member| !self.down.contains(member));
        let route = |source: &str, destination| Route { source: numbers(source)[0], destination };
        for member in on.iter().copied() {
            match words[1..] {
                ["down"] => drop(self.down.insert(member)),
                ["fails", steps] => drop(self.failures.insert(member, steps.parse().unwrap())),
                ["pull"] if self.down.contains(&(member ^ 1)) => {}
                ["pull"] => {
                    let fellow = self.members[member ^ 1].hsm().clone();
                    self.members[member].pull(&fellow);
                }
                ["clock", lead] => self.clock_leads[member] = lead.parse().unwrap(),
                ["restart"] => self.members[member].restart(),
                ["lose", name] => {
                    let lost = if USERS.contains(&name) {
                        LostObject::User(UserType::Cu, name.to_owned())
                    } else {
                        LostObject::Key(handle(name))
                    };
                    let events = self.members[member].hsm().lose(&lost)?;
                    self.members[member].world.apply(events);
                }
                [mode @ ("sync" | "mirror" | "restore"), source] => {
                    return self.sync_hsm(numbers(source)[0], &on, mode);
                }
                ["syncUser", name, source] => self.copy_user(route(source, member), name, None)?,
                ["syncKey", key, source] => self.copy_key(route(source, member), handle(key), None)?,
                ref command => return self.command(&on, command),
            }
        }
        Ok(())
    }

    /// Returns a member's users, keys and rights, as in `bob`, `6`, `6/bob` and `6/decrypt`. A share counts even while
    /// it waits for its user.
    pub(crate) fn items(&self, member: usize) -> BTreeSet<String> {
        let users = USERS.into_iter().filter(|name| self.password(member, name).is_some());
        let mut items: BTreeSet<String> = users.map(str::to_owned).collect();
        for (name, key) in
            KEYS.into_iter().filter_map(|name| Some((name, self.members[member].key(handle(name))?)))
        {
            let rights = key
                .shared_with
                .iter()
                .map(|(_, user)| user.as_str())
                .chain(key.attributes.decrypt.then_some("decrypt"));
            items.extend(rights.map(|right| format!("{name}/{right}")).chain([name.to_owned()]));
        }
        items
    }

    /// Returns a user's password, which tells her from her namesakes, because each creation has another.
    pub(crate) fn password(&self, member: usize, name: &str) -> Option<String> {
        let (_, user) = self.members[member].hsm().users().find(|(_, user)| user.name.as_str() == name)?;
        Some(user.password.0.clone())
    }

    pub(crate) fn evidence(&mut self) -> Evidence {
        let users = USERS.map(|name| Account::new(UserType::Cu, name)).to_vec();
        let keys: Vec<KeyRef> = (0..5).flat_map(|member| self.keys(member).into_values()).collect();
        let mut evidence = Evidence::default();
        for member in 0..5 {
            let past =
                self.send(member, OFFICER, RecallPast { users: users.clone(), keys: keys.clone() }).unwrap();
            evidence.add(member, cluster_of(member), past);
        }
        evidence
    }

    pub(crate) fn keys(&self, member: usize) -> BTreeMap<KeyHandle, KeyRef> {
        let hsm = self.members[member].hsm();
        hsm.token_keys().map(|(handle, _)| (handle, hsm.key_ref(handle).unwrap())).collect()
    }

    pub(crate) fn send<O: Operation>(
        &mut self,
        member: usize,
        caller: SessionId,
        operation: O,
    ) -> Result<O::Reply, Refusal> {
        self.requests += 1;
        self.members[member].send(caller, self.requests, operation)
    }

    pub(crate) fn copy_user(
        &mut self,
        route: Route,
        name: &str,
        planned: Option<Planned>,
    ) -> Result<(), Refusal> {
        let object =
            self.send(route.source, OFFICER, ExtractUser { id: self.members[route.source].user(name) })?;
        self.send(route.destination, OFFICER, InsertUser { object, existing: OnConflict::Replace, planned })
            .map(drop)
    }

    pub(crate) fn copy_key(
        &mut self,
        route: Route,
        handle: KeyHandle,
        planned: Option<Planned>,
    ) -> Result<(), Refusal> {
        let object = self.send(route.source, OFFICER, ExtractKey { handle })?;
        let copies = vec![KeyCopy { object, existing: OnConflict::Replace, planned }];
        self.send(route.destination, OFFICER, InsertKeys { copies })?.remove(0).map(drop)
    }

    /// Runs the dry run of a command on these members, and then commits it with the joined context.
    fn command(&mut self, on: &[usize], words: &[&str]) -> Result<(), Refusal> {
        let requests: Vec<_> = on.iter().map(|member| (*member, self.request(*member, words))).collect();
        let mut context = ChangeContext::default();
        for (member, (caller, request)) in &requests {
            let world = &self.members[*member].world;
            if let Verdict::Refused(refusal) = world.dry_run(request, *caller).verdict {
                return Err(refusal);
            }
            context.join(&world.hsm.change_context(request, &[], &world.stamper, world.now));
        }
        self.requests += 1;
        for (member, (caller, request)) in requests {
            let world = &mut self.members[member].world;
            world.terms =
                Terms { context: request.has_context().then(|| context.clone()), ..Terms::default() };
            let verdict = world.execute_with_id(&request, caller, OperationId(self.requests)).verdict;
            world.terms = Terms::default();
            if let Verdict::Refused(refusal) = verdict {
                return Err(refusal);
            }
        }
        Ok(())
    }

    fn request(&self, member: usize, command: &[&str]) -> (SessionId, Request) {
        let share =
            |key, name, sharing| ShareKey::new(handle(key), vec![self.members[member].user(name)], sharing);
        let user_type = UserType::Cu;
        match *command {
            ["create", key] => {
                let key = CopiedKey { handle: handle(key), shared_with: Vec::new(), ..other_key() };
                (ALICE, insertion(key, OnConflict::Commit).into_request())
            }
            ["delete", key] => (ALICE, DeleteKey { handle: handle(key) }.into_request()),
            [verb, key, "decrypt"] => {
                let value = Value::Byte((verb == "share").into());
                (
                    ALICE,
                    SetAttribute { handle: handle(key), attribute: Attribute::Decrypt, value }.into_request(),
                )
            }
            ["share", key, name] => (ALICE, share(key, name, Sharing::Share).into_request()),
            ["unshare", key, name] => (ALICE, share(key, name, Sharing::UnshareIfShared).into_request()),
            ["createUser", name] => {
                let password = Secret::new(format!("password{}", self.steps));
                (
                    OFFICER,
                    CreateUser { user_type, name: name.to_owned(), password, second_factor: None }
                        .into_request(),
                )
            }
            ["deleteUser", name] => (OFFICER, DeleteUser { user_type, name: name.to_owned() }.into_request()),
            _ => panic!("{command:?} is not a command"),
        }
    }
}
