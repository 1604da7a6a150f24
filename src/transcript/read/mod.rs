//! The first stage: a transcript's text goes in, and its lines and turns come out. [`markdown`](super::markdown) does the
//! same for a page.

pub(super) mod conflict;
pub(super) mod layout;
pub(super) mod saved_text;
pub(super) mod turns;
