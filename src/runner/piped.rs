//! Runs a program's sessions, and the directives in its input. A directive is a line that begins with `#!`, and may
//! come from a pipe, `-f` or `-c`, or be typed at the prompt.
//!
//! The console, which is the program's input and output, passes each directive to the [`Listener`]. Most directives run
//! at once. One that needs a new session, such as `#! tool key_mgmt_util`, makes the listener end the current session
//! and leave a [`Stop`]. The loop in [`Piped::run_sessions`] then starts the next session.

use std::cell::{Cell, OnceCell};
use std::rc::Rc;
use std::sync::atomic::Ordering;

use super::{
    Directive, DirectiveError, OnError, Operator, Runner, RunnerError, SessionOptions, SessionStatus, code,
    directive, help,
};
use crate::hsms::{ClustersError, Site};
use crate::runner;
use crate::tools::outcome::{Effect, Outcome};
use crate::tools::{Session, Tool};
use crate::ui::{self, Console, DirectiveSupport, MissingPassword, Safeguards};

/// Runs a program's sessions, and the directives in their input, as `record` and `check` do for a transcript. Despite
/// the name, the input need not be a pipe.
pub(crate) struct Piped(Rc<Listener>);

/// The source of the commands, which determines how a failed directive is handled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Driver {
    /// A person at a terminal. A directive that fails is reported, and the session goes on.
    Person,
    /// A script. A directive that fails ends it.
    Script,
    /// A script whose output is JSON. Only the program's own tool can print JSON, so the script cannot switch tools.
    JsonScript,
}

/// The state that the loop over the sessions shares with the console's callback for directives.
struct Listener {
    runner: Rc<Runner>,
    /// The tool of this program.
    own_tool: Tool,
    driver: Driver,
    /// The cluster that `#! tool … on …` has chosen for the current session, if any.
    site: Cell<Option<Site>>,
    /// Why the last directive has ended the current session, if it has.
    stop: Cell<Option<Stop>>,
    /// Whether the current session has logged in or ended. Until then, it is as good as a new session of the same tool.
    is_used: Cell<bool>,
    /// Whether the current session was cut short: by `--on-error stop`, by a failure of its input or output, or by a
    /// signal.
    was_cut_short: Cell<bool>,
    /// Tells a terminal that a directive has failed, so that the terminal drops the rest of a paste.
    has_failed: Rc<Cell<bool>>,
    /// The value of [`Safeguards::left_out`].
    left_out: Rc<OnceCell<String>>,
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
    Next(Tool, Option<Site>),
    Failed(DirectiveError),
}

impl From<Operator> for Driver {
    fn from(operator: Operator) -> Self {
        match operator {
            Operator::Person => Self::Person,
            Operator::Script => Self::Script,
        }
    }
}

impl Piped {
    /// Takes over the runner, and starts to listen for directives in the console's input. `own_tool` is the tool of
    /// this program. Without a test cluster, directives that need one are ignored with a warning.
    pub(crate) fn attach(console: &mut dyn Console, own_tool: Tool, runner: Runner, driver: Driver) -> Self {
        Self::listen(console, own_tool, Rc::new(runner), driver)
    }

    /// Works like [`attach`](Self::attach), for a person who takes over a session that is already open.
    pub(crate) fn take_over(console: &mut dyn Console, (tool, site): Target, runner: Rc<Runner>) -> Self {
        let piped = Self::listen(console, tool, runner, Driver::Person);
        piped.0.site.set(site);
        piped.0.is_used.set(true);
        piped
    }

    pub(crate) fn runner(&self) -> &Rc<Runner> {
        &self.0.runner
    }

