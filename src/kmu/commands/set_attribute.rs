//! The `setAttribute` command.

use crate::command::{Argument, Kind, Permission};
use crate::console::Input;
use crate::kmu::create;
use crate::kmu::session::states;
use crate::kmu::stop::{CommandOutput, Stop};
use crate::kmu::{Action, Code, Command, NodeState, Session};
use client::keys::copy_to_others;
use protocol::attribute::{self, Attribute, Value};
use protocol::key::KeyHandle;

pub(super) static COMMAND: Command = Command {
    name: "setAttribute",
    arguments: &[KEY, ATTRIBUTE],
    summary: "Sets an attribute of an object",
    description: "\
Converts a session key to a token key, and copies it to every HSM of the cluster under the same handle.",
    example: "setAttribute -o 6 -a 1",
    permission: Some(Permission::of::<attribute::SetAttribute>()),
    build: |args| Ok(Box::new(SetAttribute { handle: args.handle(&KEY)?, number: args.number(&ATTRIBUTE)? })),
};

const KEY: Argument =
    Argument::flag("-o", "object handle", Kind::Handle, "Object handle").help("handle of the key");
const ATTRIBUTE: Argument =
    Argument::flag("-a", "attribute constant", Kind::Number, "Attribute ID").help("1 = OBJ_ATTR_TOKEN");

struct SetAttribute {
    handle: KeyHandle,
    number: u32,
}

const VALUE_PROMPT: &str = "\t\tEnter the boolean attribute value (0 or 1):";

const CALL: &str = "SetAttribute";

impl Action for SetAttribute {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> CommandOutput {
        let Some(attribute @ Attribute::Token) = Attribute::numbered(self.number) else {
            return Err(Stop::failed("\n\tThis attribute is either not modifiable or unknown\n"));
        };
        let value = prompt_for_flag(session)?;
        let set = attribute::SetAttribute { handle: self.handle, attribute, value: Value::Byte(value) };
        let mut states = set_on_holders(session, set);
        let done = states.iter().find(|(_, code)| *code == Code::SUCCESS).map(|(node, _)| *node);
        // The key is now a token key on one node. Like a new token key, it has to be copied to all others.
        if let Some(holder) = done {
            let handles = [self.handle];
            let copies = session.watched(async |cluster| copy_to_others(cluster, holder, &handles).await);
            session.record_copy_errors(&copies);
            states = create::states(&copies);
        }
        session.build.finish(CALL, Code::of_all(&states), &states)
    }
}

/// Sets the attribute on the nodes that have the key. If none has it, all get the request, so that their errors can be
/// shown.
fn set_on_holders(session: &mut Session<'_>, set: attribute::SetAttribute) -> Vec<NodeState> {
    let node_numbers = session.node_numbers();
    let holders = session.holders(set.handle);
    let scope = if holders.is_empty() { node_numbers } else { holders };
    session.change(&scope, set).map_or_else(|refused| refused.0, |responses| states(&responses))
}

fn prompt_for_flag(session: &mut Session<'_>) -> Result<u8, Stop> {
    session.print("\t\tThis attribute is defined as a boolean value.\n");
    let Input::Given(answer) = session.console.answer(VALUE_PROMPT) else {
        return Err(Stop::NoAnswer);
    };
    session.log.note(&format!("{VALUE_PROMPT}{}", answer.trim()));
    match answer.trim() {
        "0" => Ok(0),
        "1" => Ok(1),
        _ => Err(Stop::failed("\nError reading the user input value\n")),
    }
}
