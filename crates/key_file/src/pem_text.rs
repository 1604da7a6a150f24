//! Writing PEM.

use pem::{EncodeConfig, LineEnding, Pem};
use zeroize::Zeroizing;

/// Encodes DER as a PEM block with this tag.
#[must_use]
pub fn encode(tag: &str, der: &[u8]) -> Zeroizing<String> {
    let lines = EncodeConfig::new().set_line_ending(LineEnding::LF);
    Zeroizing::new(pem::encode_config(&Pem::new(tag, der), lines))
}
