//! The declaration of a command's argument.

use super::KeyOfPair;
use crate::ui::PROMPTED;
use protocol::user::UserType;

/// An argument's declaration. The same constant appears in its command's list, and is used to read the value.
#[derive(Clone, Copy, Debug)]
pub struct Argument {
    /// The value's name, which syntax lines show in angle brackets.
    pub name: &'static str,
    /// The word before the value, such as `-k` or `server`.
    pub flag: Option<&'static str>,
    /// The kind of the value.
    pub kind: Kind,
    /// Whether the argument is required.
    pub need: Need,
    /// The argument's name in usage errors, as in `{what} is missing`.
    pub what: &'static str,
    /// A one-line explanation for the help page, or empty if the command's description explains the argument.
    pub help: &'static str,
    /// The alternatives that may be given instead, such as `-hpswd` for a password.
    pub instead: &'static [Self],
    /// For a key's argument, the key that it takes if its value is the label of a pair.
    pub(crate) of_pair: KeyOfPair,
    /// What the argument makes of its command's intent.
    pub(crate) influence: Influence,
}

/// What an argument makes of its command's [`Intent`](crate::tools::Intent).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Influence {
    None,
    /// A command that is given the argument deletes.
    Deletes,
    /// A command that otherwise makes a change is a read if the argument has this number.
    ReadsAt(u32),
}

/// The kind of an argument's value, which determines completion and redaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// A flag without a value.
    Switch,
    /// A user type, such as CO or CU.
    UserType,
    /// A user's name. An earlier argument gives the user's type, or a quorum service that implies the type.
    UserName,
    /// The name of a user who does not exist yet, for which Tab offers nothing.
    NewUserName,
    /// A user's ID.
    UserId,
    /// A comma-separated list of the IDs of CUs.
    UserIds,
    /// The handle of a key.
    Handle,
    /// The number of a configured server.
    Server,
    /// The number of a quorum service.
    Service,
    /// The name or number of an attribute, or `OBJ_ATTR_ALL` for all attributes.
    Attribute,
    /// The name or number of a settable attribute.
    SettableAttribute,
    /// The name of a command.
    Command,
    /// A path.
    File,
    /// A password, which must never be shown.
    Password,
    /// A decimal number.
    Number,
    /// Any other word.
    Text,
}

/// Whether an argument is required.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Need {
    /// The argument must be given.
    Required,
    /// The argument may be omitted.
    Optional,
    /// The argument may be omitted, and only the command's description mentions it. It overrides a safeguard, so syntax
    /// lines and inline hints do not suggest it.
    Override,
}

/// The flag that prompts for the password.
pub(crate) const PROMPT: Argument =
    Argument::switch(PROMPTED).help("asks for the password without showing it");

impl Argument {
    /// Declares a required positional argument.
    #[must_use]
    pub const fn word(name: &'static str, kind: Kind) -> Self {
        let of_pair = KeyOfPair::Private;
        Self {
            name,
            flag: None,
            kind,
            need: Need::Required,
            what: name,
            help: "",
            instead: &[],
            of_pair,
            influence: Influence::None,
        }
    }

    /// Declares a required flag with a value. `what` is its name in errors.
    #[must_use]
    pub const fn flag(flag: &'static str, name: &'static str, kind: Kind, what: &'static str) -> Self {
        Self { flag: Some(flag), what, ..Self::word(name, kind) }
    }

    /// Declares an optional flag with a value.
    #[must_use]
    pub const fn option(flag: &'static str, name: &'static str, kind: Kind, what: &'static str) -> Self {
        Self::flag(flag, name, kind, what).optional()
    }

    /// Declares an optional flag without a value.
    #[must_use]
    pub const fn switch(flag: &'static str) -> Self {
        Self::option(flag, "", Kind::Switch, "")
    }

    /// Makes the argument optional.
    #[must_use]
    pub const fn optional(self) -> Self {
        Self { need: Need::Optional, ..self }
    }

    /// Makes the argument an override, which lifts a refusal on purpose.
    #[must_use]
    pub const fn overriding(self) -> Self {
        Self { need: Need::Override, ..self }
    }

    /// Sets the explanation for the help page.
    #[must_use]
    pub const fn help(self, help: &'static str) -> Self {
        Self { help, ..self }
    }

