//! Plays commands and pulls, written as text, on one key in a cluster of three members.
//!
//! A step begins with the members that take it. `02 unshare bob` is one command on members 0 and 2, with a dry run and
//! a context. In `1 pull 0`, member 1 replicates from member 0. In `0 late 12 unshare bob`, all three take part in the
//! dry run, but only member 0 commits; the others do at the next `retry`.

use hsm::{CopiedKey, Hsm, LostObject, SessionId, Verdict};
use protocol::amendment::{AmendKey, Amendment};
use protocol::attribute::{Attribute, SetAttribute, SetBy, Value};
use protocol::dots::ChangeContext;
use protocol::key::{DeleteKey, ShareKey, Sharing};
use protocol::masked::OnConflict;
use protocol::message::{OperationId, Terms};
use protocol::user::{DeleteUser, ForceDeleteUser, UserType};
use protocol::{Operation, Refusal, Request};

use crate::key_users::{ALICE, OFFICER};
use crate::members::Member;
use crate::model;
use crate::restrictions::{HANDLE, insertion, other_key, plain_key, restricted, wrap_template};

/// Plays steps that are separated by `; `, on a key that all members have, and that is shared with bob and carol.
pub(crate) fn play(sequence: &str) -> Replay {
    let mut replay = Replay::new();
    replay.play(&format!("012 create; {sequence}"));
    replay
}

/// Three members, on which a sequence is played.
pub(crate) struct Replay {
    pub(crate) members: [Member; 3],
    /// How far each member's clock is ahead, in steps.
    clock_leads: [u64; 3],
    /// The copy of each member's directory.
    saved: [Option<Hsm>; 3],
    /// The commits that have not been sent yet.
    pending: Vec<Commit>,
    /// The number of steps so far. It serves as the time, and as the ID of the step's operation.
    steps: u32,
}

struct Commit {
    member: usize,
    id: OperationId,
    caller: SessionId,
    request: Request,
    context: Option<ChangeContext>,
}

impl Replay {
    pub(crate) fn new() -> Self {
        let members = [0, 1, 2].map(Member::new);
        Self { members, clock_leads: [0; 3], saved: [None, None, None], pending: Vec::new(), steps: 0 }
    }

    /// Plays steps that are separated by `; `, each of which must succeed.
    pub(crate) fn play(&mut self, sequence: &str) -> &mut Self {
        for step in sequence.split("; ") {
            self.run(step).unwrap_or_else(|refusal| panic!("{step}: {refusal:?}"));
        }
        self
    }

    /// Runs a step. If a member refuses the dry run of a command, no member changes.
    pub(crate) fn run(&mut self, step: &str) -> Result<(), Refusal> {
        self.steps += 1;
        for (member, lead) in self.members.iter_mut().zip(self.clock_leads) {
            member.world.now = 1000 * (u64::from(self.steps) + lead);
        }
        let words: Vec<&str> = step.split(' ').collect();
        match words[..] {
            ["settle"] => self.settle(),
            ["retry"] => {
                return (0..3).try_for_each(|member| {
                    self.retry(member).into_iter().try_for_each(|(_, result)| result)
                });
            }
            [on, "late", later, ref command @ ..] => {
                return self.command(&numbers(on), &numbers(later), command);
            }
            [on, ref rest @ ..] => {
                if !numbers(on).into_iter().all(|member| self.act(member, rest)) {
                    return self.command(&numbers(on), &[], rest);
                }
            }
            [] => {}
        }
        Ok(())
    }

    /// Sends a member the commits that it has not got yet, and returns the number of each one's step with its result.
    pub(crate) fn retry(&mut self, member: usize) -> Vec<(u32, Result<(), Refusal>)> {
        self.steps += 1;
        let commits: Vec<_> = self.pending.extract_if(.., |commit| commit.member == member).collect();
        commits
            .into_iter()
            .map(|commit| (u32::try_from(commit.id.0 >> 32).unwrap(), self.commit(commit)))
            .collect()
    }

