//! Makes the terminal a [`Console`](crate::ui::Console): each kind of input and of message, for a person and for a
//! program.

use std::io::{self, IsTerminal};
use std::rc::Rc;
use std::time::Duration;

use super::directives::reply_for;
use super::paste::without_prompt;
use super::typed_line::Echo;
use super::{Terminal, hints, make_safe_for_expect};
use crate::ui::fold::{fit_tables, rows, truncate};
use crate::ui::sanitize::printed;
use crate::ui::{
    Audience, ConsoleInput, ConsoleOutput, DirectiveSupport, Event, Input, InputKind, InputStatus, Message,
    Place, Progress, Reader, Reply, StandardInput, pager, report,
};
use files::UnusualSpace;

/// The time after which a person sees which servers a command is waiting for.
const STATUS_DELAY: Duration = Duration::from_secs(1);

/// The time after which a hint names those servers, if there is no status line.
const WAIT_HINT_DELAY: Duration = Duration::from_secs(2);

impl ConsoleInput for Terminal {
    fn read(&mut self, prompt: &str, kind: InputKind<'_>) -> Reply {
        match kind {
            InputKind::Command { state, editing_prompt } => {
                self.type_ahead.before_command(|| self.keyboard.waiting_bytes());
                self.rejected_line = None;
                self.read_command_line(if self.has_screen() { editing_prompt } else { prompt }, state, "")
            }
            InputKind::Continuation(begun) => self.read_command_line(prompt, "", begun),
            InputKind::Text => {
                self.stop_paste();
                self.read_echoed_answer(prompt)
            }
            InputKind::Choice { is_answer, .. } => self.read_choice(prompt, is_answer),
            InputKind::Password => {
                self.hold_paste();
                Reply::Input(self.with_prompt_modes(|terminal| terminal.read_answer(prompt, Echo::Nothing)))
            }
            InputKind::NextSession | InputKind::Unrun => Reply::Input(Input::Ended),
        }
    }

    fn notify(&mut self, event: Event<'_>) {
        match event {
            Event::SessionBegins(rules) => rules.directives.iter().for_each(|it| self.offer_directives(it)),
            Event::CommandsListed => {
                if let Some(summary) = self.directive_summary.clone() {
                    self.hint(&summary);
                }
            }
            Event::Failed => {
                self.type_ahead.note_failure(|| self.keyboard.waiting_bytes());
                self.stop_paste();
            }
            Event::CommandBegins | Event::CommandEnds | Event::Halted => {}
        }
    }

    fn status(&self) -> InputStatus {
        InputStatus {
            is_lost: self.tty.is_lost(),
            standard_input: StandardInput::ThisSource,
            is_attended: self.type_ahead.is_attended(),
            rejected: self.rejected_line.clone(),
            ..InputStatus::default()
        }
    }

    fn place(&self) -> Option<Place> {
        None
    }

    fn progress(&self) -> Option<&Progress> {
        None
    }

    fn expects_every_prompt(&self) -> bool {
        !self.has_person
    }
}

impl ConsoleOutput for Terminal {
    fn show(&mut self, message: Message<'_>) {
        if matches!(message, Message::Text(text) | Message::List(text) if !text.is_empty()) {
            self.type_ahead.before_output(|| self.keyboard.waiting_bytes());
        }
        match message {
            Message::Text(text) => {
                self.show_status(String::new());
                let text = printed(text);
                if self.has_person {
                    self.tty.write(&fit_tables(&text, self.tty.screen().columns));
                } else {
                    self.tty.write(&text);
                }
            }
            Message::List(text) => self.show_list(text),
            Message::Waiting(waited, pending) => self.still_waiting(waited, pending),
            Message::Hint(_) if !hints::are_enabled(self.has_person) => {}
            Message::Advice(text) | Message::Hint(text) if self.has_person => {
                self.show_status(String::new());
                self.tty.write(&self.for_person(text));
            }
            Message::Hint(text) => hints::lines(text).for_each(|line| report(&line)),
            Message::Warning(text) => self.show_warning(text),
            Message::Record(_) | Message::Failure(_) | Message::Advice(_) => {}
        }
    }

