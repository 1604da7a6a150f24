//! The reasons why a certificate is not trusted.

/// Why a certificate does not prove that the other end belongs to the owner's cluster. The first four messages
/// are OpenSSL's, as in the only line of this kind that is known of the original.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[expect(missing_docs, reason = "the messages say it")]
pub enum Distrust {
    /// The CA's key did not make the signature: another cluster's CA, or a forgery.
    #[error("Certificate signature failure")]
    Signature,
    #[error("unable to get local issuer certificate")]
    Issuer,
    #[error("certificate has expired")]
    Expired,
    /// Or the clock is wrong.
    #[error("certificate is not yet valid")]
    NotYetValid,
    /// An issuer lacks the extensions of a CA, or they forbid it to sign certificates.
    #[error("invalid CA certificate")]
    NotACa,
    #[error("path length constraint exceeded")]
    PathLength,
    /// A critical extension, or constraints on names, that cannot be evaluated.
    #[error("a CA certificate has the unsupported extension {0}")]
    Extension(String),
    /// The CA signed it for something other than an HSM.
    #[error("subject is not an HSM's")]
    Subject,
    /// SHA-1, MD5, or a combination of key and hash that is not supported.
    #[error("unsupported signature algorithm {0}")]
    Algorithm(String),
    /// Not strict DER, not X.509, or with bytes that the signature does not cover.
    #[error("malformed certificate")]
    Malformed,
    /// The certificate is valid, but the handshake was not signed with its key.
    #[error("the server does not hold the cluster's key")]
    KeyNotProved,
}
