//! Advice for leaving limited commands mode.
//!
//! A server is *limited* until it has proved that it belongs to the cluster, and the console then sends it only
//! requests for public information. For that proof, the cluster must have been initialized by its owner, and the
//! console must have the owner's CA certificate.

use crate::tools::advice::{TrustAdvice, trust_advice};
use crate::tools::cmu::Session;
use client::cluster::ServerError;
use protocol::Refusal;
use protocol::certificate::{CertificateKind, GetCertificate};

/// Returns advice for the first limited server among those that commands go to. This serves at startup, and after a
/// command that has failed without an error from a server, such as `enable_e2e`.
pub(in crate::tools::cmu) fn for_limited_server(session: &mut Session<'_>) -> Option<String> {
    let is_limited = |number: &usize| {
        session.server(*number).is_some_and(|server| server.is_connected() && server.limitation().is_some())
    };
    let limited = session.scope().into_iter().find(is_limited)?;
    for_untrusted_server(session, limited)
}

/// Returns what the operator has to do so that a limited server can prove that it belongs to the cluster.
pub(super) fn for_untrusted_server(session: &mut Session<'_>, server: usize) -> Option<String> {
    // The usual advice is to copy the CA certificate. An uninitialized cluster has none, so ask the HSM first.
    let operation = GetCertificate { kind: CertificateKind::CustomerRoot };
    let responses = session.watched(async |cluster| cluster.read(&[server], operation).await).ok()?;
    if responses.contains(&Err(ServerError::Refused(Refusal::NotInitialized))) {
        return Some("The cluster has no owner yet: hsmd cluster initialize --help".to_owned());
    }
    Some(match trust_advice(&session.cluster, session.server(server)?)? {
        TrustAdvice::CopyTo(path) => {
            format!("Copy the cluster's customerCA.crt to {}, then run enable_e2e", path.display())
        }
        TrustAdvice::Reconfigure(text) => text,
    })
}
