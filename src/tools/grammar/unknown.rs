//! Guesses where the password is in a line whose command is unknown, so that the password can still be masked.

use super::PROMPTED;
use super::lookup::MAX_WORD_LENGTH;

/// Returns whether a name may be intended as a command with a password. That includes the commands of the management
/// console: they may be typed into `key_mgmt_util` by mistake, and no flag then shows where their password is.
pub(crate) fn is_like_secret(name: &str) -> bool {
    // A long word is too slow to compare, so assume the worst.
    if name.len() > MAX_WORD_LENGTH {
        return true;
    }
    let name = name.to_lowercase();
    let parts = ["log", "user", "usr", "pass", "psw", "pwd", "pbe"];
    let full_names = ["loginhsm", "createuser", "changepswd", "genpbekey"];
    parts.iter().any(|part| name.contains(part))
        || full_names.iter().any(|full_name| strsim::damerau_levenshtein(&name, full_name) <= 2)
}

/// Returns how many characters to show of an unknown command's argument, or `None` for all.
///
/// Everything after a password flag is hidden, including text that is attached to the flag: `-psecret x` becomes
/// `-p****** *`. `has_seen_password_flag` keeps that state from one word to the next.
pub(super) fn shown_after_unknown_name(has_seen_password_flag: &mut bool, word: &str) -> Option<usize> {
    if *has_seen_password_flag {
        return Some(0);
    }
    let flag = SECRET_FLAGS.iter().find(|flag| word.to_lowercase().starts_with(**flag))?;
    *has_seen_password_flag = true;
    Some(flag.len())
}

/// The lowercase prefixes of password flags.
const SECRET_FLAGS: [&str; 3] = ["-p", "--p", PROMPTED];
