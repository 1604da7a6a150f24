//! The help of the two older tools in earlier wordings. A transcript that has one passes where the tool prints today's.

use std::sync::LazyLock;

use super::part::words;
use crate::{cmu, kmu};

/// Each page begins with `=== ` and the command that prints it: `help` or `help syncKey` for the console, and
/// `key_mgmt_util help` or `key_mgmt_util loginHSM -h`. Add a page before you reword it; a command can have several.
const TEXT: &str = include_str!("earlier_help.txt");

/// A page of help that has changed.
struct Page {
    current: String,
    earlier: &'static str,
    earlier_words: String,
}

static PAGES: LazyLock<Vec<Page>> = LazyLock::new(|| {
    let page = |page: &'static str| {
        let (title, earlier) = page.split_once('\n')?;
        let current = current(title)?.trim().to_owned();
        Some(Page { current, earlier: earlier.trim(), earlier_words: words(earlier) })
    };
    TEXT.trim_start_matches("=== ").split("\n=== ").filter_map(page).collect()
});

/// Returns the printed text, with the earlier wording of each page that the transcript has in that wording.
pub(super) fn with_earlier_help(expected: &str, printed: &str) -> String {
    let expected = words(expected);
    let saved = PAGES.iter().filter(|page| expected.contains(&page.earlier_words));
    saved.fold(printed.to_owned(), |text, page| text.replace(&page.current, page.earlier))
}

fn current(title: &str) -> Option<String> {
    match title.split_whitespace().collect::<Vec<_>>().as_slice() {
        ["help", command @ ..] => cmu::help(command.first().copied()).ok(),
        ["key_mgmt_util", "help"] => Some(kmu::list()),
        ["key_mgmt_util", command, "-h"] => kmu::COMMANDS.find(command).ok().map(kmu::page),
        _ => None,
    }
}