    fn audience(&self) -> Audience {
        Audience {
            reader: if self.has_person { Reader::Person } else { Reader::Expect },
            screen: self.has_screen().then(|| self.tty.screen()),
            repeats_logins: self.has_person,
        }
    }
}

impl Terminal {
    /// Reads one line of a command, and adds it to the history. `begun` has the command's earlier lines, if any.
    fn read_command_line(&mut self, prompt: &str, state: &str, begun: &str) -> Reply {
        prompt.clone_into(&mut self.pasted_commands.prompt);
        self.keyboard.resume_paste();
        let input = match self.with_prompt_modes(|terminal| terminal.read_command(prompt, state, begun)) {
            // A line that was copied from a session may begin with the prompt. That copy is usually removed as it
            // arrives, but not if it was already echoed, or was pasted before other text.
            Input::Given(mut line) if self.has_screen() => {
                let command_start = line.len().saturating_sub(without_prompt(&line, prompt).len());
                line.drain(..command_start);
                Input::Given(line)
            }
            other => other,
        };

        if let Input::Given(line) = &input
            && let Some(space) = UnusualSpace::find(line)
        {
            self.show_warning(&space.to_string());
        }
        if let (Input::Given(line), Some(editor)) = (&input, &mut self.editor) {
            if self.has_person {
                editor.open_history();
            }
            editor.add_to_history(begun, line);
        }
        reply_for(input)
    }

    /// Reads the answer to a prompt. A directive in its place drops the rest of a paste.
    pub(super) fn read_echoed_answer(&mut self, prompt: &str) -> Reply {
        // Redact the answer, because the line may have been meant as a command with a password.
        let reply = reply_for(
            self.with_prompt_modes(|terminal| terminal.read_answer(prompt, Echo::Redacted(terminal.redact))),
        );
        if matches!(reply, Reply::Directive(_)) {
            self.stop_paste();
        }
        reply
    }

    /// Makes Tab and `help` offer the directives of a test cluster, unless an earlier session has done so.
    fn offer_directives(&mut self, support: &DirectiveSupport) {
        if support.accepts_all
            && self.directive_summary.replace(support.summary.clone()).is_none()
            && let Some(editor) = &mut self.editor
        {
            editor.complete_directives_with(Rc::clone(&support.complete));
        }
    }

    fn show_warning(&mut self, text: &str) {
        self.show_status(String::new());
        if !self.has_person {
            text.lines().for_each(|line| report(&make_safe_for_expect(line)));
        } else if io::stderr().is_terminal() {
            report(self.for_person(text).trim_end());
        } else {
            report(text);
        }
    }

    /// Shows a person the list in a pager if it is longer than the screen, unless the next command has already been
    /// typed.
    fn show_list(&mut self, text: &str) {
        let Some(screen) = self.audience().screen else { return self.print(text) };
        let fitted = fit_tables(&printed(text), screen.columns);
        let is_long = rows(&fitted, screen.columns) >= screen.rows;
        if !is_long
            || !self.tty.is_held()
            || self.keyboard.has_keys()
            || !self.tty.delegate(|| pager::show(&fitted))
        {
            self.print(text);
        }
    }

    /// Shows which servers a slow command is waiting for.
    ///
    /// With line editing, a person sees a status line, and can press Enter to have it printed as a lasting line.
    /// Otherwise there is a single hint, and Enter is not consumed, because a program may have typed it ahead.
    fn still_waiting(&mut self, waited: Duration, pending: &mut dyn FnMut() -> Vec<String>) {
        let is_due = if self.has_screen() { waited >= STATUS_DELAY } else { waited >= WAIT_HINT_DELAY };
        if !is_due || self.has_reported_wait {
            return;
        }
        let names = pending();
        if names.is_empty() {
            return;
        }
        if !self.has_screen() {
            self.has_reported_wait = true;
            return self.hint(&format!("Waiting for {}; press Ctrl-C to interrupt", names.join(", ")));
        }
        let text = format!("Waiting {} s for {}", waited.as_secs(), names.join(", "));
        if self.tty.is_held() && self.keyboard.take_enter() {
            self.print(&format!("{text}; press Ctrl-C to interrupt\n"));
        } else {
            self.show_status(truncate(&text, self.tty.screen().columns.saturating_sub(1)));
        }
    }
}
