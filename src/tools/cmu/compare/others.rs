//! Finds the differences besides users and keys: certificates, mutual TLS settings, quorums, and user IDs.
//!
//! A quorum is compared by its M value, the number of approvals that it requires.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::difference::group_servers;
use super::{Inventories, format_servers};
use crate::tools::cmu::session::Session;
use crate::tools::cmu::stop::Stop;
use crate::ui::sanitize::shown;
use client::cluster::{ServerError, ServerResult};
use client::dispatch::send_to_each;
use protocol::mutual_tls::{DescribeMutualTls, MutualTls};
use protocol::quorum::{GetMValue, Service};
use protocol::stored_certificate::{ListCertificates, ReadCertificate};
use protocol::{Operation, Refusal};

/// A setting or object that is not the same on all servers.
pub(in crate::tools::cmu) struct OtherDifference {
    /// What differs, such as `mTLS enforcement`.
    subject: String,
    /// Each distinct value, with the servers that have it.
    values: Vec<(String, Vec<usize>)>,
    /// How to remove the object from a cluster. `None` for a setting.
    removal: Option<String>,
}

/// The differences besides users and keys that make `compareHSM` fail. Different user IDs do not.
pub(in crate::tools::cmu) struct SettingDifferences {
    /// Stored certificates, trust anchors, and whether clients need a certificate.
    pub(in crate::tools::cmu) certificates: Vec<OtherDifference>,
    pub(in crate::tools::cmu) quorums: Vec<OtherDifference>,
    /// Whether `certificates` has more than stored certificates, which are all of it that a plan can repair.
    pub(in crate::tools::cmu) has_mutual_tls_difference: bool,
}

/// Each server's reply, or `None` where the object does not exist.
type Replies<R> = BTreeMap<usize, Option<R>>;

/// The value that is shown for a server that lacks the object.
const MISSING: &str = "missing";

impl OtherDifference {
    /// Formats the difference as, for example, `mTLS enforcement: cluster on server 0; none on server 1`.
    pub(in crate::tools::cmu) fn line(&self) -> String {
        let values: Vec<_> = self
            .values
            .iter()
            .map(|(value, numbers)| format!("{value} on {}", format_servers(numbers)))
            .collect();
        format!("{}: {}\n", self.subject, values.join("; "))
    }

    /// Returns the difference as a JSON object.
    pub(in crate::tools::cmu) fn row(&self) -> Value {
        let values: Vec<_> = self
            .values
            .iter()
            .map(|(value, numbers)| json!({ "value": value, "servers": numbers }))
            .collect();
        json!({ "what": self.subject, "values": values })
    }

    /// Returns how to remove the object from a cluster other than the source's, if that cluster has the object and the
    /// source's cluster does not. Each cluster is given by the numbers of its servers.
    pub(in crate::tools::cmu) fn removal(
        &self,
        source_cluster: &[usize],
        cluster: &[usize],
    ) -> Option<String> {
        let present = self.values.iter().filter(|(value, _)| value != MISSING);
        let holders: Vec<usize> = present.flat_map(|(_, numbers)| numbers).copied().collect();
        let is_on = |numbers: &[usize]| numbers.iter().any(|number| holders.contains(number));
        if !is_on(cluster) || is_on(source_cluster) {
            return None;
        }
        let removal = self.removal.as_ref()?;
        Some(format!("To remove {} from {}, {removal}", self.subject, format_servers(cluster)))
    }

    fn removed_by(self, removal: String) -> Self {
        Self { removal: Some(removal), ..self }
    }

    /// Groups the servers by value, or returns `None` if all values are equal. `all` has each server's number and
    /// value. `format_value` gets a distinct letter with each distinct value, which it may show instead of the value.
    fn of<T: PartialEq>(
        subject: String,
        all: impl Iterator<Item = (usize, T)>,
        format_value: impl Fn(T, char) -> String,
    ) -> Option<Self> {
        let values: Vec<_> = group_servers(all)
            .into_iter()
            .zip('A'..)
            .map(|((numbers, value), letter)| (format_value(value, letter), numbers))
            .collect();
        (values.len() > 1).then_some(Self { subject, values, removal: None })
    }
}

/// Finds the users whose IDs differ between servers. That is harmless, except that `shareKey` takes an ID.
pub(in crate::tools::cmu) fn user_ids(inventories: &Inventories) -> Vec<OtherDifference> {
    let mut ids = BTreeMap::<_, Vec<_>>::new();
    for inventory in inventories.compared.iter().filter(|inventory| inventory.shows_users()) {
        for (name, user) in &inventory.users {
            ids.entry(name).or_default().push((inventory.number, user.id));
        }
    }
    ids.into_iter()
        .filter_map(|(name, all)| {
            OtherDifference::of(format!("User ID of {name}"), all.into_iter(), |id, _| id.0.to_string())
        })
        .collect()
}

/// Compares certificates and mutual TLS, and for a CO also the quorums.
pub(in crate::tools::cmu) fn compare_settings(
    session: &mut Session<'_>,
    inventories: &mut Inventories,
) -> Result<SettingDifferences, Stop> {
    let is_officer = inventories.crypto_user.is_none();
    let mut quorums = if is_officer { compare_m_values(session, inventories)? } else { Vec::new() };
    let mut certificates = compare_certificates(session, inventories)?;

    let mutual_tls: Vec<_> = read_from_each(session, inventories, DescribeMutualTls)?
        .into_iter()
        .map(|(number, tls)| (number, tls.unwrap_or_default()))
        .collect();
    let stored_count = certificates.len();
    certificates.extend(compare_mutual_tls(&mutual_tls));
    let has_mutual_tls_difference = certificates.len() > stored_count;
    if is_officer {
        let values = mutual_tls.iter().map(|(number, tls)| (*number, tls.m_value));
        quorums.extend(quorum_difference("Cluster quorum".to_owned(), values));
    }

    Ok(SettingDifferences { certificates, quorums, has_mutual_tls_difference })
}

