//! The line editor, which takes over a line when a person presses an editing key or pauses.
//!
//! Until then, the line is read without an editor, because a program such as expect may be typing, and would be
//! confused by repainted text. A *person* is a human who types, as opposed to such a program.
//!
//! rustyline reads descriptor 0. While it edits a line, that descriptor is the socket of a [`Pump`]: a thread that
//! forwards the terminal's input one byte at a time, so that whatever was typed beyond the end of the line can be
//! recovered.
//!
//! A *secret* is a word of the line that is displayed as stars, such as a password. The *hint* is the dimmed list of
//! the remaining arguments after the line. The *label* shows the session's state at the right end of the row.

use std::collections::VecDeque;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::Arc;
use std::{env, io, mem};

use rustix::stdio::dup2_stdin;
use rustyline::config::Configurer;
use rustyline::error::ReadlineError;
use rustyline::history::{History, MemHistory};
use rustyline::{Cmd, ColorMode, CompletionType, Config, Editor, Event, EventHandler, KeyEvent};
use signal_hook::consts::SIGINT;
use unicode_width::UnicodeWidthChar;

use super::ERASE_TO_END_OF_SCREEN;
use super::directives::with_directive_completion;
use super::helper::{EditorHelper, LabelEraser, LabelRevealer, YankGuard};
use super::history::{HistoryFile, MAX_ENTRIES};
use super::paste::PromptEraser;
use super::secrets::Secrets;
use super::signals::exit_by_signal;
use super::state_label::StateLabel;
use super::typed_line::TypedLine;
use crate::ui::pump::Pump;
use crate::ui::redaction::redact_continued;
use crate::ui::tty::Tty;
use crate::ui::tty_modes::TtyPhase;
use crate::ui::{Complete, Input, Language};

/// A rustyline editor with this session's history. The history file is opened only once a person has been detected.
pub(super) struct LineEditor {
    rustyline: Editor<EditorHelper, MemHistory>,
    /// The callbacks that know the tool's command syntax.
    language: Language,
    /// The path of the history file, until it is opened.
    history_path: Option<PathBuf>,
    /// The lines to save when the history file is opened.
    unwritten: Vec<String>,
    file: Option<HistoryFile>,
    /// The secrets of the last edited line, until that line is added to the history or the next one begins.
    secrets: Secrets,
}

impl LineEditor {
    /// Creates the editor. Returns `None` if the terminal cannot repaint a line, or if its type is unknown.
    pub(super) fn new(language: Language, history: Option<&Path>) -> Option<Self> {
        let term = env::var("TERM").unwrap_or_default();
        if UNSUPPORTED_TERMS.iter().any(|name| name.eq_ignore_ascii_case(&term)) {
            return None;
        }
        Some(Self {
            rustyline: new_editor(&language, history_of(&[]))?,
            language,
            history_path: history.map(Path::to_owned),
            unwritten: Vec::new(),
            file: None,
            secrets: Secrets::default(),
        })
    }

    pub(super) fn language(&self) -> &Language {
        &self.language
    }

    /// Makes Tab complete directives, too.
    pub(super) fn complete_directives_with(&mut self, directives: Complete) {
        self.language.complete = with_directive_completion(Rc::clone(&self.language.complete), directives);
        self.renew();
    }

    /// Adds the line to the session's history without its secrets. The line is also saved in the history file if it is
    /// a valid command, and contained no secret at any time while it was edited. `begun` has the command's earlier
    /// lines, if any.
    pub(super) fn add_to_history(&mut self, begun: &str, line: &str) {
        // `recall` removes the words that are secrets according to the command's syntax.
        let recalled = (self.language.recall)(line);
        let secrets = mem::take(&mut self.secrets);
        // `recall` sees only this line, and so misses a password whose option is in an earlier line.
        let redact = self.language.redact;
        if redact_continued(redact, begun, line) != redact(line) {
            return;
        }
        // `recall` can miss a word that was a secret earlier during the editing, for example because the command before
        // that word was erased. A line with such a word stays out of the history. If `recall` has found no secret at
        // all, the secret may also have been cut short or split, so a word that is only a part of it counts too.
        let is_secret = |word| {
            secrets.contains(word)
                || secrets.occur_within(word)
                || (recalled == line && secrets.contains_part(word))
        };
        if recalled.split_ascii_whitespace().any(is_secret) {
            return;
        }
        // An in-memory history cannot fail. It may skip a line, such as a duplicate, which is fine.
        let _ = self.rustyline.history_mut().add(&recalled);
        let may_be_saved = secrets.is_empty() && (self.language.is_kept)(line);
        if !may_be_saved {
            return;
        }
        match &mut self.file {
            Some(file) => file.append(line),
            None if self.history_path.is_some() => self.unwritten.push(line.to_owned()),
            None => {}
        }
    }

