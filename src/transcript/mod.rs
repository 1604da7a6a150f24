//! Transcripts: one text that is both script and expectation.
//!
//! Text after a prompt is typed there; everything else is the expected output. Lines that begin with `#` are comments,
//! and `#!` begins a directive. The module `pattern` describes the wildcards of an expected line.
//!
//! [`SavedText`] normalizes a file's line endings. A [`Player`] types a transcript, and a recorder types a script,
//! which has no prompts. Both write the session into a [`Journal`], along with the result of each command. [`Playback`]
//! then compares each command's output with its expected lines. [`replay`] and [`record_script`] do all this on a
//! testbed, for a file with sessions of any tool. [`markdown`] plays the sessions in the code blocks of a page.

mod advice;
mod banner;
mod compare;
mod diff;
mod earlier_wording;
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
mod saved;
mod saved_outcome;
mod scenario;
mod section;
mod wildcards;

pub use crate::deprecated::transcript::*;
pub use compare::{as_saved, with_wildcards};
pub use diff::diff;
pub use journal::Journal;
pub use on_cluster::{play, record, record_on};
pub use part::Strictness;
pub use password::{masked_passwords, typed_passwords};
pub use playback::{Failure, FailureKind, Playback, UnplayedLine, UnplayedReason};
pub use player::{Player, Stage};
pub use saved::{Kind, SavedText};
pub(crate) use scenario::without_prose;
pub use scenario::{record_script, replay, replay_staged, replay_with};
