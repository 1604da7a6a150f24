//! Completion with Tab. A tool says what may stand at the cursor, and this module finds the words or paths that match.

use std::fs;
use std::path::Path;
use std::rc::Rc;

use super::fold::truncate;
use super::sanitize::shown;

/// The completions of the word at the cursor.
pub enum Completion {
    /// One of these words.
    Words(Vec<Candidate>),
    /// A path.
    Path,
}

/// A word that Tab offers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Candidate {
    /// The text that is inserted.
    pub word: String,
    /// Shown beside the word in the list, such as a key's label. It may be untrusted text.
    pub description: String,
}

impl From<String> for Candidate {
    fn from(word: String) -> Self {
        Self { word, description: String::new() }
    }
}

impl<C: Into<Candidate>> FromIterator<C> for Completion {
    fn from_iter<I: IntoIterator<Item = C>>(words: I) -> Self {
        Self::Words(words.into_iter().map(Into::into).collect())
    }
}

impl Completion {
    /// Returns the words without their descriptions; `None` for a path.
    #[cfg(test)]
    pub(crate) fn words(self) -> Option<Vec<String>> {
        let Self::Words(candidates) = self else { return None };
        Some(candidates.into_iter().map(|candidate| candidate.word).collect())
    }
}

/// Completes a line up to the cursor. It must offer nothing for a secret.
pub(crate) type Complete = Rc<dyn Fn(&str) -> Completion>;

/// A completion, ready for the line editor.
pub(super) struct Suggestion {
    /// The entry in the list of choices.
    pub(super) display: String,
    pub(super) replacement: String,
}

/// The maximum width of a description, in columns.
const DESCRIPTION_WIDTH: usize = 48;

/// Returns the offset of the line's last word, and the possible replacements for that word. Letter case is ignored. A
/// complete word is followed by a space, so that the next one can be typed at once.
pub(super) fn complete_last_word(line: &str, completion: Completion) -> (usize, Vec<Suggestion>) {
    let last_space = line.rfind(|character: char| character.is_ascii_whitespace());
    let start = last_space.map_or(0, |at| at.saturating_add(1));
    let typed = line.get(start..).unwrap_or_default();
    let mut found: Vec<Suggestion> = match completion {
        Completion::Words(words) => {
            words.iter().filter(|candidate| has_prefix(&candidate.word, typed)).map(to_suggestion).collect()
        }
        Completion::Path => {
            let mut paths = complete_path(typed);
            // Prefer matches in the typed case, because two file names may differ in case alone.
            if paths.iter().any(|path| path.starts_with(typed)) {
                paths.retain(|path| path.starts_with(typed));
            }
            paths.into_iter().map(|path| Suggestion { display: path.clone(), replacement: path }).collect()
        }
    };
    // Key handles and user IDs sort as numbers.
    found.sort_by_cached_key(|entry| {
        (entry.replacement.trim_end().parse::<u64>().ok(), entry.replacement.clone())
    });
    found.dedup_by(|entry, other| entry.replacement == other.replacement);
    (start, found)
}

fn to_suggestion(Candidate { word, description }: &Candidate) -> Suggestion {
    let display = match description.as_str() {
        "" => format!("{word} "),
        description => format!("{word} ({})", truncate(&shown(description), DESCRIPTION_WIDTH)),
    };
    Suggestion { display, replacement: format!("{word} ") }
}

fn has_prefix(word: &str, prefix: &str) -> bool {
    word.to_lowercase().starts_with(&prefix.to_lowercase())
}

/// Returns the paths that start with `typed`. A directory ends in a slash, so that its entries can be completed next.
/// Names that contain whitespace are omitted, because completion adds no quotes, which only `cloudhsm-cli` would
/// understand. Hidden files are offered only if the typed name begins with a dot.
fn complete_path(typed: &str) -> Vec<String> {
    let (directory, typed_name) = typed.split_at(typed.rfind('/').map_or(0, |at| at.saturating_add(1)));
    let parent = if directory.is_empty() { Path::new(".") } else { Path::new(directory) };
    let mut paths = Vec::new();
    for entry in fs::read_dir(parent).into_iter().flatten().flatten() {
        if let Ok(name) = entry.file_name().into_string()
            && has_prefix(&name, typed_name)
            && (typed_name.starts_with('.') || !name.starts_with('.'))
            && !name.contains(|character: char| character.is_whitespace() || character.is_control())
        {
            let suffix = if entry.path().is_dir() { '/' } else { ' ' };
            paths.push(format!("{directory}{name}{suffix}"));
        }
    }
    paths
}

#[cfg(test)]
mod tests {
    use super::{Candidate, Completion};

    fn candidates(line: &str, completion: Completion) -> (usize, Vec<String>) {
        let (start, found) = super::complete_last_word(line, completion);
        (start, found.into_iter().map(|entry| entry.replacement).collect())
    }

    #[test]
    fn completion_ignores_letter_case() {
        let words = || ["listUsers", "listTokens", "quit"].map(str::to_owned).into_iter().collect();
        let expected = vec!["listTokens ".to_owned(), "listUsers ".to_owned()];
        assert_eq!(candidates("list", words()), (0, expected));
        assert_eq!(candidates("LISTu", words()), (0, vec!["listUsers ".to_owned()]));
        assert_eq!(candidates("help  q", words()), (6, vec!["quit ".to_owned()]));
        assert_eq!(candidates("help x", words()), (5, Vec::new()));
    }

    #[test]
    fn a_description_is_sanitized_and_not_inserted() {
        let key = Candidate { word: "6".to_owned(), description: "a\x1b[2J\nb".to_owned() };
        let (_, found) = super::complete_last_word("x ", Completion::Words(vec![key]));
        assert_eq!((found[0].display.as_str(), found[0].replacement.as_str()), ("6 (a?[2J?b)", "6 "));
    }

    #[test]
    fn directories_end_with_a_slash_and_hidden_files_need_a_dot() {
        let directory = tempfile::tempdir().unwrap();
        let path = |name: &str| format!("{}/{name}", directory.path().display());
        std::fs::create_dir(path("certs")).unwrap();
        for name in ["ca.crt", ".hidden", "with blank"] {
            std::fs::write(path(name), "").unwrap();
        }
        let found = |name: &str| candidates(&format!("x {}", path(name)), Completion::Path).1;
        assert_eq!(found(""), [path("ca.crt "), path("certs/")]);
        assert_eq!(found("ce"), [path("certs/")]);
        assert_eq!(found("CE"), [path("certs/")]);
        assert_eq!(found("."), [path(".hidden ")]);
        assert_eq!(found("none/"), Vec::<String>::new());
    }
}
