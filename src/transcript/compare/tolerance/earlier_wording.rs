//! The earlier wordings of help pages and messages. `check` accepts them in place of the current wordings, so that a
//! transcript which was saved with an earlier release still passes.

use std::sync::{LazyLock, OnceLock};

use crate::transcript::compare::part::words;
use crate::{cmu, kmu};

/// The list of earlier wordings. Each entry is a title line that starts with `=== `, followed by the earlier text. Add
/// an entry before you reword anything that a session prints; a title can occur several times.
///
/// | Title | Entry |
/// | --- | --- |
/// | `help`, `help syncKey` | a help page of the console |
/// | `key_mgmt_util help`, `key_mgmt_util loginHSM -h` | a help page of `key_mgmt_util` |
/// | `message: CURRENT TEXT` | a message, or the part of one that has changed |
const TEXT: &str = include_str!("earlier_wording.txt");

/// The last line of the console's `help WORD`, which lists the commands that mention a word.
const END_OF_SEARCH: &str = "help <command> explains one.";

/// A text that has been reworded.
struct Rewording {
    title: &'static str,
    earlier: &'static str,
    /// The first word of `earlier`.
    first_word: &'static str,
    /// `earlier` with a single blank between its words, computed at the first use.
    earlier_words: OnceLock<String>,
}

static REWORDINGS: LazyLock<Vec<Rewording>> = LazyLock::new(|| {
    let parse = |entry: &'static str| {
        let (title, earlier) = entry.split_once('\n')?;
        let first_word = earlier.split_whitespace().next()?;
        Some(Rewording { title, earlier: earlier.trim(), first_word, earlier_words: OnceLock::new() })
    };
    TEXT.trim_start_matches("=== ").split("\n=== ").filter_map(parse).collect()
});

/// Returns the printed text, with each help page or message changed back to an earlier wording if the expected text has
/// that wording.
pub(crate) fn with_earlier_wording(expected: &str, printed: &str) -> String {
    // `help WORD` lists the commands whose help mentions the word. That list changes whenever help is reworded, so an
    // earlier list is accepted in place of any current list.
    if is_earlier_search(expected) && printed.trim_end().ends_with(END_OF_SEARCH) {
        return expected.to_owned();
    }
    // The help of `cloudhsm-cli` is wrapped to the width of the terminal, if there is a terminal. So only its words are
    // compared.
    if printed.contains("\nUsage: ") && words(expected) == words(printed) {
        return expected.to_owned();
    }
    let expected = words(expected);
    let mut text = printed.to_owned();
    for Rewording { title, earlier, first_word, earlier_words } in &*REWORDINGS {
        // Test the first word first, which rules out most entries cheaply. Rendering the help pages of all entries
        // would take longer than checking a short file.
        if expected.contains(first_word)
            && expected.contains(earlier_words.get_or_init(|| words(earlier)))
            && let Some(current) = current(title)
        {
            text = text.replace(current.trim(), earlier);
        }
    }
    text
}

/// Returns whether the text is a result of `help WORD`, all of whose rows are from an earlier list of commands.
fn is_earlier_search(text: &str) -> bool {
    let Some(rows) = text.trim_end().strip_suffix(END_OF_SEARCH) else { return false };
    // In a list of commands, each row is indented by four blanks.
    let is_known = |row: &str| TEXT.lines().any(|line| line.starts_with("    ") && words(line) == words(row));
    !rows.trim().is_empty() && rows.trim().lines().all(is_known)
}

/// Returns the current text for the title of an entry.
fn current(title: &str) -> Option<String> {
    if let Some(message) = title.strip_prefix("message: ") {
        return Some(message.to_owned());
    }
    match title.split_whitespace().collect::<Vec<_>>().as_slice() {
        ["help", command @ ..] => cmu::help(command.first().copied()).ok(),
        ["key_mgmt_util", "help"] => Some(kmu::list()),
        ["key_mgmt_util", command, "-h"] => kmu::COMMANDS.find(command).ok().map(kmu::page),
        _ => None,
    }
}
