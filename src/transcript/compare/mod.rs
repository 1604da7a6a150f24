//! The third stage: the journal goes in, and the changes to each command's expected lines come out, with its failure.
//!
//! `evaluation` chooses the comparison. A transcript has the `whole` output, and a page an `excerpt` of it. Both match a
//! `part` at a time, by its `pattern`. [`tolerance`] lists the differences that do not count.

mod align;
pub(super) mod doubt;
pub(super) mod evaluation;
pub(super) mod excerpt;
pub(super) mod failure_words;
mod numbered;
pub(super) mod part;
pub(super) mod pattern;
pub(super) mod reason;
pub(super) mod stop;
pub(super) mod tolerance;
pub(super) mod whole;
mod word_set;
