//! Transcripts: one text that is both script and expectation.
//!
//! Text behind a prompt or a question is typed there; everything else is what the console should print.
//! Lines that begin with `#` are remarks, `#!` are stage directions for whoever plays them. In an expected line `[..]`
//! stands for anything, and `[=name]` for the same at each place; a line `[caution]` stands for the banner before a
//! change.
//!
//! Four steps know nothing of each other: [`Saved`] reads what an editor has written, a [`Player`] types it,
//! [`as_saved`] or [`with_wildcards`] finds what the console did otherwise, and [`diff()`] shows that. [`replay`] runs a file
//! with sessions of any tool on a testbed, and [`record_script`] makes a transcript of a script, which has no prompts.

mod advice;
mod compare;
mod diff;
mod earlier_help;
pub(crate) mod line;
mod password;
mod player;
mod recorder;
mod saved;
mod scenario;
mod section;
mod start;

use std::cell::RefCell;
use std::rc::Rc;

use tokio::runtime::Runtime;

use crate::cmu::{Caution, Session};
use crate::shell::{self, OnError, Tool, Unreachable};
use client::cluster::Cluster;
use client::interrupt::Interrupt;

pub use compare::{as_saved, with_wildcards};
pub use diff::diff;
pub use password::{masked_passwords, typed_passwords};
pub use player::{Player, Stage};
use recorder::Recorder;
pub use saved::{Kind, Saved};
pub use scenario::{record_script, replay};

/// A session that was played.
pub struct Played {
    /// The session, as a transcript has it.
    pub text: String,
    /// The lines that should have been typed, and were not.
    pub unplayed: Vec<Unplayed>,
}

/// A line that was not played.
pub struct Unplayed {
    /// Counts from 1.
    pub number: usize,
    /// The line without its password.
    pub line: String,
}

/// Plays a transcript on a cluster.
///
/// # Errors
///
/// The first stage direction that was not obeyed, and why.
pub fn play(
    transcript: &str,
    stage: impl Stage,
    cluster: Cluster,
    interrupt: Interrupt,
    runtime: Rc<Runtime>,
) -> Result<Played, String> {
    let mut player = Player::new(transcript, stage);
    player.read_remarks();
    let (text, head) = (player.text(), player.head());
    run(Session::new(&mut player, cluster, interrupt, runtime), &text, &head);
    match player.trouble().take() {
        Some(trouble) => Err(trouble),
        None => Ok(player.finish()),
    }
}

/// Plays a script, as if it came from a pipe, and writes the session down as a transcript.
#[must_use]
pub fn record(script: &str, cluster: Cluster, interrupt: Interrupt, runtime: Rc<Runtime>) -> Played {
    let mut recorder = Recorder::new(script, Tool::Console, None);
    let text = recorder.text();
    run(Session::new(&mut recorder, cluster, interrupt, runtime), &text, &[]);
    recorder.finish()
}

/// As [`record`], with a stage for the script's directions.
///
/// # Errors
///
/// The first stage direction that was not obeyed, and why.
pub fn record_on(
    script: &str,
    mut stage: impl Stage,
    caution: Caution,
    cluster: Cluster,
    interrupt: Interrupt,
    runtime: Rc<Runtime>,
) -> Result<Played, String> {
    let mut recorder = Recorder::new(script, Tool::Console, Some(&mut stage));
    recorder.read_remarks();
    let text = recorder.text();
    let mut session = Session::new(&mut recorder, cluster, interrupt, runtime);
    session.caution = caution;
    run(session, &text, &[]);
    recorder.trouble.take().map_or_else(|| Ok(recorder.finish()), Err)
}

/// Runs a session whose console writes to `text`; `head` is what stands above the first prompt of its transcript.
fn run(mut session: Session<'_>, text: &RefCell<String>, head: &[String]) {
    let before = text.borrow().len();
    let has_started = shell::start_up(&mut session, false, Unreachable::GiveUp);
    start::trim(&mut text.borrow_mut(), before, head, has_started);
    if has_started {
        shell::run(&mut session, OnError::Continue);
    }
}
