//! Advice for a server that the CA certificate does not authenticate.

use std::path::{self, PathBuf};

use client::cluster::{Cluster, Limitation, Owner, Server};
use wire::certificate::TrustError;

/// What the operator can do about such a server.
pub(crate) enum TrustAdvice {
    /// Copy the cluster's CA certificate to this absolute path.
    CopyTo(PathBuf),
    /// Leave the certificate alone, because another server needs it. The text says so.
    OtherCluster(String),
}

/// Returns `None` unless the CA certificate is why the server is limited.
pub(crate) fn trust_advice(cluster: &Cluster, server: &Server) -> Option<TrustAdvice> {
    let (Limitation::NoAnchor(_) | Limitation::Distrust(TrustError::Signature | TrustError::Issuer)) =
        server.limitation()?
    else {
        // The problem lies in the cluster's own certificate.
        return None;
    };
    let path = ca_file(server)?;
    let real = path.canonicalize().ok();
    let needs_file =
        |other: &&Server| other.is_trusted() && ca_file(other).and_then(|it| it.canonicalize().ok()) == real;
    Some(match cluster.servers().iter().find(needs_file) {
        Some(other) if real.is_some() => TrustAdvice::OtherCluster(format!(
            "The HSM of {server} belongs to another cluster than {other}; give each cluster its own configuration \
             file and CA certificate"
        )),
        Some(_) | None => TrustAdvice::CopyTo(path),
    })
}

fn ca_file(server: &Server) -> Option<PathBuf> {
    let Owner::File(path) = &server.dial().owner else { return None };
    path::absolute(path).ok()
}
