//! Lists, stores and removes the certificates that applications keep in the cluster. A member that misses a change gets
//! it later, by replication from the other members.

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
    /// Returns the certificates that any member has. A certificate that is removed during this call is left out.
    ///
    /// # Errors
    ///
    /// If no member responds.
    pub async fn certificates(&mut self) -> Result<Vec<(CertificateId, StoredCertificate)>, Error> {
        let lists = self.send_to_all(&[], ListCertificates).await?;
        let holders = lists.into_iter().flat_map(|(number, ids)| ids.into_iter().map(move |id| (id, number)));
        let mut found = Vec::new();
        // The map leaves one holder for each certificate.
        for (id, holder) in holders.collect::<BTreeMap<_, _>>() {
            let timeout = self.can_fail_over().then_some(self.settings().failover_timeout);
            match self.send_once(Attempt { member: holder, timeout }, ReadCertificate { id }).await {
                Ok(certificate) => found.push((id, *certificate)),
                Err(error) if error.is_gone() => {}
                // That holder has failed, so any member may supply the certificate.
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

    /// Replaces a certificate. If a member refuses, the certificate stays as it was on all members.
    ///
    /// # Errors
    ///
    /// Unless every member has the new certificate.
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
        let lacking: Vec<_> =
            lists.iter().filter(|(_, ids)| !ids.contains(&id)).map(|(number, _)| *number).collect();
        if lacking == self.members() {
            return Err(Error::Refused(Refusal::InvalidHandle));
        }
        self.change(&lacking, RemoveCertificate { id }, Coverage::Reachable).await
    }
}
