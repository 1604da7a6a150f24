//! The arguments of an old command, as the rule that translates the command reads them.
//!
//! [`Words`] records each read, so that no argument is dropped unnoticed. The line gets a TODO if the rule has not read
//! an argument, or if the rule needed the value of an argument that contains a shell variable.

use std::cell::RefCell;

use super::key_word::{IfUnknown, KeyWord};
use super::variable::has_variable;
use crate::tools::grammar::{Argument, Kind, attribute_number};
use protocol::attribute::Attribute;
use protocol::user::UserType;

/// A command's arguments by their declared names, with a record of which ones the rule has read.
pub(super) struct Words<'a> {
    /// Each argument on the line, with its value if it takes one.
    given: &'a [(&'static Argument, Option<&'a str>)],
    /// The names that have been read.
    read: RefCell<Vec<&'static str>>,
    /// The names whose values the rule has inspected, and which therefore must not contain a variable.
    literal: RefCell<Vec<&'static str>>,
}

impl<'a> Words<'a> {
    pub(super) fn new(given: &'a [(&'static Argument, Option<&'a str>)]) -> Self {
        Self { given, read: RefCell::default(), literal: RefCell::default() }
    }

    /// Returns whether a flag is given.
    pub(super) fn has(&self, flag: &'static str) -> bool {
        self.find(flag).is_some()
    }

    /// Returns a value that the rule has to inspect, such as a key type. If it contains a variable, the line gets a
    /// TODO.
    pub(super) fn value(&self, name: &'static str) -> Option<&'a str> {
        self.literal.borrow_mut().push(name);
        self.find(name).flatten()
    }

    /// Like [`value`](Self::value), for an argument that the old tool requires.
    pub(super) fn required(&self, name: &'static str) -> &'a str {
        self.value(name).unwrap_or_default()
    }

    /// Returns a value that is passed on unchanged, such as a label, and so may contain variables. It is empty if the
    /// argument is not given.
    pub(super) fn text(&self, name: &'static str) -> &'a str {
        self.find(name).flatten().unwrap_or_default()
    }

    /// Like [`text`](Self::text), for a handle or a label.
    pub(super) fn key(&self, wanted: &'static str) -> KeyWord<'a> {
        let values = self.given.iter().filter_map(|(argument, value)| Some((*argument, (*value)?)));
        let argument = self.given.iter().find(|(argument, _)| name(argument) == wanted);
        let class_in_pair = argument.and_then(|(argument, _)| argument.of_pair.class(values));
        KeyWord { text: self.text(wanted), class_in_pair, if_unknown: IfUnknown::Warn }
    }

    /// Marks all arguments except files as read. This suits a read-only command, whose remaining arguments only select
    /// what is shown. A file stays unread, because the new command would not write it.
    pub(super) fn ignore_rest(&self) {
        let ignored = self.given.iter().filter(|(argument, _)| argument.kind != Kind::File);
        self.read.borrow_mut().extend(ignored.map(|(argument, _)| name(argument)));
    }

    /// Returns a reason for each argument that the rule has not translated.
    pub(super) fn untranslated(&self) -> Vec<String> {
        let reason = |(argument, value): &(&Argument, Option<&str>)| match name(argument) {
            name if !self.read.borrow().contains(&name) => Some(format!("{name} has no equivalent")),
            name if value.is_some_and(has_variable) && self.literal.borrow().contains(&name) => {
                Some(format!("{name} is a variable, and the new command depends on its value"))
            }
            _ => None,
        };
        self.given.iter().filter_map(reason).collect()
    }

    /// Marks an argument as read. Returns `None` if it is not given, and `Some(None)` for a flag without a value.
    fn find(&self, wanted: &'static str) -> Option<Option<&'a str>> {
        self.read.borrow_mut().push(wanted);
        self.given.iter().find(|(argument, _)| name(argument) == wanted).map(|(_, value)| *value)
    }
}

fn name(argument: &Argument) -> &'static str {
    argument.flag.unwrap_or(argument.name)
}

/// Returns the `cloudhsm-cli` role for a user type.
pub(super) fn role(user_type: UserType) -> Option<&'static str> {
    match user_type {
        UserType::Co => Some("admin"),
        UserType::Cu => Some("crypto-user"),
        UserType::PreCo | UserType::Au | UserType::Unknown => None,
    }
}

/// Returns the `cloudhsm-cli` name of an attribute, given its old number or name: `wrap-with-trusted` for
/// `OBJ_ATTR_WRAP_WITH_TRUSTED`.
pub(super) fn attribute(word: &str) -> Option<String> {
    let attribute = Attribute::numbered(word.parse().ok().or_else(|| attribute_number(word))?)?;
    Some(attribute.name().strip_prefix("OBJ_ATTR_")?.to_lowercase().replace('_', "-"))
}
