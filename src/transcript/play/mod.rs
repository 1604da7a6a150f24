//! The second stage of `check`, which runs the lines of a file and records the sessions in a
//! [`Journal`](super::journal::Journal).
//!
//! `sessions` has the loop that starts the tools. They read their input from the `player`, which takes it from the
//! file. `library` is the entry point for tests. A script is played by `recording`, whose input is the `recorder`.

pub(super) mod library;
pub(super) mod player;
mod recorder;
pub(super) mod recording;
pub(super) mod sessions;
