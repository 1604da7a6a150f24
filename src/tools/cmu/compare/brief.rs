//! Condenses the differences that `compareHSM` has found, of which there may be hundreds, to fit one screen.

use std::cmp::Reverse;

use super::difference::{Difference, DifferenceKind, format_differences, group_by_kind};
use super::labels::Labels;
use super::plan::Items;
use crate::ui::plural::counted;
use crate::ui::{Screen, rows};

/// The maximum number of characters in a list of users or keys. A longer list is replaced by a count.
const MAX_NAMES_LENGTH: usize = 48;

/// The screen rows to leave for the closing lines: the count of what was omitted, and the mention of `compareHSM full`.
const CLOSING_ROWS: usize = 2;

/// Formats the differences as [`format_differences`] does if they fit the screen. Otherwise, long lists of users and
/// keys are replaced by counts, the most common kind of difference comes first, and the kinds that still do not fit
/// are omitted.
pub(in crate::tools::cmu) fn format_for_screen(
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
    let mut omitted_items = 0_usize;
    for DifferenceKind { items, groups } in kinds {
        let names = Some(labels.text(&items)).filter(|names| names.chars().count() <= MAX_NAMES_LENGTH);
        let line = format!("{}: {groups}\n", names.unwrap_or_else(|| items.brief()));
        let rows_needed = rows(&format!("{brief}{line}"), screen.columns).saturating_add(CLOSING_ROWS);
        if omitted_items == 0 && rows_needed <= screen.rows {
            brief.push_str(&line);
        } else {
            omitted_items = omitted_items.saturating_add(items.len());
        }
    }
    if omitted_items > 0 {
        brief.push_str(&format!("{omitted_items} more users and keys: in other ways\n"));
    }
    format!("{brief}compareHSM full names them all.\n")
}

impl Items {
    /// Returns the names if they are short, and otherwise a count.
    pub(in crate::tools::cmu) fn brief(&self) -> String {
        let text = self.text();
        if text.chars().count() <= MAX_NAMES_LENGTH {
            return text;
        }
        match self {
            Self::Users(names) => counted(names.len(), "user"),
            Self::Keys(handles) => counted(handles.len(), "key"),
            Self::Certificates(labels) => counted(labels.len(), "certificate"),
        }
    }
}
