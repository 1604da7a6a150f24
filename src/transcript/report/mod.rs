//! The last stage: the changes go in, and a [`Playback`](super::Playback) comes out, with the updated text and a diff
//! without passwords.

pub(super) mod diff;
mod mask;
pub(super) mod playback;
pub(super) mod stabilize;
mod update;
