//! The last stage of `check`, which turns the differences between expected and printed output into a
//! [`Playback`](super::Playback). A playback has the updated text of the file, and a diff without passwords.

pub(super) mod diff;
mod mask;
pub(super) mod playback;
pub(super) mod stabilize;
mod unmatched;
mod update;
