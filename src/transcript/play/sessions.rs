//! The loop that plays transcripts and Markdown [pages](crate::transcript#terms), turn by turn. A turn is a run of
//! consecutive lines that one session reads, with the directives above them.
//!
//! In a transcript, each turn has a session of its own. In a page, a tool's session stays open during the turns of the
//! other tools, as in terminals side by side.

use std::cell::RefCell;

use crate::runner::{PinUse, Runner, SessionOptions, Target, ToolSession};
use crate::tools::cmu::Caution;
use crate::tools::{Tool, kmu};
use crate::transcript::finding::Finding;
use crate::transcript::journal::Journal;
use crate::transcript::password::pin_use;
use crate::ui::Console;

use crate::transcript::parsed::Turn;
use crate::transcript::{Playback, Player, Stage, banner};

/// The sessions that have not ended.
struct Sessions<'s, S> {
    open: Vec<(Tool, ToolSession<'s>)>,
    player: &'s RefCell<Player<S>>,
    journal: Journal,
    runner: &'s Runner,
    pause: Option<Pause<'s>>,
}

/// A request to play a file only up to a command, and to pass that command's open session on.
#[derive(Clone, Copy)]
pub(crate) struct Pause<'p> {
    /// The number of the command's line. The command itself does not run.
    pub(crate) line: usize,
    /// Continues the session, and disconnects it. This is not called if no session reaches the command.
    pub(crate) take_over: &'p dyn Fn(ToolSession<'_>, Target),
}

/// Plays all turns, each in a session of the tool that the turn names.
pub(crate) fn play<S: Stage>(
    mut player: Player<S>,
    turns: &[Turn],
    runner: &Runner,
    pause: Option<Pause<'_>>,
) -> Result<Playback, Finding> {
    player.pause_line = pause.map(|pause| pause.line);
    let journal = player.journal();
    let player = RefCell::new(player);
    // A session borrows its console for as long as it is open, and any turn may start a session. So each turn gets a
    // console of its own, and all consoles read from the one player.
    let mut consoles = vec![&player; turns.len()];
    let mut sessions = Sessions { open: Vec::new(), player: &player, journal, runner, pause };
    let playback = sessions.run_turns(turns, &mut consoles);
    sessions.close(|_| true);
    playback
}

impl<'s, S: Stage> Sessions<'s, S> {
    /// Runs the directives above each turn, and then the turn's commands. `consoles` has a console for each turn.
    fn run_turns(&mut self, turns: &[Turn], consoles: &'s mut [impl Console]) -> Result<Playback, Finding> {
        let Self { player, runner, .. } = *self;
        self.journal.join(runner);
        for (index, (turn, console)) in turns.iter().zip(consoles).enumerate() {
            player.borrow_mut().play_until(turn.end);
            if player.borrow().is_paused {
                break;
            }
            player.borrow_mut().read_comments();
            player.borrow_mut().evaluation.check_directives(&self.journal)?;
            let has_lines = player.borrow().lines_left() > 0;
            if has_lines && !self.journal.log().has_stopped {
                self.take_turn(turn, turns.get(index + 1), console)?;
            }
            if runner.guard.has_ended_run() {
                player.borrow_mut().finish_turn_after_failed_login();
            } else {
                player.borrow_mut().finish_turn();
            }
            player.borrow_mut().evaluation.check_directives(&self.journal)?;
        }
        Ok(Playback::of_run(&self.journal, &mut player.borrow_mut().evaluation, runner))
    }

