//! The versions of the protocol, so that programs of different releases work together.
//!
//! A client says its version first, and the HSM speaks that. An HSM of an earlier release says its own and hangs up; then
//! the client comes again as one of that release, and asks it only what it knows.
//!
//! The tables of operations and refusals have a column for the version, and the other enums implement [`Since`].

use super::masked::Rows;
use super::{Refusal, Reply, Since};

/// The version of the first release.
pub const FIRST: u16 = 1;

/// The version of December 2026. Programs of that month call it 1, too.
pub const SECOND: u16 = 2;

/// The version with what PKCS #11 needs: a template for each half of a pair, and logins that connections join.
pub const THIRD: u16 = 3;

/// The version with certificates that programs store, and random numbers for them.
pub const FOURTH: u16 = 4;

/// The version with Ed25519, ML-DSA and mutual TLS.
pub const FIFTH: u16 = 5;

/// The version with derived keys, and with triple DES for data.
pub const SIXTH: u16 = 6;

/// The version with templates that keys have for others.
pub const SEVENTH: u16 = 7;

/// The version with identities of keys, reservations, and keys that are created in one decision.
pub const EIGHTH: u16 = 8;

/// The version with cluster types, throttling, unmodifiable keys, and replies sealed with a one-time key.
pub const NINTH: u16 = 9;

/// The version with the cluster's identity, key properties, and logins that can be resumed.
pub const TENTH: u16 = 10;

/// The version with fences against late messages.
pub const ELEVENTH: u16 = 11;

/// Returns a response without what clients of a version cannot read.
///
/// # Errors
///
/// The HSM's refusal, or that it has something for later clients only.
pub fn as_known_to(version: u16, response: Result<Option<Reply>, Refusal>) -> Result<Option<Reply>, Refusal> {
    let Some(mut reply) = response.map_err(|refusal| refusal.as_known_to(version))? else { return Ok(None) };
    if let Reply::ListTokens(tokens) = &mut reply {
        tokens.retain(|token| token.since() <= version);
    } else if let Reply::ExtractKeys(rows) = &mut reply {
        substitute_refusals(rows, version);
    } else if let Reply::InsertKeys(rows) = &mut reply {
        substitute_refusals(rows, version);
    }
    // Clients of the second version call it 1, so they may read any key type of that one.
    if reply.since() <= version.max(SECOND) { Ok(Some(reply)) } else { Err(Refusal::KeyUnfit) }
}

fn substitute_refusals<R>(rows: &mut Rows<R>, version: u16) {
    for refusal in rows.iter_mut().filter_map(|row| row.as_mut().err()) {
        *refusal = refusal.as_known_to(version);
    }
}
