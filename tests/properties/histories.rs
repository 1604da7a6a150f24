//! Seeded random histories on three members, judged by an oracle that sees no dots and no stamps. It knows only the
//! commands, and which member has heard of which.

use std::collections::{BTreeMap, BTreeSet};

use hsm::CopiedKey;

use crate::sequences::{Replay, numbers, play};

/// The rights that the histories change, by their names in a step.
const RIGHTS: [&str; 6] = ["bob", "carol", "dave", "decrypt", "trusted", "extractable"];

/// A right, or else `label`, `copies` or `template`.
type Field = &'static str;

/// The commands that a member has heard of, each as the number of its step and the field that it changes.
type Heard = BTreeSet<(u32, Field)>;

#[derive(Clone, Debug, PartialEq)]
enum Effect {
    /// A grant, or the insertion of the key.
    Gives,
    /// A withdrawal, or the deletion of the key.
    Takes,
    /// A withdrawal that may have no effect. For example, if a copy lacks a right that its destination lacks too, it
    /// withdraws the right only if the source has done so.
    MayTake,
    Sets(String),
}

#[derive(Default)]
struct Oracle {
    /// The effect of each command on each field, and the commands on that field that it had heard of.
    commands: BTreeMap<(u32, Field), (Effect, Heard)>,
    heard: [Heard; 3],
    saved: [Heard; 3],
    /// The user of each `deleteUser` with a late commit, by step. That commit also ends the shares granted meanwhile.
    late_deletions: BTreeMap<u32, Field>,
    /// Whether the history has a late commit or a deletion. A grant may then also succeed an earlier withdrawal that it
    /// has not heard of, because the two have an HSM in common.
    is_loose: bool,
    has_deletion: bool,
    /// The steps that have deleted a user, and those that have restored the key.
    user_deletions: BTreeSet<u32>,
    restorations: BTreeSet<u32>,
    /// The deletions and restorations that a copy may have carried from its source, which depends on the dots.
    maybe_relayed: BTreeSet<u32>,
}

impl Oracle {
    /// Records a command that has had its dry run on `asked`, and has been committed on `committed`.
    fn add(&mut self, step: u32, (field, effect): (Field, Effect), asked: &[usize], committed: &[usize]) {
        let past = asked.iter().flat_map(|member| &self.heard[*member]).filter(|(_, other)| *other == field);
        self.commands.insert((step, field), (effect, past.copied().collect()));
        committed.iter().for_each(|member| self.hear(*member, step));
    }

    fn hear(&mut self, member: usize, step: u32) {
        for (id, (_, past)) in self.commands.range((step, "")..(step + 1, "")) {
            self.heard[member].extend(past.iter().chain([id]));
        }
    }

    /// Records what a copy carries from its source, who has heard of `source`: the withdrawals, with the grants that
    /// have undone them. Where the copy only passes a withdrawal on, it makes none of its own.
    fn relay(&mut self, source: &Heard, destination: usize, effects: &mut [(Field, Effect)]) {
        for (right, effect) in effects.iter_mut().filter(|(field, _)| RIGHTS.contains(field)) {
            if *effect == Effect::Takes
                && self.of(source, right).any(|(_, effect, _)| *effect != Effect::Gives)
            {
                *effect = Effect::MayTake;
            }
        }
        let is_uncertain =
            |step: &u32| self.user_deletions.contains(step) || self.restorations.contains(step);
        self.maybe_relayed.extend(source.iter().map(|(step, _)| *step).filter(is_uncertain));
        let is_relayed =
            |(step, field): &&(u32, Field)| RIGHTS.contains(field) && !self.user_deletions.contains(step);
        self.heard[destination].extend(source.iter().filter(is_relayed));
    }

