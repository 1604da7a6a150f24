//! Reads and writes the hexadecimal numbers and bytes of commands.

use data_encoding::{HEXLOWER, HEXLOWER_PERMISSIVE};

/// Parses a number that is decimal, or hexadecimal after `0x`.
pub(crate) fn parse_number<N: TryFrom<u64>>(word: &str) -> Option<N> {
    let (digits, radix) = word.strip_prefix("0x").map_or((word, 10), |digits| (digits, 16));
    u64::from_str_radix(digits, radix).ok()?.try_into().ok()
}

/// Parses whole bytes in digits of either case, with or without `0x`.
pub(crate) fn parse_bytes(word: &str) -> Option<Vec<u8>> {
    HEXLOWER_PERMISSIVE.decode(word.trim_prefix("0x").as_bytes()).ok()
}

/// Like [`parse_bytes`], for a value that is text unless it begins with `0x`.
pub(crate) fn parse_prefixed_bytes(word: &str) -> Option<Vec<u8>> {
    parse_bytes(word).filter(|_| word.starts_with("0x"))
}

/// Formats bytes as `0x` and lower-case digits.
pub(crate) fn format_bytes(bytes: &[u8]) -> String {
    format!("0x{}", HEXLOWER.encode(bytes))
}

#[cfg(test)]
mod tests {
    use super::{parse_bytes, parse_number, parse_prefixed_bytes};

    #[test]
    fn a_number_must_fit_its_type() {
        assert_eq!(
            ["255", "0xfF", "0x100", "ff", "0x"].map(parse_number::<u8>),
            [Some(255), Some(255), None, None, None]
        );
    }

    #[test]
    fn bytes_are_whole_and_in_either_case() {
        assert_eq!(parse_bytes("0xC33cBD"), Some(vec![0xc3, 0x3c, 0xbd]));
        assert_eq!(parse_bytes("001aff"), Some(vec![0, 0x1a, 0xff]));
        assert_eq!(parse_prefixed_bytes("001aff"), None);
        for invalid in ["abc", "xy", "+1", "\u{e4}"] {
            assert_eq!(parse_bytes(invalid), None, "{invalid}");
        }
    }
}
