//! The one loop that plays transcripts and pages, turn by turn.
//!
//! In a transcript, each turn has a session of its own. In a page, a tool's session stays open during the turns of the
//! other tools, as in terminals side by side.

use std::cell::RefCell;

use super::player::SharedPlayer;
use crate::cmu::Caution;
use crate::console::Console;
use crate::kmu;
use crate::shell::{OnError, Tool};
use crate::testbed::{PinUse, SessionOptions, Testbed, ToolSession};
use crate::transcript::compare::stop::StopRule;
use crate::transcript::finding::Finding;
use crate::transcript::journal::Journal;
use crate::transcript::password::pin_use;

use crate::transcript::step::Turn;
use crate::transcript::{Playback, Player, Stage, banner};

/// The sessions that have not ended.
struct Sessions<'s, S> {
    open: Vec<(Tool, ToolSession<'s>)>,
    player: &'s RefCell<Player<S>>,
    journal: Journal,
    testbed: &'s Testbed,
    /// When to stop, if the cluster is no test cluster.
    stop_rule: StopRule,
}

/// Plays all turns in sessions of the three tools.
pub(crate) fn play<S: Stage>(
    player: Player<S>,
    turns: &[Turn],
    testbed: &Testbed,
    stop_rule: StopRule,
) -> Result<Playback, Finding> {
    let journal = player.journal();
    let player = RefCell::new(player);
    let mut consoles: Vec<SharedPlayer<'_, S>> = turns.iter().map(|_| SharedPlayer(&player)).collect();
    let mut unused_consoles = consoles.iter_mut();
    let mut sessions = Sessions { open: Vec::new(), player: &player, journal, testbed, stop_rule };
    let played = run_turns(&player, turns, testbed, |turn, next| match unused_consoles.next() {
        Some(console) => sessions.take_turn(turn, next, console),
        None => Ok(()),
    });
    sessions.close(|_| true);
    played
}

/// Runs the directives above each turn, and then calls `session` with the turn and the next one.
pub(super) fn run_turns<S: Stage>(
    player: &RefCell<Player<S>>,
    turns: &[Turn],
    testbed: &Testbed,
    mut session: impl FnMut(&Turn, Option<&Turn>) -> Result<(), Finding>,
) -> Result<Playback, Finding> {
    let journal = player.borrow().journal();
    journal.log().origins = testbed.origins.clone();
    for (index, turn) in turns.iter().enumerate() {
        player.borrow_mut().play_until(turn.end);
        if player.borrow_mut().has_diverged() {
            player.borrow_mut().abandon_turn();
            continue;
        }
        player.borrow_mut().read_comments();
        player.borrow_mut().evaluation.check_directives(&journal)?;
        let has_lines = !player.borrow().rest().is_empty();
        if has_lines && !journal.log().has_stopped {
            session(turn, turns.get(index + 1))?;
        }
        player.borrow_mut().finish_turn();
        player.borrow_mut().evaluation.check_directives(&journal)?;
    }
    let mut player = player.borrow_mut();
    // A divergence at the last command still concerns the files that would run next.
    player.has_diverged();
    Ok(Playback::of_run(&journal, &mut player.evaluation, testbed))
}

impl<'s, S: Stage> Sessions<'s, S> {
    fn take_turn(
        &mut self,
        turn: &Turn,
        next: Option<&Turn>,
        console: &'s mut dyn Console,
    ) -> Result<(), Finding> {
        let (tool, _) = turn.target;
        let options = self.options();
        let variables = self.player.borrow().login_variables();
        // A single command is a program of its own, beside the tool's session.
        let is_single = !variables.is_empty();

        let mut session = match self.open.iter().position(|(open, _)| *open == tool && !is_single) {
            Some(at) => Some(self.open.remove(at).1),
            None => self.start(turn, console, options, is_single)?,
        };
        if let Some(ToolSession::Cli(session)) = &mut session {
            session.variables = variables;
        }

        if let Some(mut session) = session {
            self.testbed.resume_session(tool);
            self.journal.run_commands(session.shell(), options.on_error, self.testbed);
            if self.player.borrow().is_waiting() && !is_single {
                self.open.push((tool, session));
            } else {
                let mark = self.journal.mark();
                session.shell().say_goodbye();
                if self.player.borrow().omits_goodbye() {
                    self.journal.discard_since(mark);
                }
            }
        }

        let has_stopped = self.journal.log().has_stopped;
        self.close(|open| has_stopped || next.is_none_or(|next| next.ends(open)));
        Ok(())
    }

