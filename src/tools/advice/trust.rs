//! Advice for a server that the CA certificate does not authenticate.

use std::path::{self, PathBuf};

use client::cluster::{Cluster, Limitation, Owner, Server};
use hsmd::storage::directory::is_ca_of_own_cluster;
use wire::certificate::TrustError;

/// What the operator can do about such a server.
pub(crate) enum TrustAdvice {
    /// Copy the cluster's CA certificate to this absolute path.
    CopyTo(PathBuf),
    /// Correct the configuration, and leave the certificate alone. The text is the advice to print.
    Reconfigure(String),
}

/// Returns advice for a limited server, that is, a server that is connected but has not proved that it belongs to the
/// cluster. Returns `None` unless the configured CA certificate is the cause.
pub(crate) fn trust_advice(cluster: &Cluster, server: &Server) -> Option<TrustAdvice> {
    let (Limitation::NoAnchor(_) | Limitation::Distrust(TrustError::Signature | TrustError::Issuer)) =
        server.limitation()?
    else {
        // Other problems, such as an expired certificate, are no sign that the CA file is missing or is the wrong one.
        return None;
    };
    if let Owner::File(path) = &server.dial().owner
        && files::is_unexpanded(path)
    {
        let advice = format!("Correct {} in the configuration, and start again", path.display());
        return Some(TrustAdvice::Reconfigure(advice));
    }
    let path = ca_file(server)?;
    let real_path = path.canonicalize().ok();
    // If the same file has authenticated another server, replacing the file would make that server fail instead.
    let needs_file = |other: &&Server| {
        other.is_trusted() && ca_file(other).and_then(|it| it.canonicalize().ok()) == real_path
    };
    Some(match cluster.servers().iter().find(needs_file) {
        Some(other) if real_path.is_some() => TrustAdvice::Reconfigure(format!(
            "The HSM of {server} belongs to another cluster than {other}; give each cluster its own configuration \
             file and CA certificate"
        )),
        // A copy of a cluster's configuration still names the certificate in that cluster's directory. If the operator
        // replaced that certificate, the copy would lead to the other cluster from then on.
        Some(_) | None if is_ca_of_own_cluster(&path) => TrustAdvice::Reconfigure(format!(
            "Another cluster may be answering at the address of {server}; keep {}, which is right for the HSMs beside \
             it. To use the other cluster, name its own directory",
            path.display()
        )),
        Some(_) | None => TrustAdvice::CopyTo(path),
    })
}

fn ca_file(server: &Server) -> Option<PathBuf> {
    let Owner::File(path) = &server.dial().owner else { return None };
    path::absolute(path).ok()
}
