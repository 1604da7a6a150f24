//! The line editor's display: it redacts secrets however the line is edited, and shows hints and completions.
//!
//! To *redact* a secret, such as a password, is to show `*` for each of its characters. The *hint* is the dimmed list
//! of the remaining arguments after the line. The *label* shows the session's state at the right end of the row.

use std::borrow::Cow;
use std::cell::{Cell, RefCell};
use std::io;
use std::os::fd::{BorrowedFd, OwnedFd};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use rustix::stdio::dup2_stdin;
use rustyline::completion::{Completer, Pair};
use rustyline::highlight::{CmdKind, Highlighter};
use rustyline::hint::{Hint, Hinter};
use rustyline::validate::Validator;
use rustyline::{
    Cmd, ConditionalEventHandler, Context, Event, EventContext, EventHandler, Helper, KeyCode, KeyEvent,
    Modifiers, RepeatCount,
};
use unicode_width::{UnicodeWidthChar, UnicodeWidthStr};
use zeroize::Zeroizing;

use super::paste::without_prompt;
use super::secrets::Secrets;
use super::state_label::{StateLabel, dim, has_colours};
use crate::ui::Language;
use crate::ui::complete::{Suggestion, complete_last_word};
use crate::ui::fold::truncate;
use crate::ui::redaction::redact_continued;
use crate::ui::tty::Tty;

/// The rustyline helper, which highlights, hints and completes.
pub(super) struct EditorHelper {
    language: Language,
    /// The earlier lines of the command that the current line continues, if any.
    begun: Zeroizing<String>,
    /// The words that have been secrets at any time while the current line was edited.
    secrets: RefCell<Secrets>,
    /// The current line as it was when it last was a valid command without a secret, or else empty.
    public_line: RefCell<Zeroizing<String>>,
    /// Set once any line has contained a secret.
    has_seen_secret: Arc<AtomicBool>,
    /// The socket from which the editor is to read, until the first call of `hint` puts it on descriptor 0.
    redirect: RefCell<Option<OwnedFd>>,
    position: Option<LinePosition>,
    /// The widths of the line and of its hint.
    widths: Cell<Option<(usize, usize)>>,
    /// During a history search (Ctrl-R), the width of the search's prompt, which replaces the command prompt.
    search_width: Cell<Option<usize>>,
}

/// The position of the line on the screen.
struct LinePosition {
    tty: Arc<Tty>,
    prompt: String,
    label: StateLabel,
}

impl EditorHelper {
    pub(super) fn new(language: Language) -> Self {
        Self {
            language,
            begun: Zeroizing::default(),
            secrets: RefCell::default(),
            public_line: RefCell::default(),
            has_seen_secret: Arc::default(),
            redirect: RefCell::default(),
            position: None,
            widths: Cell::default(),
            search_width: Cell::default(),
        }
    }

    /// Prepares for a new line. The editor will read from `input` once it has set the terminal's modes.
    pub(super) fn begin(
        &mut self,
        input: BorrowedFd<'_>,
        prompt: &str,
        begun: &str,
        tty: &Arc<Tty>,
        label: &StateLabel,
    ) -> io::Result<()> {
        self.redirect = RefCell::new(Some(input.try_clone_to_owned()?));
        self.position =
            Some(LinePosition { tty: Arc::clone(tty), prompt: prompt.to_owned(), label: label.clone() });
        self.begun = Zeroizing::new(begun.to_owned());
        self.public_line.take();
        self.widths.take();
        Ok(())
    }

    /// Cancels the pending redirection, in case the editor has returned before reading anything.
    pub(super) fn cancel_redirect(&mut self) {
        self.redirect.take();
    }

    /// Takes the secrets of the line that was edited.
    pub(super) fn take_secrets(&mut self) -> Secrets {
        self.secrets.take()
    }

