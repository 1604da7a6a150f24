//! A user in a command line, given by ID as in AWS's CMU, or by name.
//!
//! Each HSM assigns its own IDs, so a name is resolved on each server.

use std::collections::BTreeSet;
use std::fmt;

use crate::tools::advice::did_you_mean;
use crate::tools::cmu::compare::format_servers;
use crate::tools::cmu::{Session, Stop};
use crate::tools::grammar::{Argument, ParsedArgs, UsageError};
use client::cluster::PreparedRequest;
use protocol::user::{ListUsers, UserId, UserRow, UserType, is_name};
use protocol::{Operation, Refusal};

/// The ID that stands for a user whom a server does not have. IDs start at 1, so the server rejects it.
const MISSING_USER: UserId = UserId(0);

/// A user as typed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::tools::cmu) enum UserRef {
    /// A number, which always means an ID.
    Id(UserId),
    /// A name such as `bob`, optionally with a type, as in `bob(CU)`.
    Name(String, Option<UserType>),
}

/// The user lists of the servers that responded, each with its server's number.
pub(in crate::tools::cmu) struct UserLists(pub(in crate::tools::cmu) Vec<(usize, Vec<UserRow>)>);

impl UserRef {
    /// Parses an argument that names one user.
    pub(in crate::tools::cmu) fn parse(
        args: &ParsedArgs<'_>,
        argument: &Argument,
    ) -> Result<Self, UsageError> {
        let word = args.word(argument)?;
        Self::parse_word(word).ok_or_else(|| args.invalid(argument, word, "a user's name or ID"))
    }

    /// Parses an argument that is a comma-separated list of users.
    pub(in crate::tools::cmu) fn parse_list(
        args: &ParsedArgs<'_>,
        argument: &Argument,
    ) -> Result<Vec<Self>, UsageError> {
        let expected = "a user's name or ID; a list of users has commas and no blanks";
        let parse = |word| Self::parse_word(word).ok_or_else(|| args.invalid(argument, word, expected));
        args.word(argument)?.split(',').map(parse).collect()
    }

    /// Parses a name with a type (`bob(CU)`), a bare name (`bob`), or an ID (`3`).
    fn parse_word(word: &str) -> Option<Self> {
        let name_and_type = word.strip_suffix(')').and_then(|word| word.split_once('('));
        if let Some((name, type_word)) = name_and_type {
            let user_type = UserType::parse(&type_word.to_ascii_uppercase());
            if is_name(name) && user_type != UserType::Unknown {
                return Some(Self::Name(name.to_owned(), Some(user_type)));
            }
        }
        if word.bytes().all(|byte| byte.is_ascii_digit()) {
            return word.parse().ok().map(|id| Self::Id(UserId(id)));
        }
        is_name(word).then(|| Self::Name(word.to_owned(), None))
    }

    /// Returns the shortest way to name `user` unambiguously among `users`. That is `bob`, or `bob(CU)` if another user
    /// has the same name. A name of only digits gets its type too, because it would be read as an ID.
    pub(in crate::tools::cmu) fn naming(user: &UserRow, users: &[UserRow]) -> Self {
        let bare = Self::Name(user.name.clone(), None);
        let is_unique = users.iter().filter(|other| bare.matches(other)).count() == 1;
        let is_number = user.name.bytes().all(|byte| byte.is_ascii_digit());
        if is_unique && !is_number { bare } else { Self::exactly(user.user_type, &user.name) }
    }

    /// Returns the reference to the user of this type and name.
    pub(in crate::tools::cmu) fn exactly(user_type: UserType, name: &str) -> Self {
        Self::Name(name.to_owned(), Some(user_type))
    }

    /// Adds this type to a name that has none.
    pub(in crate::tools::cmu) fn or_of_type(self, user_type: UserType) -> Self {
        match self {
            Self::Name(name, None) => Self::Name(name, Some(user_type)),
            Self::Name(_, Some(_)) | Self::Id(_) => self,
        }
    }

