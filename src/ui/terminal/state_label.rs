//! The label that shows the session's state at the right end of the prompt's row, such as `[admin(CO); server 1 down]`.
//!
//! The label is not part of the prompt. It is erased when the line ends, so that a copy of the screen has only the
//! commands and their output, and can serve as a transcript.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::{env, mem};

use unicode_width::UnicodeWidthStr;

use super::{ERASE_TO_END_OF_SCREEN, is_job_of_a_shell};
use crate::ui::fold::truncate;
use crate::ui::sanitize::shown;

/// The label of the current prompt. Clones share it, because plain typing and the line editor both draw the row.
#[derive(Clone)]
pub(super) struct StateLabel(Arc<Mutex<Label>>);

#[derive(Default)]
struct Label {
    text: String,
    /// The column at which the label begins, counted from 0, or `None` while the label is not on the screen.
    column: Option<usize>,
    /// Set while the label must not be drawn, because the reader may be a program that expects the prompt right after
    /// the output. This applies even with `--terminal full`.
    is_withheld: bool,
}

/// The number of blank columns between the line and the label.
const GAP: usize = 2;

/// The width below which a truncated label is not worth showing.
const MIN_WIDTH: usize = 10;

const SAVE_CURSOR: &str = "\x1b7";
const RESTORE_CURSOR: &str = "\x1b8";

/// The escape sequence that moves the cursor up a row, and scrolls if the cursor is in the top row.
const REVERSE_INDEX: &str = "\x1bM";

impl StateLabel {
    /// Creates an empty label. Unless a shell with job control has started this process, the label is not drawn before
    /// [`reveal`](Self::reveal).
    pub(super) fn new() -> Self {
        Self(Arc::new(Mutex::new(Label { is_withheld: !is_job_of_a_shell(), ..Label::default() })))
    }

    /// Lets the label be drawn from now on, because an editing key or a bracketed paste has revealed a person.
    pub(super) fn reveal(&self) {
        self.lock().is_withheld = false;
    }

    /// Sets the state for a prompt that ends at this column. An empty state is not shown.
    pub(super) fn set(&self, state: &str, prompt_end: usize, columns: usize) {
        // Besides the gap, the square brackets take two columns, and the last column of the screen stays free.
        let available = columns.saturating_sub(prompt_end.saturating_add(GAP + 3));
        let is_shown = !state.is_empty() && available >= MIN_WIDTH.min(state.width());
        let text = if is_shown { format!("[{}]", truncate(&shown(state), available)) } else { String::new() };
        let mut label = self.lock();
        label.text = text;
        label.column = None;
    }

    /// Empties the label, without changing the screen.
    pub(super) fn clear(&self) {
        self.set("", 0, 0);
    }

    /// Returns the last column that the line may reach without coming too close to the label. Returns `None` if no
    /// label is to be drawn, or if the label does not fit after a line that ends at `end`.
    pub(super) fn margin(&self, end: usize, columns: usize) -> Option<usize> {
        let label = self.lock();
        let width = if label.is_withheld { 0 } else { label.text.width() };
        // The last column stays free, because a character there would leave the cursor waiting to wrap.
        let margin = columns.checked_sub(width.saturating_add(GAP + 1))?;
        (width > 0 && end <= margin).then_some(margin)
    }

    /// Returns the escape sequence that draws the label, if it fits, after a line that has just been painted. The
    /// cursor must be at the line's `end`, and returns there.
    pub(super) fn draw(&self, end: usize, columns: usize) -> String {
        let column = self.margin(end, columns).map(|margin| margin.saturating_add(GAP));
        let mut label = self.lock();
        let was_shown = mem::replace(&mut label.column, column).is_some();
        // Both sequences also erase the rows below, into which a narrowed window may have wrapped the earlier label.
        let Some(column) = column else {
            return if was_shown && end < columns { ERASE_TO_END_OF_SCREEN } else { "" }.to_owned();
        };
        format!("{ERASE_TO_END_OF_SCREEN}{}{}{}", move_to(column), dim(&label.text), move_to(end))
    }

    /// Works like [`draw`](Self::draw) in an empty row, before its prompt is written.
    ///
    /// Scripts wait for a prompt that is the last output, or that follows a newline. So the label is drawn first. The
    /// sequence then goes up a row, and returns to the start of the label's row with a newline.
    pub(super) fn draw_before_prompt(&self, prompt_end: usize, columns: usize) -> String {
        let label = self.draw(prompt_end, columns);
        if label.is_empty() { label } else { format!("{label}{REVERSE_INDEX}\n") }
    }

    /// Returns the column of the label on the screen, and records that the caller is removing it.
    pub(super) fn take_column(&self) -> Option<usize> {
        self.lock().column.take()
    }

    /// Returns the escape sequence that erases the label from the cursor's row.
    pub(super) fn erase(&self) -> String {
        let erase =
            |column| format!("{SAVE_CURSOR}{}{ERASE_TO_END_OF_SCREEN}{RESTORE_CURSOR}", move_to(column));
        self.take_column().map(erase).unwrap_or_default()
    }

    fn lock(&self) -> MutexGuard<'_, Label> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Returns the escape sequence that moves the cursor to this column of its row. The terminal counts columns from 1.
fn move_to(column: usize) -> String {
    format!("\x1b[{}G", column.saturating_add(1))
}

/// Returns whether text may be dimmed (<https://no-color.org>).
pub(super) fn has_colours() -> bool {
    env::var_os("NO_COLOR").is_none_or(|value| value.is_empty())
}

/// Dims the text, unless colours are off.
pub(super) fn dim(text: &str) -> String {
    if has_colours() { format!("\x1b[2m{text}\x1b[22m") } else { text.to_owned() }
}
