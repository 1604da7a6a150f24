//! The line editor, which takes over a line when a person first presses an editing key.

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

use super::helper::{EditorHelper, LabelEraser, LabelRevealer, YankGuard};
use super::history::{HistoryFile, MAX_ENTRIES};
use super::paste::PromptEraser;
use super::secrets::Secrets;
use super::signals::exit_by_signal;
use super::state_label::StateLabel;
use super::typed_line::TypedLine;
use crate::console::pump::Pump;
use crate::console::tty::Tty;
use crate::console::tty_modes::TtyPhase;
use crate::console::{Complete, Input, Language};

/// A rustyline editor with this session's history. The history file is added once a person has been detected.
pub(super) struct LineEditor {
    rustyline: Editor<EditorHelper, MemHistory>,
    language: Language,
    /// The path of the history file, until it is opened.
    history: Option<PathBuf>,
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
            history: history.map(Path::to_owned),
            unwritten: Vec::new(),
            file: None,
            secrets: Secrets::default(),
        })
    }

    pub(super) fn language(&self) -> &Language {
        &self.language
    }

    /// Replaces the function that Tab calls with one that is made from it.
    pub(super) fn extend_completion(&mut self, extend: impl FnOnce(Complete) -> Complete) {
        self.language.complete = extend(Rc::clone(&self.language.complete));
        self.renew();
    }

    /// Adds the line to the session's history without its secrets. The line is also saved in the history file if it
    /// contained no secret at any time while it was edited.
    pub(super) fn add_to_history(&mut self, line: &str) {
        let recalled = (self.language.recall)(line);
        let secrets = mem::take(&mut self.secrets);
        let has_a_secret = |word| secrets.contains(word) || (recalled == line && secrets.contains_part(word));
        if recalled.split_ascii_whitespace().any(has_a_secret) {
            return;
        }
        // An in-memory history cannot fail. It may skip a line, such as a duplicate, which is fine.
        let _ = self.rustyline.history_mut().add(&recalled);
        if !secrets.is_empty() || !(self.language.is_kept)(line) {
            return;
        }
        match &mut self.file {
            Some(file) => file.append(line),
            None if self.history.is_some() => self.unwritten.push(line.to_owned()),
            None => {}
        }
    }

    /// Loads the history file, and appends this session's lines so far. This is deferred until a person is detected, so
    /// that lines sent by a program stay out of the file.
    pub(super) fn open_history(&mut self) {
        let Some(path) = self.history.take() else { return };
        let unwritten = mem::take(&mut self.unwritten);
        let Some(mut file) = HistoryFile::open(&path) else { return };
        let session = &mem::take(self.rustyline.history_mut());
        let all: Vec<&str> = file.lines().chain(session.into_iter().map(String::as_str)).collect();
        *self.rustyline.history_mut() = history_of(&all);
        for line in unwritten {
            file.append(&line);
        }
        self.file = Some(file);
    }

    /// Continues editing a line that is already on the screen.
    ///
    /// The editor reads `keys` first, and then the terminal. Returns the line and all input that the editor has not
    /// consumed. Fails only if the process is out of threads or descriptors.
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
        self.with_helper(|helper| helper.begin(pump.receiver(), prompt, tty, label))?;

        let eraser = LabelEraser(label.clone(), Arc::clone(tty));
        self.rustyline.bind_sequence(KeyEvent::from('\t'), EventHandler::Conditional(Box::new(eraser)));
        let revealer = LabelRevealer(label.clone());
        self.rustyline.bind_sequence(Event::Any, EventHandler::Conditional(Box::new(revealer)));
        if let Some((key, eraser)) = PromptEraser::binding(prompt) {
            self.rustyline.bind_sequence(key, eraser);
        }

        tty.write(&back_to_prompt(prompt, &typed.visible(), tty.screen().columns));
        let line = self.rustyline.readline_with_initial(prompt, (typed.text(), ""));

        self.with_helper(EditorHelper::cancel_redirect)?;
        // Put the terminal back on descriptor 0 and set its modes: rustyline has tried to restore them on the pump's
        // socket.
        dup2_stdin(tty.input())?;
        tty.enter(TtyPhase::Prompting);
        // Stop the pump last, so that it returns every key typed up to now.
        let (interrupted, unread) = pump.stop();
        let input = to_input(line, interrupted, tty);

        // Erase the hint and the state from the line, which is now in the row above, and print `^C` after an abandoned
        // line. The editor leaves such a line with its hint and without a mark, which a copy of the session needs.
        let label_column = label.take_column();
        if let (Input::Interrupted, Some((rows, column))) = (&input, self.way_to_end()) {
            let up = "\x1b[A".repeat(rows);
            tty.write(&format!("{up}\x1b[{column}C\x1b[J^C\n"));
        } else if let Some(column) = label_column {
            tty.write(&format!("\x1b[A\x1b[{column}C\x1b[J\n"));
        }
        self.secrets = self.reset_after_secrets();
        Ok((input, unread))
    }

    fn with_helper(&mut self, change: impl FnOnce(&mut EditorHelper) -> io::Result<()>) -> io::Result<()> {
        self.rustyline.helper_mut().map_or(Ok(()), change)
    }

    fn way_to_end(&self) -> Option<(usize, usize)> {
        self.rustyline.helper().and_then(EditorHelper::way_to_end)
    }

    /// Takes the secrets of the last line. If there were any, the editor is replaced, because Ctrl-Y must not paste
    /// them into the next line and rustyline cannot clear its kill ring.
    fn reset_after_secrets(&mut self) -> Secrets {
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
fn history_of(earlier: &[&str]) -> MemHistory {
    let mut history = MemHistory::default();
    // Neither call can fail for an in-memory history.
    let _ = history.set_max_len(MAX_ENTRIES);
    for line in earlier {
        let _ = history.add(line);
    }
    history
}

/// The terminal types on which rustyline does not edit, plus an unset type, which rustyline would assume to be capable.
const UNSUPPORTED_TERMS: [&str; 4] = ["", "dumb", "cons25", "emacs"];

fn new_editor(language: &Language, history: MemHistory) -> Option<Editor<EditorHelper, MemHistory>> {
    let config = Config::builder()
        // Redaction happens in the highlighter, which rustyline calls only if colours are on.
        .color_mode(ColorMode::Forced)
        // `Tty` handles bracketed paste.
        .bracketed_paste(false)
        .completion_type(CompletionType::List)
        .build();
    let mut editor = Editor::with_history(config, history).ok()?;
    editor.enable_synchronized_output(false);
    let helper = EditorHelper::new(language.clone());
    editor.bind_sequence(KeyEvent::ctrl('Y'), YankGuard::handler(&helper));
    // The pump suspends the job before it forwards this key, so all that remains is to repaint the line.
    editor.bind_sequence(KeyEvent::ctrl('Z'), Cmd::Repaint);
    editor.set_helper(Some(helper));
    Some(editor)
}

/// Returns the escape sequence that moves up to the prompt's row if the line has wrapped. The editor paints from the
/// cursor's row.
fn back_to_prompt(prompt: &str, visible: &str, columns: usize) -> String {
    match rows_below(prompt.chars().chain(visible.chars()), columns) {
        0 => String::new(),
        rows => format!("\x1b[{rows}A\r\x1b[J"),
    }
}

/// Returns how many times a terminal wraps the text. It wraps when a character no longer fits, not when the row is
/// full.
fn rows_below(text: impl Iterator<Item = char>, columns: usize) -> usize {
    let (rows, _) = text.fold((0, 0), |(row, column), character| {
        let width = character.width().unwrap_or(0);
        if column + width > columns { (row + 1, width) } else { (row, column + width) }
    });
    rows
}

fn to_input(line: Result<String, ReadlineError>, interrupted: bool, tty: &Tty) -> Input<String> {
    match line {
        Ok(line) => Input::Given(line),
        Err(ReadlineError::Interrupted) if interrupted => Input::Interrupted,
        Err(ReadlineError::Interrupted) => {
            // No key was pressed, so another process has sent SIGINT.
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
