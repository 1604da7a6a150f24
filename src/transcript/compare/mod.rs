//! The third stage of `check`. It takes the journal, which records what each command has printed, and compares that
//! with the output that the file shows. The result has the changes that would make the file match, and the commands
//! that have failed.
//!
//! `evaluation` chooses the comparison. A transcript shows the whole output, which `whole` compares. A Markdown page
//! may show only some lines, which `excerpt` compares. Both match one `part` at a time, which is usually a line, and
//! whose wildcards are described in `pattern`. [`tolerance`] lists the differences that do not count.

mod align;
pub(super) mod evaluation;
pub(super) mod excerpt;
pub(super) mod failure_words;
mod numbered;
pub(super) mod part;
pub(super) mod pattern;
pub(super) mod reason;
mod repair_advice;
pub(super) mod stale_lines;
pub(super) mod stop;
pub(super) mod tolerance;
pub(super) mod whole;
mod word_set;
