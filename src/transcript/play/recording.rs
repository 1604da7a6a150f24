//! Records a script. The loop that runs a pipe, [`Piped`], also runs a recording, while a [`Recorder`] stands between
//! that loop and the script, and writes down what passes.
//!
//! A replay closes a session before it runs the directives above the next session, and starts the next tool after them.
//! So the recorder hands the script out in the same [`Section`]s, or else the transcript would not pass.

use std::cell::RefCell;
use std::rc::Rc;

use super::recorder::Recorder;
use crate::runner::{Directed, Director, Driver, Ending, Piped, Runner, RunnerError, SessionOptions};
use crate::tools::{Session, Tool};
use crate::transcript::compare::evaluation::Evaluation;
use crate::transcript::compare::whole::Change;
use crate::transcript::finding::Finding;
use crate::transcript::form::Form;
use crate::transcript::journal::{Entry, Journal};
use crate::transcript::line::{AS_SCRIPT, directive};
use crate::transcript::parsed::ParsedLine;
use crate::transcript::password::pin_use;
use crate::transcript::read::turns::{Section, sections};
use crate::transcript::{Playback, Stage, Strictness};
use crate::ui::{Console, DirectiveLine, Event, InputKind};

/// A recording in progress.
#[derive(Clone, Copy)]
struct Recording<'a> {
    piped: &'a Piped,
    journal: &'a Journal,
}

/// Runs a script as if it were piped into the tool, and returns its transcript.
pub(crate) fn record_sessions(script: &str, runner: &Rc<Runner>) -> Result<Playback, Finding> {
    let lines: Vec<&str> = files::lines(script).collect();
    let mut sections = sections(&lines);
    sections.iter_mut().for_each(Section::start_at_first_fault);
    let journal = Journal::default();
    journal.join(runner);
    let piped = Piped::new(Tool::Cmu, Rc::clone(runner), Driver::Recording);
    let recording = Recording { piped: &piped, journal: &journal };

    let recorder = RefCell::new(Recorder::new(script, &lines, &sections, &journal, runner));
    let mut source = &recorder;
    let mut console = Directed::new(&mut source, recording, runner.guard.clone());
    piped
        .run_sessions(&mut console, |console, _, _, _| recording.run_section(console, &recorder))
        .map_err(Finding::unusable)?;
    Evaluation::new(&[], Form::AllPrompts, Strictness::Exact).check_directives(&journal)?;
    let has_skipped_prompts = recorder.into_inner().finish();

    // A script gets fewer prompts than AWS's tool shows. The line `AS_SCRIPT` makes a replay skip those prompts, too.
    if has_skipped_prompts {
        journal.log().entries.insert(0, Entry::Kept(format!("{AS_SCRIPT}\n")));
    }

    let form = if has_skipped_prompts { Form::FewerPrompts } else { Form::AllPrompts };
    let mut playback = Playback::of_run(&journal, &mut Evaluation::new(&[], form, Strictness::Exact), runner);
    // The whole transcript is new text, so the diff shows all of it.
    playback.changes = vec![Change::Added(playback.text.clone())];
    playback.output_starts = None;
    Ok(playback)
}

impl Recording<'_> {
    /// Runs the rest of a section's lead, and then its session, unless the lead asks for another one.
    fn run_section(
        self,
        console: &mut dyn Console,
        recorder: &RefCell<Recorder<'_>>,
    ) -> Result<Ending, RunnerError> {
        console.ask("", InputKind::NextSession);
        if self.has_halted() {
            return Ok(Ending::Lines(0));
        }
        let section = recorder.borrow_mut().begin_body();
        if let Some(section) = section.filter(|section| !section.body().is_empty()) {
            self.run_session(console, section)?;
        }
        recorder.borrow_mut().end_body();
        Ok(if self.journal.log().has_stopped { Ending::Last(0) } else { Ending::Lines(0) })
    }

    /// Starts the tool of a section, and runs its commands. Unlike a pipe, a recording has no tool of its own, so the
    /// section's commands choose the tool if no directive does.
    fn run_session(self, console: &mut dyn Console, section: &Section<'_>) -> Result<(), RunnerError> {
        let Self { piped, journal } = self;
        let runner = piped.runner();
        let banner_start = journal.mark();
        let (tool, _) = section.target;
        let body = section.body();
        let pin = pin_use(tool, &ParsedLine::of_script(tool, &body));
        let work = |shell: Option<&mut dyn Session>| {
            // The startup banner is left out, unless the body begins with a directive that injects a fault. There, the
            // banner above the directive tells a replay to connect first, and only then to inject the fault.
            if directive(&body).is_none() {
                journal.trim_banner(banner_start, &[], shell.is_some());
            }
            let Some(shell) = shell else {
                journal.log().checks_startup = true;
                return;
            };
            journal.run_commands(shell, runner);
            shell.say_goodbye();
        };
        console.notify(Event::SessionBegins(&piped.session_rules(tool)));
        runner.session_with_pin(section.target, console, runner.options(SessionOptions::default()), pin, work)
    }
}

impl Director for Recording<'_> {
    fn direct(&self, directive: &DirectiveLine, _: &mut dyn Console) {
        self.journal.run_directive(directive.place.line, &directive.text, &mut { self.piped });
    }

    fn has_halted(&self) -> bool {
        self.piped.has_halted()
            || self.journal.log().has_error()
            || self.piped.runner().as_ref().is_cancelled()
    }
}

impl Stage for &Piped {
    fn direct(&mut self, directive: &str) -> Result<String, String> {
        self.run_directive(directive).map(|()| String::new()).map_err(|error| error.to_string())
    }
}
