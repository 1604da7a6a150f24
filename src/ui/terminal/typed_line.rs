//! The buffer for a line that is typed without the line editor, which also works out what to echo.

use std::mem;

use unicode_width::UnicodeWidthChar;
use zeroize::Zeroizing;

use crate::ui::Redact;
use crate::ui::redaction::redact_continued;

/// The text of a line, and how much of it has been echoed. It changes only at its end, and is zeroized on drop because
/// it may hold a password.
pub(super) struct TypedLine {
    text: Zeroizing<String>,
    /// The earlier lines of the command that this line continues, if any.
    pub(super) begun: Zeroizing<String>,
    echo: Echo,
    /// The number of characters that have been echoed.
    echoed: usize,
}

/// The way in which a [`TypedLine`] is echoed.
#[derive(Clone, Copy)]
pub(super) enum Echo {
    /// The line, with a `*` for each character of a secret.
    Redacted(Redact),
    /// No echo at all, which also hides the length.
    Nothing,
}

/// Enough bytes for any password that an HSM accepts. A string that had to grow would leave a copy in memory.
const RESERVED_BYTES: usize = 512;

impl TypedLine {
    pub(super) fn new(echo: Echo) -> Self {
        Self {
            text: Zeroizing::new(String::with_capacity(RESERVED_BYTES)),
            begun: Zeroizing::default(),
            echo,
            echoed: 0,
        }
    }

    pub(super) fn push(&mut self, character: char) {
        self.text.push(character);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.text.is_empty()
    }

    pub(super) fn text(&self) -> &str {
        &self.text
    }

    pub(super) fn into_text(mut self) -> String {
        mem::take(&mut *self.text)
    }

    /// Returns the part that has not been echoed yet, and marks it as echoed.
    pub(super) fn take_unechoed(&mut self) -> String {
        let visible = self.visible();
        let unechoed = visible.chars().skip(self.echoed).collect();
        self.echoed = visible.chars().count();
        unechoed
    }

    /// Removes a prompt that was pasted along with a command. If the line so far is exactly the prompt, and none of it
    /// has been echoed, empties the line and returns `true`.
    pub(super) fn take_prompt(&mut self, prompt: &str) -> bool {
        let is_prompt = self.echoed == 0 && self.text.trim_start() == prompt.trim();
        if is_prompt {
            self.text.clear();
        }
        is_prompt
    }

    /// Marks the whole line as not yet echoed.
    pub(super) fn reset_echo(&mut self) {
        self.echoed = 0;
    }

    /// Removes the last character, and returns the sequence that erases it from the screen.
    pub(super) fn erase(&mut self) -> String {
        let visible = self.visible();
        self.text.pop();
        self.echoed = self.echoed.saturating_sub(1);
        let width = visible.chars().next_back().and_then(char::width).unwrap_or(0);
        // Move back with backspaces, overwrite the character with spaces, and move back again.
        ["\u{8}", " ", "\u{8}"].map(|step| step.repeat(width)).concat()
    }

    pub(super) fn is_hidden(&self) -> bool {
        matches!(self.echo, Echo::Nothing)
    }

    /// Removes the last word, and the blanks after it, from a line that has no echo.
    pub(super) fn erase_hidden_word(&mut self) {
        let word_start = self.text.trim_end_matches(' ').trim_end_matches(|character| character != ' ').len();
        self.text.truncate(word_start);
    }

    /// Returns the whole line as it appears on the screen.
    pub(super) fn visible(&self) -> String {
        match self.echo {
            Echo::Redacted(redact) => redact_continued(redact, &self.begun, &self.text),
            Echo::Nothing => String::new(),
        }
    }
}
