//! The tables of the servers in one output. An ellipsis must not carry a row from one into the next.

use super::Alignment;
use crate::shell::Tool;
use crate::transcript::compare::part::Part;
use crate::transcript::compare::pattern::Bindings;

impl Alignment<'_> {
    /// Marks the rows that a page shows below one server's heading, although only another server has them.
    pub(super) fn mark_misplaced_rows(&mut self, bindings: &mut Bindings) {
        let tables = self.printed.chunk_by(|_, next| !is_heading(next));
        let tables: Vec<&[&Part<'_>]> =
            tables.filter(|table| table.first().is_some_and(|it| is_heading(it))).collect();
        if tables.len() < 2 || self.floating.is_empty() {
            return;
        }

        // The tables that the last heading may mean, and whether an ellipsis has followed it.
        let mut own = Vec::new();
        let mut is_floating = false;
        for line in &mut self.shown {
            let mut is_in = |rows: &[&Part<'_>]| {
                rows.iter().any(|row| bindings.probe(|it| self.variations.fit(line.part, row, it)).is_some())
            };
            if line.is_ellipsis {
                is_floating = true;
                continue;
            }

            let meant: Vec<_> =
                tables.iter().filter(|table| is_in(table.get(..1).unwrap_or_default())).collect();
            if !meant.is_empty() || !is_row(line.part) {
                own = meant;
                is_floating = false;
            } else if is_floating && !own.is_empty() {
                line.is_misplaced =
                    !own.iter().any(|table| is_in(table)) && tables.iter().any(|table| is_in(table));
            }
        }
    }
}

/// Returns whether a line begins a server's table, as `Users on server 0(…):` and `*** Server 0 HSM Info ***` do.
fn is_heading(part: &Part<'_>) -> bool {
    (part.key.contains(" on server ") && part.key.ends_with(':'))
        || (part.key.trim_start_matches(['*', ' ']).starts_with("Server ") && part.key.ends_with([')', '*']))
}

/// A line that names a server or a command is a result, which may follow any table.
fn is_row(part: &Part<'_>) -> bool {
    let first = part.key.split([' ', ':']).next().unwrap_or_default();
    !part.key.to_lowercase().contains("server ") && Tool::Console.command(first) != Some(first)
}