    pub(crate) fn steps(&self) -> u32 {
        self.steps
    }

    /// Replicates until all members agree, checks that they then write nothing, and settles the tombstones.
    pub(crate) fn settle(&mut self) {
        for round in 0..3 {
            for (to, from) in [(0, 1), (0, 2), (1, 0), (1, 2), (2, 0), (2, 1)] {
                let from = self.members[from].hsm().clone();
                let events = self.members[to].pull(&from).events;
                assert!(round < 2 || events.is_empty(), "the members keep writing");
            }
        }
        for member in &mut self.members {
            member.world.apply(member.hsm().settled(&member.hashes()));
        }
    }

    pub(crate) fn key(&self, member: usize) -> Option<CopiedKey> {
        self.members[member].key(HANDLE)
    }

    /// Returns the users with whom a member shows the key as shared, as in `bob,carol`, or else `deleted`.
    pub(crate) fn shares(&self, member: usize) -> String {
        let hsm = self.members[member].hsm();
        let Some((_, key)) = hsm.token_keys().next() else { return "deleted".to_owned() };
        let users = hsm.users().filter(|(id, _)| key.shared_with.contains(id));
        let mut names: Vec<_> = users.map(|(_, user)| user.name.as_str()).collect();
        names.sort_unstable();
        names.join(",")
    }

    /// Settles, and returns the [`shares`](Self::shares), on which all members must agree.
    pub(crate) fn settled_shares(&mut self) -> String {
        self.settle();
        assert!((1..3).all(|member| self.members[member].hashes() == self.members[0].hashes()));
        assert_eq!([self.shares(1), self.shares(2)], [self.shares(0), self.shares(0)]);
        self.shares(0)
    }

    /// Does something to a member that is no command of a client. Returns `false` for any other step.
    fn act(&mut self, number: usize, words: &[&str]) -> bool {
        let other = |word: &str| self.members[numbers(word)[0]].hsm().clone();
        let source = words.get(1).filter(|_| ["pull", "replace"].contains(&words[0])).map(|word| other(word));
        let member = &mut self.members[number];
        match (words, source) {
            (["pull", _], Some(source)) => drop(member.pull(&source)),
            (["replace", _], Some(donor)) => {
                member.world.hsm = donor.new_member(member.hsm().identity().clone());
                member.start();
                // A client does not retry on another HSM, whose user IDs differ.
                self.pending.retain(|commit| commit.member != number);
            }
            (["clock", lead], _) => self.clock_leads[number] = lead.parse().unwrap(),
            (["restart"], _) => member.restart(),
            (["save"], _) => self.saved[number] = Some(member.hsm().clone()),
            (["revert"], _) => {
                member.world.hsm = self.saved[number].clone().unwrap();
                member.start();
                self.pending.retain(|commit| commit.member != number);
            }
            (["createUser", name], _) if member.world.has_user((UserType::Cu, name)) => {}
            (["createUser", name], _) => {
                member.world.apply(vec![model::user(100 + self.steps, UserType::Cu, name)]);
            }
            (["lose", "key"], _) => member.world.apply(member.hsm().lose(&LostObject::Key(HANDLE)).unwrap()),
            (["lose", name], _) => {
                member
                    .world
                    .apply(member.hsm().lose(&LostObject::User(UserType::Cu, (*name).to_owned())).unwrap());
            }
            _ => return false,
        }
        true
    }

