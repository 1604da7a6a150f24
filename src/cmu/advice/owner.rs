//! The way out of limited commands mode: by the cluster's owner, or by the owner's certificate.

use crate::cmu::Session;
use client::cluster::{Failure, Limitation, Owner};
use protocol::Refusal;
use protocol::certificate::{CertificateKind, GetCertificate};
use wire::certificate::Distrust;

/// For a command that has asked no server, such as `enable_e2e`.
pub(in crate::cmu) fn of_scope(session: &mut Session<'_>) -> Option<String> {
    let is_limited = |number: &usize| {
        session.server(*number).is_some_and(|server| server.is_connected() && server.limitation().is_some())
    };
    let limited = session.scope().into_iter().find(is_limited)?;
    needed(session, limited)
}

/// Names the step after which the console can trust a server.
pub(super) fn needed(session: &mut Session<'_>, server: usize) -> Option<String> {
    // Without an owner there is no certificate that could be copied anywhere.
    let question = GetCertificate { kind: CertificateKind::CustomerRoot };
    let answers = session.watched(async |cluster| cluster.read(&[server], question).await).ok()?;
    if answers.contains(&Err(Failure::Refused(Refusal::NotInitialized))) {
        return Some("The cluster has no owner yet: hsmd cluster initialize --help".to_owned());
    }
    let server = session.server(server)?;
    let Owner::File(path) = &server.dial().owner else { return None };
    match server.limitation()? {
        Limitation::NoAnchor(_) | Limitation::Distrust(Distrust::Signature | Distrust::Issuer) => {
            Some(format!("Copy the cluster's customerCA.crt to {}, then run enable_e2e", path.display()))
        }
        // It is the certificate of the cluster that has to change.
        Limitation::Distrust(_) => None,
    }
}
