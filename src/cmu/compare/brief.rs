//! Condenses hundreds of differences to fit one screen.

use std::cmp::Reverse;

use super::difference::{Difference, DifferenceKind, format_differences, group_by_kind};
use super::labels::Labels;
use super::plan::Items;
use crate::console::{Screen, rows};

/// The maximum length of a list of names. A longer one is replaced by a count.
const MAX_NAMES_LENGTH: usize = 48;

/// Formats the differences as [`format_differences`] does if they fit the screen. Otherwise it counts the users and keys for each
/// kind of difference, with the most common kind first.
pub(in crate::cmu) fn format_for_screen(
    differences: &[Difference],
    labels: &Labels,
    screen: Screen,
) -> String {
    let whole = format_differences(differences, labels);
    if rows(&whole, screen.columns) <= screen.rows {
        return whole;
    }
    let mut kinds = group_by_kind(differences);
    kinds.sort_by_key(|kind| Reverse(kind.items.len()));
    let mut brief = String::new();
    let mut rest = 0_usize;
    for DifferenceKind { items, groups } in kinds {
        let names = Some(labels.text(&items)).filter(|names| names.chars().count() <= MAX_NAMES_LENGTH);
        let line = format!("{}: {groups}\n", names.unwrap_or_else(|| items.brief()));
        // Reserve the last two rows for the note about omitted lines.
        let taken = rows(&format!("{brief}{line}"), screen.columns).saturating_add(2);
        if rest == 0 && taken <= screen.rows {
            brief.push_str(&line);
        } else {
            rest = rest.saturating_add(items.len());
        }
    }
    if rest > 0 {
        brief.push_str(&format!("{rest} more users and keys: in other ways\n"));
    }
    format!("{brief}compareHSM full names them all.\n")
}

impl Items {
    /// Returns the names if they are short, and otherwise a count.
    pub(in crate::cmu) fn brief(&self) -> String {
        let text = self.text();
        if text.chars().count() <= MAX_NAMES_LENGTH {
            return text;
        }
        match self {
            Self::Users(names) => format!("{} users", names.len()),
            Self::Keys(handles) => format!("{} keys", handles.len()),
        }
    }
}
