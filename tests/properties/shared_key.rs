//! One key on every member of a cluster, and commands that reach some members or all with one operation ID.

use std::collections::{BTreeMap, BTreeSet};

use hsm::{Event, SessionId, Verdict, Version};
use proptest::prelude::*;
use protocol::attribute::{Attribute, SetAttribute, Value};
use protocol::key::{KeyHandle, ShareKey, Sharing};
use protocol::message::{OperationId, Round};
use protocol::user::{DeleteUser, UserId, UserType};
use protocol::{Operation, Request};

use crate::key_users::{ALICE, OFFICER};
use crate::members::{Cluster, Member};
use crate::model;

pub(crate) const ALL: &[usize] = &[0, 1, 2];

const USERS: [&str; 3] = ["bob", "carol", "dave"];

#[derive(Clone, Copy, Debug)]
pub(crate) enum Command {
    Share(&'static str),
    Unshare(&'static str),
    Label(u32),
    Trust(u8),
    DeleteUser(&'static str),
}

#[derive(Clone, Debug)]
pub(crate) enum Action {
    Run(Vec<usize>, Command),
    Exchange { to: usize, from: usize },
    Restart(usize),
}

/// Returns actions whose commands go to all members, or to those that `some_members` chooses.
pub(crate) fn actions(some_members: impl Strategy<Value = Vec<usize>>) -> impl Strategy<Value = Vec<Action>> {
    let user = || prop::sample::select(&USERS);
    let command = || {
        prop_oneof![
            3 => user().prop_map(Command::Share),
            3 => user().prop_map(Command::Unshare),
            2 => (0..1000u32).prop_map(Command::Label),
            1 => (0..2u8).prop_map(Command::Trust),
        ]
    };
    let action = prop_oneof![
        30 => (some_members, command()).prop_map(|(members, command)| Action::Run(members, command)),
        10 => command().prop_map(|command| Action::Run(ALL.to_vec(), command)),
        1 => user().prop_map(|user| Action::Run(ALL.to_vec(), Command::DeleteUser(user))),
        10 => (0..3usize, 1..3usize).prop_map(|(to, other)| Action::Exchange { to, from: (to + other) % 3 }),
        2 => (0..3usize).prop_map(Action::Restart),
    ];
    // An unshare is refused unless all of its members have the share, so most keys begin with some shares.
    let first_shares = prop::sample::subsequence(&USERS, 0..=3).prop_map(|users| {
        Vec::from_iter(users.into_iter().map(|user| Action::Run(ALL.to_vec(), Command::Share(user))))
    });
    (first_shares, prop::collection::vec(action, 15..35)).prop_map(|(first, rest)| [first, rest].concat())
}

/// Leaves out each action that would make the key [ambiguous](SharedKey::is_ambiguous), which would waste the case.
pub(crate) fn without_ambiguity(mut actions: Vec<Action>, earlier_members: &[usize]) -> Vec<Action> {
    loop {
        let mut key = SharedKey::new();
        key.earlier_members.extend(earlier_members);
        let makes_ambiguous = |action: &Action| key.act(action).is_ok() && key.is_ambiguous;
        let Some(index) = actions.iter().position(makes_ambiguous) else { return actions };
        actions.remove(index);
    }
}

pub(crate) struct SharedKey {
    pub(crate) cluster: Cluster,
    pub(crate) handle: KeyHandle,
    /// The members that record no operations in their histories, like those of earlier releases.
    pub(crate) earlier_members: BTreeSet<usize>,
    /// Whether two members have reached the same key by different changes. The manual names that as a limit.
    pub(crate) is_ambiguous: bool,
    /// The number of the action that has first made each version. Each command has its number as its operation ID.
    births: BTreeMap<Version, (u128, Maker)>,
    actions: u128,
}

#[derive(Clone, Copy, PartialEq)]
enum Maker {
    Command,
    Merge,
}

impl SharedKey {
    pub(crate) fn new() -> Self {
        let mut cluster = Cluster::new();
        for (offset, member) in (20..).zip(&mut cluster.members) {
            let users = (offset..).zip(&USERS[1..]).map(|(id, name)| model::user(id, UserType::Cu, name));
            member.world.apply(users.collect());
        }
        cluster.generate_and_copy_everywhere();
        let handle = cluster.keys[0];
        let births = BTreeMap::new();
        Self {
            cluster,
            handle,
            earlier_members: BTreeSet::new(),
            is_ambiguous: false,
            births,
            actions: 1 << 32,
        }
    }

    /// Returns `false` if the action is a command that a member refuses. As after a dry run, nothing changes then.
    pub(crate) fn act(&mut self, action: &Action) -> Result<bool, TestCaseError> {
        self.actions += 1;
        match action {
            Action::Run(members, command) => return Ok(self.try_command(members, *command)),
            Action::Restart(member) => self.cluster.members[*member].kill()?,
            Action::Exchange { to, from } => {
                let before = self.version(*to);
                self.cluster.exchange(*to, *from)?;
                let after = self.version(*to);
                if after != self.version(*from) && after != before {
                    self.note_birth(after, Maker::Merge);
                }
                // A member takes an equal key with more changes for newer, even if its own version was made later.
                let birth = |version| self.births.get(&version).map(|(number, _)| *number);
                self.is_ambiguous |= after.state == before.state && birth(after) < birth(before);
            }
        }
        Ok(true)
    }

    pub(crate) fn run(&mut self, members: &[usize], command: Command) {
        assert!(self.act(&Action::Run(members.to_vec(), command)).unwrap(), "{command:?}");
    }

    /// Replicates until nothing changes, and returns the users with whom all members then share the key.
    pub(crate) fn settle(&mut self) -> Vec<String> {
        self.cluster.exchange_all().unwrap();
        assert!(ALL.iter().all(|member| self.version(*member) == self.version(0)));
        self.shares(0)
    }

    pub(crate) fn shares(&self, member: usize) -> Vec<String> {
        let mut names: Vec<_> = self.key(member).shared_with.into_iter().map(|(_, name)| name).collect();
        names.sort();
        names
    }

    pub(crate) fn key(&self, member: usize) -> hsm::CopiedKey {
        self.cluster.members[member].hsm().offer(&[self.handle]).remove(0).key.unwrap()
    }

    pub(crate) fn version(&self, member: usize) -> Version {
        self.cluster.members[member].hsm().version(self.handle).unwrap()
    }

    fn try_command(&mut self, members: &[usize], command: Command) -> bool {
        let round = Round::Perform(OperationId(self.actions));
        let decide = |number: &usize| {
            let member = &self.cluster.members[*number];
            let (request, session) = request(member, self.handle, command);
            member.world.decide(&request, session, round)
        };
        let decisions: Vec<_> = members.iter().map(decide).collect();
        if !decisions.iter().all(|decision| matches!(decision.verdict, Verdict::Reply(_))) {
            return false;
        }

        for (number, mut decision) in members.iter().zip(decisions) {
            if self.earlier_members.contains(number) {
                decision.events.retain(|event| !matches!(event, Event::Performed(_)));
            }
            let before = self.version(*number);
            self.cluster.members[*number].world.apply(decision.events);
            if self.version(*number) != before {
                self.note_birth(self.version(*number), Maker::Command);
            }
        }
        true
    }

    fn note_birth(&mut self, version: Version, maker: Maker) {
        let first = *self.births.entry(version).or_insert((self.actions, maker));
        let is_same_origin =
            first == (self.actions, maker) || (first.1, maker) == (Maker::Merge, Maker::Merge);
        self.is_ambiguous |= !is_same_origin;
    }
}

fn request(member: &Member, handle: KeyHandle, command: Command) -> (Request, SessionId) {
    let share = |name: &str, sharing| {
        let id =
            member.world.users().into_iter().find(|row| row.name == name).map_or(UserId(0), |row| row.id);
        (ShareKey { handle, users: vec![id], sharing }.into_request(), ALICE)
    };
    let set = |attribute, value| SetAttribute { handle, attribute, value }.into_request();
    match command {
        Command::Share(name) => share(name, Sharing::Share),
        Command::Unshare(name) => share(name, Sharing::Unshare),
        Command::Label(label) => (set(Attribute::Label, Value::Text(label.to_string())), ALICE),
        Command::Trust(flag) => (set(Attribute::Trusted, Value::Byte(flag)), OFFICER),
        Command::DeleteUser(name) => {
            (DeleteUser { user_type: UserType::Cu, name: name.to_owned() }.into_request(), OFFICER)
        }
    }
}
