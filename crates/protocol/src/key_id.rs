//! Converts key IDs between bytes, for PKCS #11, and text, which is used everywhere else.
//!
//! An ID that is printable text is represented by itself. Any other ID is written as `0x` and hexadecimal digits, and
//! so is text that could be mistaken for that form. For example, the byte 1 becomes `0x01`, and so the four characters
//! `0x01` become `0x30783031`. The mapping is one-to-one.

use data_encoding::HEXLOWER;

/// Returns the text form of an ID.
#[must_use]
pub fn text(id: &[u8]) -> String {
    match std::str::from_utf8(id) {
        Ok(text) if !text.chars().any(char::is_control) && hexadecimal(text).is_none() => text.to_owned(),
        _ => format!("0x{}", HEXLOWER.encode(id)),
    }
}

/// Returns the bytes of an ID, given its text form.
#[must_use]
pub fn bytes(id: &str) -> Vec<u8> {
    hexadecimal(id).unwrap_or_else(|| id.as_bytes().to_vec())
}

/// Decodes the hexadecimal form. Returns `None` if the text represents itself.
fn hexadecimal(text: &str) -> Option<Vec<u8>> {
    let bytes = HEXLOWER.decode(text.strip_prefix("0x")?.as_bytes()).ok()?;
    // The text is the hexadecimal form only if these bytes are written that way. `0x61` is not, because the byte 0x61
    // is written as `a`.
    (self::text(&bytes) == text).then_some(bytes)
}

#[cfg(test)]
mod tests {
    use super::{bytes, text};

    #[test]
    fn each_id_has_one_text() {
        for (id, expected) in [
            (b"web".as_slice(), "web"),
            (b"", ""),
            (&[1], "0x01"),
            (&[0xff, 0], "0xff00"),
            ("\u{e9}".as_bytes(), "\u{e9}"),
            (b"a\n", "0x610a"),
            // This is not the text form of another ID.
            (b"0x61", "0x61"),
            (b"0x1", "0x1"),
            // As plain text, this would be read as [1].
            (b"0x01", "0x30783031"),
            (b"0x30783031", "0x30783330373833303331"),
        ] {
            assert_eq!(text(id), expected);
            assert_eq!(bytes(expected), id, "{expected}");
        }
    }

    #[test]
    fn every_text_stands_for_one_id() {
        for id in ["0x", "0xzz", "0x0", "0xFF", "0x+1", "0x61", "\u{e9}", "0x\u{e9}"] {
            assert_eq!(text(&bytes(id)), id);
        }
    }
}
