//! The second stage of `check`, which runs the lines of a file and records the sessions in a
//! [`Journal`](super::journal::Journal).
//!
//! `sessions` has the loop that starts the tools. They read their input from the `player`, which takes it from the
//! file. When a script is recorded, the `recorder` takes the player's place. `library` has the entry points.

pub(super) mod library;
pub(super) mod player;
mod recorder;
pub(super) mod sessions;
