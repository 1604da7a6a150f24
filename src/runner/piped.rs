//! Runs a program's sessions, and the directives in its input. A directive is a line that begins with `#!`, and may
//! come from a pipe, `-f` or `-c`, or be typed at the prompt.
//!
//! Most directives run at once. One that needs a new session, such as `#! tool key_mgmt_util`, ends the current session
//! and leaves a [`Stop`]. The loop in [`Piped::run_sessions`] then starts the next session.

use std::cell::{Cell, RefCell};
use std::ops::ControlFlow;
use std::rc::{Rc, Weak};
use std::sync::atomic::Ordering;

use super::commands::Finished;
use super::{
    Action, Directed, Directive, DirectiveError, Director, EndCause, Hazard, Impact, Needs, Runner,
    RunnerError, SessionOptions, SessionStatus, code, directive, run_commands,
};
use crate::hsms::Site;
use crate::tools::outcome::Effect;
use crate::tools::{Session, Tool};
use crate::ui::{self, Console, DirectiveLine, Event, InputKind, MissingPassword, SessionRules};

/// The source of the commands, which determines how a failed directive is handled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Driver {
    /// A person at a terminal. A directive that fails is reported, and the session goes on.
    Person,
    /// A script. A directive that fails ends it.
    Script,
    /// A script whose output is JSON. Only the program's own tool can print JSON, so the script cannot switch tools.
    JsonScript,
    /// A script that `record` observes. Each directive that can begin a session does, because it will in the replay.
    Recording,
}

/// Runs the sessions of a program or a recording, and the directives in their input. Despite the name, the input need
/// not be a pipe.
pub(crate) struct Piped {
    runner: Rc<Runner>,
    /// The tool of this program.
    own_tool: Tool,
    driver: Driver,
    /// The tool of the current session, and the cluster that `#! tool … on …` has chosen for it, if any.
    target: Cell<Target>,
    /// Why the last directive has ended the current session, if it has.
    stop: RefCell<Option<Stop>>,
    /// Whether the current session has logged in or ended. Until then, it is as good as a new session of the same tool.
    is_used: Cell<bool>,
    /// Whether the current session was cut short: by `--on-error stop`, by a failure of its input or output, or by a
    /// signal.
    was_cut_short: Cell<bool>,
    /// The exit code for the directives that were withheld.
    directives_code: Cell<u8>,
}

/// A tool, and the cluster that its session is for.
pub(crate) type Target = (Tool, Option<Site>);

/// How a session has ended.
pub(crate) enum Ending {
    /// The session has read its commands from the console, where another session may follow. This is its exit code.
    Lines(u8),
    /// The session has failed at startup or run a single command, with this exit code.
    Last(u8),
}

/// How a session has ended if a person's prompt is to follow the script.
pub(crate) enum ScriptEnd {
    /// The session is closed, and no prompt follows it.
    Closed(Ending),
    /// The script is over, and its session is still open. This is the session's exit code so far, or the error of the
    /// directive that has ended the script.
    Open(Result<u8, DirectiveError>),
}

/// The reason why a session ends before its input does.
enum Stop {
    /// A directive has requested a new session.
    Next(Target),
    Failed(DirectiveError),
}

impl Piped {
    /// `own_tool` is the tool of this program.
    pub(crate) fn new(own_tool: Tool, runner: Rc<Runner>, driver: Driver) -> Rc<Self> {
        Rc::new(Self {
            runner,
            own_tool,
            driver,
            target: Cell::new((own_tool, None)),
            stop: RefCell::default(),
            is_used: Cell::default(),
            was_cut_short: Cell::default(),
            directives_code: Cell::default(),
        })
    }

    /// Works like [`new`](Self::new), for a person who takes over a session that is already open.
    pub(crate) fn take_over((tool, site): Target, runner: Rc<Runner>) -> Rc<Self> {
        let piped = Self::new(tool, runner, Driver::Person);
        piped.target.set((tool, site));
        piped.is_used.set(true);
        piped
    }

