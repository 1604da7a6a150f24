//! The certificates that programs store. Members that miss a change replicate it later.

use std::collections::BTreeMap;

use aws_lc_rs::rand;

use super::{Connection, Coverage};
use crate::Error;
use crate::cluster::PrepareError;
use crate::schedule::Attempt;
use protocol::Refusal;
use protocol::stored_certificate::{
    CertificateId, ListCertificates, ReadCertificate, RemoveCertificate, StoreCertificate, StoredCertificate,
};

impl Connection {
    /// Returns the certificates of all members. One that is removed meanwhile is left out.
    ///
    /// # Errors
    ///
    /// If no member responds.
    pub async fn certificates(&mut self) -> Result<Vec<(CertificateId, StoredCertificate)>, Error> {
        let lists = match self.send_to_all(&[], ListCertificates).await {
            Err(Error::Refused(Refusal::OlderRelease)) => Vec::new(),
            lists => lists?,
        };
        let holders = lists.into_iter().flat_map(|(number, ids)| ids.into_iter().map(move |id| (id, number)));
        let mut found = Vec::new();
        for (id, holder) in holders.collect::<BTreeMap<_, _>>() {
            let timeout = self.can_fail_over().then_some(self.settings().failover_timeout);
            match self.send_once(Attempt { member: holder, timeout }, ReadCertificate { id }).await {
                Ok(certificate) => found.push((id, *certificate)),
                Err(error) if error.is_gone() => {}
                Err(_) => found.push((id, *self.send(&[], ReadCertificate { id }).await?)),
            }
        }
        Ok(found)
    }

    /// Stores a new certificate on all members that respond.
    ///
    /// # Errors
    ///
    /// If a member refuses, or none responds.
    pub async fn add_certificate(&mut self, certificate: StoredCertificate) -> Result<CertificateId, Error> {
        let mut id = CertificateId([0; 16]);
        rand::fill(&mut id.0).map_err(|_| PrepareError::NoRandom)?;
        match self.replace_certificate(id, certificate).await {
            Err(partial @ Error::Partial { .. }) => {
                tracing::warn!("a new certificate waits for replication: {partial}");
            }
            stored => stored?,
        }
        Ok(id)
    }

    /// Replaces a certificate. If a member refuses, it stays as it was.
    ///
    /// # Errors
    ///
    /// Unless every member has the new one.
    pub async fn replace_certificate(
        &mut self,
        id: CertificateId,
        certificate: StoredCertificate,
    ) -> Result<(), Error> {
        self.change(&[], StoreCertificate { id, certificate: Box::new(certificate) }, Coverage::Reachable)
            .await
    }

    /// Removes a certificate.
    ///
    /// # Errors
    ///
    /// Unless it is known to be gone from every member.
    pub async fn remove_certificate(&mut self, id: CertificateId) -> Result<(), Error> {
        self.connect().await?;
        let lists = self.send_to_all(&[], ListCertificates).await?;
        let without: Vec<_> =
            lists.iter().filter(|(_, ids)| !ids.contains(&id)).map(|(number, _)| *number).collect();
        if without == self.members() {
            return Err(Error::Refused(Refusal::InvalidHandle));
        }
        self.change(&without, RemoveCertificate { id }, Coverage::Reachable).await
    }
}
