//! Tracks the secrets, such as passwords, that a line has contained while it was edited. The editor can then keep
//! hiding such a word after it has moved, or after the command before it has been erased.

use protocol::user::PASSWORD_LENGTHS;
use zeroize::Zeroizing;

/// The words of `cloudhsm-cli` that contain `password`, which is also the password of a new HSM. These words stay
/// visible in a line with that password.
const KEYWORDS: [&str; 3] = ["--password", "--change-password", "change-password"];

/// The characters that may stand around a password or its option, as in `--password='secret'`.
const DELIMITERS: [char; 3] = ['=', '"', '\''];

/// The secrets of one line. The strings are zeroized on drop.
#[derive(Default)]
pub(super) struct Secrets {
    /// The longest form of each secret word: of `a`, `ad` and `admin`, which appear as a word is typed, only `admin` is
    /// kept.
    words: Vec<Zeroizing<String>>,
    /// The password within each word, in its latest form: without `--password=`, quotation marks, or characters that
    /// were erased from its end.
    passwords: Vec<Zeroizing<String>>,
}

impl Secrets {
    /// Records a word that is currently a secret.
    pub(super) fn insert(&mut self, word: &str) {
        let password = password_in(word);
        self.passwords.retain(|other| !other.starts_with(password) && !password.starts_with(other.as_str()));
        self.passwords.push(Zeroizing::new(password.to_owned()));

        if self.words.iter().any(|secret| secret.starts_with(word)) {
            return;
        }
        // Drop earlier prefixes of this word, which is still being typed.
        self.words.retain(|secret| !word.starts_with(secret.as_str()));
        self.words.push(Zeroizing::new(word.to_owned()));
    }

    pub(super) fn is_empty(&self) -> bool {
        self.words.is_empty()
    }

    /// Returns whether the word is one of the secrets.
    pub(super) fn contains(&self, word: &str) -> bool {
        self.words.iter().any(|secret| secret.as_str() == word)
    }

    /// Returns whether the word occurs within a secret. Letter case is ignored, because the editor can change it.
    pub(super) fn contains_part(&self, word: &str) -> bool {
        let word = Zeroizing::new(word.to_lowercase());
        let contains_word =
            |secret: &Zeroizing<String>| Zeroizing::new(secret.to_lowercase()).contains(word.as_str());
        !word.is_empty() && self.words.iter().any(contains_word)
    }

    /// Returns whether a secret occurs within the word, in any letter case, as when the space before a password was
    /// erased. A secret that is too short for a password does not count, because many words would contain it by chance.
    pub(super) fn occur_within(&self, word: &str) -> bool {
        if KEYWORDS.contains(&word.trim_matches(DELIMITERS)) {
            return false;
        }
        let word = Zeroizing::new(word.to_lowercase());
        self.words.iter().chain(&self.passwords).any(|secret| {
            secret.chars().count() >= *PASSWORD_LENGTHS.start()
                && word.contains(Zeroizing::new(secret.to_lowercase()).as_str())
        })
    }
}

/// Returns a secret word without the option and the quotation marks that it may have.
fn password_in(word: &str) -> &str {
    let word = word.trim_matches(DELIMITERS);
    let value = KEYWORDS.iter().find_map(|option| word.strip_prefix(option));
    value.unwrap_or(word).trim_matches(DELIMITERS)
}

#[cfg(test)]
mod tests {
    use super::Secrets;

    #[test]
    fn a_secret_is_known_at_its_longest_and_by_its_parts() {
        let mut secrets = Secrets::default();
        for typed in ["a", "ad", "admin", "admin1", "admin"] {
            secrets.insert(typed);
        }
        assert_eq!(["admin1", "admin", "a"].map(|word| secrets.contains(word)), [true, false, false]);
        let parts = ["MIN1", "admin", "n", "", "admin12"];
        assert_eq!(parts.map(|word| secrets.contains_part(word)), [true, true, true, false, false]);
    }
}