    /// Returns the console for the sessions, which passes the directives of `source` to this value.
    pub(crate) fn attach<'c>(self: &Rc<Self>, source: &'c mut dyn Console) -> Directed<'c, Weak<Self>> {
        Directed::new(source, Rc::downgrade(self), self.runner.guard.clone())
    }

    pub(crate) fn runner(&self) -> &Rc<Runner> {
        &self.runner
    }

    /// Calls `session` for the program's own tool, and then for each tool that a directive asks for. Returns the worst
    /// exit code.
    pub(crate) fn run_sessions(
        &self,
        console: &mut dyn Console,
        mut session: impl FnMut(&mut dyn Console, &Runner, Target, SessionOptions) -> Result<Ending, RunnerError>,
    ) -> Result<u8, RunnerError> {
        let Self { runner, target, stop, is_used, was_cut_short, .. } = self;
        let mut worst = 0;

        loop {
            let options = runner.options(SessionOptions::default());
            let stops_at_failure = runner.guard.policy().stops_at_failure();
            is_used.set(false);
            let ending = session(console, runner, target.get(), options)?;
            runner.end_session();
            let (Ending::Lines(exit_code) | Ending::Last(exit_code)) = ending;
            worst = code::worse(worst, exit_code);

            // With `--on-error stop`, no session follows one that has ended early with an error.
            let has_ended_early = was_cut_short.take() || matches!(ending, Ending::Last(_));
            let has_failed = has_ended_early && exit_code != 0;
            let may_continue = !(has_failed && stops_at_failure);
            let mut next = stop.take();
            if next.is_none() && may_continue && matches!(ending, Ending::Lines(_)) {
                next = self.after_quit(console);
            }

            match next {
                Some(Stop::Failed(error)) => return Err(error.into()),
                Some(Stop::Next(next)) if may_continue => target.set(next),
                Some(Stop::Next(..)) | None => return Ok(code::worse(worst, self.directives_code.get())),
            }
        }
    }

    /// Call this when the session that a person has [taken over](Self::take_over) is closed. Returns whether a typed
    /// directive has asked for another session, which [`run_sessions`](Self::run_sessions) can then start.
    pub(crate) fn resume_after_take_over(&self) -> bool {
        self.runner.end_session();
        let Some(Stop::Next(target)) = self.stop.take() else { return false };
        self.target.set(target);
        true
    }

    /// Runs a session's command loop, and disconnects.
    pub(crate) fn run_commands(&self, shell: &mut dyn Session, tool: Tool) -> Ending {
        let status = self.run_loop(shell, tool).status;
        self.close(shell, tool, status)
    }

    /// Works like [`run_commands`](Self::run_commands), but leaves the session open if the script ends in it, whether
    /// at the end of input or by a failure. A `quit` or a signal still closes the session.
    pub(crate) fn run_script(&self, shell: &mut dyn Session, tool: Tool) -> ScriptEnd {
        let Finished { status, cause } = self.run_loop(shell, tool);
        if cause == EndCause::Quit || shell.console().status().signal.is_some() {
            return ScriptEnd::Closed(self.close(shell, tool, status));
        }

        match self.stop.take() {
            Some(next @ Stop::Next(..)) if !self.was_cut_short.get() => {
                self.stop.replace(Some(next));
                ScriptEnd::Closed(self.close(shell, tool, status))
            }
            Some(Stop::Failed(error)) => ScriptEnd::Open(Err(error)),
            Some(Stop::Next(..)) | None => ScriptEnd::Open(Ok(self.exit_code(shell.console(), tool, status))),
        }
    }

    /// Runs commands until the session ends, but does not disconnect.
    fn run_loop(&self, shell: &mut dyn Session, tool: Tool) -> Finished {
        shell.console().notify(Event::SessionBegins(&self.session_rules(tool)));
        let finished = run_commands(shell, &self.runner.guard, |result| {
            if result.effects.iter().any(|effect| matches!(effect, Effect::LoggedIn(_))) {
                self.is_used.set(true);
            }
            ControlFlow::Continue(())
        });
        self.was_cut_short.set(finished.cause == EndCause::Failure);
        self.is_used.set(true);
        finished
    }

    pub(crate) fn session_rules(&self, tool: Tool) -> SessionRules {
        // The hints of `cloudhsm_mgmt_util` show commands with `-hpswd`, which prompts for the password. A person may
        // copy such a command to `-c` or `-f`, so that program asks at the terminal if the script has no password line.
        let missing =
            if self.own_tool == Tool::Cmu { MissingPassword::IsAsked } else { MissingPassword::Fails };
        let runner = Rc::downgrade(&self.runner);
        let servers = move || runner.upgrade().map_or(0, |it| it.clusters.injector_count());
        SessionRules {
            directives: Some(self.runner.directive_support(servers)),
            ..tool.session_rules(missing)
        }
    }

    fn close(&self, shell: &mut dyn Session, tool: Tool, status: SessionStatus) -> Ending {
        shell.say_goodbye();
        Ending::Lines(self.exit_code(shell.console(), tool, status))
    }

    /// Returns the exit code of a session whose commands have this status.
    fn exit_code(&self, console: &dyn Console, tool: Tool, status: SessionStatus) -> u8 {
        let status = status.with_state_of(console);
        // The statuses after `Partial` are those of a failed input or output, and of a signal.
        if status > SessionStatus::Partial {
            self.was_cut_short.set(true);
        }
        if let Some(progress) = console.progress().filter(|_| status == SessionStatus::ConsoleLost) {
            progress.note_lost_console();
        }
        status.report(tool.name(), self.driver)
    }

    /// Warns of the faults that never fired and the chosen numbers that were never taken, and then stops this
    /// program's HSMs.
    pub(crate) fn stop(self, gives_up: impl Fn() -> bool) {
        for unused in self.runner.clusters.unused() {
            ui::report(&format!("{}: warning: {}: {unused}", self.own_tool.name(), unused.reason()));
        }
        if let Some(runner) = Rc::into_inner(self.runner) {
            runner.clusters.stop(gives_up);
        }
    }

    /// After `quit`, looks further down the script for a directive that begins another session.
    ///
    /// That session runs only on a cluster that accepts all directives, and elsewhere gets a warning. The search does not
    /// wait for input, so a pipe must send `quit` and the directive together.
    fn after_quit(&self, console: &mut dyn Console) -> Option<Stop> {
        if !console.status().is_lost {
            console.ask("", InputKind::NextSession);
        }
        self.stop.take()
    }

    /// Runs a line if it is a directive that may run, and notes whether the session ends.
    fn direct(&self, DirectiveLine { text: line, place, .. }: &DirectiveLine, source: &mut dyn Console) {
        let Self { runner, own_tool, .. } = self;
        let Some(text) = directive(line) else { return };
        let shown = || Directive::redacted(line);
        if let Some(reason) = Directive::in_line(line).and_then(|it| runner.guard.restriction_on(&it)) {
            runner.guard.note_withheld(place);
            let origin = place.shown().unwrap_or_else(|| own_tool.name().to_owned());
            ui::report(&format!("{origin}: {}: {reason}", shown()));
            return self.directives_code.set(if self.driver == Driver::Person { 0 } else { code::FAILED });
        }

        let Err(error) = self.run_directive(text) else { return };
        let is_passed_over = runner.passes_over(text, &error, runner.guard.policy().on_error());
        if !is_passed_over && self.driver != Driver::Person {
            self.stop.replace(Some(Stop::Failed(DirectiveError::new(line, error))));
            return;
        }
        ui::report(&format!("{}: warning: ignored {}: {error}", own_tool.name(), shown()));
        // A person's session goes on, but the lines that were pasted below the directive may rely on it.
        if Directive::is_demand(line) && !Needs::Rehearsal.are_met_by(runner.clusters.kind) {
            runner.guard.note_unmet_demand();
        } else if !is_passed_over {
            runner.guard.note_typed(Hazard::Failure, shown());
        }
        if !is_passed_over || runner.clusters.kind.accepts_directives {
            source.notify(Event::Failed);
        }
    }

    /// Runs a directive, given the text after `#!`. If the directive asks for another session, the current one halts.
    pub(crate) fn run_directive(&self, text: &str) -> Result<(), RunnerError> {
        // A directive may change the HSMs. This count tells the session not to rely on what it has read from them.
        self.runner.environment.directives.fetch_add(1, Ordering::Relaxed);
        let current = self.target.get();
        // The program starts its first session before it reads any directive. Until that session is used, it can serve
        // as the new one that a directive asks for. Outside a test cluster, a used session can serve too.
        let counts_as_new = self.driver != Driver::Recording
            && (!self.is_used.get() || !self.runner.clusters.kind.accepts_directives);

        let directive = Directive::parse(text)?;
        let options_before = self.runner.arguments();
        if let Some(note) = self.runner.carry_out(&directive)?.filter(|_| self.driver == Driver::Person) {
            ui::report(note.trim_end());
        }

        let next = match directive.action {
            _ if directive.impact != Impact::BeginsSession => None,
            Action::Tool(tool, None) if counts_as_new && (tool, None) == current => None,
            Action::Tool(tool, _)
                if tool != self.own_tool && matches!(self.driver, Driver::Person | Driver::JsonScript) =>
            {
                return Err(RunnerError::OtherTool);
            }
            Action::Tool(_, Some(Site::Clone)) if self.runner.clusters.clone_size().is_none() => {
                return Err(RunnerError::NoClone);
            }
            Action::Tool(tool, site) => Some((tool, site)),
            // If the current session counts as new, its replacement stays on the cluster that `#! tool` has chosen.
            Action::Options(_) if counts_as_new => {
                (self.runner.arguments() != options_before).then_some(current)
            }
            _ => Some((current.0, None)),
        };
        self.stop.replace(next.map(Stop::Next));
        Ok(())
    }

    /// Returns whether a directive has ended the current session.
    pub(crate) fn has_halted(&self) -> bool {
        self.stop.borrow().is_some()
    }
}

/// The reference is weak because the console of a [handover](super::handover) is never dropped, but the HSMs must stop.
impl Director for Weak<Piped> {
    fn direct(&self, directive: &DirectiveLine, source: &mut dyn Console) {
        if let Some(piped) = self.upgrade() {
            piped.direct(directive, source);
        }
    }

    fn has_halted(&self) -> bool {
        self.upgrade().is_some_and(|piped| piped.has_halted())
    }
}
