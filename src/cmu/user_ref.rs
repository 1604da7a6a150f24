//! A user in a command line: by ID, as AWS's tool has it, or by name.
//!
//! Each HSM assigns its own IDs, so a name is resolved on each server.

use std::collections::BTreeSet;
use std::fmt;

use super::{Session, Stop};
use crate::command::{Argument, Given, Usage};
use client::cluster::Question;
use protocol::user::{ListUsers, UserId, UserRow, UserType, is_name};
use protocol::{Operation, Refusal};

/// The ID that stands for a user whom a server does not have. IDs count from 1, so the server refuses it.
const NOBODY: UserId = UserId(0);

/// A user as typed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum UserRef {
    /// A number, which always means an ID.
    Id(UserId),
    /// `bob`, or with the type `bob(CU)`.
    Name(String, Option<UserType>),
}

/// The users of the servers that answered, by server.
pub(super) struct UserLists(pub(super) Vec<(usize, Vec<UserRow>)>);

impl UserRef {
    /// Reads an argument that names one user.
    pub(super) fn parse(given: &Given<'_>, argument: &Argument) -> Result<Self, Usage> {
        Self::parse_word(given, argument, given.word(argument)?)
    }

    /// Reads an argument that names users, separated by commas.
    pub(super) fn parse_list(given: &Given<'_>, argument: &Argument) -> Result<Vec<Self>, Usage> {
        given.word(argument)?.split(',').map(|word| Self::parse_word(given, argument, word)).collect()
    }

    fn parse_word(given: &Given<'_>, argument: &Argument, word: &str) -> Result<Self, Usage> {
        let typed = word.strip_suffix(')').and_then(|word| word.split_once('('));
        match typed.map(|(name, user_type)| (name, UserType::parse(&user_type.to_ascii_uppercase()))) {
            Some((name, user_type)) if is_name(name) && user_type != UserType::Unknown => {
                Ok(Self::Name(name.to_owned(), Some(user_type)))
            }
            _ if is_name(word) && !word.bytes().all(|byte| byte.is_ascii_digit()) => {
                Ok(Self::Name(word.to_owned(), None))
            }
            _ => given.number_in(argument, word).map(|id| Self::Id(UserId(id))),
        }
    }

    /// Returns the shortest name that means only this user among `users`.
    pub(super) fn naming(user: &UserRow, users: &[UserRow]) -> Self {
        let bare = Self::Name(user.name.clone(), None);
        let is_unique = users.iter().filter(|other| bare.matches(other)).count() == 1;
        let is_number = user.name.bytes().all(|byte| byte.is_ascii_digit());
        if is_unique && !is_number { bare } else { Self::exactly(user.user_type, &user.name) }
    }

    /// Returns the reference to the user of this type and name.
    pub(super) fn exactly(user_type: UserType, name: &str) -> Self {
        Self::Name(name.to_owned(), Some(user_type))
    }

    /// Makes a name without a type mean a user of this type.
    pub(super) fn or_of_type(self, user_type: UserType) -> Self {
        match self {
            Self::Name(name, None) => Self::Name(name, Some(user_type)),
            Self::Name(_, Some(_)) | Self::Id(_) => self,
        }
    }

    /// Returns the user among those of one server.
    pub(super) fn find<'u>(&self, users: &'u [UserRow]) -> Option<&'u UserRow> {
        users.iter().find(|user| self.matches(user))
    }

    /// Returns the user's ID among the users of one server.
    pub(super) fn id_in(&self, users: &[UserRow]) -> UserId {
        match self {
            Self::Id(id) => *id,
            Self::Name(..) => self.find(users).map_or(NOBODY, |user| user.id),
        }
    }

    /// Returns the user's ID on one server. An ID needs no request.
    pub(super) fn id_on(&self, session: &mut Session<'_>, number: usize) -> Result<UserId, Stop> {
        if let Self::Id(id) = self {
            return Ok(*id);
        }
        let lists = UserLists::read(session, &[number]);
        lists.check(self)?;
        Ok(self.id_in(lists.of(number)))
    }

    fn matches(&self, user: &UserRow) -> bool {
        match self {
            Self::Id(id) => user.id == *id,
            Self::Name(name, user_type) => {
                user.name.eq_ignore_ascii_case(name)
                    && user_type.is_none_or(|wanted| wanted == user.user_type)
            }
        }
    }
}

impl fmt::Display for UserRef {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Id(id) => write!(f, "{id}"),
            Self::Name(name, None) => write!(f, "{name}"),
            Self::Name(name, Some(user_type)) => write!(f, "{name}({user_type})"),
        }
    }
}

impl UserLists {
    /// Lists the users of these servers. The command itself reports a server that does not answer.
    pub(super) fn read(session: &mut Session<'_>, scope: &[usize]) -> Self {
        Self(session.replies(scope, ListUsers))
    }

    /// Returns the users of one server; none if it did not answer.
    pub(super) fn of(&self, number: usize) -> &[UserRow] {
        self.0.iter().find(|(other, _)| *other == number).map_or(&[], |(_, users)| users)
    }

    /// Refuses a name that no server has, or that users of different types have.
    pub(super) fn check(&self, user: &UserRef) -> Result<(), Stop> {
        let UserRef::Name(name, _) = user else { return Ok(()) };
        let found = self.0.iter().flat_map(|(_, users)| users).filter(|row| user.matches(row));
        let meanings: BTreeSet<_> =
            found.map(|row| UserRef::exactly(row.user_type, name).to_string()).collect();
        match meanings.len() {
            0 if !self.0.is_empty() => Err(Stop::refused(
                Refusal::NoSuchUser,
                format!("There is no user {user}; listUsers shows the users."),
            )),
            0 | 1 => Ok(()),
            _ => Err(Stop::failed(format!(
                "{name} is ambiguous; use {}",
                Vec::from_iter(meanings).join(" or ")
            ))),
        }
    }

    /// Returns a request whose operation `make` builds from the users of each server.
    pub(super) fn question<O: Operation>(&self, make: impl Fn(&[UserRow]) -> O) -> Result<Question<O>, Stop> {
        let mut question = Question::new(make(&[]))?;
        for (number, users) in &self.0 {
            question = question.with_variant(*number, make(users))?;
        }
        Ok(question)
    }
}
