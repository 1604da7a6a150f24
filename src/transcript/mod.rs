//! Plays, compares and records transcripts, for the subcommands `check` and `record`. A transcript is the text of a
//! session, and serves both as the script and as the expected output.
//!
//! Text after a prompt is typed there; everything else is the expected output. Lines that begin with `#` are comments.
//! `#!` begins a *directive*, which is an instruction for the test and not for the tool, as in
//! `#! server 1 dies after 2`. The module `compare::pattern` describes the wildcards of an expected line. A *page* is a
//! Markdown file whose code blocks show sessions.
//!
//! `check` works in four stages, each a directory. The other files of this module have what the stages share.
//!
//! 1. **`read`.** A `Runbook` is a transcript or a [`markdown`] page, read once. Each line becomes a `ParsedLine`, and the
//!    steps are divided into turns. A turn is a run of consecutive lines that one session reads.
//! 2. **`play`.** One loop runs the turns. A [`Player`] types the lines, and writes the session into a [`Journal`], along
//!    with the result of each command.
//! 3. **`compare`.** Each command's output is compared with its expected lines.
//! 4. **`report`.** The result is a [`Playback`], whose changes an update applies to the file. Each error, warning or
//!    hint is a `Finding`, which the program renders.
//!
//! [`replay`] and [`record_script`] run these stages for a file with sessions of any tool. They work on a testbed,
//! which is a cluster and its optional clone.

mod banner;
mod compare;
mod failure;
mod finding;
mod form;
mod gap;
mod journal;
pub(crate) mod line;
pub mod markdown;
mod parsed;
mod password;
mod play;
mod read;
mod report;
mod runbook;
mod severity;
mod stage;

pub use crate::deprecated::transcript::*;
pub(crate) use compare::evaluation::OnWarning;
pub use compare::part::Strictness;
pub(crate) use compare::stop::StopRule;
pub use compare::whole::{as_saved, with_wildcards};
pub use failure::{Failure, FailureKind, UnplayedLine, UnplayedReason};
pub(crate) use finding::{Finding, FindingKind};
pub use journal::Journal;
pub(crate) use parsed::ClusterKind;
pub(crate) use password::has_secrets;
pub use password::{masked_passwords, typed_passwords};
pub(crate) use play::library::record_sessions;
pub use play::library::{record_script, replay, replay_staged, replay_with};
pub use play::on_cluster::{play, record, record_on};
pub(crate) use play::player::PlayedAs;
pub use play::player::Player;
pub(crate) use read::conflict::refuse_conflicts;
pub use read::saved_text::{Kind, SavedText};
pub use report::diff::diff;
pub use report::playback::Playback;
pub(crate) use runbook::{Prepared, Runbook, first_test_step, refuse_standard_streams};
pub(crate) use severity::Severity;
pub use stage::Stage;
