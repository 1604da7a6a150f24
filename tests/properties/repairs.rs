//! Plays `syncHSM` on a [`Family`]: gathers the facts from the members, and takes the steps of the console's own plan.

use std::collections::BTreeMap;

use cloudhsm::internal::planner::{
    Deleting, Facts, Inventory, ListedMember, Membership, Name, Selection, Step, Wanted, plan,
    recall_requests,
};
use protocol::Refusal;
use protocol::compare::{PrintKeys, PrintUsers};
use protocol::direction::{Evidence, Restoring};
use protocol::key::KeyHandle;
use protocol::masked::{ExtractKey, ExtractUser, InsertKeys, InsertUser, KeyCopy};
use protocol::mirror::{ProveDeletions, RepeatKeyDeletions};
use protocol::user::UserType;

use crate::family::{Family, cluster_of};
use crate::key_users::OFFICER;

fn members_of_cluster(member: usize) -> impl Iterator<Item = usize> {
    (0..5).filter(move |other| cluster_of(*other) == cluster_of(member))
}

/// Returns the objects of a step, each with its destination.
fn objects<T>(batch: &BTreeMap<usize, Vec<T>>) -> impl Iterator<Item = (usize, &T)> {
    batch.iter().flat_map(|(destination, objects)| objects.iter().map(|object| (*destination, object)))
}

impl Family {
    /// Fails if a member refuses a step, for which it has no reason, because nothing has changed since the plan.
    pub(crate) fn sync_hsm(
        &mut self,
        source: usize,
        destinations: &[usize],
        mode: &str,
    ) -> Result<(), Refusal> {
        if self.down.contains(&source) {
            return Ok(());
        }
        let wanted = Wanted {
            selection: Selection::Everything,
            restoring: if mode == "restore" { Restoring::Everything } else { Restoring::Nothing },
            deleting: if mode == "mirror" { Deleting::AsSource } else { Deleting::Nothing },
        };
        let scope = (0..5).filter(|member| *member == source || destinations.contains(member));
        let scope = Vec::from_iter(scope);
        let compared = Vec::from_iter(scope.iter().map(|member| self.inventory(*member)));
        let evidence = self.recall(source, &scope, &compared);

        let mut facts = Facts {
            source: &compared[scope.binary_search(&source).unwrap()],
            compared: &compared,
            destinations: scope.iter().copied().filter(|member| *member != source).collect(),
            evidence: &evidence,
            logins: (0..5).map(|member| (member, Name::new(UserType::Co, "officer"))).collect(),
            memberships: BTreeMap::new(),
        };
        for destination in facts.questions(&wanted).into_keys() {
            facts.memberships.insert(destination, self.membership(destination));
        }

        let steps = plan(&facts, &wanted).steps;
        let count = self.failures.remove(&source).unwrap_or(usize::MAX);
        steps.iter().take(count).try_for_each(|step| self.take(source, step))
    }

    fn inventory(&mut self, member: usize) -> Inventory {
        let mut inventory = Inventory::new(member, self.send(member, OFFICER, PrintUsers).unwrap());
        inventory.add_keys(vec![self.send(member, OFFICER, PrintKeys { after: None }).unwrap()]);
        inventory
    }

    /// Asks the running members of the clusters of `scope` for the past of what differs.
    fn recall(&mut self, source: usize, scope: &[usize], compared: &[Inventory]) -> Evidence {
        let is_concerned =
            |member: &usize| scope.iter().any(|other| cluster_of(*other) == cluster_of(*member));
        let witnesses = Vec::from_iter((0..5).filter(is_concerned).filter(|it| !self.down.contains(it)));
        let fellows = members_of_cluster(source).filter(|it| witnesses.contains(it) && !scope.contains(it));
        let fellows = Vec::from_iter(fellows.map(|member| self.inventory(member)));

        let mut evidence = Evidence::default();
        for request in recall_requests(&Vec::from_iter(compared.iter().chain(&fellows))) {
            for member in witnesses.iter().copied() {
                evidence.add(
                    member,
                    cluster_of(member),
                    self.send(member, OFFICER, request.clone()).unwrap(),
                );
            }
        }
        evidence
    }

    fn membership(&mut self, destination: usize) -> Membership {
        let listed = members_of_cluster(destination).map(|number| {
            let is_connected = !self.down.contains(&number);
            ListedMember { number, is_connected, users: is_connected.then(|| self.inventory(number)) }
        });
        Membership { listed: listed.collect(), unlisted: Vec::new() }
    }

    fn take(&mut self, source: usize, step: &Step) -> Result<(), Refusal> {
        match step {
            Step::DeleteKeys(batch) => {
                for (destination, deletion) in objects(batch) {
                    let keys = vec![deletion.key];
                    let proof =
                        self.send(deletion.prover, OFFICER, ProveDeletions { keys: keys.clone() })?.object;
                    match self.send(destination, OFFICER, RepeatKeyDeletions { proof, keys })?.remove(0) {
                        // The member may have a restoration whose deletion has so far reached only its fellow.
                        Err(Refusal::DeletionIsOlder) => {}
                        deleted => deleted?,
                    }
                }
            }
            Step::CopyUsers(batch) | Step::PassOnUsers(batch) => {
                for (destination, user) in objects(batch) {
                    let object = self.send(source, OFFICER, ExtractUser { id: user.id })?;
                    let insert =
                        InsertUser { object, existing: user.on_conflict, planned: Some(user.terms.clone()) };
                    self.send(destination, OFFICER, insert)?;
                }
            }
            Step::CopyKeys(batch) | Step::PassOnKeys(batch) => {
                for (destination, key) in objects(batch) {
                    let object = self.send(source, OFFICER, ExtractKey { handle: key.handle })?;
                    let copy =
                        KeyCopy { object, existing: key.on_conflict, planned: Some(key.terms.clone()) };
                    match self.send(destination, OFFICER, InsertKeys { copies: vec![copy] })?.remove(0) {
                        // The console, too, ignores a failure to pass something on.
                        Err(_) if matches!(step, Step::PassOnKeys(_)) => {}
                        // A comparison does not show such a share.
                        Err(Refusal::MaskedOwnerMissing) if self.has_waiting_share(source, key.handle) => {}
                        copied => drop(copied?),
                    }
                }
            }
            Step::DeleteUsers(batch) => {
                for (destination, deletion) in objects(batch) {
                    self.send(destination, OFFICER, deletion.request.clone())?;
                }
            }
            Step::ChangeCertificates(batch) => assert!(batch.is_empty(), "no member has a certificate"),
        }
        Ok(())
    }

    /// Returns whether a member's key is shared with a user whom that member lacks.
    pub(crate) fn has_waiting_share(&self, member: usize, handle: KeyHandle) -> bool {
        let sharees = self.members[member].key(handle).map_or_default(|key| key.shared_with);
        sharees.iter().any(|(_, name)| self.password(member, name.as_str()).is_none())
    }
}