    fn listen(console: &mut dyn Console, own_tool: Tool, runner: Rc<Runner>, driver: Driver) -> Self {
        let listener = Rc::new(Listener {
            runner,
            own_tool,
            driver,
            site: Cell::default(),
            stop: Cell::default(),
            is_used: Cell::default(),
            was_cut_short: Cell::default(),
            has_failed: Rc::default(),
            left_out: Rc::default(),
        });

        let weak = Rc::downgrade(&listener);
        console.on_comment(Box::new(move |line| {
            weak.upgrade().is_none_or(|listener| listener.on_comment(line))
        }));

        let accepts_all = listener.runner.clusters.supports_directives();
        let weak = Rc::downgrade(&listener);
        let servers = move || weak.upgrade().map_or(0, |it| it.runner.clusters.injector_count());
        console.support_directives(DirectiveSupport {
            summary: help::summary(),
            complete: Rc::new(move |text| help::complete(text, servers())),
            has_failed: Rc::clone(&listener.has_failed),
            accepts_all,
            is_session_start: Directive::is_session_start,
            safeguards: (accepts_all && listener.runner.clusters.is_lasting()).then(|| Safeguards {
                is_deletion: Directive::is_deletion,
                is_setup: Directive::is_setup,
                left_out: Rc::clone(&listener.left_out),
            }),
        });
        Self(listener)
    }

    /// Calls `session` for the program's own tool, and then for each tool that a directive asks for. Returns the worst
    /// exit code.
    pub(crate) fn run_sessions<E: From<DirectiveError>>(
        &self,
        console: &mut dyn Console,
        defaults: SessionOptions,
        mut session: impl FnMut(&mut dyn Console, &Runner, Target, SessionOptions) -> Result<Ending, E>,
    ) -> Result<u8, E> {
        let Listener { runner, own_tool, site, stop, is_used, was_cut_short, .. } = &*self.0;
        let mut tool = *own_tool;
        let mut worst = 0;

        loop {
            let options = runner.options(defaults);
            runner.tool.set(Some(tool));
            is_used.set(false);
            let ending =
                runner.clusters.protection.apply(|| session(console, runner, (tool, site.get()), options))?;
            let (Ending::Lines(exit_code) | Ending::Last(exit_code)) = ending;
            worst = code::worse(worst, exit_code);

            // With `--on-error stop`, no session follows one that has ended early with an error.
            let has_ended_early = was_cut_short.take() || matches!(ending, Ending::Last(_));
            let has_failed = has_ended_early && exit_code != 0;
            let may_continue = !has_failed || options.on_error == OnError::Continue;
            let mut next = stop.take();
            if next.is_none() && may_continue && matches!(ending, Ending::Lines(_)) {
                next = self.0.after_quit(console);
            }
            runner.end_session();

            match next {
                Some(Stop::Failed(error)) => return Err(error.into()),
                Some(Stop::Next(next_tool, next_site)) if may_continue => {
                    tool = next_tool;
                    site.set(next_site);
                    console.resume(tool.redact(), tool.is_answer());
                }
                Some(Stop::Next(..)) | None => return Ok(worst),
            }
        }
    }

    /// Call this when the session that a person has [taken over](Self::take_over) is closed. Returns whether a typed
    /// directive has asked for another session, which [`run_sessions`](Self::run_sessions) can then start.
    pub(crate) fn resume_after_take_over(&self, console: &mut dyn Console) -> bool {
        self.0.runner.end_session();
        let Some(Stop::Next(tool, site)) = self.0.stop.take() else { return false };
        self.0.site.set(site);
        console.resume(tool.redact(), tool.is_answer());
        true
    }

    /// Runs a session's command loop, and disconnects.
    pub(crate) fn run_commands(
        &self,
        shell: &mut dyn Session,
        tool: Tool,
        options: SessionOptions,
    ) -> Ending {
        let (status, _) = self.run_loop(shell, tool, options);
        self.close(shell, tool, status)
    }

