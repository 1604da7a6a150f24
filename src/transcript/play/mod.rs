//! The second stage: the steps of a file go in, and a [`Journal`](super::Journal) of the sessions comes out.
//!
//! `sessions` is the loop, and the `player` is the console of its sessions. For a script, the `recorder` takes the
//! player's place. `library` and `on_cluster` have the public functions.

pub(super) mod library;
pub(super) mod on_cluster;
pub(super) mod player;
mod recorder;
pub(super) mod sessions;
