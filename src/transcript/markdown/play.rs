//! Plays a page. Each tool's session stays open during the turns of the others, as in terminals side by side.

use std::cell::RefCell;

use super::{Page, Turn, Values, shown};
use crate::cmu::Caution;
use crate::console::{Console, Input};
use crate::kmu;
use crate::outcome::Outcome;
use crate::shell::Tool;
use crate::testbed::{Directive, SessionOptions, Testbed, ToolSession};
use crate::transcript::journal::Journal;
use crate::transcript::password::pin_use;
use crate::transcript::player::Form;
use crate::transcript::scenario::{check_directives, evaluate};
use crate::transcript::{FailureKind, Playback, Player, Strictness};
use protocol::Secret;

type SharedPlayer<'t> = RefCell<Player<&'t Testbed>>;

/// The console of one session. All sessions read from the same player.
struct Seat<'p, 't>(&'p SharedPlayer<'t>);

/// The sessions that have not ended.
struct Sessions<'s, 't> {
    open: Vec<(Tool, ToolSession<'s>)>,
    player: &'s SharedPlayer<'t>,
    journal: Journal,
    testbed: &'t Testbed,
}

impl Page {
    /// Plays the page. The result has no value of a placeholder.
    pub(crate) fn replay(&self, values: &Values, testbed: &Testbed) -> Result<Playback, String> {
        let mut layout = self.layout.clone();
        values.fill(&mut layout);
        let mut played = self.play(&layout.transcript(), testbed).map_err(|error| values.hide(&error))?;
        // A line that begins like a fence could end its block.
        let escaped = |line: &str| match line.trim_start().get(..3) {
            Some("```" | "~~~") => format!("[\\]{line}"),
            Some(_) | None => line.to_owned(),
        };
        layout.restore(&mut played, |line| escaped(&values.hide(line)));
        played.placeholders = values.placeholders.clone();
        played.unplayed.iter_mut().for_each(|it| it.line = values.hide(&it.line));
        played.failures.iter_mut().for_each(|it| it.reason = values.hide(&it.reason));
        Ok(played)
    }

    fn play(&self, transcript: &str, testbed: &Testbed) -> Result<Playback, String> {
        let player = RefCell::new(Player::new(transcript, testbed));
        player.borrow_mut().form = Form::Page;
        let journal = player.borrow().journal();
        journal.log().origins = testbed.origins.clone();
        let mut seats: Vec<Seat<'_, '_>> = self.turns.iter().map(|_| Seat(&player)).collect();
        let mut sessions = Sessions { open: Vec::new(), player: &player, journal: journal.clone(), testbed };
        let ends = self.turns.iter().skip(1).map(|turn| turn.start).chain([self.layout.lines.len()]);
        for ((turn, end), seat) in self.turns.iter().zip(ends).zip(&mut seats) {
            player.borrow_mut().play_until(end);
            sessions.take_turn(turn, seat)?;
        }
        sessions.close(|_| true);
        let dials = testbed.dials(Tool::Console, None).map_err(|error| error.to_string())?;
        let hsms = dials.into_iter().flat_map(|dial| [dial.name, dial.hostname]).collect();
        let unexpected = shown::abridge(&mut journal.log(), hsms);
        let mut played = evaluate(&journal, transcript, Strictness::AsSaved, testbed);
        for failure in &mut played.failures {
            failure.kind = match failure.kind {
                _ if unexpected.contains(&failure.number) => FailureKind::Regression,
                FailureKind::FirstRun => FailureKind::Expected,
                kind => kind,
            };
        }
        Ok(played)
    }
}

impl<'s> Sessions<'s, '_> {
    fn take_turn(&mut self, turn: &Turn, seat: &'s mut dyn Console) -> Result<(), String> {
        let (tool, _) = turn.target;
        let ends_all = self.player.borrow().rest().iter().any(|line| Directive::is_session_start(line));
        self.close(|open| ends_all || turn.has_banner && open == tool);
        self.player.borrow_mut().read_comments();
        check_directives(&self.journal)?;
        // Nothing can go wrong on a test cluster, so there a page need not show its confirmations.
        let caution = if self.testbed.supports_directives() { Caution::Taken } else { Caution::Asked };
        let options = self.testbed.options(SessionOptions { caution, ..SessionOptions::default() });
        let options = self.player.borrow_mut().take_answers(options);
        let session = match self.open.iter().position(|(open, _)| *open == tool) {
            _ if self.journal.log().has_stopped => None,
            Some(at) => Some(self.open.remove(at).1),
            None => self.start(turn, seat, options)?,
        };
        if let Some(mut session) = session {
            self.testbed.resume_session(tool);
            let last = self.journal.run_commands(session.shell(), options.on_error);
            self.journal.log().unfired = Some(self.testbed.unused());
            if last == Some(Outcome::Quit) {
                session.shell().say_goodbye();
            } else {
                self.open.push((tool, session));
            }
        }
        self.player.borrow_mut().finish_session();
        check_directives(&self.journal)
    }

    /// Returns `None` if the tool fails at startup.
    fn start(
        &self,
        turn: &Turn,
        seat: &'s mut dyn Console,
        options: SessionOptions,
    ) -> Result<Option<ToolSession<'s>>, String> {
        let pin = pin_use(turn.target.0, self.player.borrow().rest());
        let mut session = self.testbed.open(turn.target, seat, options).map_err(|error| error.to_string())?;
        let before = self.journal.log().printed.len();
        let has_started = self.testbed.start_up(&mut session, options, pin);
        if has_started && !turn.has_banner {
            self.journal.log().printed.truncate(before);
        } else {
            self.journal.log().checks_startup = true;
        }
        if self.player.borrow().head().iter().any(|line| line.contains("Help Commands Available")) {
            self.journal.print(&kmu::list());
        }
        Ok(has_started.then_some(session))
    }

    /// Ends some sessions, as the end of their input does.
    fn close(&mut self, is_over: impl Fn(Tool) -> bool) {
        for (_, mut session) in self.open.extract_if(.., |(tool, _)| is_over(*tool)) {
            session.shell().say_goodbye();
        }
        self.journal.log().printed.clear();
        if self.open.is_empty() {
            self.testbed.end_session();
        }
    }
}

impl Console for Seat<'_, '_> {
    fn line(&mut self, prompt: &str) -> Input<String> {
        self.0.borrow_mut().line(prompt)
    }

    fn answer(&mut self, prompt: &str) -> Input<String> {
        self.0.borrow_mut().answer(prompt)
    }

    fn secret(&mut self, prompt: &str) -> Input<Secret> {
        self.0.borrow_mut().secret(prompt)
    }

    fn print(&mut self, text: &str) {
        self.0.borrow_mut().print(text);
    }

    fn expects_the_original(&self) -> bool {
        self.0.borrow().expects_the_original()
    }

    fn is_lost(&self) -> bool {
        false
    }
}
