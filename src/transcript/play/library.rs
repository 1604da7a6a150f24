//! Replays a transcript on a [`Stage`] of the caller's, which runs its directives.

use super::sessions;
use crate::runner::Runner;
use crate::transcript::finding::Finding;
use crate::transcript::read::turns::turns;
use crate::transcript::{Playback, Player, Stage, Strictness};

/// Replays sessions that have no text around them, with a custom stage for the directives.
///
/// # Errors
///
/// If a directive fails.
pub fn replay_staged(
    transcript: &str,
    runner: &Runner,
    stage: impl Stage,
    strictness: Strictness,
) -> Result<Playback, String> {
    let player = Player::of_transcript(transcript, strictness, stage);
    sessions::play(player, &turns(transcript), runner, None).map_err(Finding::message)
}