    /// Returns the options of a turn, and tells the player those that concern it.
    fn options(&self) -> SessionOptions {
        let mut player = self.player.borrow_mut();
        let is_test = self.testbed.supports_directives();
        // Nothing can go wrong on a test cluster, so there a page need not show its confirmations.
        let caution = if is_test && player.form.may_omit_answers() { Caution::Taken } else { Caution::Asked };
        let mut options = self.testbed.options(SessionOptions { caution, ..SessionOptions::default() });
        let stated = self.testbed.options(SessionOptions { on_error: OnError::Stop, ..options }).on_error;
        // Where changes last, the operator's word counts for more than the file's.
        let given = self.testbed.environment.arguments.on_error;
        player.stop_rule = match (given, stated) {
            _ if is_test => StopRule::Never,
            (Some(OnError::Continue), _) => StopRule::Never,
            (None, OnError::Continue) => self.stop_rule.despite_failures(),
            (Some(OnError::Stop), _) | (None, OnError::Stop) => self.stop_rule,
        };
        if !is_test && let Some(given) = given {
            options.on_error = given;
        }
        player.evaluation.is_on_test_cluster = is_test;
        player.take_answers(options)
    }

    /// Starts a tool, and keeps as much of its banner as the file expects. Returns `None` if the tool fails at startup.
    fn start(
        &self,
        turn: &Turn,
        console: &'s mut dyn Console,
        options: SessionOptions,
        is_single: bool,
    ) -> Result<Option<ToolSession<'s>>, Finding> {
        let form = self.player.borrow().form;
        let head = self.player.borrow().head();
        let pin = match pin_use(turn.target.0, self.player.borrow().remaining_steps()) {
            _ if is_single => PinUse::Ignored,
            // A page may show the prompt, so the player answers it.
            PinUse::ForLogin if form.may_omit_answers() => PinUse::Ignored,
            pin => pin,
        };

        // A clone may have been added since the last session.
        let dials = self.testbed.dials(Tool::Console, None).map_err(Finding::unusable)?;
        self.player.borrow_mut().evaluation.hsms =
            dials.into_iter().flat_map(|it| [it.name, it.hostname]).collect();

        let mark = self.journal.mark();
        let mut session = self.testbed.open(turn.target, console, options).map_err(Finding::unusable)?;
        let has_started = self.testbed.start_up(&mut session, options, pin);

        // A session that was copied from a terminal begins with key_mgmt_util's list of commands.
        if head.iter().any(|line| line.contains(banner::COMMAND_LIST)) {
            self.journal.print(&kmu::list());
        }
        if !form.may_omit_banner() {
            self.journal.trim_banner(mark, &head, has_started);
        } else if has_started && !turn.shows_banner {
            self.journal.discard_since(mark);
        }
        if !has_started {
            self.journal.log().checks_startup = true;
        }
        Ok(has_started.then_some(session))
    }

    /// Ends some sessions, as the end of their input does. The file does not show that.
    fn close(&mut self, is_over: impl Fn(Tool) -> bool) {
        let mark = self.journal.mark();
        for (_, mut session) in self.open.extract_if(.., |(tool, _)| is_over(*tool)) {
            session.shell().say_goodbye();
        }
        self.journal.discard_since(mark);
        if self.open.is_empty() {
            self.testbed.end_session();
        }
    }
}
