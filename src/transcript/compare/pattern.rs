//! Matches a printed line against an expected line, or *pattern*, which may have these wildcards:
//!
//! * `[..]` matches any text.
//! * `[=name]` matches any text at first, which *binds* the name. From then on it matches only that text. A [numbered]
//!   name, such as `kcv-1`, has further conditions.
//! * `[sha256:DIGEST]` matches the text with that digest.
//! * `[\]` matches no text, and serves as an escape.

use std::collections::HashMap;

use aws_lc_rs::digest::{SHA256, digest};
use data_encoding::HEXLOWER;

use super::numbered::{self, Numbered};
use super::word_set::WordSet;

/// Matches no text. It keeps output that looks like a comment, a prompt or a wildcard from being read as one.
pub(crate) const ESCAPE: &str = "[\\]";

pub(crate) const ANY: &str = "[..]";

const DIGEST: &str = "sha256:";

/// The number of hexadecimal digits in a SHA-256 digest.
const DIGEST_DIGITS: usize = 64;

/// [`Bindings::pair`] stores its pairs among the names, under keys that begin with this character. No name in a pattern
/// can have it, because it ends the wildcard.
const PAIRED: char = ']';

/// The most places that are tried as the end of one wildcard. The limit keeps matching linear.
const MAX_SPLITS: usize = 100;

/// The value of each name, which is bound by the first line that uses the name.
#[derive(Default)]
pub(crate) struct Bindings {
    values: HashMap<String, String>,
    /// The names in the order of their binding, so that a failed attempt can undo the latest ones.
    order: Vec<String>,
    numbered: Numbered,
}

