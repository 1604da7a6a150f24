//! Normalizes PEM files before their blocks are decoded.

use zeroize::Zeroizing;

/// Returns the ASCII text of a PEM file, with each line trimmed.
///
/// PEM is ASCII, so everything else can be dropped: byte order marks (also between concatenated files), the zero bytes
/// of UTF-16, and comments in any encoding.
#[must_use]
pub fn pem_lines(content: &[u8]) -> Zeroizing<String> {
    let is_kept = |byte: &&u8| byte.is_ascii() && **byte != 0;
    // Allocate once: a growing string would leave copies of a private key in freed memory.
    let mut ascii = Zeroizing::new(String::with_capacity(content.len()));
    ascii.extend(content.iter().filter(is_kept).map(|byte| char::from(*byte)));
    let mut lines = Zeroizing::new(String::with_capacity(ascii.len().saturating_add(1)));
    for line in ascii.lines() {
        lines.push_str(line.trim());
        lines.push('\n');
    }
    lines
}
