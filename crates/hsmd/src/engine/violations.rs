//! Counts the requests that an unrestricted HSM executed and that a cluster at AWS would have rejected.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use super::Attempt;
use hsm::{Decision, Hsm, RESTRICTIONS, Restriction, Verdict};
use protocol::Request;
use protocol::message::{Resource, Round};
use protocol::restriction::Rule;

/// The counts for all HSMs of a cluster, by rule.
#[derive(Default)]
pub struct Violations(Mutex<BTreeMap<Rule, Count>>);

#[derive(Default)]
struct Count {
    /// Requests that go to one HSM.
    single: u64,
    /// Changes that go to every HSM, by node id. They count once.
    replicated: BTreeMap<u32, u64>,
}

impl Violations {
    /// Returns the violated restrictions in the order of the policy table, each with its number of requests.
    #[must_use]
    pub fn counts(&self) -> Vec<(&'static Restriction, u64)> {
        let counts = self.lock();
        let total = |count: &Count| count.single + count.replicated.values().max().unwrap_or(&0);
        RESTRICTIONS.iter().filter_map(|row| Some((row, total(counts.get(&row.rule)?)))).collect()
    }

    /// Counts the violations in the report file of the clients, which has a rule's name on each line.
    pub fn count_reported(&self, report: &str) {
        let mut counts = self.lock();
        for row in report.lines().filter_map(|name| RESTRICTIONS.iter().find(|row| row.rule.name() == name)) {
            counts.entry(row.rule).or_default().single += 1;
        }
    }

    pub(super) fn count(&self, hsm: &Hsm, Attempt { request, round, .. }: &Attempt, decision: &Decision) {
        let is_performed = matches!((round, &decision.verdict), (Round::Perform(_), Verdict::Reply(_)));
        // A copy of a key was counted where the key was created.
        if !is_performed || matches!(**request, Request::InsertKey(_) | Request::InsertKeys(_)) {
            return;
        }
        for row in hsm.violations(request, &decision.events) {
            let mut counts = self.lock();
            let count = counts.entry(row.rule).or_default();
            match Resource::of(request) {
                Some(_) => *count.replicated.entry(hsm.identity().node_id).or_default() += 1,
                None => count.single += 1,
            }
        }
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<Rule, Count>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
