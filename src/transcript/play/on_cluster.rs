//! Plays or records one session of `cloudhsm_mgmt_util` on connections that the caller has made. In contrast,
//! [`replay`](crate::transcript::replay) and [`record_script`](crate::transcript::record_script) connect to a testbed,
//! and support all tools.

use std::rc::Rc;

use tokio::runtime::Runtime;

use super::library::{record_with, replay_with, run_session};
use crate::cmu::{Caution, Session};
use crate::shell::{self, OnError, Shell, Unreachable};
use crate::testbed::Testbed;
use crate::transcript::compare::stop::StopRule;
use crate::transcript::finding::Finding;
use crate::transcript::{Journal, Playback, Stage, Strictness};
use client::cluster::Cluster;
use client::interrupt::Interrupt;

/// The error for a file with a second session. The first session has consumed the caller's connections.
const ONE_SESSION: &str = "these connections serve one session";

/// Plays a transcript on a cluster.
///
/// # Errors
///
/// If a directive fails.
pub fn play(
    transcript: &str,
    stage: impl Stage,
    cluster: Cluster,
    interrupt: Interrupt,
    runtime: Rc<Runtime>,
) -> Result<Playback, String> {
    let mut parts = Some((cluster, interrupt, runtime));
    replay_with(transcript, &Testbed::existing(Vec::new()), stage, Strictness::AsSaved, |player, _| {
        let (cluster, interrupt, runtime) = parts.take().ok_or(ONE_SESSION)?;
        let journal = player.journal();
        let head = player.head();
        run(Session::new(player, cluster, interrupt, runtime), &journal, Some(&head));
        Ok(())
    })
}

/// Runs a script as if it were piped into the tool, and returns its transcript. Directives are ignored. The transcript
/// is empty if the script has more than one session.
#[must_use]
pub fn record(script: &str, cluster: Cluster, interrupt: Interrupt, runtime: Rc<Runtime>) -> Playback {
    record_on(script, NoStage, Caution::Asked, cluster, interrupt, runtime).unwrap_or_default()
}

/// A stage that treats directives as comments.
struct NoStage;

impl Stage for NoStage {
    fn direct(&mut self, _: &str) -> Result<String, String> {
        Ok(String::new())
    }
}

/// Records as [`record`] does, with a stage that runs the script's directives.
///
/// # Errors
///
/// If a directive fails.
pub fn record_on(
    script: &str,
    stage: impl Stage,
    caution: Caution,
    cluster: Cluster,
    interrupt: Interrupt,
    runtime: Rc<Runtime>,
) -> Result<Playback, String> {
    let mut parts = Some((cluster, interrupt, runtime));
    let testbed = Testbed::existing(Vec::new());
    let recorded = record_with(script, &testbed, stage, StopRule::Never, |console, journal, _, head| {
        let (cluster, interrupt, runtime) = parts.take().ok_or_else(|| Finding::unusable(ONE_SESSION))?;
        let mut session = Session::new(console, cluster, interrupt, runtime);
        session.caution = caution;
        run(session, journal, head);
        Ok(())
    });
    recorded.map_err(Finding::message)
}

/// Starts the session and runs its commands. `head` has the transcript's lines above its first prompt, which select how
/// much of the startup banner is kept. `None` keeps the whole banner.
fn run(mut session: Session<'_>, journal: &Journal, head: Option<&[String]>) {
    let banner_start = journal.mark();
    let has_started = shell::start_up(&mut session, false, Unreachable::GiveUp);
    let shell = has_started.then_some(&mut session as &mut dyn Shell);
    run_session(
        shell,
        journal,
        head.map(|head| (banner_start, head)),
        OnError::Continue,
        &Testbed::existing(Vec::new()),
    );
}
