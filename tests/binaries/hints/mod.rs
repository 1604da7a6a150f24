//! The hints and errors that name the next step. Most tests follow a hint literally.

mod dead_ends;
mod direction;
pub(crate) mod followed_hints;
mod next_step;
mod recovery_hints;
mod searched_sentences;
mod unlocking;
mod usage_hints;
mod user_hints;
mod wrong_cluster;
mod wrong_entry;