    /// Runs a turn in the open session of its tool, or in a new session. Then closes the sessions that end before the
    /// `next` turn.
    fn take_turn(
        &mut self,
        turn: &Turn,
        next: Option<&Turn>,
        console: &'s mut dyn Console,
    ) -> Result<(), Finding> {
        let (tool, _) = turn.target;
        let options = self.options();
        let variables = self.player.borrow().login_variables();
        // Only a single command, such as `cloudhsm-cli user list` in a shell, has login variables. It runs as a
        // separate program, so it neither uses the tool's open session nor stays open itself.
        let is_single_command = !variables.is_empty();

        let mut session = match self.open.iter().position(|(open, _)| *open == tool && !is_single_command) {
            Some(at) => Some(self.open.remove(at).1),
            None => self.start(turn, console, options, is_single_command)?,
        };
        if let Some(ToolSession::Cli(session)) = &mut session {
            session.variables = variables;
        }

        if let Some(mut session) = session {
            self.runner.resume_session(tool);
            self.journal.run_commands(session.shell(), self.runner);
            if let Some(pause) = self.pause.filter(|_| self.player.borrow().is_paused) {
                (pause.take_over)(session, turn.target);
            } else if self.player.borrow().is_waiting() && !is_single_command {
                self.open.push((tool, session));
            } else {
                let goodbye_start = self.journal.mark();
                session.shell().say_goodbye();
                if self.player.borrow().omits_goodbye() || self.runner.guard.has_ended_run() {
                    self.journal.discard_since(goodbye_start);
                }
            }
        }

        let has_stopped = self.journal.log().has_stopped;
        self.close(|open| has_stopped || next.is_none_or(|next| next.ends(open)));
        Ok(())
    }

    /// Returns the options for a turn's session. Also gives the player the options that answer
    /// prompts.
    fn options(&self) -> SessionOptions {
        let mut player = self.player.borrow_mut();
        // A page that omits a confirmation runs as if with `--yes`. That is safe, because on a lasting cluster the guard
        // refuses every change anyway.
        let caution = if player.form.may_omit_answers() { Caution::Taken } else { Caution::Asked };
        let options = self.runner.options(SessionOptions { caution, ..SessionOptions::default() });
        player.evaluation.is_on_test_cluster = self.runner.clusters.kind.accepts_directives;
        player.take_over_answering(options)
    }

    /// Starts a tool, and keeps as much of its banner as the file expects. Returns `None` if the tool fails at startup.
    fn start(
        &self,
        turn: &Turn,
        console: &'s mut dyn Console,
        options: SessionOptions,
        is_single_command: bool,
    ) -> Result<Option<ToolSession<'s>>, Finding> {
        let form = self.player.borrow().form;
        let head = self.player.borrow().head();
        let pin = match pin_use(turn.target.0, self.player.borrow().remaining_lines()) {
            _ if is_single_command => PinUse::Ignored,
            // A page may show the password prompt of `login`, which `CLOUDHSM_PIN` would suppress. So the tool ignores
            // the variable, and the player answers the prompt.
            PinUse::ForLogin if form.may_omit_answers() => PinUse::Ignored,
            pin => pin,
        };

        // List the HSMs again, because a directive may have added a clone of the cluster since the last session.
        let dials = self.runner.dials(Tool::Cmu, None).map_err(Finding::unusable)?;
        self.player.borrow_mut().evaluation.hsms =
            dials.into_iter().flat_map(|it| [it.name, it.hostname]).collect();

        let banner_start = self.journal.mark();
        let mut session = self.runner.open(turn.target, console, options).map_err(Finding::unusable)?;
        if let ToolSession::Cmu(session) = &mut session {
            session.asks_despite_ignore = self.player.borrow().ignores_refusals();
        }
        let has_started = self.runner.start_up(&mut session, options, pin);

        // At a terminal, `key_mgmt_util` begins with its list of commands. If the file was copied from a terminal and
        // has that list above its first prompt, print the list here, too.
        if head.iter().any(|line| line.contains(banner::COMMAND_LIST)) {
            self.journal.print(&kmu::list());
        }
        if !form.may_omit_banner() {
            self.journal.trim_banner(banner_start, &head, has_started);
        } else if has_started && !turn.shows_banner {
            self.journal.discard_since(banner_start);
        }
        if !has_started {
            self.journal.log().checks_startup = true;
        }
        Ok(has_started.then_some(session))
    }

    /// Ends the sessions of the tools for which `is_over` holds, as if their input had ended. What they print on exit
    /// is discarded, because the file does not show it.
    fn close(&mut self, is_over: impl Fn(Tool) -> bool) {
        let goodbye_start = self.journal.mark();
        for (_, mut session) in self.open.extract_if(.., |(tool, _)| is_over(*tool)) {
            session.shell().say_goodbye();
        }
        self.journal.discard_since(goodbye_start);
        if self.open.is_empty() {
            self.runner.end_session();
        }
    }
}
