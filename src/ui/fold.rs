//! Wraps text and tables to the width of the screen.
//!
//! Commands print their tables byte for byte as AWS's tools do, and [`fit_tables`] narrows the finished text. A table
//! library would not help here, because it needs the cells as input.

use textwrap::{Options, WordSplitter, fill};
use unicode_width::{UnicodeWidthChar, UnicodeWidthStr};

/// The number of spaces between the columns of a narrowed table.
const CELL_GAP: usize = 2;

/// The indentation of the cells that do not fit on their row's first line.
const ROW_INDENT: &str = "    ";

const TAB_WIDTH: usize = 8;

/// Wraps lines at spaces to fit `columns`, and indents continuation lines by `indent`. Trailing spaces are removed.
#[must_use]
pub(crate) fn fold(text: &str, columns: usize, indent: usize) -> String {
    let indent = " ".repeat(indent);
    let words = Options::new(columns).break_words(false).word_splitter(WordSplitter::NoHyphenation);
    let options = words.subsequent_indent(&indent);
    text.split('\n').map(|line| fill(line, &options)).collect::<Vec<_>>().join("\n")
}

/// Narrows the tables in `text` that are wider than `columns`. Cells are separated by tabs, or by two or more spaces.
/// Other lines are left for the terminal to wrap, so that they can be copied in one piece.
pub(super) fn fit_tables(text: &str, columns: usize) -> String {
    let mut fitted = String::with_capacity(text.len());
    let mut table = Vec::new();
    for line in text.split_inclusive('\n') {
        let has_several_cells = split_cells(line).nth(1).is_some();
        if has_several_cells {
            table.push(line);
            continue;
        }
        fitted.push_str(&fit_table(&table, columns));
        table.clear();
        fitted.push_str(line);
    }
    fitted.push_str(&fit_table(&table, columns));
    fitted
}

/// Returns the number of screen rows that the text occupies.
#[must_use]
pub(crate) fn rows(text: &str, columns: usize) -> usize {
    text.lines().map(|line| display_width(line).max(1).div_ceil(columns.max(1))).sum()
}

/// Truncates the text with an ellipsis if it is wider than `max_width`.
pub(super) fn truncate(text: &str, max_width: usize) -> String {
    if text.width() <= max_width {
        return text.to_owned();
    }
    let mut column = 0_usize;
    let fits = |character: &char| {
        column = column.saturating_add(character.width().unwrap_or(0));
        // The last column is left for the ellipsis.
        column < max_width
    };
    text.chars().take_while(fits).chain(['\u{2026}']).collect()
}

fn fit_table(rows: &[&str], screen_width: usize) -> String {
    if rows.iter().all(|row| display_width(row) <= screen_width) {
        return rows.concat();
    }
    let widths = column_widths(rows, screen_width);
    rows.iter().map(|row| format_row(row, &widths, screen_width)).collect()
}

/// Formats a table row with the given column widths. Cells that do not fit continue on the next line.
fn format_row(row: &str, widths: &[usize], screen_width: usize) -> String {
    let mut formatted = String::new();
    let mut position = 0_usize;
    for (cell, width) in split_cells(row).zip(widths) {
        if position > 0 && position.saturating_add(cell.width()) > screen_width {
            formatted.truncate(formatted.trim_end().len());
            formatted.push('\n');
            formatted.push_str(ROW_INDENT);
            position = ROW_INDENT.len();
        }
        let width = cell.width().max(*width).saturating_add(CELL_GAP);
        formatted.push_str(cell);
        formatted.push_str(&" ".repeat(width.saturating_sub(cell.width())));
        position = position.saturating_add(width);
    }
    format!("{}\n", formatted.trim_end())
}

/// Returns the width of each column, capped at the screen's width so that one huge cell does not widen every row.
fn column_widths(rows: &[&str], screen_width: usize) -> Vec<usize> {
    let mut widths = Vec::new();
    for (at, cell) in rows.iter().flat_map(|row| split_cells(row).enumerate()) {
        let width = cell.width().min(screen_width);
        match widths.get_mut(at) {
            Some(widest) => *widest = width.max(*widest),
            None => widths.push(width),
        }
    }
    widths
}

fn split_cells(line: &str) -> impl Iterator<Item = &str> {
    let cells = line.split('\t').flat_map(|cell| cell.split("  "));
    cells.map(str::trim).filter(|cell| !cell.is_empty())
}

/// Returns the display width of a line, with a tab stop every eight columns.
fn display_width(line: &str) -> usize {
    line.trim_end().split_inclusive('\t').fold(0_usize, |position, part| {
        let end = position.saturating_add(part.trim_end_matches('\t').width());
        if part.ends_with('\t') { (end / TAB_WIDTH).saturating_add(1).saturating_mul(TAB_WIDTH) } else { end }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_lines_continue_below() {
        assert_eq!(fold("  one two three four\n", 14, 6), "  one two\n      three\n      four\n");
        assert_eq!(fold("name  one two three", 14, 6), "name  one two\n      three");
        assert_eq!(fold("unbreakable\nshort\n", 5, 2), "unbreakable\nshort\n");
        assert_eq!(fold("as it  is \n", 80, 4), "as it  is\n");
    }

    #[test]
    fn only_wide_tables_change() {
        let long = "a long line with words\n\ta tab and a long line with words\n";
        for text in ["", "\n", "no end", "blanks  \n", "\ttab\n", "a\tb\n c\td\n", "continue(y/n)?", long] {
            assert_eq!(fit_tables(text, 20), text);
        }
    }

    #[test]
    fn a_wide_table_is_narrowed() {
        let table = "Users:\n\n    User Id\t\tUser Type\t  2FA\n         1\t\tCO\t\t NO\n";
        assert_eq!(fit_tables(table, 40), "Users:\n\nUser Id  User Type  2FA\n1        CO         NO\n");
        assert_eq!(fit_tables(table, 80), table);
    }

    #[test]
    fn cells_that_do_not_fit_continue_below() {
        let table = "Id\tName\tLoginState\n0\tserver\tLogged in as 'bob(CO)'\n";
        let formatted = "Id  Name    LoginState\n0   server\n    Logged in as 'bob(CO)'\n";
        assert_eq!(fit_tables(table, 24), formatted);
    }

    #[test]
    fn a_huge_cell_or_row_does_not_inflate_the_others() {
        let huge = format!("a\t{}\tb\n", "x".repeat(1_000_000));
        let table = format!("{huge}{}", "1\t2\t3\n".repeat(1_000));
        assert!(fit_tables(&table, 80).len() < 2 * table.len() + 1_000 * 100);
        let many = format!("{}\n{}\n", "x  ".repeat(300_000), "y  ".repeat(300_000));
        assert!(fit_tables(&many, 80).len() < 2 * many.len());
    }

    #[test]
    fn a_line_takes_as_many_rows_as_it_needs() {
        assert_eq!(["", "\n", "12345\n", "123456\n", "1\n\n1\t9"].map(|text| rows(text, 5)), [0, 1, 1, 2, 4]);
    }

    #[test]
    fn text_is_truncated_by_display_width() {
        assert_eq!(
            [truncate("12345", 5), truncate("123456", 5), truncate("宽宽宽", 5)],
            ["12345", "1234…", "宽宽…"]
        );
    }
}
