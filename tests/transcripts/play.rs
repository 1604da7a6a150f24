//! Plays the project's own transcripts with the player of `check`, and compares them byte for byte.

use client::cluster::Cluster;
use client::interrupt::Interrupt;
use cloudhsm::cmu::Session;
use cloudhsm::console::{Console, Input};
use cloudhsm::kmu::{self, SingleCommand};
use cloudhsm::outcome::Outcome;
use cloudhsm::shell::{self, OnError, Shell, Unreachable};
use cloudhsm::testbed::Testbed;
use cloudhsm::transcript::{Player, Strictness, UnplayedReason, replay_with};
use protocol::Secret;
use std::rc::Rc;

use tokio::runtime::Runtime;

use crate::stage::{Stage, Tool};

/// Plays a transcript, and returns it as it should read.
pub(crate) fn play(transcript: &str) -> Result<String, String> {
    let runtime = Rc::new(Runtime::new().unwrap());
    let interrupt = Interrupt::default();
    assert!(transcript.starts_with("# "), "the first line says what the transcript shows");
    let stage = Stage::new(Rc::clone(&runtime), interrupt.clone());
    let testbed = Testbed::existing(Vec::new());
    let played = replay_with(transcript, &testbed, stage, Strictness::Exact, |player, _| {
        let cluster = player.stage.console();
        match player.stage.tool.clone() {
            Tool::Console => run_console(player, cluster, interrupt.clone(), Rc::clone(&runtime)),
            tool => run_kmu(player, &tool, cluster, interrupt.clone(), Rc::clone(&runtime)),
        }
        Ok(())
    })?;
    match played.unplayed.iter().find(|line| line.reason == UnplayedReason::NotPlayed) {
        Some(line) => Err(format!("line {}: never reached\n{}", line.number, played.diff("transcript"))),
        None => Ok(played.text),
    }
}

fn run_console(player: &mut Player<Stage>, cluster: Cluster, interrupt: Interrupt, runtime: Rc<Runtime>) {
    let journal = player.journal();
    let Stage { shows_start, unreachable, is_person, .. } = player.stage;
    let before = journal.take_printed();
    let mut operator = Operator { console: player, is_person };
    let mut session = Session::new(&mut operator, cluster, interrupt, runtime);
    let started = shell::start_up(&mut session, true, unreachable);
    assert!(shows_start || started || unreachable == Unreachable::GiveUp);
    let banner = journal.take_printed();
    journal.print(&(before + if shows_start { &banner } else { "" }));
    journal.run(
        started.then_some(&mut session as &mut dyn Shell),
        OnError::Continue,
        &Testbed::existing(Vec::new()),
    );
}

fn run_kmu(
    player: &mut Player<Stage>,
    tool: &Tool,
    cluster: Cluster,
    interrupt: Interrupt,
    runtime: Rc<Runtime>,
) {
    let journal = player.journal();
    let Stage { shows_start, minimum_nodes, build, is_person, .. } = player.stage;
    let login = player.stage.login.clone();
    let before = journal.take_printed();
    let mut operator = Operator { console: player, is_person };
    let mut session = kmu::Session::new(&mut operator, cluster, minimum_nodes, interrupt, runtime);
    session.build = build;
    let started = kmu::start_up(&mut session);
    if let Some(login) = login {
        assert_eq!(kmu::run_line(&mut session, &login), Outcome::Done);
    }
    assert!(shows_start || started);
    let banner = journal.take_printed();
    journal.print(&(before + if shows_start { &banner } else { "" }));
    if let Tool::Single(words) = tool {
        let outcome = SingleCommand::parse(words).unwrap().run(&mut session);
        return journal.print(&format!("\nended: {outcome:?}\n"));
    }
    journal.run(
        started.then_some(&mut session as &mut dyn Shell),
        OnError::Continue,
        &Testbed::existing(Vec::new()),
    );
}

/// A console whose operator can be a person, who gets advice that programs do not see.
struct Operator<'a> {
    console: &'a mut dyn Console,
    is_person: bool,
}

impl Console for Operator<'_> {
    fn line(&mut self, prompt: &str) -> Input<String> {
        self.console.line(prompt)
    }

    fn answer(&mut self, prompt: &str) -> Input<String> {
        self.console.answer(prompt)
    }

    fn secret(&mut self, prompt: &str) -> Input<Secret> {
        self.console.secret(prompt)
    }

    fn print(&mut self, text: &str) {
        self.console.print(text);
    }

    fn advise(&mut self, what: &str) {
        if self.is_person {
            self.print(&format!("{what}\n"));
        }
    }

    fn has_person(&self) -> bool {
        self.is_person
    }

    fn is_lost(&self) -> bool {
        self.console.is_lost()
    }
}
