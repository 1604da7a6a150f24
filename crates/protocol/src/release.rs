//! The protocol versions, which let programs of different releases work together.
//!
//! A client announces its version first, and the HSM speaks that version. An HSM that is older than the client
//! announces its own version and closes the connection. The client then reconnects with the HSM's version, and sends
//! only the requests that this version has.
//!
//! The tables of operations and refusals have a column for the version, and the other enums implement
//! [`Since`].

use super::masked::Rows;
use super::{Refusal, Reply, Since};

/// The version of the first release.
pub const FIRST: u16 = 1;

/// The version that added key wrapping, and the comparison of HSMs. The first programs with these features still
/// announce version 1.
pub const SECOND: u16 = 2;

/// The version that added what PKCS #11 needs: a template for each key of a pair, and logins that other
/// connections can join.
pub const THIRD: u16 = 3;

/// The version that added stored certificates and random numbers.
pub const FOURTH: u16 = 4;

/// The version that added Ed25519, ML-DSA and mutual TLS.
pub const FIFTH: u16 = 5;

/// The version that added key derivation, and triple DES for data.
pub const SIXTH: u16 = 6;

/// The version that added wrap and unwrap templates.
pub const SEVENTH: u16 = 7;

/// The version that added key identities, reservations, and atomic key creation.
pub const EIGHTH: u16 = 8;

/// The version that added cluster types, throttling, unmodifiable keys, and replies encrypted with a one-time
/// AES key.
pub const NINTH: u16 = 9;

/// The version that added the cluster's ID, key properties, and resumable logins.
pub const TENTH: u16 = 10;

/// The version that added [fences](super::fence), which keep a late message from undoing a change of a key.
pub const ELEVENTH: u16 = 11;

/// The version that added imports in one request, long requests for bulk data, and notices of changed members.
pub const TWELFTH: u16 = 12;

/// Converts a response to one that clients of `version` can decode.
///
/// Refusals that such a client does not know are replaced by their substitutes, and quorum tokens for services that it
/// does not know are left out of a list.
///
/// # Errors
///
/// Returns the HSM's refusal, or [`Refusal::KeyUnfit`] if the reply requires a later version.
pub fn as_known_to(version: u16, response: Result<Option<Reply>, Refusal>) -> Result<Option<Reply>, Refusal> {
    let Some(mut reply) = response.map_err(|refusal| refusal.as_known_to(version))? else { return Ok(None) };
    if let Reply::ListTokens(tokens) = &mut reply {
        tokens.retain(|token| token.since() <= version);
    } else if let Reply::ExtractKeys(rows) = &mut reply {
        substitute_refusals(rows, version);
    } else if let Reply::InsertKeys(rows) = &mut reply {
        substitute_refusals(rows, version);
    }
    // A client that announces version 1 may really be of version 2, so it gets every reply of version 2.
    if reply.since() <= version.max(SECOND) { Ok(Some(reply)) } else { Err(Refusal::KeyUnfit) }
}

fn substitute_refusals<R>(rows: &mut Rows<R>, version: u16) {
    for refusal in rows.iter_mut().filter_map(|row| row.as_mut().err()) {
        *refusal = refusal.as_known_to(version);
    }
}
