//! A line that is typed without the line editor.

use std::mem;

use unicode_width::UnicodeWidthChar;
use zeroize::Zeroizing;

use crate::console::Redact;

/// The text of a line, and how much of it has been echoed. It changes only at its end, and is zeroized on drop because
/// it may hold a password.
pub(super) struct TypedLine {
    text: Zeroizing<String>,
    echo: Echo,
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

impl TypedLine {
    pub(super) fn new(echo: Echo) -> Self {
        // Reserve enough for any password that an HSM accepts, because a growing string would leave a copy in memory.
        Self { text: Zeroizing::new(String::with_capacity(512)), echo, echoed: 0 }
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
        let take_unechoed = visible.chars().skip(self.echoed).collect();
        self.echoed = visible.chars().count();
        take_unechoed
    }

    /// Empties the line if it is a copy of the prompt that has not been echoed, and returns whether it was.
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
        ["\u{8}", " ", "\u{8}"].map(|step| step.repeat(width)).concat()
    }

    pub(super) fn is_hidden(&self) -> bool {
        matches!(self.echo, Echo::Nothing)
    }

    /// Removes the last word, and the blanks after it, from a line that has no echo.
    pub(super) fn erase_hidden_word(&mut self) {
        let kept = self.text.trim_end_matches(' ').trim_end_matches(|it| it != ' ').len();
        self.text.truncate(kept);
    }

    /// Returns the whole line as it appears on the screen.
    pub(super) fn visible(&self) -> String {
        match self.echo {
            Echo::Redacted(redact) => redact(&self.text),
            Echo::Nothing => String::new(),
        }
    }
}
