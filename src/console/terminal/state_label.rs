//! The session's state, shown at the right end of the prompt's row.
//!
//! It is no part of the prompt, and is erased when the line ends, so that a copy of the screen is a transcript.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::{env, mem};

use unicode_width::UnicodeWidthStr;

use super::is_job_of_a_shell;
use crate::console::fold::truncate;
use crate::sanitize::shown;

/// The label of the current prompt. Clones share it, because plain typing and the line editor both draw the row.
#[derive(Clone)]
pub(super) struct StateLabel(Arc<Mutex<Label>>);

#[derive(Default)]
struct Label {
    text: String,
    /// The column at which the label is on the screen, if it is.
    column: Option<usize>,
    /// Set while the reader may be a program that expects the prompt right after the output, even in mode `full`.
    is_withheld: bool,
}

/// The number of blank columns between the line and the label.
const GAP: usize = 2;

/// The width below which a truncated label is not worth showing.
const MIN_WIDTH: usize = 10;

impl StateLabel {
    /// Creates an empty label. Outside a job of a shell, it is not drawn before [`reveal`](Self::reveal).
    pub(super) fn new() -> Self {
        Self(Arc::new(Mutex::new(Label { is_withheld: !is_job_of_a_shell(), ..Label::default() })))
    }

    /// Lets the label be drawn from now on, because an editing key or a marked paste has shown a person.
    pub(super) fn reveal(&self) {
        self.lock().is_withheld = false;
    }

    /// Sets the state for a prompt that ends at this column. An empty state is not shown.
    pub(super) fn set(&self, state: &str, prompt_end: usize, columns: usize) {
        // The brackets take two columns, and the last one stays free.
        let available = columns.saturating_sub(prompt_end.saturating_add(GAP + 3));
        let is_shown = !state.is_empty() && available >= MIN_WIDTH.min(state.width());
        let text = if is_shown { format!("[{}]", truncate(&shown(state), available)) } else { String::new() };
        let mut label = self.lock();
        label.text = text;
        label.column = None;
    }

    /// Returns the last column that text may reach, if the label fits after a line that ends at `end`.
    pub(super) fn margin(&self, end: usize, columns: usize) -> Option<usize> {
        let label = self.lock();
        let width = if label.is_withheld { 0 } else { label.text.width() };
        // A character in the last column would leave the cursor waiting to wrap.
        let margin = columns.checked_sub(width.saturating_add(GAP + 1))?;
        (width > 0 && end <= margin).then_some(margin)
    }

    /// Returns the escape sequence that draws the label, if it fits, after a fresh line. The cursor is at `end`, and
    /// returns there.
    pub(super) fn draw(&self, end: usize, columns: usize) -> String {
        let column = self.margin(end, columns).map(|margin| margin.saturating_add(GAP));
        let mut label = self.lock();
        let was_shown = mem::replace(&mut label.column, column).is_some();
        // Clear the rows below, into which a narrowed window may have wrapped the earlier label.
        let Some(column) = column else {
            return if was_shown && end < columns { "\x1b[J" } else { "" }.to_owned();
        };
        format!("\x1b[J\x1b[{}G{}\x1b[{}G", column.saturating_add(1), dim(&label.text), end.saturating_add(1))
    }

    /// Works like [`draw`](Self::draw) in an empty row, before its prompt is written.
    ///
    /// Scripts wait for a prompt as the last output, or at the start of a line. So this goes up a row, scrolling if it
    /// must, and comes back with a newline.
    pub(super) fn draw_before_prompt(&self, prompt_end: usize, columns: usize) -> String {
        let label = self.draw(prompt_end, columns);
        if label.is_empty() { label } else { format!("{label}\x1bM\n") }
    }

    /// Returns the column of the label on the screen, and records that the caller is removing it.
    pub(super) fn take_column(&self) -> Option<usize> {
        self.lock().column.take()
    }

    /// Returns the escape sequence that erases the label from the cursor's row.
    pub(super) fn erase(&self) -> String {
        let erase = |column: usize| format!("\x1b7\x1b[{}G\x1b[J\x1b8", column.saturating_add(1));
        self.take_column().map(erase).unwrap_or_default()
    }

    fn lock(&self) -> MutexGuard<'_, Label> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Returns whether text may be dimmed (<https://no-color.org>).
pub(super) fn has_colours() -> bool {
    env::var_os("NO_COLOR").is_none_or(|value| value.is_empty())
}

/// Dims the text, unless colours are off.
pub(super) fn dim(text: &str) -> String {
    if has_colours() { format!("\x1b[2m{text}\x1b[22m") } else { text.to_owned() }
}
