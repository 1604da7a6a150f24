//! The `findSingleKey` command, which checks that every HSM has the key with a given handle.

use crate::tools::grammar::{Argument, Kind, Permission};
use crate::tools::kmu::session::states;
use crate::tools::kmu::stop::CommandOutput;
use crate::tools::kmu::{Action, Code, Command, Intent, Session, Successor};
use protocol::key::{DescribeKey, KeyHandle};

pub(super) static COMMAND: Command = Command {
    name: "findSingleKey",
    intent: Intent::Read,
    arguments: &[KEY],
    summary: "Find single Key",
    description: "Checks that a key is on every HSM of the cluster.",
    example: "findSingleKey -k 6",
    successor: Successor::LIST_ONE_KEY,
    permission: Some(Permission::of::<DescribeKey>()),
    build: |args| Ok(Box::new(FindSingleKey { handle: args.handle(&KEY)? })),
};

const KEY: Argument =
    Argument::flag("-k", "key-handle", Kind::Handle, "Key handle").help("handle of the key");

struct FindSingleKey {
    handle: KeyHandle,
}

impl Action for FindSingleKey {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> CommandOutput {
        let states = states(&session.execute(&session.node_numbers(), DescribeKey { handle: self.handle }));
        session.build.finish("FindSingleKey", Code::of_all(&states), &states)
    }
}