enum Token<'a> {
    Text(&'a str),
    Any,
    Named(&'a str),
    Digest(&'a str),
}

impl Bindings {
    /// Returns whether a line is the pattern with some text for each wildcard, and binds the new names if so. A pattern
    /// without any `[` never matches, so the caller must test for equal text itself.
    pub(crate) fn matches(&mut self, pattern: &str, line: &str) -> bool {
        pattern.contains('[') && self.attempt(|bindings| bindings.bind(&tokens(pattern), line).is_some())
    }

    /// A Markdown page may show an example `text` where the tool prints a random `value`, such as a key check value.
    /// This function records that the text stands for the value. Returns `false` if the text already stands for another
    /// value, or another text for the value.
    pub(super) fn pair(&mut self, text: &str, value: &str) -> bool {
        let text = &text.to_lowercase();
        let names =
            [(format!("{PAIRED}text {text}"), value), (format!("{PAIRED}value {value}"), text.as_str())];
        if names.iter().any(|(name, partner)| self.get(name).is_some_and(|known| known != *partner)) {
            return false;
        }
        for (name, partner) in names {
            if self.values.insert(name.clone(), partner.to_owned()).is_none() {
                self.order.push(name);
            }
        }
        true
    }

    /// Returns whether [`pair`](Self::pair) has recorded a value for this example text.
    pub(crate) fn is_paired(&self, text: &str) -> bool {
        self.values.contains_key(&format!("{PAIRED}text {}", text.to_lowercase()))
    }

    /// Keeps the names that `work` binds only if it succeeds.
    pub(super) fn attempt(&mut self, work: impl FnOnce(&mut Self) -> bool) -> bool {
        let before = self.order.len();
        let has_succeeded = work(self);
        if !has_succeeded {
            for name in self.order.split_off(before) {
                if let Some(value) = self.values.remove(&name) {
                    self.numbered.remove(&name, &value);
                }
            }
        }
        has_succeeded
    }

    /// Returns the result of `work`, and forgets the names that it binds.
    pub(super) fn probe<T>(&mut self, work: impl FnOnce(&mut Self) -> Option<T>) -> Option<T> {
        let mut result = None;
        self.attempt(|bindings| {
            result = work(bindings);
            false
        });
        result
    }

    pub(crate) fn get(&self, name: &str) -> Option<&str> {
        self.values.get(name).map(String::as_str)
    }

    /// Returns each name with its value, in the order of their binding.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.order
            .iter()
            .filter(|name| !name.starts_with(PAIRED))
            .filter_map(|name| Some((name.as_str(), self.values.get(name)?.as_str())))
    }

    /// Matches a line against the tokens, and binds the new names. Returns `None` if the line does not match.
    ///
    /// Each wildcard takes the shortest value that fits, which leaves the most text for the later ones. That choice is
    /// never revised, so that matching stays fast, and a match can therefore be missed. For example, `[=a] [=a]` does
    /// not match `x y x y`, because the first wildcard takes only `x`.
    fn bind(&mut self, mut tokens: &[Token<'_>], mut line: &str) -> Option<()> {
        while let Some((first, rest)) = tokens.split_first() {
            if let Some(text) = self.known(first) {
                line = line.strip_prefix(text)?;
                tokens = rest;
                continue;
            }
            let following;
            (following, tokens) = self.known_text(rest);
            // A wildcard grows until the next wildcard gets a value of its form. For `[..] [=kcv-1]` and the line
            // `my key 7a9f01`, the first takes `my key`, because `key 7a9f01` is no check value.
            let suits_next = |after: &str| self.suits(tokens, after);
            let (value, after) = splits(line, &following, tokens)
                .find(|(value, after)| first.may_be(value) && suits_next(after))?;
            if let Token::Named(name) = first {
                if !self.numbered.insert(name, value) {
                    return None;
                }
                self.values.insert((*name).to_owned(), value.to_owned());
                self.order.push((*name).to_owned());
            }
            line = after;
        }
        line.is_empty().then_some(())
    }

    /// Returns whether the line can begin with a value for the first of these tokens. Only a token whose values have a
    /// certain form is tested.
    fn suits(&self, tokens: &[Token<'_>], line: &str) -> bool {
        let Some((first, rest)) = tokens.split_first().filter(|(first, _)| first.has_form()) else {
            return true;
        };
        let (following, rest) = self.known_text(rest);
        splits(line, &following, rest).any(|(value, _)| first.may_be(value))
    }

    /// Returns the known text with which the tokens begin, and the tokens from the first wildcard whose text is not
    /// known.
    fn known_text<'t, 'a>(&self, tokens: &'t [Token<'a>]) -> (String, &'t [Token<'a>]) {
        let known: Vec<&str> = tokens.iter().map_while(|token| self.known(token)).collect();
        (known.concat(), tokens.get(known.len()..).unwrap_or_default())
    }

    /// Returns the only text that a token can match: its literal text, or the value of a name that is bound.
    fn known<'a>(&'a self, token: &Token<'a>) -> Option<&'a str> {
        match token {
            Token::Text(text) => Some(text),
            Token::Any | Token::Digest(_) => None,
            Token::Named(name) => self.get(name),
        }
    }
}

impl Token<'_> {
    /// Returns whether this is a wildcard that matches only some values: a numbered name, or a digest.
    fn has_form(&self) -> bool {
        match self {
            Self::Text(_) | Self::Any => false,
            Self::Named(name) => numbered::is_numbered(name),
            Self::Digest(_) => true,
        }
    }

    fn may_be(&self, value: &str) -> bool {
        match self {
            Self::Text(_) | Self::Any => true,
            Self::Named(name) => numbered::has_form(name, value),
            Self::Digest(expected) => labelled_digest(value) == *expected,
        }
    }
}

/// Returns the ways to split a line into a wildcard's value, the known text `following`, and the rest for the `later`
/// tokens. Each item has the value and the rest, and the shortest value comes first.
fn splits<'l>(
    line: &'l str,
    following: &str,
    later: &[Token<'_>],
) -> impl Iterator<Item = (&'l str, &'l str)> {
    // If no tokens are left, `following` must end the line, so there is at most one way. Otherwise, each place at which
    // `following` occurs is a way.
    let last = line.strip_suffix(following).filter(|_| later.is_empty()).map(|value| (value, ""));
    let limit = if later.is_empty() { 0 } else { MAX_SPLITS };
    let inner = line.match_indices(following).take(limit);
    last.into_iter()
        .chain(inner.filter_map(|(at, text)| Some((line.get(..at)?, line.get(at + text.len()..)?))))
}

/// Returns the names in a pattern.
pub(crate) fn names(pattern: &str) -> impl Iterator<Item = &str> {
    tokens(pattern)
        .into_iter()
        .filter_map(|token| if let Token::Named(name) = token { Some(name) } else { None })
}

/// If a pattern begins with a wildcard that an update writes for a value, splits the pattern after that wildcard. Such
/// a wildcard is a digest, or a numbered name such as `[=kcv-1]`.
pub(crate) fn split_wildcard(pattern: &str) -> Option<(&str, &str)> {
    let inner_length = pattern.strip_prefix('[')?.find(['[', ']'])?;
    let (wildcard, rest) = pattern.split_at(inner_length + "[]".len());
    tokens(wildcard).iter().any(Token::has_form).then_some((wildcard, rest))
}

