//! Finds the differences that `syncHSM` does not repair: certificates, mutual TLS settings, and user IDs.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::{Inventories, format_servers};
use crate::cmu::session::Session;
use crate::cmu::stop::Stop;
use crate::sanitize::shown;
use client::cluster::ServerError;
use client::dispatch::send_to_each;
use protocol::mutual_tls::DescribeMutualTls;
use protocol::stored_certificate::{ListCertificates, ReadCertificate};
use protocol::{Operation, Refusal};

/// A setting or object that is not the same on all servers.
pub(in crate::cmu) struct OtherDifference {
    subject: String,
    /// Each distinct value, with the servers that have it.
    values: Vec<(String, Vec<usize>)>,
    /// How to remove the object from a cluster. `None` for a setting.
    removal: Option<String>,
}

const MISSING: &str = "missing";

impl OtherDifference {
    pub(in crate::cmu) fn line(&self) -> String {
        let values: Vec<_> = self
            .values
            .iter()
            .map(|(value, numbers)| format!("{value} on {}", format_servers(numbers)))
            .collect();
        format!("{}: {}\n", self.subject, values.join("; "))
    }

    pub(in crate::cmu) fn row(&self) -> Value {
        let values: Vec<_> = self
            .values
            .iter()
            .map(|(value, numbers)| json!({ "value": value, "servers": numbers }))
            .collect();
        json!({ "what": self.subject, "values": values })
    }

    /// Returns how to remove the object from a cluster, if that has it and none of the servers `own` does.
    pub(in crate::cmu) fn removal(&self, own: &[usize], cluster: &[usize]) -> Option<String> {
        let present = self.values.iter().filter(|(value, _)| value != MISSING);
        let holders: Vec<usize> = present.flat_map(|(_, numbers)| numbers).copied().collect();
        let is_on = |numbers: &[usize]| numbers.iter().any(|number| holders.contains(number));
        let removal = self.removal.as_ref().filter(|_| is_on(cluster) && !is_on(own))?;
        Some(format!("To remove {} from {}, {removal}", self.subject, format_servers(cluster)))
    }

    fn removed_by(self, removal: String) -> Self {
        Self { removal: Some(removal), ..self }
    }

    /// Groups the servers by value, or returns `None` if all are equal. `name` formats a value, given a unique letter.
    fn of<T: PartialEq>(
        subject: String,
        all: impl Iterator<Item = (usize, T)>,
        name: impl Fn(T, char) -> String,
    ) -> Option<Self> {
        let mut groups: Vec<(T, Vec<usize>)> = Vec::new();
        for (number, value) in all {
            match groups.iter_mut().find(|(known, _)| *known == value) {
                Some((_, numbers)) => numbers.push(number),
                None => groups.push((value, vec![number])),
            }
        }
        let values: Vec<_> = groups
            .into_iter()
            .zip('A'..)
            .map(|((value, numbers), letter)| (name(value, letter), numbers))
            .collect();
        (values.len() > 1).then_some(Self { subject, values, removal: None })
    }
}

/// Finds the users whose IDs differ between servers. That is harmless, except that `shareKey` takes an ID.
pub(in crate::cmu) fn user_ids(inventories: &Inventories) -> Vec<OtherDifference> {
    let mut ids = BTreeMap::<_, Vec<_>>::new();
    for inventory in inventories.compared.iter().filter(|inventory| inventory.shows_users()) {
        inventory
            .users
            .iter()
            .for_each(|(name, user)| ids.entry(name).or_default().push((inventory.number, user.id)));
    }
    ids.into_iter()
        .filter_map(|(name, all)| {
            OtherDifference::of(format!("User ID of {name}"), all.into_iter(), |id, _| id.0.to_string())
        })
        .collect()
}

/// Compares stored certificates, trust anchors, and whether clients need a certificate.
pub(in crate::cmu) fn compare_certificates(
    session: &mut Session<'_>,
    inventories: &mut Inventories,
) -> Result<Vec<OtherDifference>, Stop> {
    let mut found = Vec::new();
    let ids = read_from_each(session, inventories, ListCertificates)?.into_values().flatten().flatten();
    for id in ids.collect::<BTreeSet<_>>() {
        let all = read_from_each(session, inventories, ReadCertificate { id })?;
        let label = all.values().flatten().next().map(|first| shown(&first.label)).unwrap_or_default();
        let difference =
            OtherDifference::of(format!("Certificate \"{label}\""), all.into_iter(), format_version_letter);
        let removal = "a CU destroys it on that cluster, through PKCS #11";
        found.extend(difference.map(|difference| difference.removed_by(removal.to_owned())));
    }
    let all: Vec<_> = read_from_each(session, inventories, DescribeMutualTls)?
        .into_iter()
        .map(|(number, tls)| (number, tls.unwrap_or_default()))
        .collect();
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
    Ok(found)
}

fn format_version_letter<T>(value: Option<T>, letter: char) -> String {
    value.map_or_else(|| MISSING.to_owned(), |_| format!("content {letter}"))
}

/// Reads one object from each server, with `None` where it does not exist. A server that fails is excluded from the
/// comparison.
fn read_from_each<O: Operation>(
    session: &mut Session<'_>,
    inventories: &mut Inventories,
    operation: O,
) -> Result<BTreeMap<usize, Option<O::Reply>>, Stop> {
    let scope: Vec<_> = inventories.compared.iter().map(|inventory| inventory.number).collect();
    let mut read = BTreeMap::new();
    for (number, response) in
        session.watched(async |cluster| send_to_each(cluster, &scope, operation).await)?
    {
        match response {
            Ok(_) | Err(ServerError::Refused(Refusal::InvalidHandle | Refusal::OlderRelease)) => {
                read.insert(number, response.ok());
            }
            Err(failure) => {
                session.tally.failed(number, &failure);
                inventories.compared.retain(|inventory| inventory.number != number);
                inventories.missing.push((number, failure));
            }
        }
    }
    Ok(read)
}