    /// Loads the history file, and appends this session's lines so far. This is deferred until a person is detected, so
    /// that lines sent by a program stay out of the file.
    pub(super) fn open_history(&mut self) {
        let Some(path) = self.history_path.take() else { return };
        let unwritten = mem::take(&mut self.unwritten);
        let Some(mut file) = HistoryFile::open(&path) else { return };
        let session_history = &mem::take(self.rustyline.history_mut());
        let all_lines: Vec<&str> =
            file.lines().chain(session_history.into_iter().map(String::as_str)).collect();
        *self.rustyline.history_mut() = history_of(&all_lines);
        for line in unwritten {
            file.append(&line);
        }
        self.file = Some(file);
    }

    /// Continues editing the line `typed`, which is already on the screen.
    ///
    /// `keys` is input that has arrived, but is not yet part of the line. The editor reads `keys` first, and then the
    /// terminal. Returns the line and all input that the editor has not consumed. Fails only if the process is out of
    /// threads or descriptors.
    pub(super) fn edit(
        &mut self,
        prompt: &str,
        typed: &TypedLine,
        keys: VecDeque<u8>,
        tty: &Arc<Tty>,
        label: &StateLabel,
    ) -> io::Result<(Input<String>, VecDeque<u8>)> {
        self.open_history();
        let pump = Pump::start(tty, keys)?;
        if let Some(helper) = self.rustyline.helper_mut() {
            helper.begin(pump.receiver(), prompt, &typed.begun, tty, label)?;
        }

        // These handlers erase the label before Tab lists its choices, reveal the label at an editing key, and erase a
        // prompt that is pasted together with a command.
        let eraser = LabelEraser { label: label.clone(), tty: Arc::clone(tty) };
        self.rustyline.bind_sequence(KeyEvent::from('\t'), EventHandler::Conditional(Box::new(eraser)));
        let revealer = LabelRevealer { label: label.clone() };
        self.rustyline.bind_sequence(Event::Any, EventHandler::Conditional(Box::new(revealer)));
        if let Some((key, eraser)) = PromptEraser::binding(prompt) {
            self.rustyline.bind_sequence(key, eraser);
        }

        tty.write(&back_to_prompt(prompt, &typed.visible(), tty.screen().columns));
        let line = self.rustyline.readline_with_initial(prompt, (typed.text(), ""));

        // The helper puts the pump's socket on descriptor 0 just before rustyline's first read. If rustyline has
        // returned before that, the redirection is still pending.
        if let Some(helper) = self.rustyline.helper_mut() {
            helper.cancel_redirect();
        }
        // rustyline has tried to restore the terminal's modes on descriptor 0, but that was the pump's socket. So put
        // the terminal back on descriptor 0, and set its modes here.
        dup2_stdin(tty.input())?;
        tty.enter(TtyPhase::Prompting);
        // Stop the pump last, so that it returns every key typed up to now.
        let (has_interrupt_key, unread) = pump.stop();
        let input = to_input(line, has_interrupt_key, tty);

        // The cursor is now at the start of the row below the line. Go back up to erase the label.
        //
        // After Ctrl-C, rustyline also leaves the hint on the screen, and prints nothing to show that the line was
        // abandoned. So replace the hint with `^C`, or a copy of the screen would look as if the line had run.
        let label_column = label.take_column();
        if let (Input::Interrupted, Some((rows_up, column))) = (&input, self.line_end_position()) {
            let up = CURSOR_UP.repeat(rows_up);
            tty.write(&format!("{up}{}{ERASE_TO_END_OF_SCREEN}^C\n", cursor_right(column)));
        } else if let Some(column) = label_column {
            tty.write(&format!("{CURSOR_UP}{}{ERASE_TO_END_OF_SCREEN}\n", cursor_right(column)));
        }
        self.secrets = self.take_secrets_and_reset();
        Ok((input, unread))
    }

    /// Returns where the finished line ends: the number of rows above the cursor, and the column.
    fn line_end_position(&self) -> Option<(usize, usize)> {
        self.rustyline.helper().and_then(EditorHelper::line_end_position)
    }

