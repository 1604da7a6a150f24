//! What `user replicate` and `key replicate` share.
//!
//! If the source's version of a user or key is out of date, replacing the destination's undoes a revocation: it brings
//! back an old password, for example. So both commands replace a version in another cluster only with `--replace`. They
//! read the destination before the copy, and afterwards say what has changed.

use std::collections::BTreeMap;

use super::session::Session;
use protocol::compare::{PrintUsers, UserDetails, UserFingerprint};
use protocol::direction::{Evidence, RecallPast};
use protocol::masked::OnConflict;
use protocol::user::UserType;

/// The hint if a repair within one cluster has no HSM to copy from.
pub(super) const NEWEST_UNKNOWN: &str = "No HSM is known to have the newest version. In cloudhsm_mgmt_util, compareHSM shows the differences and their repair.";

/// Returns what the destination's HSMs do with a version that differs from the copy. A copy within one cluster is a
/// repair, whose very purpose is to replace such versions.
pub(super) fn conflict_policy(source: &str, destination: &str, may_replace: bool) -> OnConflict {
    if may_replace || source == destination { OnConflict::Replace } else { OnConflict::Refuse }
}

/// Returns what the HSMs of the selected cluster remember, as far as they respond.
pub(super) fn recall(session: &mut Session<'_>, request: RecallPast) -> Evidence {
    let mut evidence = Evidence::default();
    for (number, past) in session.wait(async |cluster| cluster.read_uncounted(request).await) {
        evidence.add(number, 0, past);
    }
    evidence
}

/// The users of each HSM of a cluster, by the HSM's number, with the fingerprints of their credentials. A
/// fingerprint is a keyed hash, by which credentials can be compared without being revealed.
#[derive(Default)]
pub(super) struct UsersByHsm(BTreeMap<usize, Vec<UserFingerprint>>);

impl UsersByHsm {
    /// Reads the users of the selected cluster. The result is empty if a crypto user is logged in, because HSMs show
    /// that role no fingerprints.
    pub(super) fn read(session: &mut Session<'_>) -> Self {
        if session.is_crypto_user() {
            return Self::default();
        }
        let replies = session.wait(async |cluster| cluster.read_uncounted(PrintUsers).await);
        Self(replies.into_iter().map(|(number, reply)| (number, reply.users)).collect())
    }

    /// Returns the users of one HSM, or none if it has not responded.
    pub(super) fn on(&self, number: usize) -> &[UserFingerprint] {
        self.0.get(&number).map_or(&[], Vec::as_slice)
    }

    /// Returns a user's details on each HSM that has the user, by the HSM's number.
    pub(super) fn details(&self, user_type: UserType, name: &str) -> BTreeMap<usize, &UserDetails> {
        let mut found = BTreeMap::new();
        for (number, users) in &self.0 {
            let user =
                users.iter().find(|user| user.user_type == user_type && user.name.eq_ignore_ascii_case(name));
            if let Some(UserFingerprint { details: Some(details), .. }) = user {
                found.insert(*number, details);
            }
        }
        found
    }
}

/// The numbers of the destination's HSMs, grouped by what a comparison has found on them. HSMs with the same finding
/// share one warning.
pub(super) struct HsmsByFinding<T>(BTreeMap<T, Vec<usize>>);

impl<T: Ord> HsmsByFinding<T> {
    pub(super) fn new() -> Self {
        Self(BTreeMap::new())
    }

    pub(super) fn add(&mut self, number: usize, finding: T) {
        self.0.entry(finding).or_default().push(number);
    }

    /// Prints one warning for each finding. The destination, whose ID is `cluster_id`, must be the selected cluster.
    ///
    /// `format_warning` gets the finding and its place. The place is the cluster's ID if the finding holds for all members,
    /// and otherwise names the members, as in `server 1(10.0.2.2) of cluster-west`.
    pub(super) fn warn(
        self,
        session: &mut Session<'_>,
        cluster_id: &str,
        format_warning: impl Fn(T, &str) -> String,
    ) {
        for (finding, numbers) in self.0 {
            let place = if numbers.len() == session.cluster().members().len() {
                cluster_id.to_owned()
            } else {
                let names: Vec<String> =
                    numbers.iter().map(|number| session.cluster().name(*number)).collect();
                format!("{} of {cluster_id}", names.join(", "))
            };
            session.console.warn(&format_warning(finding, &place));
        }
    }
}