/// Returns the words that every match of a pattern has: those that touch no wildcard.
pub(super) fn required_words(pattern: &str) -> WordSet {
    let texts =
        tokens(pattern).into_iter().map(|token| if let Token::Text(text) = token { text } else { "" });
    // With a `[` at each border between two tokens, a word that touches a wildcard contains that character.
    let marked = texts.collect::<Vec<_>>().join("[");
    WordSet::of(marked.split_whitespace().filter(|word| !word.contains('[')))
}

/// Returns the pattern that matches exactly this text. Whatever looks like a wildcard gets an escape, so `[..]` becomes
/// `[[\]..]`.
pub(crate) fn literal(text: &str) -> String {
    let mut pieces = text.split('[');
    let first = pieces.next().unwrap_or_default().to_owned();
    pieces.fold(first, |pattern, piece| {
        let is_syntax =
            ["..]", "=", "\\]", "caution]", DIGEST].iter().any(|syntax| piece.starts_with(syntax));
        pattern + "[" + if is_syntax { ESCAPE } else { "" } + piece
    })
}

/// Returns the pattern that matches exactly this text, without showing it.
pub(crate) fn digest_of(text: &str) -> String {
    format!("[{}]", labelled_digest(text))
}

fn labelled_digest(text: &str) -> String {
    DIGEST.to_owned() + &HEXLOWER.encode(digest(&SHA256, text.as_bytes()).as_ref())
}

fn tokens(pattern: &str) -> Vec<Token<'_>> {
    let mut pieces = pattern.split('[');
    let mut tokens = vec![Token::Text(pieces.next().unwrap_or_default())];
    for piece in pieces {
        tokens.extend(match piece.split_once(']') {
            Some(("..", rest)) => [Token::Any, Token::Text(rest)],
            Some(("\\", rest)) => [Token::Text(""), Token::Text(rest)],
            Some((inner, rest)) if inner.starts_with('=') => {
                [Token::Named(inner.trim_start_matches('=')), Token::Text(rest)]
            }
            Some((inner, rest))
                if inner.strip_prefix(DIGEST).is_some_and(|digits| digits.len() == DIGEST_DIGITS) =>
            {
                [Token::Digest(inner), Token::Text(rest)]
            }
            Some(_) | None => [Token::Text("["), Token::Text(piece)],
        });
    }
    tokens
}

#[cfg(test)]
mod tests {
    use super::{Bindings, literal};

    #[test]
    fn wildcards_match_text_within_a_line() {
        for (pattern, line, fits) in [
            ("0x[..]\n", "0x1a4b31\n", true),
            ("0x[..]\n", "1a4b31\n", false),
            ("a[..]b[..]c\n", "a1b2b3c\n", true),
            ("a[..]c\n", "a1b\n", false),
            ("[..]\n", "\n", true),
            ("ab[..]bc\n", "abc\n", false),
            ("[=a] [..] [=b],[=a]\n", "1 x 2,1\n", true),
            ("[=a] [..] [=b],[=a]\n", "1 x 2,2\n", false),
            ("[..] has [=a] and [=a]", "it has 1 and 1", true),
            ("\"mfa\": [], [..]", "\"mfa\": [], x", true),
            ("[\\]#1", "#1", true),
            ("[=k\n", "x\n", false),
            // This would take hours with backtracking.
            (&("[..]a".repeat(30) + "b\n"), &("a".repeat(60) + "\n"), false),
        ] {
            assert_eq!(Bindings::default().matches(pattern, line), fits, "{pattern:?} {line:?}");
        }
    }

    #[test]
    fn a_line_that_does_not_match_binds_no_name() {
        let mut bindings = Bindings::default();
        assert!(!bindings.matches("[=a],[=b].", "1,2"));
        assert!(bindings.matches("[=a]", "3") && !bindings.matches("[=a]", "1"));
    }

    proptest::proptest! {
        #[test]
        fn a_literal_matches_only_its_text(text in r"\[(\[|\]|\.\.|=|\\|a|caution){0,8}", other in "[a=]{1,2}") {
            let pattern = literal(&text);
            assert!(Bindings::default().matches(&pattern, &text));
            for changed in [format!("{text}{other}"), text.replacen('[', &other, 1)] {
                assert!(!Bindings::default().matches(&pattern, &changed), "{pattern} {changed}");
            }
        }
    }
}
