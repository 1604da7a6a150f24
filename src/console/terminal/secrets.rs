//! Tracks the secrets, such as passwords, that a line has contained while it was edited. The editor can then keep
//! hiding such a word after it has moved, or after the command before it has been erased.

use zeroize::Zeroizing;

/// The longest form of each secret: of `a`, `ad` and `admin`, which appear as a word is typed, only `admin` is kept.
/// The strings are zeroized on drop.
#[derive(Default)]
pub(super) struct Secrets(Vec<Zeroizing<String>>);

impl Secrets {
    /// Records a word that is currently a secret.
    pub(super) fn insert(&mut self, word: &str) {
        if self.0.iter().any(|secret| secret.starts_with(word)) {
            return;
        }
        // Drop earlier prefixes of this word, which is still being typed.
        self.0.retain(|secret| !word.starts_with(secret.as_str()));
        self.0.push(Zeroizing::new(word.to_owned()));
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns whether the word is one of the secrets.
    pub(super) fn contains(&self, word: &str) -> bool {
        self.0.iter().any(|secret| secret.as_str() == word)
    }

    /// Returns whether the word occurs within a secret. Letter case is ignored, because the editor can change it.
    pub(super) fn contains_part(&self, word: &str) -> bool {
        let word = Zeroizing::new(word.to_lowercase());
        let contains_word =
            |secret: &Zeroizing<String>| Zeroizing::new(secret.to_lowercase()).contains(word.as_str());
        !word.is_empty() && self.0.iter().any(contains_word)
    }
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
