//! The arguments of an old line. A rule has to read each one, and to allow a variable in it; otherwise the line is marked.

use std::cell::RefCell;

use super::variable::has_variable;
use crate::command::{Argument, Kind};
use protocol::attribute::Attribute;
use protocol::user::UserType;

/// The arguments, by the names that their declarations have.
pub(super) struct Words<'a> {
    given: &'a [(&'static Argument, Option<&'a str>)],
    /// The names that were asked for.
    read: RefCell<Vec<&'static str>>,
    /// Those of them whose value was to be a literal.
    literal: RefCell<Vec<&'static str>>,
}

impl<'a> Words<'a> {
    pub(super) fn new(given: &'a [(&'static Argument, Option<&'a str>)]) -> Self {
        Self { given, read: RefCell::default(), literal: RefCell::default() }
    }

    /// Whether a flag is given.
    pub(super) fn has(&self, flag: &'static str) -> bool {
        self.find(flag).is_some()
    }

    /// A value that decides about the translation, so that it cannot be a variable.
    pub(super) fn value(&self, name: &'static str) -> Option<&'a str> {
        self.literal.borrow_mut().push(name);
        self.find(name).flatten()
    }

    /// The same, if the old tool does not run without it.
    pub(super) fn must(&self, name: &'static str) -> &'a str {
        self.value(name).unwrap_or_default()
    }

    /// A value that is passed on, with its variables.
    pub(super) fn text(&self, name: &'static str) -> &'a str {
        self.find(name).flatten().unwrap_or_default()
    }

    /// For a command that changes nothing: its remaining arguments only choose what is shown, unless they name a file.
    pub(super) fn ignore_rest(&self) {
        let shown = self.given.iter().filter(|(argument, _)| argument.kind != Kind::File);
        self.read.borrow_mut().extend(shown.map(|(argument, _)| name(argument)));
    }

    /// What the rule has not carried over.
    pub(super) fn remainder(&self) -> Vec<String> {
        let reason = |(argument, value): &(&Argument, Option<&str>)| match name(argument) {
            name if !self.read.borrow().contains(&name) => Some(format!("{name} has no equivalent")),
            name if value.is_some_and(has_variable) && self.literal.borrow().contains(&name) => {
                Some(format!("{name} is a variable, and the new command depends on its value"))
            }
            _ => None,
        };
        self.given.iter().filter_map(reason).collect()
    }

    fn find(&self, wanted: &'static str) -> Option<Option<&'a str>> {
        self.read.borrow_mut().push(wanted);
        self.given.iter().find(|(argument, _)| name(argument) == wanted).map(|(_, value)| *value)
    }
}

fn name(argument: &Argument) -> &'static str {
    argument.flag.unwrap_or(argument.name)
}

/// The role in the place of a user's type.
pub(super) fn role(user_type: UserType) -> Option<&'static str> {
    match user_type {
        UserType::Co => Some("admin"),
        UserType::Cu => Some("crypto-user"),
        UserType::PreCo | UserType::Au | UserType::Unknown => None,
    }
}

/// The name of an attribute that the old tools have by number or name.
pub(super) fn attribute(word: &str) -> Option<String> {
    let by_number = word.parse().ok().and_then(Attribute::numbered);
    let attribute = by_number.or_else(|| Attribute::named(word))?;
    Some(attribute.name().strip_prefix("OBJ_ATTR_")?.to_lowercase().replace('_', "-"))
}
