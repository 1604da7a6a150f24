//! Transcripts: one text that is both script and expectation.
//!
//! Text after a prompt is typed there; everything else is the expected output. Lines that begin with `#` are comments,
//! and `#!` begins a directive. The module `pattern` describes the wildcards of an expected line.
//!
//! `check` works in four stages:
//!
//! 1. **Read.** A `Runbook` is a transcript or a [`markdown`] page, read once. Each line gets a kind (`line`) and a place
//!    (`layout`), and the lines are divided into the turns of the sessions (`step`).
//! 2. **Play.** One loop (`sessions`) runs the turns. A [`Player`] types the lines, and writes the session into a
//!    [`Journal`], along with the result of each command. For a script, a recorder takes the player's place.
//! 3. **Evaluate.** Each command's output is compared with its expected lines (`evaluation`). The result is a
//!    [`Playback`], whose changes `update` applies to the file.
//! 4. **Report.** Whatever there is to say is a `Finding`, which the program renders.
//!
//! [`replay`] and [`record_script`] do this on a testbed, for a file with sessions of any tool.

mod advice;
mod banner;
mod compare;
mod diff;
mod earlier_wording;
mod evaluation;
mod failure;
mod finding;
mod hints;
mod journal;
mod layout;
pub(crate) mod line;
pub mod markdown;
mod mask;
mod numbered;
mod on_cluster;
mod part;
mod password;
mod pattern;
mod playback;
mod player;
mod recorder;
mod release;
mod runbook;
mod saved;
mod saved_outcome;
mod scenario;
mod section;
mod sessions;
mod stage;
mod step;
mod update;
mod wildcards;

pub use crate::deprecated::transcript::*;
pub use compare::{as_saved, with_wildcards};
pub use diff::diff;
pub(crate) use evaluation::StopRule;
pub use failure::{Failure, FailureKind, UnplayedLine, UnplayedReason};
pub(crate) use finding::{Finding, FindingKind, Severity};
pub use journal::Journal;
pub use on_cluster::{play, record, record_on};
pub use part::Strictness;
pub use password::{masked_passwords, typed_passwords};
pub use playback::Playback;
pub(crate) use player::Operator;
pub use player::Player;
pub(crate) use runbook::{Prepared, Runbook};
pub use saved::{Kind, SavedText};
pub(crate) use scenario::record_sessions;
pub use scenario::{record_script, replay, replay_staged, replay_with};
pub use stage::Stage;
pub(crate) use step::ClusterKind;
