//! The reader of all PEM files: certificates, private keys and public keys.
//!
//! It accepts what concatenating, pasting and editing do to a file: missing or blank lines, indentation, other line
//! endings, and text around the blocks. A block of the wanted kind is either returned or reported.

use std::path::Path;

use ::pem::Pem;
use zeroize::Zeroizing;

use crate::warning::warn;

/// A block that cannot be decoded. The caller adds the path.
#[derive(Debug, thiserror::Error)]
#[error("line {line}: the {label} block {flaw}")]
pub struct DamagedPem {
    line: usize,
    label: String,
    flaw: &'static str,
}

/// Returns all blocks whose label is wanted. `path` appears in warnings.
///
/// # Errors
///
/// Fails if one of them is damaged.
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
        warn(&format!("{}: warning: {count} keys in the file; only the first is used", path.display()));
    }
    Ok(first)
}

fn blocks(path: &Path, text: &str, is_wanted: fn(&str) -> bool) -> Vec<Result<Pem, DamagedPem>> {
    let mut blocks = Vec::new();
    let mut boundaries = boundaries(text, is_wanted).into_iter().peekable();

    while let Some(first) = boundaries.next() {
        let damaged = |flaw| DamagedPem { line: first.line, label: first.label.to_owned(), flaw };
        if first.keyword == END {
            if !first.is_in_prose() && !first.is_commented_out() {
                warn(&format!(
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
    /// The offsets of the keyword, and of the text after the label.
    start: usize,
    end: usize,
    line: usize,
    /// The line's text before the dashes.
    prefix: &'a str,
}

impl Boundary<'_> {
    /// A comment that lacks its final newline runs into the boundary, and does not count.
    fn is_commented_out(&self) -> bool {
        self.prefix.starts_with(['#', ';', '/'])
            && !self.prefix.contains("--")
            && !self.prefix.ends_with(char::is_alphanumeric)
    }

    fn is_in_prose(&self) -> bool {
        !self.prefix.contains("--")
            && self.prefix.contains(char::is_lowercase)
            && self.prefix.ends_with([' ', '"', '\'', '`'])
    }
}

/// Finds the boundaries. Their dashes are not counted, because word processors replace them.
fn boundaries(text: &str, is_wanted: fn(&str) -> bool) -> Vec<Boundary<'_>> {
    let mut found = Vec::new();
    let mut offset = 0;
    for (line, content) in (1..).zip(text.split_inclusive(['\n', '\r'])) {
        let mut at = 0;
        for piece in content.split('-') {
            let keyword = [BEGIN, END].into_iter().find(|keyword| piece.starts_with(keyword));
            if let Some(keyword) = keyword
                && let Some(label) =
                    piece.strip_prefix(keyword).map(str::trim).filter(|label| is_wanted(label))
            {
                let prefix = content.get(..at).unwrap_or_default().trim_end_matches('-');
                let start = offset + at;
                found.push(Boundary { keyword, label, start, end: start + piece.len(), line, prefix });
            }
            at += piece.len() + 1;
        }
        offset += content.len();
    }
    found
}

/// Decodes the text between two boundaries, by restoring the layout that the crate `pem` expects.
fn decode(label: &str, body: &str) -> Option<Pem> {
    let lines = || body.trim_matches('-').split(['\n', '\r']);
    let mut text = Zeroizing::new(String::with_capacity(2 * (body.len() + label.len()) + 64));
    text.extend(["-----BEGIN ", label, "-----\n"]);
    text.extend(lines().filter(|line| line.contains(':')).flat_map(|header| [header, "\n"]));
    text.push('\n');
    let start = text.len();
    text.extend(lines().filter(|line| !line.contains(':')).flat_map(str::split_whitespace));
    let length = text.len() - start;
    text.extend((length..length.next_multiple_of(4)).map(|_| '='));
    text.extend(["\n-----END ", label, "-----\n"]);
    // The crate would stop at a boundary within the text.
    ::pem::parse(text.as_bytes()).ok().filter(|_| !body.contains("-END "))
}

/// Returns the ASCII text of a PEM file, with each line trimmed.
///
/// PEM is ASCII, so everything else can be dropped: byte order marks (also between concatenated files), the zero bytes
/// of UTF-16, and comments in any encoding.
#[must_use]
pub fn pem_lines(content: &[u8]) -> Zeroizing<String> {
    let to_ascii = |byte: &u8| match byte {
        // The last byte of a non-breaking space, in any encoding.
        0xa0 => Some(' '),
        0 | 0x80.. => None,
        _ => Some(char::from(*byte)),
    };
    // Allocate once: a growing string would leave copies of a private key in freed memory.
    let mut ascii = Zeroizing::new(String::with_capacity(content.len()));
    ascii.extend(content.iter().filter_map(to_ascii));
    let mut lines = Zeroizing::new(String::with_capacity(ascii.len().saturating_add(1)));
    for line in ascii.lines() {
        lines.push_str(line.trim());
        lines.push('\n');
    }
    lines
}
