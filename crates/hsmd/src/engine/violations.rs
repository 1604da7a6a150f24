//! Counts violations: requests that an HSM has executed, but that a cluster at AWS would have rejected.
//!
//! A test cluster without `--hsm-type` does not enforce the restrictions of AWS's HSM types. `hsmd exec` can report
//! which restrictions the requests have violated.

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
    /// The number of requests that went to one HSM, or that a client has reported.
    single: u64,
    /// The number of changes that a client sends to every HSM, by the node ID of the HSM that counted them. Each change
    /// must count only once, so the total includes only the highest of these numbers.
    replicated: BTreeMap<u32, u64>,
}

impl Violations {
    /// Returns the violated restrictions in the order of [`RESTRICTIONS`], each with its number of requests.
    #[must_use]
    pub fn counts(&self) -> Vec<(&'static Restriction, u64)> {
        let counts = self.lock();
        let total = |count: &Count| count.single + count.replicated.values().max().unwrap_or(&0);
        RESTRICTIONS.iter().filter_map(|row| Some((row, total(counts.get(&row.rule)?)))).collect()
    }

    /// Counts the violations that only clients can see. `report` is the content of the file to which clients append
    /// them, with a rule's name on each line.
    pub fn count_reported(&self, report: &str) {
        let mut counts = self.lock();
        for row in report.lines().filter_map(|name| RESTRICTIONS.iter().find(|row| row.rule.name() == name)) {
            counts.entry(row.rule).or_default().single += 1;
        }
    }

    pub(super) fn count(&self, hsm: &Hsm, Attempt { request, round, .. }: &Attempt, decision: &Decision) {
        let is_performed = matches!((round, &decision.verdict), (Round::Perform(_), Verdict::Reply(_)));
        // These requests insert copies of keys, whose violations were counted on the HSM that created the keys.
        if !is_performed || matches!(**request, Request::InsertKey(_) | Request::InsertKeys(_)) {
            return;
        }
        for row in hsm.violations(request, &decision.events) {
            let mut counts = self.lock();
            let count = counts.entry(row.rule).or_default();
            // A change that reserves a resource is sent to every HSM.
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
