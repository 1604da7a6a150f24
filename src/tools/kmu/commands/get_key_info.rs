//! The `getKeyInfo` command, which shows a key's owner, the users it is shared with, and the approvals that it needs.

use crate::tools::grammar::{Argument, Kind, Permission};
use crate::tools::kmu::stop::CommandOutput;
use crate::tools::kmu::{Action, Build, Code, Command, Intent, Session, Successor};
use protocol::key::{DescribeKey, KeyDescription, KeyHandle};

pub(super) static COMMAND: Command = Command {
    name: "getKeyInfo",
    intent: Intent::Read,
    arguments: &[KEY],
    summary: "Get Key Info about shared users/sessions",
    description: "Shows who owns a key and with whom it is shared.",
    example: "getKeyInfo -k 6",
    successor: Successor::LIST_ONE_KEY,
    permission: Some(Permission::of::<DescribeKey>()),
    build: |args| Ok(Box::new(GetKeyInfo { handle: args.handle(&KEY)? })),
};

const KEY: Argument =
    Argument::flag("-k", "key-handle", Kind::Handle, "Key handle").help("handle of the key");

struct GetKeyInfo {
    handle: KeyHandle,
}

impl Action for GetKeyInfo {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> CommandOutput {
        let reply = session.first_reply(DescribeKey { handle: self.handle });
        let key = reply.map_err(|code| session.build.failed("GetKey", code))?;
        Ok(session.build.returned("GetKey", Code::SUCCESS) + &format_key_info(session.build, &key))
    }
}

fn format_key_info(build: Build, key: &KeyDescription) -> String {
    let mut text = build.users(key.owner, key.shared_with.len());
    for user in &key.shared_with {
        text.push_str(&format!("\t\t {user}\n"));
    }
    // The M value is the number of users who must approve. A key with 0 or 1 needs no approvals.
    if key.m_value > 1 {
        text.push_str(&format!("\t {} Users need to approve to use/manage this key\n", key.m_value));
    }
    text
}
