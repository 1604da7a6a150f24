//! Random number generation.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::SecretBytes;
use super::metadata::RequestMetadata;

/// The maximum number of random bytes in one request.
pub const MAX_RANDOM: u32 = 16 * 1024;

/// Generates random bytes.
#[derive(Clone, Serialize, Deserialize)]
pub struct GenerateRandom {
    /// The number of bytes, at most [`MAX_RANDOM`].
    pub bytes: u32,
}

impl RequestMetadata for GenerateRandom {}

/// Random bytes, which are treated as a secret.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RandomBytes(pub SecretBytes);

impl fmt::Debug for RandomBytes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("RandomBytes(..)")
    }
}