    /// Returns where the line ends, once the editor has left the cursor in the row below the hint: the number of rows
    /// to go up from there, and the column.
    pub(super) fn line_end_position(&self) -> Option<(usize, usize)> {
        let LinePosition { tty, prompt, .. } = self.position.as_ref()?;
        let (line_width, hint_width) = self.widths.get()?;
        let end = self.search_width.get().unwrap_or(prompt.width()).saturating_add(line_width);
        let columns = tty.screen().columns;
        let column = end.checked_rem(columns)?;
        // The longer prompt of a search can push the hint into the next row.
        let hint_rows = column.saturating_add(hint_width).checked_div(columns)?;
        Some((hint_rows.saturating_add(1), column))
    }

    /// Returns the redacted line, which is as wide as the original.
    ///
    /// A word that has been a secret stays hidden while the line is edited, even if it is joined to another word. If
    /// the line currently has no secret, parts of such words are hidden too, because the command before them may have
    /// been erased.
    fn redact_keeping_width(&self, line: &str) -> String {
        let redacted = self.redact(line);
        let has_a_secret = redacted != line;
        if !has_a_secret && (self.language.is_kept)(line) {
            self.public_line.replace(Zeroizing::new(line.to_owned()));
        }

        let mut redacted = redacted.chars();
        line.split_inclusive(' ')
            .map(|word| {
                let shown: String = redacted.by_ref().take(word.chars().count()).collect();
                self.redact_word(word, &shown, has_a_secret)
            })
            .collect()
    }

    /// Redacts the command in a line that may begin with a pasted prompt, or with as much of one as has arrived.
    fn redact(&self, line: &str) -> String {
        let prompt = self.position.as_ref().map_or("", |position| &position.prompt);
        let command = if prompt.starts_with(line.trim_start()) { "" } else { without_prompt(line, prompt) };
        let redacted = redact_continued(self.language.redact, &self.begun, command);
        format!("{}{redacted}", line.strip_suffix(command).unwrap_or_default())
    }

    /// Returns a word as it is displayed, and records the word if it is a secret. `word` includes the space that
    /// follows it, and `shown` is the same part of the redacted line.
    fn redact_word(&self, word: &str, shown: &str, line_has_a_secret: bool) -> String {
        let bare_word = word.trim_end_matches(' ');
        if word != shown {
            // While the `CO` in `changePswd CO alice -hpswd` is being corrected, the line has no user type, and `alice`
            // is in the password's place. A word of the valid command is hidden only while it is in that place.
            let was_public = self.public_line.borrow().split(' ').any(|public| public == bare_word);
            if !was_public {
                self.has_seen_secret.store(true, Ordering::SeqCst);
                self.secrets.borrow_mut().insert(bare_word);
            }
            return widen_stars(word, shown.chars());
        }
        let mut secrets = self.secrets.borrow_mut();
        let is_joined = secrets.occur_within(bare_word);
        if is_joined && !line_has_a_secret {
            // Record the joined word, so that it stays hidden while it is erased from its end.
            secrets.insert(bare_word);
        }
        if is_joined
            || secrets.contains(bare_word)
            || (!line_has_a_secret && secrets.contains_part(bare_word))
        {
            widen_stars(word, bare_word.chars().map(|_| '*').chain(" ".chars()))
        } else {
            word.to_owned()
        }
    }
}

/// Repeats each `*` to the width of the character that it hides, because rustyline positions the cursor by the width of
/// the original line.
fn widen_stars(word: &str, shown: impl Iterator<Item = char>) -> String {
    word.chars()
        .zip(shown)
        .map(|(typed, shown)| {
            let times = if typed == shown { 1 } else { typed.width().unwrap_or(1) };
            shown.to_string().repeat(times)
        })
        .collect()
}

impl Helper for EditorHelper {}

impl Completer for EditorHelper {
    type Candidate = Pair;

