//! The `getKeyInfo` command.

use crate::tools::cmu::arguments::{KEY_HANDLE, OUTPUT_FILE};
use crate::tools::cmu::fan_out::read::send_to_all;
use crate::tools::cmu::fan_out::report::Report;
use crate::tools::cmu::{Action, Command, Intent, Session, Stop, Successor};
use crate::tools::grammar::{Argument, Permission};
use crate::tools::sdk3::OutputFile;
use client::cluster::Server;
use protocol::key::{DescribeKey, KeyDescription, KeyHandle, Lifetime};

pub(super) static COMMAND: Command = Command {
    name: "getKeyInfo",
    intent: Intent::Read,
    arguments: &[FLAG, KEY_HANDLE, OUTPUT_FILE],
    summary: "Show who owns a key and whom it is shared with",
    description: "\
Shows, for each server, whether a key is a token key or a session key, the ID of its owner, the IDs of the users it
is shared with, and how many users must approve its use, if more than one. The key must be yours, shared with you,
or public. With an output file, the results are written to that file, replacing its contents.",
    example: "getKeyInfo -k 262177",
    successor: Successor::LIST_ONE_KEY,
    permission: Some(Permission::of::<DescribeKey>()),
    build: |args| {
        let handle = args.handle(&KEY_HANDLE)?;
        Ok(Box::new(GetKeyInfo { handle, file: args.optional_value(&OUTPUT_FILE, OutputFile::parse)? }))
    },
};

/// An optional flag before the handle, which has no effect.
const FLAG: Argument = Argument::switch("-k");

struct GetKeyInfo {
    handle: KeyHandle,
    file: Option<OutputFile>,
}

impl Action for GetKeyInfo {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> Result<(), Stop> {
        let Self { handle, file } = *self;
        // AWS's CMU reports success only in server mode.
        let success_line = session.pinned.map(|_| format!("{} success\n", COMMAND.name)).unwrap_or_default();
        let report = Report { name: COMMAND.name, separator: "", file };
        let responses = send_to_all(session, DescribeKey { handle })?;
        report.show(session, responses, |server, key| {
            Ok(format!("{}{success_line}", format_key_info(server, &key)))
        })
    }
}

fn format_key_info(server: &Server, key: &KeyDescription) -> String {
    let lifetime = match key.lifetime {
        Lifetime::Token => "Token/Flash",
        Lifetime::Session => "Session",
    };
    let mut text = format!("Key Info on {server}:\n\n\t{lifetime} Key,\n\n\tOwned by user {}\n", key.owner);
    let share_count = key.shared_with.len();
    if share_count > 0 {
        text.push_str(&format!("\n\talso, shared to following {share_count} user(s):\n"));
    }
    key.shared_with.iter().for_each(|user| text.push_str(&format!("\n\t\t {user}")));
    text.push_str(&approvals_line(key));
    text.push('\n');
    text
}

/// Returns the line that says how many users must approve the key's use (M), or nothing if M is at most 1. If the key
/// has been unshared since its creation, its remaining users (N) may be fewer than M. The line then says that the key
/// is unusable.
fn approvals_line(key: &KeyDescription) -> String {
    let needed = usize::from(key.m_value);
    // The owner can approve, too.
    let approvers = key.shared_with.len().saturating_add(1);
    match needed {
        0 | 1 => String::new(),
        _ if needed > approvers => "\n\t This key is unusable as M > N. Better delete this.".to_owned(),
        _ => format!("\n\t {needed} Users need to approve to use/manage this key"),
    }
}