    /// Works like [`run_commands`](Self::run_commands), but leaves the session open if the script ends in it, whether
    /// at the end of input or by a failure. A `quit` or a signal still closes the session.
    pub(crate) fn run_script(
        &self,
        shell: &mut dyn Session,
        tool: Tool,
        options: SessionOptions,
    ) -> ScriptEnd {
        let (status, last_outcome) = self.run_loop(shell, tool, options);
        if last_outcome == Outcome::Quit || shell.console().ended_by().is_some() {
            return ScriptEnd::Closed(self.close(shell, tool, status));
        }

        match self.0.stop.take() {
            Some(next @ Stop::Next(..)) if !self.0.was_cut_short.get() => {
                self.0.stop.set(Some(next));
                ScriptEnd::Closed(self.close(shell, tool, status))
            }
            Some(Stop::Failed(error)) => ScriptEnd::Open(Err(error)),
            Some(Stop::Next(..)) | None => ScriptEnd::Open(Ok(self.exit_code(shell.console(), tool, status))),
        }
    }

    /// Runs commands until the session ends, but does not disconnect. Returns the status of the worst command, and the
    /// outcome of the last.
    fn run_loop(
        &self,
        shell: &mut dyn Session,
        tool: Tool,
        options: SessionOptions,
    ) -> (SessionStatus, Outcome) {
        // The hints of `cloudhsm_mgmt_util` show commands with `-hpswd`, which prompts for the password. A person may
        // copy such a command to `-c` or `-f`, so that program asks at the terminal if the script has no password line.
        let missing =
            if self.0.own_tool == Tool::Cmu { MissingPassword::IsAsked } else { MissingPassword::Fails };
        shell.console().expect_commands(Rc::new(tool), missing);

        let mut last_outcome = Outcome::Done;
        let status = runner::run_commands(shell, options.on_error, |result| {
            last_outcome = result.outcome;
            self.0.was_cut_short.set(options.on_error.stops_after(result.outcome));
            if result.effects.iter().any(|effect| matches!(effect, Effect::LoggedIn(_))) {
                self.0.is_used.set(true);
            }
        });
        self.0.is_used.set(true);
        (status, last_outcome)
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
            self.0.was_cut_short.set(true);
        }
        if let Some(progress) = console.progress().filter(|_| status == SessionStatus::ConsoleLost) {
            progress.note_lost_console();
        }
        let operator = if self.0.driver == Driver::Person { Operator::Person } else { Operator::Script };
        status.report(tool.name(), operator)
    }

    /// Warns of the faults that never fired and the chosen numbers that were never taken, and then stops this
    /// program's HSMs.
    pub(crate) fn stop(self, gives_up: impl Fn() -> bool) {
        if let Some(listener) = Rc::into_inner(self.0) {
            for unused in listener.runner.clusters.unused() {
                ui::report(&format!("{}: warning: {}: {unused}", listener.own_tool.name(), unused.reason()));
            }
            if let Some(runner) = Rc::into_inner(listener.runner) {
                runner.clusters.stop(gives_up);
            }
        }
    }
}

impl Listener {
    /// After `quit`, looks further down the script for a directive that begins another session, which `record` would
    /// run too.
    ///
    /// That session runs only on a cluster that accepts all directives, and elsewhere gets a warning. The search does not
    /// wait for input, so a pipe must send `quit` and the directive together.
    fn after_quit(&self, console: &mut dyn Console) -> Option<Stop> {
        if console.ended_by().is_none() && !console.is_lost() {
            console.skip_to_directive(Directive::is_session_start);
        }
        self.stop.take()
    }