    fn of<'a>(
        &'a self,
        heard: &'a Heard,
        field: Field,
    ) -> impl Iterator<Item = (u32, &'a Effect, &'a Heard)> {
        let ids = heard.iter().filter(move |(_, other)| *other == field);
        ids.map(|id| (id.0, &self.commands[id].0, &self.commands[id].1))
    }

    /// Checks a member's key against the commands that the member has heard of.
    fn judge(&self, heard: &Heard, key: &CopiedKey) -> Result<(), String> {
        for right in RIGHTS {
            let grants = || self.of(heard, right).filter(|(_, effect, _)| **effect == Effect::Gives);
            let is_undone = |step| grants().any(|(_, _, past)| past.contains(&(step, right)));
            let may_be_undone = |step| {
                is_undone(step)
                    || ((self.is_loose || self.maybe_relayed.contains(&step))
                        && grants().any(|(grant, ..)| grant > step))
            };
            let mut others = self.of(heard, right).filter(|(_, effect, _)| **effect != Effect::Gives);
            if holds(key, right) {
                if let Some((step, ..)) =
                    others.find(|(step, effect, _)| **effect == Effect::Takes && !may_be_undone(*step))
                {
                    return Err(format!("{right}: the withdrawal of step {step} is undone"));
                }
                if grants().next().is_none() {
                    return Err(format!("{right} was never granted"));
                }
            } else if !self.has_deletion
                && grants().next().is_some()
                && others.all(|(step, ..)| is_undone(step))
            {
                return Err(format!("{right}: a grant is lost"));
            }
        }
        let labels = || self.of(heard, "label");
        let is_latest = |step| labels().all(|(_, _, past)| !past.contains(&(step, "label")));
        let label = Effect::Sets(key.attributes.label.clone());
        if !self.has_deletion && !labels().any(|(step, effect, _)| *effect == label && is_latest(step)) {
            return Err(format!("{label:?} has been replaced"));
        }
        let has_template = self.of(heard, "template").next().is_some();
        if !self.has_deletion && has_template && key.properties.templates.is_none() {
            return Err("the template is lost".to_owned());
        }
        Ok(())
    }

    /// Returns whether the key may exist, or may be gone. It exists if it has an insertion that no deletion has heard of.
    fn allows_existence(&self, heard: &Heard, exists: bool) -> bool {
        let with = |wanted: Effect| self.of(heard, "copies").filter(move |(_, effect, _)| **effect == wanted);
        let mut surviving = with(Effect::Gives)
            .map(|(step, ..)| step)
            .filter(|step| with(Effect::Takes).all(|(_, _, past)| !past.contains(&(*step, "copies"))));
        let may_be_deleted = |step| {
            self.maybe_relayed.contains(&step) && with(Effect::Takes).any(|(deletion, ..)| deletion > step)
        };
        if exists { surviving.next().is_some() } else { surviving.all(may_be_deleted) }
    }
}

fn holds(key: &CopiedKey, right: &str) -> bool {
    match right {
        "decrypt" => key.attributes.decrypt,
        "trusted" => key.attributes.trusted,
        "extractable" => key.attributes.extractable,
        user => key.shared_with.iter().any(|(_, name)| name == user),
    }
}

/// Returns the effects of inserting `copy` in place of `present`.
fn effects_of_copy(copy: &CopiedKey, present: Option<&CopiedKey>) -> Vec<(Field, Effect)> {
    let of_right = |right| match (holds(copy, right), present.is_some_and(|present| holds(present, right))) {
        (true, _) => (right, Effect::Gives),
        (false, true) => (right, Effect::Takes),
        (false, false) => (right, Effect::MayTake),
    };
    let label = &copy.attributes.label;
    let is_relabelled = present.is_none_or(|present| present.attributes.label != *label);
    let label = is_relabelled.then(|| ("label", Effect::Sets(label.clone())));
    RIGHTS.map(of_right).into_iter().chain([("copies", Effect::Gives)]).chain(label).collect()
}

fn effect_of(command: &[&str]) -> (Field, Effect) {
    let right = |name: &str| RIGHTS.into_iter().find(|right| *right == name).unwrap();
    match *command {
        ["delete"] => ("copies", Effect::Takes),
        ["unextractable"] => ("extractable", Effect::Takes),
        ["label", text] => ("label", Effect::Sets(text.to_owned())),
        ["share", name] | [name, "1"] => (right(name), Effect::Gives),
        ["unshare" | "deleteUser", name] | [name, "0"] => (right(name), Effect::Takes),
        _ => panic!("{command:?}"),
    }
}

/// A small generator, so that a seed gives the same history with every version of every library.
pub(crate) struct Random(pub(crate) u64);

impl Random {
    pub(crate) fn below(&mut self, bound: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        usize::try_from(self.0 >> 33).unwrap() % bound
    }

