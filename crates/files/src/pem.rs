//! The reader of all PEM files: certificates, private keys and public keys.
//!
//! The reader tolerates what concatenating, pasting and editing do to a file: missing line breaks, blank lines,
//! indentation, other line endings, and text around the blocks. A damaged block of the wanted kind causes an error or a
//! warning, unless it is commented out or is only mentioned in a sentence.

use std::path::Path;

use ::pem::Pem;
use zeroize::Zeroizing;

use crate::warning::report_warning;

/// A block that cannot be decoded. The caller adds the path.
#[derive(Debug, thiserror::Error)]
#[error("line {line}: the {label} block {flaw}")]
pub struct DamagedPem {
    line: usize,
    label: String,
    /// What is wrong, as the end of a sentence, such as `has no END line`.
    flaw: &'static str,
}

/// Returns all blocks whose label is wanted. `path` appears in warnings.
///
/// # Errors
///
/// Fails if any of these blocks is damaged.
pub fn pem_blocks(path: &Path, content: &[u8], is_wanted: fn(&str) -> bool) -> Result<Vec<Pem>, DamagedPem> {
    blocks(path, &pem_lines(content), is_wanted).into_iter().collect()
}

/// Returns the first block whose label is wanted, and warns if there are more.
///
/// # Errors
///
/// Fails if that block is damaged.
pub fn first_pem_block(
    path: &Path,
    content: &[u8],
    is_wanted: fn(&str) -> bool,
) -> Result<Option<Pem>, DamagedPem> {
    let blocks = blocks(path, &pem_lines(content), is_wanted);
    let count = blocks.len();
    let first = blocks.into_iter().next().transpose()?;
    if count > 1 {
        report_warning(&format!(
            "{}: warning: {count} keys in the file; only the first is used",
            path.display()
        ));
    }
    Ok(first)
}

/// Pairs the BEGIN and END boundaries of the wanted labels, and decodes the text between each pair.
fn blocks(path: &Path, text: &str, is_wanted: fn(&str) -> bool) -> Vec<Result<Pem, DamagedPem>> {
    let mut blocks = Vec::new();
    let mut boundaries = boundaries(text, is_wanted).into_iter().peekable();

    while let Some(first) = boundaries.next() {
        let damaged = |flaw| DamagedPem { line: first.line, label: first.label.to_owned(), flaw };
        if first.keyword == END {
            if !first.is_in_prose() && !first.is_commented_out() {
                report_warning(&format!(
                    "{}: warning: {}",
                    path.display(),
                    damaged("has no BEGIN line, and is ignored")
                ));
            }
            continue;
        }

        let block = match boundaries.next_if(|next| next.keyword == END && next.label == first.label) {
            Some(last) => decode(first.label, text.get(first.end..last.start).unwrap_or_default())
                .ok_or_else(|| damaged("is damaged")),
            None => Err(damaged("has no END line")),
        };
        // A sentence may mention a BEGIN line without beginning a block. So a boundary in prose counts only if a valid
        // block follows it.
        if !first.is_commented_out() && (block.is_ok() || !first.is_in_prose()) {
            blocks.push(block);
        }
    }

    blocks
}

const BEGIN: &str = "BEGIN";
const END: &str = "END";

/// `-----BEGIN LABEL-----` or `-----END LABEL-----`, anywhere in a line.
struct Boundary<'a> {
    keyword: &'static str,
    label: &'a str,
    /// The offset of the keyword in the whole text.
    start: usize,
    /// The offset of the text after the label.
    end: usize,
    /// The line's number, counted from 1.
    line: usize,
    /// The line's text before the dashes.
    prefix: &'a str,
}

