//! The first stage of `check`, which classifies the lines of a transcript, and divides them into sessions.
//! [`markdown`](super::markdown) does the same for a Markdown page.

pub(super) mod conflict;
pub(super) mod layout;
pub(super) mod plain;
pub(super) mod saved_text;
pub(super) mod turns;
