//! The `listUsers` command.

use crate::tools::cmu::fan_out::read::{filter_responses, print_responses, read_and_print, send_to_all};
use crate::tools::cmu::{Action, Command, Intent, Session, Stop, Successor};
use crate::tools::grammar::{Argument, Kind, ParsedArgs, Permission};
use crate::ui::sanitize::shown;
use client::cluster::Server;
use protocol::user::{self, UserRow, UserType};

pub(super) static COMMAND: Command = Command {
    name: "listUsers",
    intent: Intent::Read,
    arguments: &[WORD],
    summary: "List the users of each HSM",
    description: "\
Shows the users of each server: ID, type, name, whether a quorum key is registered, the number of failed logins
since the last successful one, and whether a second factor is required. HSMs do not synchronize their users, so
compare the lists.

With a user type such as CU, only users of that type are shown. With any other word, only users whose names contain
it are shown.",
    example: "listUsers",
    successor: Successor::Is("user list"),
    permission: Some(Permission::of::<user::ListUsers>()),
    build: |args| Ok(Box::new(ListUsers { word: args.optional_value(&WORD, ParsedArgs::text)? })),
};

const WORD: Argument = Argument::word("word", Kind::UserName).optional();

struct ListUsers {
    word: Option<String>,
}

impl Action for ListUsers {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> Result<(), Stop> {
        if let Some(word) = self.word {
            let filter_users = |users: &mut Vec<UserRow>| users.retain(|user| matches_filter(user, &word));
            let responses = send_to_all(session, user::ListUsers)?;
            let responses = filter_responses::<user::ListUsers>(session, responses, filter_users);
            let has_match =
                responses.iter().any(|(_, response)| response.as_ref().is_ok_and(|users| !users.is_empty()));
            print_responses(session, COMMAND.name, responses, |server, users| format_users(server, &users))?;
            if !has_match {
                session.console.advise(
                    "No user type or name matches; run listUsers without an argument to see all users",
                );
            }
            return Ok(());
        }
        let completion_data = session.known.clone();
        read_and_print(session, COMMAND.name, user::ListUsers, |server, users| {
            let text = format_users(server, &users);
            // Store the list, so that Tab can complete the names in it.
            completion_data.users(server.number(), users);
            text
        })
    }
}

/// Returns whether the word is the user's type or, if it is not a type, part of the user's name. Letter case is
/// ignored.
fn matches_filter(user: &UserRow, word: &str) -> bool {
    match UserType::parse(&word.to_ascii_uppercase()) {
        UserType::Unknown => user.name.to_ascii_lowercase().contains(&word.to_ascii_lowercase()),
        user_type => user.user_type == user_type,
    }
}

const HEADER: &str = "    User Id\t\tUser Type\tUser Name\t\t\t   MofnPubKey\t LoginFailureCnt\t 2FA\n";

fn format_users(server: &Server, users: &[UserRow]) -> String {
    let mut text = format!("Users on {server}:\nNumber of users found:{}\n\n{HEADER}", users.len());
    users.iter().for_each(|user| add_row(&mut text, user));
    text
}

/// Appends a user's row. Each of many HSMs may have a thousand users, so this function avoids `format!`, which is slow
/// because it pads one space at a time. The numbers are the widths of the columns.
fn add_row(text: &mut String, user: &UserRow) {
    add_right_aligned(text, &user.id.0.to_string(), 10);
    text.push_str("\t\t");
    text.push_str(&user.user_type.to_string());
    text.push_str("\t\t");
    add_left_aligned(text, &shown(&user.name), 32);
    text.push('\t');
    add_right_aligned(text, yes_or_no(user.quorum_key), 3);
    add_right_aligned(text, &user.login_failures.to_string(), 16);
    text.push_str("\t\t");
    add_right_aligned(text, yes_or_no(user.second_factor), 4);
    text.push('\n');
}

fn add_left_aligned(text: &mut String, cell: &str, columns: usize) {
    text.push_str(cell);
    text.push_str(padding(cell, columns));
}

fn add_right_aligned(text: &mut String, cell: &str, columns: usize) {
    text.push_str(padding(cell, columns));
    text.push_str(cell);
}

/// Returns the spaces that pad a cell to this many columns, which must be at most 32.
fn padding(cell: &str, columns: usize) -> &'static str {
    const SPACES: &str = "                                ";
    SPACES.get(..columns.saturating_sub(cell.chars().count())).unwrap_or_default()
}

fn yes_or_no(yes: bool) -> &'static str {
    if yes { "YES" } else { "NO" }
}
