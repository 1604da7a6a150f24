//! Advice for leaving limited commands mode, which needs the cluster to have an owner and the console to have the
//! owner's certificate.

use crate::cmu::Session;
use client::cluster::{Limitation, Owner, ServerError};
use protocol::Refusal;
use protocol::certificate::{CertificateKind, GetCertificate};
use wire::certificate::TrustError;

/// Returns advice for the first limited server in scope, after a command that sent no request, such as `enable_e2e`.
pub(in crate::cmu) fn for_limited_server(session: &mut Session<'_>) -> Option<String> {
    let is_limited = |number: &usize| {
        session.server(*number).is_some_and(|server| server.is_connected() && server.limitation().is_some())
    };
    let limited = session.scope().into_iter().find(is_limited)?;
    needed(session, limited)
}

/// Returns the step after which the console can trust a server.
pub(super) fn needed(session: &mut Session<'_>, server: usize) -> Option<String> {
    // An uninitialized cluster has no CA certificate to copy.
    let operation = GetCertificate { kind: CertificateKind::CustomerRoot };
    let responses = session.watched(async |cluster| cluster.read(&[server], operation).await).ok()?;
    if responses.contains(&Err(ServerError::Refused(Refusal::NotInitialized))) {
        return Some("The cluster has no owner yet: hsmd cluster initialize --help".to_owned());
    }
    let server = session.server(server)?;
    let Owner::File(path) = &server.dial().owner else { return None };
    match server.limitation()? {
        Limitation::NoAnchor(_) | Limitation::Distrust(TrustError::Signature | TrustError::Issuer) => {
            Some(format!("Copy the cluster's customerCA.crt to {}, then run enable_e2e", path.display()))
        }
        // The problem lies in the cluster's own certificate.
        Limitation::Distrust(_) => None,
    }
}
