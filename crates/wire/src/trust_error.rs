//! Certificate verification errors.

/// An error from verifying that a peer belongs to the cluster, which means that the CA of the cluster's owner has
/// issued the peer's certificate.
///
/// The first four messages follow OpenSSL's wording, as does the only verification error that is known from AWS's tool.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[expect(missing_docs, reason = "the error messages describe the variants")]
pub enum TrustError {
    /// The CA's key did not make the signature: the certificate is another cluster's, or forged.
    #[error("Certificate signature failure")]
    Signature,
    #[error("unable to get local issuer certificate")]
    Issuer,
    #[error("certificate has expired")]
    Expired,
    /// The validity period has not begun, or the clock is wrong.
    #[error("certificate is not yet valid")]
    NotYetValid,
    /// An issuer lacks the extensions of a CA, or they forbid it to sign certificates.
    #[error("invalid CA certificate")]
    NotACa,
    #[error("path length constraint exceeded")]
    PathLength,
    /// A critical extension or a name constraint cannot be evaluated.
    #[error("a CA certificate has the unsupported extension {0}")]
    Extension(String),
    /// The CA issued the certificate to something other than an HSM.
    #[error("subject is not an HSM's")]
    Subject,
    /// The signature uses SHA-1, MD5, or an unsupported combination of key and hash.
    #[error("unsupported signature algorithm {0}")]
    Algorithm(String),
    /// The certificate is not strict DER, not X.509, or has bytes that the signature does not cover.
    #[error("malformed certificate")]
    Malformed,
    /// The certificate is valid, but the handshake was not signed with its key.
    #[error("the server does not hold the cluster's key")]
    KeyNotProved,
}