    /// Runs the dry run on the members `now` and `later`, and commits on the former.
    fn command(&mut self, now: &[usize], later: &[usize], words: &[&str]) -> Result<(), Refusal> {
        let id = OperationId(u128::from(self.steps) << 32);
        let mut context = ChangeContext::default();
        let mut commits = Vec::new();
        for member in now.iter().chain(later).copied() {
            let (caller, request) = self.request(member, words).ok_or(Refusal::InvalidHandle)?;
            let world = &self.members[member].world;
            if let Verdict::Refused(refusal) = world.dry_run(&request, caller).verdict {
                return Err(refusal);
            }
            context.join(&world.hsm.change_context(&request, &[], &world.stamper, world.now));
            commits.push(Commit { member, id, caller, request, context: None });
        }
        // A client also asks the members that lack a key which it deletes.
        for member in self.members.iter().filter(|member| words == ["delete"] && member.key(HANDLE).is_none())
        {
            let world = &member.world;
            context.join(&world.hsm.change_context(&commits[0].request, &[], &world.stamper, world.now));
        }
        for commit in &mut commits {
            commit.context = commit.request.has_context().then(|| context.clone());
        }
        self.pending.extend(commits.split_off(now.len()));
        commits.into_iter().try_for_each(|commit| self.commit(commit))
    }

    fn commit(&mut self, Commit { member, id, caller, request, context }: Commit) -> Result<(), Refusal> {
        let world = &mut self.members[member].world;
        world.terms = Terms { context, ..Terms::default() };
        let verdict = world.execute_with_id(&request, caller, id).verdict;
        world.terms = Terms::default();
        if let Verdict::Refused(refusal) = verdict { Err(refusal) } else { Ok(()) }
    }

    /// Returns `None` if the command copies from a member that lacks the key.
    pub(crate) fn request(&self, member: usize, command: &[&str]) -> Option<(SessionId, Request)> {
        let handle = HANDLE;
        let replace = |key| insertion(key, OnConflict::Replace).into_request();
        let share = |name: &str, sharing| {
            ShareKey::new(handle, vec![self.members[member].user(name)], sharing).into_request()
        };
        let set = |attribute: Attribute, value| {
            let caller = if attribute.set_by() == SetBy::Officer { OFFICER } else { ALICE };
            (caller, SetAttribute { handle, attribute, value }.into_request())
        };
        let delete_user = |name: &str| DeleteUser { user_type: UserType::Cu, name: name.to_owned() };
        Some(match *command {
            ["create"] => (ALICE, insertion(plain_key(), OnConflict::Commit).into_request()),
            ["create-other"] => (ALICE, insertion(other_key(), OnConflict::Commit).into_request()),
            ["delete"] => (ALICE, DeleteKey { handle }.into_request()),
            ["restore", ref restrictions @ ..] => (OFFICER, replace(restricted(plain_key(), restrictions))),
            ["copy", from] => (OFFICER, replace(self.key(from.parse().unwrap())?)),
            ["owners-copy", from] => (ALICE, replace(self.key(from.parse().unwrap())?)),
            ["restrict", name] => (OFFICER, replace(restricted(self.key(member)?, &[name]))),
            ["share", name] => (ALICE, share(name, Sharing::Share)),
            ["unshare", name] => (ALICE, share(name, Sharing::Unshare)),
            ["deleteUser", name] => (OFFICER, delete_user(name).into_request()),
            ["forceDeleteUser", name] => (OFFICER, ForceDeleteUser(delete_user(name)).into_request()),
            ["unextractable"] => {
                (ALICE, AmendKey { handle, amendment: Amendment::Unextractable }.into_request())
            }
            ["template", encrypt] => {
                let mut key = self.key(member)?;
                key.properties.templates = Some(wrap_template(encrypt.parse().unwrap()).into());
                (OFFICER, replace(key))
            }
            ["label", text] => set(Attribute::Label, Value::Text(text.to_owned())),
            [name, flag] => {
                let attribute = Attribute::named(&format!("OBJ_ATTR_{}", name.to_uppercase())).unwrap();
                set(attribute, Value::Byte(flag.parse().unwrap()))
            }
            _ => panic!("{command:?} is not a command"),
        })
    }
}

/// Returns the members that a word such as `02` names.
pub(crate) fn numbers(word: &str) -> Vec<usize> {
    word.bytes().map(|digit| usize::from(digit - b'0')).collect()
}
