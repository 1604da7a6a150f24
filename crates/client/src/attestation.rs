//! Verifies the HSMs' signed statements about a key.
//!
//! An attestation is valid if all of the following hold, so that neither a man in the middle nor a replayed response
//! can misrepresent a key:
//!
//! * The cluster's key signed the statement, and the CA of the cluster's owner certifies that key.
//! * The statement has the request's nonce, and names the HSM that was asked.
//! * The statement describes the requested keys, with the attributes that the caller expects.

use std::time::{SystemTime, UNIX_EPOCH};

use aws_lc_rs::rand;

use crate::cluster::{Cluster, OpenOutcome, Server, ServerError};
use crate::dispatch::send_to_each;
use protocol::Operation;
use protocol::attestation::{Attest, Attestation, Statement};
use protocol::attribute::Attributes;
use protocol::certificate::{Certificate, CertificateKind, GetCertificate};
use protocol::key::KeyHandle;
use wire::Limits;
use wire::certificate::{check_message, parse};

/// A predicate that the attested attributes of each key must satisfy.
pub type AsExpected<'a> = &'a dyn Fn(&Attributes) -> bool;

/// A key's attributes could not be attested.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AttestationError {
    /// No HSM has the key.
    #[error("no HSM has the key")]
    NoHolder,
    /// The HSM with this server number made no statement.
    #[error("server {0}: {1}")]
    Silent(usize, ServerError),
    /// The statement of the HSM with this number is not signed by the cluster, or describes something else.
    #[error("server {0}: the statement does not prove it")]
    Wrong(usize),
}

/// Has each of `holders` attest the keys, and verifies the attestations. `holders` are the server numbers of the HSMs
/// that have the keys.
///
/// # Errors
///
/// Returns the first HSM whose attestation is missing or invalid.
pub async fn attest(
    cluster: &mut Cluster,
    holders: &[usize],
    handles: &[KeyHandle],
    as_expected: AsExpected<'_>,
) -> Result<(), AttestationError> {
    if holders.is_empty() {
        return Err(AttestationError::NoHolder);
    }
    for number in holders {
        if !verify_attestation(cluster, *number, handles, as_expected).await? {
            return Err(AttestationError::Wrong(*number));
        }
    }
    Ok(())
}

/// Requests one HSM's attestation, and returns whether its statement is signed by the cluster and matches the request.
/// The result is also `false` if the statement cannot be checked or read.
async fn verify_attestation(
    cluster: &mut Cluster,
    number: usize,
    handles: &[KeyHandle],
    as_expected: AsExpected<'_>,
) -> Result<bool, AttestationError> {
    let mut nonce = [0; 32];
    if rand::fill(&mut nonce).is_err() {
        return Ok(false);
    }
    let attestation = fetch(cluster, number, Attest { handles: handles.to_vec(), nonce }).await?;
    let kind = CertificateKind::ClusterByCustomer;
    let certificate = fetch(cluster, number, GetCertificate { kind }).await?;
    let Some(server) = cluster.servers().get(number) else { return Ok(false) };
    Ok(verified_statement(server, &certificate, &attestation).await.is_some_and(|statement| {
        let described: Vec<KeyHandle> = statement.keys.iter().map(|(handle, _)| *handle).collect();
        statement.nonce == nonce
            && Some(statement.hsm_id.as_str()) == server.hsm_id()
            && described == handles
            && statement.keys.iter().all(|(_, attributes)| as_expected(attributes))
    }))
}

async fn fetch<O: Operation>(
    cluster: &mut Cluster,
    number: usize,
    operation: O,
) -> Result<O::Reply, AttestationError> {
    let results = send_to_each(cluster, &[number], operation).await.unwrap_or_default();
    match results.into_iter().next() {
        Some((_, Ok(reply))) => Ok(reply),
        Some((_, Err(error))) => Err(AttestationError::Silent(number, error)),
        None => Err(AttestationError::Wrong(number)),
    }
}

/// Returns the statement, if the cluster's key signed it.
async fn verified_statement(
    server: &Server,
    certificate: &Certificate,
    attestation: &Attestation,
) -> Option<Statement> {
    let Attestation { statement, signature } = attestation;
    let now = SystemTime::now().duration_since(UNIX_EPOCH).ok()?;
    let now = i64::try_from(now.as_secs()).ok()?;
    let parsed = parse(&certificate.0).ok()?;
    let dial = server.dial();
    if dial.anchor().ok()?.check(&certificate.0, now).is_err() {
        // The client's CA file alone does not verify the certificate. The file may just lack intermediate CAs, which an
        // HSM presents only in a TLS handshake. So the certificate is still accepted if it has the key that this server
        // presented, and a handshake with the server succeeds. That must be a new handshake, because the file may have
        // changed since the session connected.
        let is_key_of_server =
            server.identity().is_some_and(|identity| identity.key == parsed.public_key().raw);
        if !is_key_of_server || !matches!(dial.open(&Limits::default()).await, OpenOutcome::Trusted(_)) {
            return None;
        }
    }
    check_message(&parsed, statement, signature).ok()?;
    Statement::decode(statement)
}
