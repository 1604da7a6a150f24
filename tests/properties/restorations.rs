//! Of a deletion and a deliberate restoration, the later one wins, whatever the HSMs know of each other.

use hsm::{Hsm, KeyState, Verdict};
use proptest::prelude::*;
use protocol::Operation;
use protocol::key::{DeleteKey, KeyHandle};
use protocol::masked::{ExtractKey, HandleChoice, InsertKey, MaskedObject, OnConflict};
use protocol::message::OperationId;
use wire::frame::encode;

use crate::key_users::ALICE;
use crate::members::{Cluster, KeyChange, deletions};
use crate::sequences::last_outcome;

#[derive(Clone, Copy, Debug)]
enum Step {
    Delete(usize),
    Restore(usize),
    Relabel(usize, u8),
    Exchange(usize, usize),
    /// Replicates until the members have dropped the deletion's version.
    Settle,
    Restart(usize),
    /// Replaces a member with one that knows no deletion, as earlier releases made them.
    Forget(usize),
}

fn step() -> impl Strategy<Value = Step> {
    let node = || 0..3_usize;
    prop_oneof![
        4 => node().prop_map(Step::Delete),
        4 => node().prop_map(Step::Restore),
        2 => (node(), 0..2_u8).prop_map(|(node, label)| Step::Relabel(node, label)),
        8 => (node(), 1..3_usize).prop_map(|(to, other)| Step::Exchange(to, (to + other) % 3)),
        1 => Just(Step::Settle),
        1 => node().prop_map(Step::Restart),
        1 => node().prop_map(Step::Forget),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 1024, ..ProptestConfig::default() })]

    #[test]
    fn the_later_of_a_deletion_and_a_restoration_wins(
        copies in any::<[bool; 2]>(),
        steps in prop::collection::vec(step(), 1..30),
    ) {
        let mut drill = Drill::new(copies);
        for step in steps {
            drill.now += 1000;
            drill.run_step(step)?;
        }
        drill.run_step(Step::Settle)?;
    }
}

#[test]
fn an_hsm_that_knows_the_earlier_command_needs_no_clock() {
    let mut drill = Drill::new([true, true]);
    for step in [Step::Delete(0), Step::Restore(1), Step::Delete(2), Step::Restore(0)] {
        drill.now -= 1000;
        drill.run_step(step).unwrap();
        drill.run_step(Step::Settle).unwrap();
    }
    assert!(drill.exists);
}

/// A limit that docs/clients/guarantees.md states. Each member records its own time of the deletion.
#[test]
fn a_clock_that_is_ahead_undoes_a_restoration_but_not_its_repetition() {
    for (lead, is_kept) in [(500, true), (5000, false)] {
        let mut drill = Drill::new([true, true]);
        let start = drill.now;
        for (node, now) in [(0, start), (1, start + lead), (2, start)] {
            drill.now = now;
            drill.run_step(Step::Delete(node)).unwrap();
        }
        drill.now = start + 1000;
        drill.run_step(Step::Restore(0)).unwrap();
        drill.exists = is_kept;
        drill.run_step(Step::Settle).unwrap();
        [Step::Restore(0), Step::Settle].into_iter().try_for_each(|step| drill.run_step(step)).unwrap();
    }
}

/// A limit that docs/clients/guarantees.md states.
#[test]
fn a_restoration_is_lost_after_255_changes_that_the_other_members_have_not_taken() {
    let waits_for_bob = "1 deleteUser bob; 0 restore; 1 pull 0; 0 pull 1";
    for restoration in ["0 restore", waits_for_bob] {
        for (changes, is_lost) in [(254, false), (255, true)] {
            let outcome =
                last_outcome(&format!("012 create; 012 delete; {restoration}; 0 labels {changes}; 1 pull 0"));
            assert_eq!(outcome.contains("deleted"), is_lost, "{restoration}, {changes}: {outcome}");
        }
    }
}

#[test]
fn a_new_member_knows_the_deletions_of_its_donor() {
    let mut drill = Drill::new([true, true]);
    [Step::Delete(0), Step::Settle].into_iter().try_for_each(|step| drill.run_step(step)).unwrap();
    let members = &mut drill.cluster.members;
    members[2].world.hsm = members[0].hsm().new_member(members[2].hsm().identity().clone());
    members[2].log_in();
    drill.now -= 1000;
    [Step::Restore(2), Step::Settle].into_iter().try_for_each(|step| drill.run_step(step)).unwrap();
    assert!(drill.exists);
}

