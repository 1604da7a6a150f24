//! Reads the backups of earlier releases. A backup may be a user's only copy, so this support is never removed.
//!
//! The contents are in postcard, which encodes no field names. The types here therefore repeat the earlier layouts
//! field by field, and must not change.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use super::Backup;
use hsm::{Hsm, HsmWithoutCredentials};
use protocol::device::Member;

/// The magic bytes of these backups. Two releases used them, with different contents.
pub(super) const MAGIC: &[u8; 8] = b"CHSMBAK1";

/// The encrypted part of a backup. `H` and `S` are the layouts that one release had for the HSM and for its settings.
#[derive(Deserialize)]
struct Content<H, S> {
    hsm: H,
    settings: S,
    files: BTreeMap<String, Zeroizing<Vec<u8>>>,
    master: Zeroizing<Vec<u8>>,
}

/// The settings that HSMs had in December 2026.
#[derive(Serialize, Deserialize)]
struct SecondSettings {
    listen: SocketAddr,
    members: Vec<Member>,
    client_ca: Option<PathBuf>,
    max_connections: u32,
    without_login: WithoutLogin,
    max_idle_seconds: Option<u32>,
    follow_keys_seconds: Option<u32>,
    password_hash: HashCost,
}

/// The settings that HSMs had in November 2026.
#[derive(Serialize, Deserialize)]
struct FirstSettings {
    listen: SocketAddr,
    members: Vec<Member>,
    client_ca: Option<PathBuf>,
    max_connections: u32,
    password_hash: HashCost,
}

#[derive(Serialize, Deserialize)]
struct WithoutLogin {
    max_connections: u32,
    max_connections_per_address: u32,
    seconds: u32,
}

#[derive(Serialize, Deserialize)]
struct HashCost {
    memory_kib: u32,
    iterations: u32,
    parallelism: u32,
}

/// Decodes the plaintext of a backup. Returns `None` if it matches neither release.
pub(super) fn decode(plaintext: &[u8]) -> Option<Backup> {
    read::<Hsm, SecondSettings>(plaintext).or_else(|| read::<HsmWithoutCredentials, FirstSettings>(plaintext))
}

/// Decodes one release's layout. Returns `None` if any bytes are left over, which tells the two layouts apart.
fn read<H: DeserializeOwned + Into<Hsm>, S: DeserializeOwned + Serialize>(
    plaintext: &[u8],
) -> Option<Backup> {
    let Content::<H, S> { hsm, settings, files, master } = postcard::from_bytes_exact(plaintext).ok()?;
    // Convert through JSON, so that settings added since get their defaults.
    let settings = serde_json::from_value(serde_json::to_value(settings).ok()?).ok()?;
    Some(Backup { hsm: hsm.into().migrated(), settings, files, made: None, master })
}
