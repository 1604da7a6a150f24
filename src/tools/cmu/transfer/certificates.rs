//! Copies and removes the stored certificates of `syncHSM`, one at a time. An HSM has at most a few dozen.

use crate::tools::cmu::compare::CertificateChange;
use client::cluster::{Cluster, PrepareError, PreparedRequest, ServerError};
use client::copying::Control;
use protocol::Operation;
use protocol::direction::Route;
use protocol::stored_certificate::{
    CertificateVersion, CopyCertificate, ReadCertificate, RepeatCertificateRemoval,
};

/// The result of a plan's changes of certificates.
#[derive(Default)]
pub(super) struct CertificateResults {
    pub(super) copied: usize,
    pub(super) removed: usize,
    /// The label of the certificate whose change has failed, with the reason. No later change was attempted, so that
    /// the destination keeps a certificate whose replacement has not arrived.
    pub(super) failed: Option<(String, ServerError)>,
}

pub(super) async fn change_certificates(
    cluster: &mut Cluster,
    Route { source, destination }: Route,
    changes: &[CertificateChange],
    control: &Control<'_>,
) -> Result<CertificateResults, PrepareError> {
    let mut results = CertificateResults::default();
    for change @ CertificateChange { id, version, label, .. } in changes {
        if control.interrupt.is_raised() {
            break;
        }
        let failure = match *version {
            CertificateVersion::Removed => {
                send(cluster, destination, RepeatCertificateRemoval { id: *id }).await?
            }
            CertificateVersion::Stored(changes, _) => {
                match cluster.read(&[source], ReadCertificate { id: *id }).await?.pop() {
                    Some(Ok(certificate)) => {
                        send(cluster, destination, CopyCertificate { id: *id, changes, certificate }).await?
                    }
                    unread => unread.and_then(Result::err),
                }
            }
        };
        match failure {
            Some(failure) => {
                results.failed = Some((label.clone(), failure));
                break;
            }
            None if change.is_removal() => results.removed += 1,
            None => results.copied += 1,
        }
    }
    Ok(results)
}

/// Returns the failure, if there is one.
async fn send(
    cluster: &mut Cluster,
    number: usize,
    operation: impl Operation,
) -> Result<Option<ServerError>, PrepareError> {
    Ok(cluster.execute(&[number], &PreparedRequest::new(operation)?).await.pop().and_then(Result::err))
}