/// Members of different releases pass these bytes on.
#[test]
fn timestamps_keep_their_encoding() {
    let mut drill = Drill::new([false, false]);
    for (step, entry) in [
        (Step::Delete(0), "ffffffff0f020000000000000000000000000f4240"),
        (Step::Restore(0), "ffffffff0f010000000000000000000000000f4241"),
    ] {
        drill.run_step(step).unwrap();
        let past = drill.cluster.members[0].hsm().offer(&[drill.handle]).remove(0).past;
        assert_eq!(data_encoding::HEXLOWER.encode(&encode(past.versions.last().unwrap()).unwrap()), entry);
    }
}

/// Members of different releases must drop the same entries.
#[test]
fn a_timestamp_takes_the_place_of_a_version_in_a_full_history() {
    let mut drill = Drill::new([false, false]);
    drill.run_step(Step::Restore(0)).unwrap();
    (0..=255).chain(0..50).try_for_each(|label| drill.run_step(Step::Relabel(0, label))).unwrap();

    let past = drill.cluster.members[0].hsm().offer(&[drill.handle]).remove(0).past;

    assert_eq!(past.versions[0].changes, u32::MAX, "the timestamp");
    assert_eq!(past.versions[1].changes, past.changes - 255);
    assert_eq!(past.versions.len(), 256 + 64);
}

/// Members of different releases must merge to the same result.
#[test]
fn a_deletion_applies_to_a_key_with_which_it_has_only_a_timestamp_in_common() {
    let mut drill = Drill::new([false, false]);
    drill.run_step(Step::Restore(0)).unwrap();
    let member = &mut drill.cluster.members[0];
    let mut deletion = member.hsm().offer(&[drill.handle]).remove(0);
    assert_eq!(deletion.past.versions.len(), 1, "the timestamp");
    (deletion.key, deletion.version.state) = (None, KeyState::DELETED);

    member.world.apply(member.hsm().replicate_keys(vec![deletion], 0).events);

    assert_eq!(member.hsm().version(drill.handle).unwrap().state, KeyState::DELETED);
}

/// A cluster with one key, a copy of that key, and one clock.
struct Drill {
    cluster: Cluster,
    handle: KeyHandle,
    copy: MaskedObject,
    now: u64,
    /// Whether the last successful command created or restored the key.
    exists: bool,
}

impl Drill {
    fn new([second, third]: [bool; 2]) -> Self {
        let mut cluster = Cluster::new();
        cluster.generate(0, &[false, second, third]);
        let handle = cluster.keys[0];
        let copy = cluster.members[0].send(ALICE, 1, ExtractKey { handle }).unwrap();
        Self { cluster, handle, copy, now: 1_000_000, exists: true }
    }

    fn run_step(&mut self, step: Step) -> Result<(), TestCaseError> {
        self.cluster.operations += 1;
        let handle = self.handle;
        match step {
            Step::Delete(node) => self.exists &= !self.execute(node, DeleteKey { handle }),
            Step::Restore(node) => {
                let place = HandleChoice::SameHandle;
                let insert = InsertKey { object: self.copy.clone(), place, existing: OnConflict::Replace };
                prop_assert!(self.execute(node, insert));
                self.exists = true;
            }
            Step::Relabel(node, label) => {
                // The member may lack the key.
                let _ = self.cluster.members[node].change(
                    self.cluster.operations,
                    handle,
                    KeyChange::Label(label),
                );
            }
            Step::Exchange(to, from) => drop(self.cluster.exchange(to, from)?),
            Step::Settle => {
                (0..6).try_for_each(|_| self.cluster.exchange_all())?;
                let versions = self.cluster.versions(handle);
                prop_assert!(versions.iter().all(|version| *version == versions[0]), "{versions:?}");
                prop_assert_eq!(
                    versions[0].is_some_and(|version| version.state != KeyState::DELETED),
                    self.exists
                );
            }
            Step::Restart(node) => {
                self.replace(node, |hsm| Hsm::from_snapshot(&encode(&hsm.snapshot()).unwrap()).unwrap());
            }
            Step::Forget(node) => {
                self.run_step(Step::Settle)?;
                self.replace(node, |hsm| hsm.clone_as(hsm.identity().clone()));
            }
        }
        Ok(())
    }

    /// Executes a request with its timestamps, as the daemon does, and returns whether it succeeded.
    fn execute(&mut self, node: usize, operation: impl Operation) -> bool {
        let request = operation.into_request();
        let world = &mut self.cluster.members[node].world;
        let before = world.hsm.clone();
        let decision = world.execute_with_id(&request, ALICE, OperationId(self.cluster.operations));
        world.apply(before.timestamps(&request, &decision, self.now));
        matches!(decision.verdict, Verdict::Reply(_))
    }

    fn replace(&mut self, node: usize, new: impl FnOnce(&Hsm) -> Hsm) {
        let member = &mut self.cluster.members[node];
        member.world.hsm = new(member.hsm());
        member.deletions = deletions(member.hsm().identity().node_id);
        member.log_in();
    }
}