    /// Runs a comment if it is a directive, and returns whether the session continues.
    fn on_comment(&self, line: &str) -> bool {
        let Some(text) = directive(line) else { return true };
        // A directive may change the HSMs. This count tells the session not to rely on what it has read from them.
        self.runner.environment.directives.fetch_add(1, Ordering::Relaxed);
        let line = Directive::redacted(line);
        let stop = match self.run_directive(text) {
            Ok(next) => next,
            Err(error) if self.ends_script(&error) => {
                Some(Stop::Failed(DirectiveError { line, cause: Box::new(error) }))
            }
            Err(error) => {
                ui::report(&format!("{}: warning: ignored {line}: {error}", self.own_tool.name()));
                if let (RunnerError::Clusters(ClustersError::NotDevelopment), Ok(Directive::Fault(fault))) =
                    (&error, Directive::parse(text))
                    && !fault.what.removes_data()
                {
                    ui::report(&format!("On a lasting cluster, run `hsmd fault DIR {fault}` in a shell"));
                }
                self.has_failed.set(true);
                None
            }
        };
        let continues = stop.is_none();
        self.stop.set(stop);
        continues
    }

    /// Runs a directive, given the text after `#!`. Returns a [`Stop`] if the current session must end.
    fn run_directive(&self, text: &str) -> Result<Option<Stop>, RunnerError> {
        // The command that was left out may be the export of a key, which the next session would delete. The error also
        // keeps a later `-f` or `-c` from running, since that may rely on the session.
        if let Some(place) = self.left_out.get() {
            return Err(RunnerError::CommandLeftOut(place.clone()));
        }

        let current = self.runner.tool.get().unwrap_or(self.own_tool);
        // The program starts its first session before it reads any directive. Until that session is used, it can serve
        // as the new one that a directive asks for. Outside a test cluster, a used session can serve too.
        let counts_as_new = !self.is_used.get() || !self.runner.clusters.supports_directives();

        match Directive::parse(text)? {
            Directive::Tool(tool, None) if counts_as_new && tool == current && self.site.get().is_none() => {
                Ok(None)
            }
            Directive::Options(arguments) => {
                let before = self.runner.arguments();
                self.runner.apply_options(arguments);
                if counts_as_new && self.runner.arguments() == before {
                    return Ok(None);
                }
                // If the current session counts as new, its replacement stays on the cluster that `#! tool` has chosen.
                let site = if counts_as_new { self.site.get() } else { None };
                Ok(Some(Stop::Next(current, site)))
            }
            Directive::Tool(tool, _) if tool != self.own_tool && self.driver != Driver::Script => {
                Err(RunnerError::OtherTool)
            }
            Directive::Tool(_, Some(Site::Clone)) if self.runner.clusters.clone_size().is_none() => {
                Err(RunnerError::NoClone)
            }
            Directive::Tool(tool, site) => Ok(Some(Stop::Next(tool, site))),
            Directive::Clone(nodes) => {
                self.runner.create_clone(nodes).map(|()| Some(Stop::Next(current, None)))
            }
            Directive::Fault(fault) if self.driver == Driver::Person => {
                self.runner.inject(&fault)?;
                ui::report(&format!("FAULT ON PURPOSE: {fault}"));
                Ok(None)
            }
            Directive::Sign(line) if self.driver == Driver::Person => {
                ui::report(self.runner.sign(line)?.trim_end());
                Ok(None)
            }
            Directive::Fault(_)
            | Directive::File(_)
            | Directive::Help
            | Directive::Cluster(..)
            | Directive::Next(_)
            | Directive::Setup(_)
            | Directive::Sign(_)
            | Directive::SetupFile(_) => self.runner.run_directive(text).map(|()| None),
        }
    }

    /// Returns whether a failed directive ends the input. It never does for a person.
    ///
    /// A script also goes on if the line can be treated as a comment. That is so if the line resembles no directive, or
    /// if this is not a test cluster and the directive is malformed or needs one.
    fn ends_script(&self, error: &RunnerError) -> bool {
        let is_comment = match error {
            RunnerError::NoDirective | RunnerError::Clusters(ClustersError::NotDevelopment) => true,
            RunnerError::Malformed(_) => !self.runner.clusters.supports_directives(),
            _ => false,
        };
        !is_comment && self.driver != Driver::Person
    }
}
