//! Passes an open session from its script to a person, for `--prompt` of the console and of `check`.
//!
//! The session keeps its connections, its login and its selected server. It gets a terminal in place of its console,
//! and loses whatever has answered for the script, such as `--yes`.

use std::cell::OnceCell;
use std::path::Path;
use std::rc::Rc;

use super::session_setup::SessionSetup;
use super::{Driver, Piped, Runner, RunnerError, SessionOptions, Target, TerminalArguments, ToolSession};
use crate::tools::Tool;
use crate::tools::grammar::CompletionData;
use crate::ui::{self, CarryOver, ConsoleOutput, ModesGuard, NoEcho, Terminal, TerminalMode, Verbosity};

/// A request for a prompt, in a program that has a terminal for it.
pub(crate) struct Handover {
    arguments: TerminalArguments,
    /// Keeps the terminal open until this value is dropped. After the prompt, `--dev-dir` may still wait for other
    /// programs, and Ctrl-C must then end only that wait.
    modes_guard: OnceCell<ModesGuard>,
    /// Hides what is typed before the prompt, which may have a password.
    _no_echo: NoEcho,
}

impl Handover {
    /// Fails if no prompt could be shown. Call this before anything runs, and before the program starts a thread.
    pub(crate) fn new(arguments: TerminalArguments) -> Result<Self, RunnerError> {
        if !ui::is_at_terminal() {
            return Err(RunnerError::NoTerminal);
        }
        TerminalMode::from_env()?;
        Ok(Self { arguments, modes_guard: OnceCell::new(), _no_echo: NoEcho::in_foreground()? })
    }

    /// Lets the person continue `session` until the prompt ends, and disconnects. An error is only reported, because
    /// the exit code is that of the script.
    ///
    /// `config` is the configuration file, if there is one. A typed directive, such as `#! clone 1`, may start another
    /// session. `on_started` is called with each such session.
    pub(crate) fn run(
        &self,
        session: ToolSession<'_>,
        target: Target,
        runner: &Rc<Runner>,
        config: Option<&Path>,
        on_started: impl FnMut(&mut ToolSession<'_>),
    ) {
        let (tool, _) = target;
        let setup = SessionSetup {
            own_tool: tool,
            driver: Driver::Person,
            verbosity: Verbosity::Normal,
            config,
            carry_over: CarryOver::default(),
            completion: CompletionData::default(),
        };
        if let Err(error) = self.run_sessions(session, target, runner, &setup, on_started) {
            ui::warn(Tool::Cmu.name(), &[error]);
        }
    }

    fn run_sessions(
        &self,
        mut session: ToolSession<'_>,
        target: Target,
        runner: &Rc<Runner>,
        setup: &SessionSetup<'_>,
        mut on_started: impl FnMut(&mut ToolSession<'_>),
    ) -> Result<(), RunnerError> {
        let (tool, _) = target;
        runner.end_scripts();
        let options = runner.options(SessionOptions::default());
        drop_script_settings(&mut session, options);
        setup.prepare(&mut session, runner)?;

        let (terminal, modes_guard) = self.open_terminal(tool, runner, &setup.completion)?.leak();
        self.modes_guard.get_or_init(|| modes_guard);
        // Opening the terminal has replaced the script's signal handler. If the script has caught a signal before that,
        // show no prompt: the caller ends the program with that signal.
        if session.shell().console().status().signal.is_some() {
            session.shell().say_goodbye();
            return Ok(());
        }
        prepare_first_prompt(terminal, runner);

        let piped = Piped::take_over(target, Rc::clone(runner));
        // The session may outlive this function as far as its type says, so its console must, too.
        let script_console = session.replace_console(Box::leak(Box::new(piped.attach(terminal))));
        piped.run_commands(session.shell(), tool);

        // The closed session gives the terminal back, for the sessions that typed directives ask for.
        let terminal = session.replace_console(script_console);
        if piped.resume_after_take_over() {
            piped.run_sessions(terminal, |terminal, runner, target, options| {
                setup.start(runner, target, terminal, options, |mut session| {
                    on_started(&mut session);
                    Ok(piped.run_commands(session.shell(), tool))
                })
            })?;
        }
        Ok(())
    }

    /// Opens the terminal as the tool's own program does.
    fn open_terminal(
        &self,
        tool: Tool,
        runner: &Runner,
        completion: &CompletionData,
    ) -> Result<Terminal, RunnerError> {
        let history = self.arguments.history(tool.name());
        let interrupt = runner.environment.interrupt.clone();
        Ok(Terminal::open(tool.language(completion), interrupt, history.as_deref(), self.arguments.terminal)?)
    }
}

/// Discards what was typed ahead, and prints the notes that stand above the prompt.
fn prepare_first_prompt(terminal: &mut Terminal, runner: &Runner) {
    // A line that was typed ahead may rely on a script that has failed since, and `deleteUser` needs no confirmation.
    if terminal.discard_input() {
        terminal.warn("note: what was typed before this prompt was discarded");
    }
    if runner.arguments().allow_unreachable {
        terminal.warn("note: --allow-unreachable stays in effect at this prompt");
    }
}

/// Makes a session forget the settings with which it has answered for its script. `options` are those of the person.
fn drop_script_settings(session: &mut ToolSession<'_>, options: SessionOptions) {
    match session {
        ToolSession::Cmu(session) => {
            session.caution = options.caution;
            session.on_refusal = options.on_refusal;
            session.asks_despite_ignore = false;
        }
        ToolSession::Kmu(_) => {}
        ToolSession::Cli(session) => {
            session.takes_pin = false;
            // A Markdown page's single command, such as `cloudhsm-cli key list`, has no session that could keep a login.
            if !session.variables.is_empty() {
                ui::report("note: each command logs in with the page's variables, until you log in or out");
            }
        }
    }
}
