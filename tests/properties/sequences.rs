//! Plays commands and pulls, written as text, on one key in a cluster of three members.
//!
//! A step begins with the members that take it. `02 unshare bob` is one operation on members 0 and 2, and in
//! `1 pull 0`, member 1 decides the offer of member 0. `recorded_decisions.txt` depends on what each step does, so
//! change none.

use aws_lc_rs::digest::{SHA256, digest};
use data_encoding::HEXLOWER;
use hsm::{CopiedKey, SessionId, Verdict};
use protocol::attribute::{Attribute, SetAttribute, SetBy, Value};
use protocol::key::{DeleteKey, ShareKey, Sharing};
use protocol::key_templates::SetKeyTemplates;
use protocol::masked::OnConflict;
use protocol::message::OperationId;
use protocol::user::{DeleteUser, UserId, UserType};
use protocol::{Operation, Refusal, Request};
use wire::frame::encode;

use crate::key_users::{ALICE, OFFICER};
use crate::members::Member;
use crate::model;
use crate::restrictions::{HANDLE, insertion, new_member, other_key, plain_key, restricted, wrap_template};

/// Plays steps that are separated by `; `. The last step must be a pull, whose outcome is returned.
pub(crate) fn last_outcome(sequence: &str) -> String {
    let mut replay = Replay::new();
    let played: Vec<String> = sequence.split("; ").map(|step| replay.run(step)).collect();
    played.last().unwrap().split_once(" => ").unwrap().1.to_owned()
}

/// Three members, on which a sequence is played.
pub(crate) struct Replay {
    pub(crate) members: [Member; 3],
    /// How far each member's clock is ahead, in steps.
    clock_leads: [u64; 3],
    /// The number of steps so far. It serves as the time, and as the ID of the step's operation.
    steps: u32,
    /// Whether a member has refused a command because too few users would have remained for the key's quorum.
    pub(crate) has_spared_a_quorum: bool,
}

impl Replay {
    pub(crate) fn new() -> Self {
        Self { members: [0, 1, 2].map(new_member), clock_leads: [0; 3], steps: 0, has_spared_a_quorum: false }
    }

    /// Runs a step, and returns its text. A pull gets its outcome appended, as in `1 pull 0 => ignored`.
    pub(crate) fn run(&mut self, step: &str) -> String {
        self.steps += 1;
        let words: Vec<&str> = step.split(' ').collect();
        for member in words[0].bytes().map(|digit| usize::from(digit - b'0')) {
            match words[1..] {
                ["pull", from] => return format!("{step} => {}", self.pull(member, from.parse().unwrap())),
                ["clock", lead] => self.clock_leads[member] = lead.parse().unwrap(),
                ["createUser", name] => self.create_user(member, name),
                ["forget"] => {
                    let world = &mut self.members[member].world;
                    world.apply(world.hsm.forgotten(&Vec::from_iter(world.hsm.deletions())));
                }
                ["labels", count] => {
                    for label in 0..count.parse().unwrap() {
                        self.execute(member, &["label", &format!("of-many-{label}")], label);
                    }
                }
                _ => self.execute(member, &words[1..], 0),
            }
        }
        step.to_owned()
    }

    /// Returns what became of the offer. A key that was taken is described by its number of changes, its shares, and a
    /// hash of its version and history. The version in turn has a hash of everything else about the key.
    fn pull(&mut self, to: usize, from: usize) -> String {
        let offers = self.members[from].hsm().offer(&[HANDLE]);
        let member = &mut self.members[to];
        let outcome = member.hsm().replicate_keys(offers, 0);
        member.world.apply(outcome.events);

        if !outcome.waiting.is_empty() {
            return "waits".to_owned();
        } else if !outcome.unordered.is_empty() {
            return "unordered".to_owned();
        } else if outcome.taken.is_empty() {
            return "ignored".to_owned();
        }
        let own = member.hsm().offer(&[HANDLE]).remove(0);
        let names =
            |key: CopiedKey| Vec::from_iter(key.shared_with.into_iter().map(|(_, name)| name)).join(",");
        let shares = own.key.map_or("deleted".to_owned(), |key| format!("[{}]", names(key)));
        let hash = digest(&SHA256, &encode(&(own.version, own.past)).unwrap());
        format!("{} {shares} {}", own.version.changes, HEXLOWER.encode(&hash.as_ref()[..4]))
    }