    pub(crate) fn pick<'a>(&mut self, choices: &[&'a str]) -> &'a str {
        choices[self.below(choices.len())]
    }

    fn step(&mut self, has_late_commits: bool, has_deletions: bool) -> String {
        let one = self.below(3);
        let other = (one + 1 + self.below(2)) % 3;
        let some = self.pick(&["0", "1", "2", "0", "1", "2", "01", "02", "12", "012"]);
        let user = self.pick(&RIGHTS[..3]);
        let command = match self.below(14) {
            0..=3 => format!("share {user}"),
            4..=7 => format!("unshare {user}"),
            8..=9 => format!("label {}", self.below(4)),
            10..=12 => format!("{} {}", self.pick(&["decrypt", "trusted"]), self.below(2)),
            _ => format!("deleteUser {user}"),
        };
        match self.below(100) {
            0..=7 if has_late_commits => format!("{one} late {other} {command}"),
            8..=13 if has_late_commits => format!("{one} retry"),
            14..=19 if has_deletions => format!("{some} delete"),
            20..=24 if has_deletions => format!("{one} restore"),
            25..=26 if has_deletions => "settle".to_owned(),
            0..=54 => format!("{some} {command}"),
            55..=74 => format!("{one} pull {other}"),
            75..=79 => format!("{one} copy {other}"),
            80..=83 => format!("012 createUser {user}"),
            84..=86 => format!("{one} clock {}", self.pick(&["0", "50", "100000"])),
            87..=89 => format!("{one} restart"),
            90..=92 => format!("{one} save"),
            93..=95 => format!("{one} revert"),
            96 => format!("{one} replace {other}"),
            97 => format!("{some} unextractable"),
            98 => format!("{one} template {}", self.below(2)),
            _ => format!("{one} restrict {}", self.pick(&["no-bob", "no-decrypt", "no-decrypt", "quorum-2"])),
        }
    }
}

/// Sends a member its late commits.
fn retry(replay: &mut Replay, oracle: &mut Oracle, member: usize) {
    for (step, _) in replay.retry(member).into_iter().filter(|(_, result)| result.is_ok()) {
        oracle.hear(member, step);
        if let Some(user) = oracle.late_deletions.get(&step).copied() {
            oracle.add(replay.steps(), (user, Effect::MayTake), &[member], &[member]);
        }
    }
}

/// Runs a step, and tells the oracle what an observer of the commands would know.
fn run_step(replay: &mut Replay, oracle: &mut Oracle, step: &str) {
    let words: Vec<&str> = step.split(' ').collect();
    if words == ["settle"] {
        let all: Heard = oracle.heard.iter().flatten().copied().collect();
        oracle.heard = [all.clone(), all.clone(), all];
        return replay.settle();
    }
    let on = numbers(words[0]);
    if words[1] == "retry" {
        return retry(replay, oracle, on[0]);
    }
    let before = [0, 1, 2].map(|member| replay.key(member));
    if replay.run(step).is_err() {
        return;
    }
    let number = replay.steps();
    oracle.user_deletions.extend(words.contains(&"deleteUser").then_some(number));
    let heard_by = |word| oracle.heard[numbers(word)[0]].clone();
    match words[1..] {
        ["pull", from] => {
            let theirs = heard_by(from);
            oracle.heard[on[0]].extend(theirs);
        }
        ["replace", donor] => oracle.heard[on[0]] = heard_by(donor),
        ["save"] => oracle.saved[on[0]] = heard_by(words[0]),
        ["revert"] => oracle.heard[on[0]] = oracle.saved[on[0]].clone(),
        ["clock" | "createUser", _] | ["restart"] => {}
        ["copy" | "restrict" | "template", _] | ["restore"] => {
            // A copy sets all rights, so the result shows the object. Only a deleted key may keep an earlier label.
            let mut effects = effects_of_copy(&replay.key(on[0]).unwrap(), before[on[0]].as_ref());
            if words[1] == "copy" {
                let source = heard_by(words[2]);
                oracle.relay(&source, on[0], &mut effects);
            }
            oracle.restorations.extend(before[on[0]].is_none().then_some(number));
            effects.into_iter().for_each(|effect| oracle.add(number, effect, &on, &on));
            if words[1] == "template" {
                oracle.add(number, ("template", Effect::Gives), &on, &on);
            }
        }
        ["late", later, ref command @ ..] => {
            oracle.is_loose = true;
            if command[0] == "deleteUser" {
                oracle.late_deletions.insert(number, effect_of(command).0);
            }
            oracle.add(number, effect_of(command), &[on.clone(), numbers(later)].concat(), &on);
        }
        ["delete"] => {
            (oracle.is_loose, oracle.has_deletion) = (true, true);
            let asked = (0..3).filter(|member| on.contains(member) || before[*member].is_none());
            oracle.add(number, effect_of(&["delete"]), &Vec::from_iter(asked), &on);
        }
        ref command => oracle.add(number, effect_of(command), &on, &on),
    }
}