    /// Takes the secrets of the last line. If there were any, the editor is replaced, because Ctrl-Y must not paste
    /// them into the next line and rustyline cannot clear its kill ring.
    fn take_secrets_and_reset(&mut self) -> Secrets {
        let secrets = self.rustyline.helper_mut().map(EditorHelper::take_secrets).unwrap_or_default();
        if !secrets.is_empty() {
            self.renew();
        }
        secrets
    }

    /// Replaces the editor with a new one that has the same history.
    fn renew(&mut self) {
        let history = mem::take(self.rustyline.history_mut());
        if let Some(fresh) = new_editor(&self.language, history) {
            self.rustyline = fresh;
        }
    }
}

/// Creates a history that contains these lines.
fn history_of(lines: &[&str]) -> MemHistory {
    let mut history = MemHistory::default();
    // Neither call can fail for an in-memory history.
    let _ = history.set_max_len(MAX_ENTRIES);
    for line in lines {
        let _ = history.add(line);
    }
    history
}

/// The terminal types on which rustyline does not edit, plus an unset type, which rustyline would assume to be capable.
const UNSUPPORTED_TERMS: [&str; 4] = ["", "dumb", "cons25", "emacs"];

fn new_editor(language: &Language, history: MemHistory) -> Option<Editor<EditorHelper, MemHistory>> {
    let config = Config::builder()
        // The highlighter turns secrets into stars, and rustyline calls it only if colours are on.
        .color_mode(ColorMode::Forced)
        // `Tty` handles bracketed paste.
        .bracketed_paste(false)
        .completion_type(CompletionType::List)
        .build();
    let mut editor = Editor::with_history(config, history).ok()?;
    editor.enable_synchronized_output(false);
    let helper = EditorHelper::new(language.clone());
    editor.bind_sequence(KeyEvent::ctrl('Y'), YankGuard::handler(&helper));
    // The pump suspends the process before it forwards Ctrl-Z. When rustyline gets the key, the process has been
    // resumed, so all that remains is to repaint the line.
    editor.bind_sequence(KeyEvent::ctrl('Z'), Cmd::Repaint);
    editor.set_helper(Some(helper));
    Some(editor)
}

const CURSOR_UP: &str = "\x1b[A";

/// Returns the escape sequence that moves the cursor to the right.
fn cursor_right(columns: usize) -> String {
    format!("\x1b[{columns}C")
}

/// Returns the escape sequence that moves up to the prompt's row and erases the line, or nothing if the typed line has
/// not wrapped. rustyline paints the prompt and the line again from the cursor's row, which must be the prompt's.
fn back_to_prompt(prompt: &str, visible: &str, columns: usize) -> String {
    match rows_below(prompt.chars().chain(visible.chars()), columns) {
        0 => String::new(),
        rows => format!("\x1b[{rows}A\r{ERASE_TO_END_OF_SCREEN}"),
    }
}

/// Returns how many times a terminal wraps the text. It wraps when a character no longer fits, not when the row is
/// full.
fn rows_below(text: impl Iterator<Item = char>, columns: usize) -> usize {
    let mut rows = 0;
    let mut column = 0;
    for character in text {
        let width = character.width().unwrap_or(0);
        if column + width > columns {
            rows += 1;
            column = 0;
        }
        column += width;
    }
    rows
}

/// Converts rustyline's result. `has_interrupt_key` tells whether the pump has forwarded a key such as Ctrl-C.
fn to_input(line: Result<String, ReadlineError>, has_interrupt_key: bool, tty: &Tty) -> Input<String> {
    match line {
        Ok(line) => Input::Given(line),
        Err(ReadlineError::Interrupted) if has_interrupt_key => Input::Interrupted,
        Err(ReadlineError::Interrupted) => {
            // No key explains this interruption, so treat it like a SIGINT from another process. A real SIGINT goes to
            // the signal thread instead: with its `signal-hook` feature, rustyline watches only SIGWINCH.
            exit_by_signal(SIGINT, tty);
            Input::Ended
        }
        Err(_) => Input::Ended,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_row_is_not_wrapped_yet() {
        assert_eq!(rows_below("12345".chars(), 5), 0);
        assert_eq!(rows_below("123456".chars(), 5), 1);
        assert_eq!(rows_below("1234宽".chars(), 5), 1);
        assert_eq!(rows_below("1234宽67宽".chars(), 5), 2);
    }
}