    fn complete(&self, line: &str, pos: usize, _ctx: &Context<'_>) -> rustyline::Result<(usize, Vec<Pair>)> {
        let line = line.get(..pos).unwrap_or_default();
        let (start, found) = complete_last_word(line, (self.language.complete)(line));
        let pair = |Suggestion { display, replacement }| Pair { display, replacement };
        Ok((start, found.into_iter().map(pair).collect()))
    }
}

impl Validator for EditorHelper {}

/// Besides giving hints, this redirects the editor's input to the socket of the pump, the thread that forwards the
/// keys.
///
/// rustyline first sets the modes of descriptor 0, which must at that time be the terminal. Next it requests a hint,
/// and only then does it read. The first hint is therefore the only chance to put the socket on descriptor 0.
impl Hinter for EditorHelper {
    type Hint = ArgumentHint;

    fn hint(&self, line: &str, pos: usize, _ctx: &Context<'_>) -> Option<ArgumentHint> {
        if let Some(input) = self.redirect.take() {
            // Both descriptors are open, so this cannot fail.
            let _ = dup2_stdin(input);
        }
        let is_cursor_at_end = pos == line.len();
        let hint = self.fitted_hint(line).filter(|_| is_cursor_at_end);
        self.widths.set(Some((line.width(), hint.as_deref().map_or(0, str::width))));
        hint.map(ArgumentHint)
    }
}

impl EditorHelper {
    /// Returns as much of the hint as fits between the line and the label. If no label is shown, the hint may fill the
    /// row except for one column for the cursor. Without colours there is no hint, because it would look like typed
    /// text.
    fn fitted_hint(&self, line: &str) -> Option<String> {
        let hint = (self.language.hint)(line).filter(|_| has_colours())?;
        let (label, end, columns) = self.layout(line)?;
        let limit = label.margin(end, columns).unwrap_or(columns.saturating_sub(1));
        let available = limit.checked_sub(end)?;
        let is_worth_showing = available >= MIN_HINT_WIDTH.min(hint.width());
        is_worth_showing.then(|| truncate(&hint, available))
    }

    /// Returns the label, the column after the line, and the width of the screen.
    fn layout(&self, line: &str) -> Option<(&StateLabel, usize, usize)> {
        let LinePosition { tty, prompt, label } = self.position.as_ref()?;
        Some((label, prompt.width().saturating_add(line.width()), tty.screen().columns))
    }
}

/// The width below which a truncated hint is not worth showing.
const MIN_HINT_WIDTH: usize = 10;

/// A hint that lists the remaining arguments. It is displayed, but never inserted.
pub(super) struct ArgumentHint(String);

impl Hint for ArgumentHint {
    fn display(&self) -> &str {
        &self.0
    }

    fn completion(&self) -> Option<&str> {
        None
    }
}

impl Highlighter for EditorHelper {
    fn highlight<'l>(&self, line: &'l str, _pos: usize) -> Cow<'l, str> {
        let label = self.layout(line).map(|(label, end, columns)| {
            // A history search needs the whole row. The label is not drawn then, because it does not fit in 0 columns.
            label.draw(end, if self.search_width.get().is_some() { 0 } else { columns })
        });
        Cow::Owned(self.redact_keeping_width(line) + &label.unwrap_or_default())
    }

    fn highlight_prompt<'b, 's: 'b, 'p: 'b>(&'s self, prompt: &'p str, is_default: bool) -> Cow<'b, str> {
        // Any prompt but the default one is taken for that of a history search. That includes rustyline's prompt for a
        // repeat count, `(arg: N)`.
        self.search_width.set((!is_default).then(|| prompt.width()));
        Cow::Borrowed(prompt)
    }

    fn highlight_hint<'h>(&self, hint: &'h str) -> Cow<'h, str> {
        Cow::Owned(dim(hint))
    }

    /// Returns whether the whole line must be repainted, which is so if it has a secret or the label is shown.
    ///
    /// Without a repaint, rustyline would echo an appended character unredacted, and would erase the label along with a
    /// deleted character. rustyline also repaints once when the result changes from `true` to `false`.
    fn highlight_char(&self, line: &str, _pos: usize, _kind: CmdKind) -> bool {
        self.redact_keeping_width(line) != line
            || self.layout(line).is_some_and(|(label, end, columns)| label.margin(end, columns).is_some())
    }
}