impl Boundary<'_> {
    /// Returns whether the boundary is in a comment, as in `# -----BEGIN CERTIFICATE-----`.
    ///
    /// If a comment has lost its line break, a real boundary follows it on the same line, as in
    /// `# my CA-----BEGIN CERTIFICATE-----`. So a boundary is not commented out if it directly follows a letter or a
    /// digit, or if the line has an earlier run of dashes, such as another boundary.
    fn is_commented_out(&self) -> bool {
        self.prefix.starts_with(['#', ';', '/'])
            && !self.prefix.contains("--")
            && !self.prefix.ends_with(char::is_alphanumeric)
    }

    /// Returns whether the boundary seems to be in a sentence, as in `Paste the -----BEGIN CERTIFICATE----- block`.
    fn is_in_prose(&self) -> bool {
        !self.prefix.contains("--")
            && self.prefix.contains(char::is_lowercase)
            && self.prefix.ends_with([' ', '"', '\'', '`'])
    }
}

/// Finds the boundaries that have a wanted label. A boundary may have any number of dashes, even none, because word
/// processors replace the dashes with characters that `pem_lines` drops.
fn boundaries(text: &str, is_wanted: fn(&str) -> bool) -> Vec<Boundary<'_>> {
    let mut found = Vec::new();
    let mut line_start = 0;
    for (line, content) in (1..).zip(text.split_inclusive('\n')) {
        let mut column = 0;
        for piece in content.split('-') {
            let keyword = [BEGIN, END].into_iter().find(|keyword| piece.starts_with(keyword));
            if let Some(keyword) = keyword
                && let Some(label) =
                    piece.strip_prefix(keyword).map(str::trim).filter(|label| is_wanted(label))
            {
                let prefix = content.get(..column).unwrap_or_default().trim_end_matches('-');
                let start = line_start + column;
                found.push(Boundary { keyword, label, start, end: start + piece.len(), line, prefix });
            }
            column += piece.len() + 1;
        }
        line_start += content.len();
    }
    found
}

/// Decodes the text between two boundaries, by restoring the layout that the crate `pem` expects.
fn decode(label: &str, body: &str) -> Option<Pem> {
    let lines = || body.trim_matches('-').lines();
    // Allocate more than enough at once: a growing string would leave copies of a private key in freed memory.
    let mut text = Zeroizing::new(String::with_capacity(2 * (body.len() + label.len()) + 64));
    text.extend(["-----BEGIN ", label, "-----\n"]);
    // A line with a colon is a header, such as `Proc-Type: 4,ENCRYPTED`. A blank line ends the headers.
    text.extend(lines().filter(|line| line.contains(':')).flat_map(|header| [header, "\n"]));
    text.push('\n');
    let base64_start = text.len();
    text.extend(lines().filter(|line| !line.contains(':')).flat_map(str::split_whitespace));
    // Restore any missing Base64 padding.
    let base64_length = text.len() - base64_start;
    text.extend((base64_length..base64_length.next_multiple_of(4)).map(|_| '='));
    text.extend(["\n-----END ", label, "-----\n"]);
    // If the body contains the END line of another label, the crate could stop there and ignore the rest. Such a block
    // counts as damaged.
    ::pem::parse(text.as_bytes()).ok().filter(|_| !body.contains("-END "))
}

/// Returns the ASCII text of a PEM file, with each line trimmed.
///
/// PEM is ASCII, so it needs no decoding, and all other bytes are dropped. That also suits a concatenation of files in
/// UTF-8 and UTF-16.
#[must_use]
pub fn pem_lines(content: &[u8]) -> Zeroizing<String> {
    let to_ascii = |byte: &u8| match byte {
        // This is the last byte of a non-breaking space, in any encoding.
        0xa0 => Some(' '),
        0 | 0x80.. => None,
        _ => Some(char::from(*byte)),
    };
    // Allocate once: a growing string would leave copies of a private key in freed memory.
    let mut ascii = Zeroizing::new(String::with_capacity(content.len()));
    ascii.extend(content.iter().filter_map(to_ascii));
    let mut lines = Zeroizing::new(String::with_capacity(ascii.len().saturating_add(1)));
    for line in crate::lines(&ascii) {
        lines.push_str(line.trim());
        lines.push('\n');
    }
    lines
}

#[cfg(test)]
mod tests {
    #[test]
    fn files_in_different_encodings_may_be_concatenated() {
        assert_eq!(*super::pem_lines(b"\xff\xfeA\0\r\0\n\0\xef\xbb\xbfB\n"), "A\nB\n");
    }
}
