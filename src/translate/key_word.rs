//! A word that stands for a key in an old command, with what its translation needs to know about the command.

use super::variable::expansions;
use crate::tools::grammar::is_label;
use protocol::key::KeyClass;

/// A handle or a label in an old command.
#[derive(Clone, Copy)]
pub(super) struct KeyWord<'a> {
    pub(super) text: &'a str,
    /// The key that the command takes if the text is the label of a pair, or `None` if it refuses such a label.
    pub(super) class_in_pair: Option<KeyClass>,
    pub(super) if_unknown: IfUnknown,
}

/// What to do with a label if nothing shows whether it is a pair's.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum IfUnknown {
    /// Name the class, because the command takes no secret key.
    NameClass,
    /// Name no class, because the new command lists all keys that match.
    ListAll,
    /// Name no class, and warn that the new command would refuse a pair.
    Warn,
    /// Record a gap, because the user has to decide which key of a pair is to change.
    Gap,
}

impl KeyWord<'_> {
    pub(super) fn or_else(self, if_unknown: IfUnknown) -> Self {
        Self { if_unknown, ..self }
    }

    pub(super) fn is_label(&self) -> bool {
        is_label(self.text) && expansions(self.text).next().is_none()
    }
}
