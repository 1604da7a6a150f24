//! A client that stores, replaces and removes certificates, and its model of them.

use client::{Connection, Error};
use protocol::stored_certificate::{CertificateId, ListCertificates, ReadCertificate, StoredCertificate};

use super::{Actor, Role};

pub(super) struct Certificates {
    actor: Actor,
    steps: usize,
    /// The stored certificate with its label, unless a failure has left that open.
    current: Option<(CertificateId, Option<String>)>,
    removed: Vec<CertificateId>,
}

impl Certificates {
    pub(super) fn new(actor: Actor) -> Self {
        Self { actor, steps: 0, current: None, removed: Vec::new() }
    }

    async fn audit(&self, cluster: &mut Connection) -> Result<(), Error> {
        for (_, ids) in cluster.send_to_all(&[], ListCertificates).await? {
            assert!(ids.iter().all(|id| !self.removed.contains(id)), "a removed certificate has returned");
        }
        let Some((id, Some(label))) = &self.current else { return Ok(()) };
        for (_, found) in cluster.send_to_all(&[], ReadCertificate { id: *id }).await? {
            assert_eq!(found.label, *label, "a certificate has lost a change");
        }
        Ok(())
    }
}

impl Role for Certificates {
    fn step(&mut self) {
        self.steps += 1;
        let _ = self.actor.client.run(async |cluster| self.audit(cluster).await);
        self.actor.risk_delay(5);
        let label = self.steps.to_string();
        let new = StoredCertificate { label: label.clone(), value: vec![1], ..StoredCertificate::default() };
        let client = &self.actor.client;
        self.current = match self.current {
            None => client
                .run(async |cluster| cluster.add_certificate(new).await)
                .ok()
                .map(|id| (id, Some(label))),
            Some((id, _)) if self.actor.random.below(4) > 0 => {
                let replaced = client.run(async |cluster| cluster.replace_certificate(id, new).await);
                Some((id, replaced.ok().map(|()| label)))
            }
            Some((id, _)) => match client.run(async |cluster| cluster.remove_certificate(id).await) {
                Ok(()) => {
                    self.removed.push(id);
                    None
                }
                Err(error) => (!error.is_gone()).then_some((id, None)),
            },
        };
    }

    fn verify(&mut self, verifier: &Actor) -> String {
        verifier.client.run(async |cluster| self.audit(cluster).await).unwrap();
        format!("{} changes of certificates, {} removed", self.steps, self.removed.len())
    }
}
