//! Redaction of a line whose command is unknown.

use std::mem;

use super::PROMPTED;
use super::lookup::MAX_WORD_LENGTH;

/// Returns whether a name may be intended as a command with a password. That includes the console's commands, whose
/// passwords have no flag.
pub(crate) fn is_like_secret(name: &str) -> bool {
    if name.len() > MAX_WORD_LENGTH {
        return true;
    }
    let name = name.to_lowercase();
    let parts = ["log", "user", "usr", "pass", "psw", "pwd", "pbe"];
    let whole = ["loginhsm", "createuser", "changepswd", "genpbekey"];
    parts.iter().any(|part| name.contains(part))
        || whole.iter().any(|whole| strsim::damerau_levenshtein(&name, whole) <= 2)
}

/// Returns how many characters of a word to show, or `None` for all. Everything after a password flag is hidden,
/// including text attached to it.
pub(super) fn unknown(is_secret: &mut bool, word: &str) -> Option<usize> {
    let flag = SECRET_FLAGS.iter().find(|flag| word.to_lowercase().starts_with(**flag));
    let was_secret = mem::replace(is_secret, *is_secret || flag.is_some());
    if was_secret { Some(0) } else { flag.map(|flag| flag.len()) }
}

/// The lowercase prefixes of password flags.
const SECRET_FLAGS: [&str; 3] = ["-p", "--p", PROMPTED];
