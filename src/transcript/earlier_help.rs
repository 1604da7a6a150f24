//! The console's help in earlier wordings. A transcript that has one passes where the console prints today's.

use crate::cmu::help;

/// Each page begins with a line such as `=== help` or `=== help syncKey`. Add a page before you reword it; a command can
/// have several.
const PAGES: &str = include_str!("earlier_help.txt");

/// Returns the printed text, with the earlier wording of each page that the transcript has in that wording.
pub(super) fn with_earlier_help(expected: &str, printed: &str) -> String {
    let words = |text: &str| -> String { text.split_whitespace().collect::<Vec<_>>().join(" ") };
    let expected = words(expected);
    let mut text = printed.to_owned();
    for (command, earlier) in PAGES.split("=== help").filter_map(|page| page.split_once('\n')) {
        if expected.contains(words(earlier).as_str())
            && let Ok(current) = help(command.split_whitespace().next())
        {
            text = text.replace(current.trim(), earlier.trim());
        }
    }
    text
}