/// Compares the M values of the two services that COs approve.
///
/// The requests do not count toward an injected fault such as `server 1 dies after 2`, so that such a number
/// denotes the same request with and without them.
fn compare_m_values(
    session: &mut Session<'_>,
    inventories: &mut Inventories,
) -> Result<Vec<OtherDifference>, Stop> {
    let mut found = Vec::new();
    for service in [Service::UserManagement, Service::MiscCo] {
        let scope = compared_servers(inventories);
        let responses = session.without_fault_count(async |cluster| {
            send_to_each(cluster, &scope, GetMValue { service }).await
        })?;

        let replies = exclude_failed(session, inventories, responses);
        let values = replies.into_iter().map(|(number, m)| (number, m.unwrap_or_default()));
        found.extend(quorum_difference(format!("M value of service {}", service.number()), values));
    }
    Ok(found)
}

/// Compares the servers' M values of one quorum. Both 0 and 1 mean that no approval is needed, so they count as equal.
fn quorum_difference(subject: String, values: impl Iterator<Item = (usize, u8)>) -> Option<OtherDifference> {
    OtherDifference::of(subject, values.map(|(number, m)| (number, m.max(1))), |m, _| m.to_string())
}

fn compare_certificates(
    session: &mut Session<'_>,
    inventories: &mut Inventories,
) -> Result<Vec<OtherDifference>, Stop> {
    let mut found = Vec::new();
    let ids = read_from_each(session, inventories, ListCertificates)?.into_values().flatten().flatten();
    let mut by_id = Vec::new();
    for id in ids.collect::<BTreeSet<_>>() {
        by_id.push(read_from_each(session, inventories, ReadCertificate { id })?);
    }
    let mut reported = Vec::new();
    for replies in &by_id {
        // A certificate that was stored separately on two clusters has two IDs, but is no difference.
        let under_other_id = |number: &usize| {
            let mut own = by_id.iter().filter_map(|other| other.get(number)?.as_ref());
            own.find(|own| replies.values().flatten().any(|version| version == *own))
        };
        let all = BTreeMap::from_iter(
            replies
                .iter()
                .map(|(number, reply)| (*number, reply.as_ref().or_else(|| under_other_id(number)))),
        );
        if reported.contains(&all) {
            continue;
        }
        reported.push(all.clone());
        let label = all.values().flatten().next().map(|first| shown(&first.label)).unwrap_or_default();
        let difference =
            OtherDifference::of(format!("Certificate \"{label}\""), all.into_iter(), format_version_letter);
        let removal = "a CU destroys it on that cluster, through PKCS #11";
        found.extend(difference.map(|difference| difference.removed_by(removal.to_owned())));
    }

    Ok(found)
}

fn compare_mutual_tls(all: &[(usize, MutualTls)]) -> Vec<OtherDifference> {
    let mut found = Vec::new();
    for reference in all
        .iter()
        .flat_map(|(_, tls)| &tls.trust_anchors)
        .map(|anchor| anchor.reference)
        .collect::<BTreeSet<_>>()
    {
        let anchors = all.iter().map(|(number, tls)| {
            (*number, tls.trust_anchors.iter().find(|anchor| anchor.reference == reference))
        });
        let difference =
            OtherDifference::of(format!("Trust anchor {reference:#04x}"), anchors, format_version_letter);
        let removal = format!(
            "a CO runs cloudhsm-cli on that cluster: cluster mtls deregister-trust-anchor --certificate-reference {reference:#04x}"
        );
        found.extend(difference.map(|difference| difference.removed_by(removal)));
    }

    let levels = all.iter().map(|(number, tls)| (*number, if tls.is_enforced { "cluster" } else { "none" }));
    found.extend(OtherDifference::of("mTLS enforcement".to_owned(), levels, |level, _| level.to_owned()));
    found
}

/// Formats a certificate or trust anchor as `content A`, `content B` and so on, or as `missing`.
fn format_version_letter<T>(value: Option<T>, letter: char) -> String {
    value.map_or_else(|| MISSING.to_owned(), |_| format!("content {letter}"))
}

fn read_from_each<O: Operation>(
    session: &mut Session<'_>,
    inventories: &mut Inventories,
    operation: O,
) -> Result<Replies<O::Reply>, Stop> {
    let scope = compared_servers(inventories);
    let responses = session.watched(async |cluster| send_to_each(cluster, &scope, operation).await)?;
    Ok(exclude_failed(session, inventories, responses))
}

fn compared_servers(inventories: &Inventories) -> Vec<usize> {
    inventories.compared.iter().map(|inventory| inventory.number).collect()
}

/// Takes the servers that have failed out of the comparison, and returns the replies of the others.
fn exclude_failed<R>(
    session: &mut Session<'_>,
    inventories: &mut Inventories,
    responses: Vec<(usize, ServerResult<R>)>,
) -> Replies<R> {
    let mut replies = BTreeMap::new();
    for (number, response) in responses {
        match response {
            // An invalid handle is no failure: the server lacks the object.
            Ok(_) | Err(ServerError::Refused(Refusal::InvalidHandle)) => {
                replies.insert(number, response.ok());
            }
            Err(failure) => {
                session.tally.failed(number, &failure);
                inventories.compared.retain(|inventory| inventory.number != number);
                inventories.missing.push((number, failure.into()));
            }
        }
    }
    replies
}