/// Plays the history of a seed, and judges every member after every step. Returns the number of commands that
/// succeeded.
fn check_history(seed: u64, has_late_commits: bool, has_deletions: bool) -> usize {
    let mut random = Random(seed);
    let mut replay = play("012 save");
    let mut oracle = Oracle::default();
    for effect in effects_of_copy(&replay.key(0).unwrap(), None) {
        if effect.1 != Effect::MayTake {
            oracle.add(0, effect, &[], &[0, 1, 2]);
        }
    }
    oracle.saved = oracle.heard.clone();

    let steps: Vec<_> =
        (0..40).map(|_| random.step(has_late_commits, has_deletions)).chain(["settle".into()]).collect();
    for (index, step) in steps.iter().enumerate() {
        run_step(&mut replay, &mut oracle, step);
        for (member, heard) in oracle.heard.iter().enumerate() {
            let key = replay.key(member);
            let verdict = match &key {
                _ if !oracle.allows_existence(heard, key.is_some()) => {
                    Err(format!("exists: {}", key.is_some()))
                }
                Some(key) => oracle.judge(heard, key),
                None => Ok(()),
            };
            assert_eq!(verdict, Ok(()), "seed {seed}, member {member}: {}", steps[..=index].join("; "));
        }
    }
    assert!(
        (1..3).all(|member| replay.members[member].hashes() == replay.members[0].hashes()),
        "seed {seed}"
    );
    BTreeSet::from_iter(oracle.commands.keys().map(|(step, _)| step)).len()
}

/// Checks the histories of 1,000 seeds, or of as many as the variable `HISTORIES` says.
fn check_histories(has_late_commits: bool, has_deletions: bool) {
    let count: u64 = std::env::var("HISTORIES").map_or(1000, |count| count.parse().unwrap());
    let commands: usize = (0..count).map(|seed| check_history(seed, has_late_commits, has_deletions)).sum();
    assert!(commands as u64 > 8 * count, "most commands were refused: {commands}");
}

#[test]
fn a_right_is_held_exactly_if_a_grant_has_heard_of_every_withdrawal() {
    check_histories(false, false);
}

#[test]
fn late_retries_undo_no_withdrawal_and_lose_no_grant() {
    check_histories(true, false);
}

#[test]
fn a_key_exists_exactly_if_no_deletion_has_heard_of_one_of_its_insertions() {
    check_histories(false, true);
}

/// The records come from real histories, so that they have all kinds of fields.
#[test]
fn the_join_is_commutative_associative_and_idempotent() {
    let joined = |one: &hsm::Record, other: &hsm::Record| {
        let mut joined = one.clone();
        joined.join(other);
        joined
    };
    for seed in 0..500 {
        let mut random = Random(seed);
        let mut replay = play("012 save");
        let key = replay.members[0].hashes()[0].0;
        for step in (0..30)
            .map(|_| random.step(false, true))
            .filter(|step| !step.contains("pull") && step != "settle")
        {
            let _refused = replay.run(&step);
        }
        let [a, b, c] =
            [0, 1, 2].map(|member| replay.members[member].hsm().record(key).unwrap().into_owned());

        assert_eq!(joined(&a, &b), joined(&b, &a), "seed {seed}");
        assert_eq!(joined(&joined(&a, &b), &c), joined(&a, &joined(&b, &c)), "seed {seed}");
        assert_eq!(joined(&a, &a), a, "seed {seed}");
    }
}

/// An HSM keeps the dots of only 32 actors, which must not make the order matter.
#[test]
fn the_join_of_dots_is_a_join_beyond_32_actors() {
    use protocol::dots::{Dot, Dots};
    let joined = |one: &Dots, other: &Dots| {
        let mut joined = one.clone();
        joined.join(other);
        joined
    };
    let mut random = Random(1);
    let mut dots = || {
        (0..random.below(60)).fold(Dots::default(), |all, _| {
            let dot = Dots::open(Dot { stamp: random.below(9) as u64, actor: random.below(50) as u64 });
            joined(&all, &if random.below(2) == 0 { dot.closed() } else { dot })
        })
    };
    for _ in 0..2000 {
        let [a, b, c] = [dots(), dots(), dots()];
        assert_eq!(joined(&a, &b), joined(&b, &a));
        assert_eq!(joined(&joined(&a, &b), &c), joined(&a, &joined(&b, &c)));
        assert_eq!(joined(&a, &a), a);
    }
}
