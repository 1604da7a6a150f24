//! Finds the rows that a Markdown page shows in the table of the wrong server.
//!
//! A command such as `listUsers` prints one table for each server. An ellipsis stands for any lines, even for the next
//! server's heading. Without this check, a row that the page shows below one server's heading could therefore match a
//! row of a later server.

use super::Alignment;
use crate::tools::Tool;
use crate::transcript::compare::part::Part;
use crate::transcript::compare::pattern::Bindings;

impl Alignment<'_> {
    /// Marks the rows that a page shows below one server's heading, although only another server has them.
    pub(super) fn mark_misplaced_rows(&mut self, bindings: &mut Bindings) {
        let tables = self.printed.chunk_by(|_, next| !is_heading(next));
        let tables: Vec<&[&Part<'_>]> =
            tables.filter(|table| table.first().is_some_and(|it| is_heading(it))).collect();
        // `floating` is empty if the excerpt has no ellipsis.
        if tables.len() < 2 || self.floating.is_empty() {
            return;
        }

        // The printed tables whose heading matches the heading that the page has shown last. A heading with a wildcard
        // can match several.
        let mut own_tables = Vec::new();
        let mut is_below_ellipsis = false;
        for line in &mut self.shown {
            let mut is_in = |rows: &[&Part<'_>]| {
                rows.iter().any(|row| bindings.probe(|it| self.variations.fit(line.part, row, it)).is_some())
            };
            if line.is_ellipsis {
                is_below_ellipsis = true;
                continue;
            }

            let tables_with_heading: Vec<_> =
                tables.iter().filter(|table| is_in(table.get(..1).unwrap_or_default())).collect();
            // A heading begins a new table. Any other line that is no row ends the current table.
            if !tables_with_heading.is_empty() || !is_row(line.part) {
                own_tables = tables_with_heading;
                is_below_ellipsis = false;
            } else if is_below_ellipsis && !own_tables.is_empty() {
                line.is_misplaced =
                    !own_tables.iter().any(|table| is_in(table)) && tables.iter().any(|table| is_in(table));
            }
        }
    }
}

/// Returns whether a line begins a server's table, as `Users on server 0(…):` and `*** Server 0 HSM Info ***` do.
fn is_heading(part: &Part<'_>) -> bool {
    (part.key.contains(" on server ") && part.key.ends_with(':'))
        || (part.key.trim_start_matches(['*', ' ']).starts_with("Server ") && part.key.ends_with([')', '*']))
}

/// Returns whether a line may be a row of a table. A line that names a server, or begins with a command's name, reports
/// a result instead, and may follow any table.
fn is_row(part: &Part<'_>) -> bool {
    let first = part.key.split([' ', ':']).next().unwrap_or_default();
    !part.key.to_lowercase().contains("server ") && Tool::Cmu.command(first) != Some(first)
}
