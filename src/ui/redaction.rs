//! The parts of password redaction that all tools share.

use zeroize::Zeroizing;

use super::Redact;

/// The hyphen, and the dashes that word processors put in its place.
pub(crate) const DASHES: [char; 12] = [
    '-', '\u{2010}', '\u{2011}', '\u{2012}', '\u{2013}', '\u{2014}', '\u{2015}', '\u{2043}', '\u{2212}',
    '\u{fe58}', '\u{fe63}', '\u{ff0d}',
];

/// The words that introduce a password, as the name of a flag (`--pin`) or the end of a variable's name (`HSM_PIN`).
pub(crate) const PASSWORD_WORDS: [&str; 7] = ["pass", "passwd", "password", "pin", "pswd", "pw", "pwd"];

/// Redacts a line that is complete. The newline tells `redact` that nothing more will be typed, so that it can
/// recognize an invalid line and hide more of it.
pub(crate) fn redact_complete_line(redact: impl Fn(&str) -> String, line: &str) -> String {
    let mut redacted = redact(&format!("{line}\n"));
    redacted.pop();
    redacted
}

/// Redacts a line that continues a command. `begun` has the command's earlier lines, which may end with the option
/// whose password is in this line. `begun` is empty for a command's first line.
pub(super) fn redact_continued(redact: Redact, begun: &str, line: &str) -> String {
    if begun.is_empty() {
        return redact(line);
    }
    let whole = redact(&Zeroizing::new([begun, line].concat()));
    // If the line above has no blank before its backslash, an option at the start of this line is joined to another
    // word, as in `admin--password`. So also hide the passwords of this line alone, taken as an incomplete command.
    let alone = redact(line.trim_end_matches('\n'));
    let mut alone = alone.chars();
    let in_line = whole.chars().skip(begun.chars().count());
    in_line.map(|shown| if alone.next() == Some('*') { '*' } else { shown }).collect()
}

/// Redacts a line that may be a password as a whole.
pub(crate) fn redact_every_word(line: &str) -> String {
    line.chars().map(|it| if it.is_ascii_whitespace() { it } else { '*' }).collect()
}

/// Returns an invalid line with `*` for each character of an unknown word, because its password may be anywhere. The
/// letters that begin the line stay: they are the command's name, even if it is misspelt. For example, if only `CO` is
/// known, `lognHSM CO admin secret1` becomes `lognHSM CO ***** *******`.
///
/// In a word such as `--name=value` with a known name, only the value is hidden. A password flag counts as known.
/// Text without any letter or digit stays, too.
pub(crate) fn redact_unknown_words(line: &str, is_known: impl Fn(&str) -> bool) -> String {
    let mut is_first = true;
    let mut shown = String::with_capacity(line.len());
    for piece in line.split_inclusive(char::is_whitespace) {
        let (word, space) = piece.split_at(piece.trim_end().len());
        let (name, value) = word.split_once('=').unwrap_or((word, ""));
        // A word such as `-password1` resembles the flag, but may contain the password.
        let is_flag = is_password_flag(name) && !name.contains(|it: char| it.is_ascii_digit());
        let mut hidden = if is_flag || is_known(name.trim_start_matches(DASHES)) { value } else { word };
        if !word.is_empty() && std::mem::take(&mut is_first) {
            hidden = hidden.trim_start_matches(|it: char| it.is_ascii_alphabetic());
        }
        let hidden = if hidden.contains(char::is_alphanumeric) { hidden } else { "" };
        let stars = "*".repeat(hidden.chars().count());
        shown.extend([word.strip_suffix(hidden).unwrap_or_default(), &stars, space]);
    }
    shown
}

/// Returns whether a word is meant as the flag before a password, whatever its dashes and spelling. Examples are `-p`,
/// `--pin`, `--new-password` and `-Pasword`.
pub(crate) fn is_password_flag(word: &str) -> bool {
    let name = word.trim_start_matches(DASHES);
    let has_dashes = name != word;
    has_dashes
        && (name == "p"
            || PASSWORD_WORDS.contains(&name)
            || name.ends_with("-password")
            || is_near_password(name))
}

/// Returns whether a name is `password`, in any letter case and with at most two typos.
fn is_near_password(name: &str) -> bool {
    const MAX_BYTES: usize = 11;
    const MAX_TYPOS: usize = 2;
    name.len() <= MAX_BYTES && strsim::damerau_levenshtein(&name.to_lowercase(), "password") <= MAX_TYPOS
}