    /// Finds the user in one server's list.
    pub(in crate::tools::cmu) fn find<'u>(&self, users: &'u [UserRow]) -> Option<&'u UserRow> {
        users.iter().find(|user| self.matches(user))
    }

    /// Returns the user's ID among the users of one server, or [`MISSING_USER`] for a name that is not among them.
    pub(in crate::tools::cmu) fn id_in(&self, users: &[UserRow]) -> UserId {
        match self {
            Self::Id(id) => *id,
            Self::Name(..) => self.find(users).map_or(MISSING_USER, |user| user.id),
        }
    }

    /// Returns the user's ID on one server. A name is looked up on that server; an ID is returned without a request.
    pub(in crate::tools::cmu) fn id_on(
        &self,
        session: &mut Session<'_>,
        number: usize,
    ) -> Result<UserId, Stop> {
        if let Self::Id(id) = self {
            return Ok(*id);
        }
        let lists = UserLists::read(session, &[number]);
        lists.check(session, self)?;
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
    /// Lists the users of these servers. Failures are ignored here, because the command itself reports them.
    pub(in crate::tools::cmu) fn read(session: &mut Session<'_>, scope: &[usize]) -> Self {
        Self(session.replies(scope, ListUsers))
    }

    /// Returns the users of one server, or an empty list if it did not respond.
    pub(in crate::tools::cmu) fn of(&self, number: usize) -> &[UserRow] {
        self.0.iter().find(|(other, _)| *other == number).map_or(&[], |(_, users)| users)
    }

    /// Returns those of the command's servers that have sent no list, as in `servers 1,2`, or `None` if all have.
    pub(in crate::tools::cmu) fn format_unanswered(&self, session: &Session<'_>) -> Option<String> {
        let mut servers = session.scope();
        servers.retain(|number| !self.0.iter().any(|(listed, _)| listed == number));
        (!servers.is_empty()).then(|| format_servers(&servers))
    }

    /// Rejects a name that no server has, or that users of different types share.
    pub(in crate::tools::cmu) fn check(&self, session: &mut Session<'_>, user: &UserRef) -> Result<(), Stop> {
        let UserRef::Name(name, _) = user else { return Ok(()) };
        let found = self.0.iter().flat_map(|(_, users)| users).filter(|row| user.matches(row));
        let candidates: BTreeSet<_> =
            found.map(|row| UserRef::exactly(row.user_type, name).to_string()).collect();
        match candidates.len() {
            0 if !self.0.is_empty() => {
                session.remark = did_you_mean(self.0.iter().flat_map(|(_, users)| users), name);
                Err(match self.format_unanswered(session) {
                    Some(servers) => Stop::failed(format!("cannot tell whether there is a user {user}"))
                        .with_hint(format!(
                            "No server that responded has this user, but {servers} could not be asked."
                        )),
                    None => Stop::refused(
                        Refusal::NoSuchUser,
                        format!("There is no user {user}; listUsers shows the users."),
                    ),
                })
            }
            // Either the name is unambiguous, or no server has responded, which the command itself reports.
            0 | 1 => Ok(()),
            _ => Err(Stop::failed(format!(
                "{name} is ambiguous; use {}",
                Vec::from_iter(candidates).join(" or ")
            ))),
        }
    }

    /// Builds a request with a separate operation for each server, which `make` creates from that server's users.
    /// A server that has not listed its users gets the operation that `make` creates from an empty list.
    pub(in crate::tools::cmu) fn request<O: Operation>(
        &self,
        make: impl Fn(&[UserRow]) -> O,
    ) -> Result<PreparedRequest<O>, Stop> {
        let mut request = PreparedRequest::new(make(&[]))?;
        for (number, users) in &self.0 {
            request = request.with_variant(*number, make(users))?;
        }
        Ok(request)
    }
}