/// A key handler that erases the label before Tab takes effect. Tab may list the choices and continue in a new row, and
/// the label would then remain in the old row.
pub(super) struct LabelEraser {
    pub(super) label: StateLabel,
    pub(super) tty: Arc<Tty>,
}

impl ConditionalEventHandler for LabelEraser {
    fn handle(&self, _: &Event, _: RepeatCount, _: bool, _: &EventContext<'_>) -> Option<Cmd> {
        self.label.reveal();
        self.tty.write(&self.label.erase());
        None
    }
}

/// A key handler that lets the label be drawn once an editing key is pressed, because only a person presses such a key.
/// That the editor is open does not prove a person: a pause in typing opens it too, and a program may pause.
pub(super) struct LabelRevealer {
    pub(super) label: StateLabel,
}

impl ConditionalEventHandler for LabelRevealer {
    fn handle(&self, event: &Event, _: RepeatCount, _: bool, _: &EventContext<'_>) -> Option<Cmd> {
        match event.get(0)? {
            // A program sends these keys too. Ctrl-J is a line feed.
            KeyEvent(KeyCode::Char(_) | KeyCode::Enter, Modifiers::NONE)
            | KeyEvent(KeyCode::Char('C' | 'D' | 'J'), Modifiers::CTRL) => {}
            _ => self.label.reveal(),
        }
        None
    }
}

/// Disables Ctrl-Y once a secret may be in the kill ring, because it would be readable when pasted elsewhere.
pub(super) struct YankGuard {
    has_seen_secret: Arc<AtomicBool>,
}

impl YankGuard {
    pub(super) fn handler(helper: &EditorHelper) -> EventHandler {
        EventHandler::Conditional(Box::new(Self { has_seen_secret: Arc::clone(&helper.has_seen_secret) }))
    }
}

impl ConditionalEventHandler for YankGuard {
    fn handle(&self, _: &Event, _: RepeatCount, _: bool, _: &EventContext<'_>) -> Option<Cmd> {
        self.has_seen_secret.load(Ordering::SeqCst).then_some(Cmd::Noop)
    }
}

#[cfg(test)]
mod tests {
    use std::rc::Rc;

    use super::*;
    use crate::ui::Completion;

    fn language() -> Language {
        Language {
            redact,
            is_answer: |_| false,
            recall: str::to_owned,
            is_pasted_command: |_| false,
            is_kept: |_| false,
            complete: Rc::new(|_| Completion::Path),
            hint: |_| None,
        }
    }

    /// Redacts everything after `pin `.
    fn redact(line: &str) -> String {
        let shown = |(at, typed)| if at >= 4 && line.starts_with("pin ") { '*' } else { typed };
        line.chars().enumerate().map(shown).collect()
    }

    #[test]
    fn a_secret_stays_hidden_without_its_command() {
        let helper = EditorHelper::new(language());
        assert_eq!(helper.redact_keeping_width("pin hush"), "pin ****");
        assert_eq!(helper.redact_keeping_width("pi hush"), "pi ****");
        assert_eq!(helper.redact_keeping_width("hush now"), "**** now");
        assert_eq!(helper.redact_keeping_width("SH! ush"), "SH! ***");
    }

    #[test]
    fn stars_are_as_wide_as_what_they_hide() {
        let helper = EditorHelper::new(language());
        assert_eq!(helper.redact_keeping_width("pin 宽a"), "pin ***");
    }

    #[test]
    fn other_lines_are_shown_as_they_are() {
        let helper = EditorHelper::new(language());
        assert_eq!(helper.redact_keeping_width("pinless  hush "), "pinless  hush ");
        assert!(helper.secrets.borrow().is_empty());
    }
}
