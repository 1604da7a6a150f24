//! Stands between a session and its source of lines, and runs the directives that the source returns.
//!
//! A directive may arrive at any prompt, also within a command, which knows nothing of directives.

use super::Guard;
use crate::ui::{
    Audience, Below, Console, ConsoleInput, ConsoleOutput, DirectiveLine, Event, Input, InputKind,
    InputStatus, Message, Place, Progress, Reply,
};

/// Runs directives.
pub(crate) trait Director {
    /// Runs a directive. `source` is where the directive has come from.
    fn direct(&self, directive: &DirectiveLine, source: &mut dyn Console);

    /// Returns whether a directive has ended the session, so that it gets no further line.
    fn has_halted(&self) -> bool;
}

/// A console whose directives go to a [`Director`].
pub(crate) struct Directed<'c, D> {
    source: &'c mut dyn Console,
    director: D,
    guard: Guard,
}

impl<'c, D: Director> Directed<'c, D> {
    pub(crate) fn new(source: &'c mut dyn Console, director: D, guard: Guard) -> Self {
        Self { source, director, guard }
    }

    fn run(&mut self, directive: &DirectiveLine, is_between_commands: bool) {
        let status = self.source.status();
        self.guard.note_input(&status);
        // A person who types a directive at a command's prompt has seen how that command stands.
        self.guard.note_open_command(!is_between_commands && !status.is_attended);
        if let Some(progress) = self.source.progress() {
            progress.note_directive(directive.place.shown());
        }
        self.director.direct(directive, self.source);
        if self.director.has_halted() {
            self.source.notify(Event::Halted);
        }
    }
}

impl<D: Director> ConsoleInput for Directed<'_, D> {
    fn read(&mut self, prompt: &str, kind: InputKind<'_>) -> Reply {
        let is_between_commands = matches!(kind, InputKind::Command { .. } | InputKind::NextSession);
        while !self.director.has_halted() {
            let directive = match self.source.read(prompt, kind) {
                Reply::Directive(directive) => directive,
                reply => return reply,
            };
            self.run(&directive, is_between_commands);
            // A typed directive counts as a comment, so that the next prompt shows the session's new state.
            if is_between_commands && directive.below == Below::Unknown {
                return Reply::Input(Input::Given(directive.text));
            }
        }
        Reply::Input(Input::Ended)
    }

    fn notify(&mut self, event: Event<'_>) {
        self.source.notify(event);
    }

    fn status(&self) -> InputStatus {
        self.source.status()
    }

    fn place(&self) -> Option<Place> {
        self.source.place()
    }

    fn progress(&self) -> Option<&Progress> {
        self.source.progress()
    }

    fn expects_every_prompt(&self) -> bool {
        self.source.expects_every_prompt()
    }
}

impl<D> ConsoleOutput for Directed<'_, D> {
    fn show(&mut self, message: Message<'_>) {
        self.source.show(message);
    }

    fn audience(&self) -> Audience {
        self.source.audience()
    }
}