    fn create_user(&mut self, member: usize, name: &str) {
        let world = &mut self.members[member].world;
        if !world.has_user((UserType::Cu, name)) {
            world.apply(vec![model::user(100 + self.steps, UserType::Cu, name)]);
        }
    }

    /// Executes a command with its timestamps, as the daemon does. A command that the member refuses changes nothing.
    fn execute(&mut self, member: usize, command: &[&str], repetition: u32) {
        let Some((caller, request)) = self.request(member, command) else { return };
        let id = OperationId(u128::from(self.steps) << 32 | u128::from(repetition));
        let now = 1000 * (u64::from(self.steps) + self.clock_leads[member]);

        let world = &mut self.members[member].world;
        let before = world.hsm.clone();
        let decision = world.execute_with_id(&request, caller, id);
        self.has_spared_a_quorum |= matches!(decision.verdict, Verdict::Refused(Refusal::KeyQuorumNeedsUser));
        world.apply(before.timestamps(&request, &decision, now));
    }

    /// Returns `None` if the command copies from a member that lacks the key.
    fn request(&self, member: usize, command: &[&str]) -> Option<(SessionId, Request)> {
        let handle = HANDLE;
        let key_of = |member: usize| self.members[member].hsm().offer(&[handle]).pop()?.key;
        let replace = |key| insertion(key, OnConflict::Replace).into_request();
        let share = |name: &str, sharing| {
            let user = self.members[member].world.users().into_iter().find(|row| row.name == name);
            ShareKey { handle, users: vec![user.map_or(UserId(0), |row| row.id)], sharing }.into_request()
        };
        let set = |attribute: Attribute, value| {
            let caller = if attribute.set_by() == SetBy::Officer { OFFICER } else { ALICE };
            (caller, SetAttribute { handle, attribute, value }.into_request())
        };

        Some(match *command {
            ["create"] => (ALICE, insertion(plain_key(), OnConflict::Commit).into_request()),
            ["create-other"] => (ALICE, insertion(other_key(), OnConflict::Commit).into_request()),
            ["delete"] => (ALICE, DeleteKey { handle }.into_request()),
            ["restore"] => (OFFICER, replace(plain_key())),
            ["copy", from] => (OFFICER, replace(key_of(from.parse().unwrap())?)),
            ["owners-copy", from] => (ALICE, replace(key_of(from.parse().unwrap())?)),
            ["restrict", name] => (OFFICER, replace(restricted(key_of(member)?, &[name]))),
            ["share", name] => (ALICE, share(name, Sharing::Share)),
            ["unshare", name] => (ALICE, share(name, Sharing::Unshare)),
            ["deleteUser", name] => {
                (OFFICER, DeleteUser { user_type: UserType::Cu, name: name.to_owned() }.into_request())
            }
            ["template", encrypt] => {
                let templates = wrap_template(encrypt.parse().unwrap());
                (ALICE, SetKeyTemplates { handle, templates }.into_request())
            }
            ["label", text] => set(Attribute::Label, Value::Text(text.to_owned())),
            [name, flag] => {
                let name = format!("OBJ_ATTR_{}", name.to_uppercase());
                let attribute = Attribute::ALL.iter().find(|attribute| attribute.name() == name).unwrap();
                set(*attribute, Value::Byte(flag.parse().unwrap()))
            }
            _ => panic!("{command:?} is not a command"),
        })
    }
}
