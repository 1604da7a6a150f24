//! Enforces the restrictions of AWS's HSM types and cluster modes, for every request of every client. For example, a
//! cluster in FIPS mode refuses to generate 3DES keys.
//!
//! [`RESTRICTIONS`] is the table of the restrictions, and `facts` tests a request against each row.

mod facts;

use super::{Event, Hsm};
use facts::{Facts, HSM1_KEYS, HSM1_USERS};
use protocol::key::MAX_KEYS;
use protocol::restriction::{Checker, RESTRICTIONS, Restriction};
use protocol::user::MAX_USERS;
use protocol::{ClusterType, Refusal, Request};

impl Hsm {
    /// Returns the cluster type whose restrictions the HSM enforces.
    #[must_use]
    pub fn cluster_type(&self) -> ClusterType {
        self.cluster_type
    }

    /// Returns the restrictions that a request violates, whether or not this HSM's cluster type enforces them. `events`
    /// are the changes that the request would make.
    #[must_use]
    pub fn violations(&self, request: &Request, events: &[Event]) -> Vec<&'static Restriction> {
        let facts = Facts { hsm: self, request, events };
        RESTRICTIONS.iter().filter(|row| facts.violates(row.rule)).collect()
    }

    /// Rejects a request that the HSM's cluster type does not allow.
    pub(super) fn enforce_policy(&self, request: &Request, events: &[Event]) -> Result<(), Refusal> {
        let facts = Facts { hsm: self, request, events };
        for row in RESTRICTIONS.iter().filter(|row| row.types.contains(&self.cluster_type)) {
            if let Checker::Hsm(refusal) = row.checker
                && facts.violates(row.rule)
            {
                return Err(refusal);
            }
        }
        Ok(())
    }

    /// Returns the maximum number of users and of keys.
    pub(super) fn quotas(&self) -> (usize, usize) {
        if self.cluster_type == ClusterType::Hsm1 { (HSM1_USERS, HSM1_KEYS) } else { (MAX_USERS, MAX_KEYS) }
    }
}