    /// Sets the key that the label of a pair stands for, which is otherwise the private key.
    pub(crate) const fn taking(self, of_pair: KeyOfPair) -> Self {
        Self { of_pair, ..self }
    }

    /// Declares that the argument makes its command delete keys or users.
    pub(crate) const fn deleting(self) -> Self {
        Self { influence: Influence::Deletes, ..self }
    }

    /// Declares that the command changes nothing if the argument is this number.
    pub(crate) const fn reading_at(self, number: u32) -> Self {
        Self { influence: Influence::ReadsAt(number), ..self }
    }

    /// Sets the alternatives that may be given instead.
    #[must_use]
    pub const fn or(self, instead: &'static [Self]) -> Self {
        Self { instead, ..self }
    }

    /// Iterates over the argument and its alternatives.
    pub fn choices(&'static self) -> impl Iterator<Item = &'static Self> {
        [self].into_iter().chain(self.instead)
    }

    /// Formats the argument for a syntax line: `-k <key-handle>`, `[<file>]`, `<password |-hpswd>` or `{ -p <password>
    /// | -hpswd }`.
    #[must_use]
    pub fn syntax(&self) -> String {
        let alternatives = |separator: &str, format_one: fn(&Self) -> String| -> String {
            self.instead.iter().map(|other| format!("{separator}{}", format_one(other))).collect()
        };
        let syntax = match (self.flag, self.instead) {
            (_, []) => self.with_flag(&self.label()),
            (None, _) => {
                format!("<{}{}>", self.name, alternatives(" |", |other| other.with_flag(other.name)))
            }
            (Some(_), _) => {
                let others = alternatives(" | ", |other| other.with_flag(&other.label()));
                format!("{{ {}{others} }}", self.with_flag(&self.label()))
            }
        };
        match self.need {
            Need::Required => syntax,
            Need::Optional | Need::Override => format!("[{syntax}]"),
        }
    }

    /// Returns the value's placeholder in syntax lines.
    pub(super) fn label(&self) -> String {
        if self.kind == Kind::Switch { String::new() } else { format!("<{}>", self.name) }
    }

    /// Puts the argument's flag, if it has one, before `value`.
    fn with_flag(&self, value: &str) -> String {
        let words = [self.flag.unwrap_or_default(), value];
        words.into_iter().filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ")
    }

    /// Returns whether `self` and `other` declare the same argument, ignoring their help texts.
    pub(super) fn is(&self, other: &Self) -> bool {
        (self.flag, self.name) == (other.flag, other.name)
    }
}

impl Kind {
    /// Returns whether the value must be redacted.
    pub(super) fn is_secret(self) -> bool {
        self == Self::Password
    }

    /// Returns whether a word could be intended as a value of this kind. Only user types are checked, and any word fits
    /// the other kinds. The check ignores case, because user types are often mistyped in lowercase.
    pub(super) fn fits(self, word: &str) -> bool {
        self != Self::UserType || UserType::parse(&word.to_ascii_uppercase()) != UserType::Unknown
    }

    /// Returns whether a value of this kind can be a user's name.
    pub(super) fn names_user(self) -> bool {
        matches!(self, Self::UserName | Self::NewUserName | Self::UserId | Self::UserIds)
    }
}

#[cfg(test)]
mod tests {
    use super::{Argument, Kind, PROMPT};

    const ENV: Argument = Argument::flag("-env", "NAME", Kind::Text, "");

    #[test]
    fn an_argument_is_shown_as_it_is_typed() {
        let key = Argument::flag("-k", "key handle", Kind::Handle, "");
        let typed = Argument::flag("-p", "password", Kind::Password, "");
        for (argument, expected) in [
            (Argument::word("file", Kind::File), "<file>"),
            (Argument::word("file", Kind::File).optional(), "[<file>]"),
            (key, "-k <key handle>"),
            (key.optional(), "[-k <key handle>]"),
            (Argument::switch("-nex"), "[-nex]"),
            (Argument::word("password", Kind::Password).or(&[PROMPT, ENV]), "<password |-hpswd |-env NAME>"),
            (typed.or(&[PROMPT]), "{ -p <password> | -hpswd }"),
            (key.or(&[ENV]).optional(), "[{ -k <key handle> | -env <NAME> }]"),
        ] {
            assert_eq!(argument.syntax(), expected);
        }
    }
}
