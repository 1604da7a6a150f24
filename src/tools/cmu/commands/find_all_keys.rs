//! The `findAllKeys` command.

use std::ops::RangeInclusive;

use data_encoding::HEXLOWER;

use crate::tools::cmu::arguments::user_ref::{UserLists, UserRef};
use crate::tools::cmu::arguments::{OUTPUT_FILE, USER_ID};
use crate::tools::cmu::fan_out::read::{filter_responses, success_formatter};
use crate::tools::cmu::fan_out::report::Report;
use crate::tools::cmu::{Action, Command, Intent, Session, Stop, Successor};
use crate::tools::grammar::{
    Argument, KeyOfPair, Kind, ParsedArgs, Permission, UsageError, handle_range, is_label_in_list,
};
use crate::tools::outcome::Origin;
use crate::tools::sdk3::OutputFile;
use client::cluster::Server;
use protocol::key::{KeyHandle, KeyList, KeyRelation, ListKeys};
use protocol::user::UserId;

pub(super) static COMMAND: Command = Command {
    name: "findAllKeys",
    intent: Intent::Read,
    arguments: &[USER_ID, HASH, HANDLES, OUTPUT_FILE],
    summary: "List the keys of a user, or of all users",
    description: "\
Lists, for each server, the handles of the keys that a user owns (o) or that are shared with the user (s). Give the
user by ID or name; ID 0 means all users. Public keys are listed only for their owner, and session keys are not
listed.

If key-hash is 1 and the user has keys, the command also shows a hash over the keys of all users. Servers with the
same hash have the same keys, owners and sharing. Attributes are not part of the hash.

-k restricts the lists to the given handles, such as 6-9,131078. With an output file, the lists are written to that
file, replacing its contents.",
    example: "findAllKeys 3 1",
    successor: Successor::Is("key list"),
    permission: Some(Permission::of::<ListKeys>()),
    build: |args| {
        let user = UserRef::parse(args, &USER_ID)?;
        let user = if user == ALL_USERS { None } else { Some(user) };
        let hash = args.boolean(&HASH)?;
        let handle_filter = args.optional_value(&HANDLES, parse_handles)?;
        Ok(Box::new(FindAllKeys { user, hash, handle_filter, file: args.optional_value(&OUTPUT_FILE, OutputFile::parse)? }))
    },
};

/// The ID that stands for all users.
const ALL_USERS: UserRef = UserRef::Id(UserId(0));

const HASH: Argument = Argument { what: "key-hash", ..Argument::word("key-hash (0/1)", Kind::Number) };

const HANDLES: Argument =
    Argument::option("-k", "key-handles", Kind::Handle, "key-handles").taking(KeyOfPair::Both);

/// Parses a comma-separated list of handles and handle ranges, such as `6-9,131078`.
fn parse_handles(args: &ParsedArgs<'_>, argument: &Argument) -> Result<Handles, UsageError> {
    let word = args.word(argument)?;
    // The command is parsed again once its labels have been looked up.
    let ranges: Option<Handles> =
        word.split(',').filter(|item| !is_label_in_list(item)).map(handle_range).collect();
    ranges.ok_or_else(|| args.invalid(argument, word, "key handles such as 6-9,131078"))
}

type Handles = Vec<RangeInclusive<KeyHandle>>;

struct FindAllKeys {
    /// The user, or `None` for all users.
    user: Option<UserRef>,
    /// Whether to show the hash over the keys of all users.
    hash: bool,
    /// The handles to list, or `None` for all keys.
    handle_filter: Option<Handles>,
    file: Option<OutputFile>,
}

impl Action for FindAllKeys {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> Result<(), Stop> {
        let Self { user, hash, handle_filter, file } = *self;
        let success = success_formatter(session, COMMAND.name);
        // AWS's CMU separates two servers' lists by a blank line. With hashes, that line follows each hash instead.
        let separator = if hash { "" } else { "\n" };

        let filter_handles = |list: &mut KeyList| {
            let Some(handle_filter) = &handle_filter else { return };
            list.keys.retain(|(handle, _)| handle_filter.iter().any(|range| range.contains(handle)));
        };

        let scope = session.scope();
        session.reconnect(&scope);
        // Each server has its own ID for a user, so a name must be looked up in every server's list of users.
        let mut user_lists = UserLists(Vec::new());
        if let Some(name @ UserRef::Name(..)) = &user {
            user_lists = UserLists::read(session, &scope);
            user_lists.check(session, name)?;
        }

        let request = user_lists
            .request(|users| ListKeys { user: user.as_ref().map(|user| user.id_in(users)), hash })?;
        let responses = scope.iter().copied().zip(session.execute(&scope, &request)).collect();
        let responses = filter_responses::<ListKeys>(session, responses, filter_handles);

        // The hashes depend on the keys, and so may differ from run to run. Record that, so that a saved session (a
        // transcript) can have wildcards in their place.
        session.result.record_origin(Origin::AllKeys);
        for hash in responses.iter().filter_map(|(_, list)| list.as_ref().ok()?.hash) {
            session.result.record_random("hash", &HEXLOWER.encode(&hash));
        }
        Report { name: COMMAND.name, separator, file }.show(session, responses, |server, keys| {
            Ok(format!("{}{}", format_key_list(server, &keys), success(server)))
        })
    }
}

fn format_key_list(server: &Server, KeyList { keys, hash }: &KeyList) -> String {
    let count = keys.len();
    let handles: Vec<_> = keys.iter().map(format_handle).collect();
    let mut text = format!(
        "Keys on {server}:\nNumber of keys found {count}\nnumber of keys matched from start index 0::{count}\n{}\n",
        handles.join(",")
    );
    if let Some(hash) = hash {
        let digits = HEXLOWER.encode(hash);
        text.push_str(&format!("Key Hash:\n{digits}\n\n"));
    }
    text
}

fn format_handle((handle, relation): &(KeyHandle, Option<KeyRelation>)) -> String {
    let suffix = match relation {
        None => "",
        Some(KeyRelation::Owned) => "(o)",
        Some(KeyRelation::Shared) => "(s)",
    };
    format!("{handle}{suffix}")
}
