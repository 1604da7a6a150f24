//! The `setAttribute` command, which turns a session key into a token key.
//!
//! `OBJ_ATTR_TOKEN` is the only attribute that this command sets. The command prompts for the value.

use crate::tools::grammar::{Argument, KeyOfPair, Kind, Permission};
use crate::tools::kmu::session::{Refused, states};
use crate::tools::kmu::stop::{CommandOutput, Stop};
use crate::tools::kmu::{Action, Code, Command, Intent, Session, Successor, create};
use crate::ui::{Input, InputKind};
use client::keys::copy_to_others;
use protocol::attribute::{self, Attribute, Value};
use protocol::key::KeyHandle;

pub(super) static COMMAND: Command = Command {
    name: "setAttribute",
    intent: Intent::Change,
    arguments: &[KEY, ATTRIBUTE],
    summary: "Sets an attribute of an object",
    description: "\
Converts a session key to a token key, and copies it to every HSM of the cluster under the same handle.",
    example: "setAttribute -o 6 -a 1",
    successor: Successor::Is(
        "key set-attribute --filter key-reference=<handle> --name <name> --value <value>",
    ),
    permission: Some(Permission::of::<attribute::SetAttribute>()),
    build: |args| Ok(Box::new(SetAttribute { handle: args.handle(&KEY)?, number: args.number(&ATTRIBUTE)? })),
};

const KEY: Argument = Argument::flag("-o", "object handle", Kind::Handle, "Object handle")
    .help("handle of the key")
    .taking(KeyOfPair::OfAttribute(&ATTRIBUTE));
const ATTRIBUTE: Argument =
    Argument::flag("-a", "attribute constant", Kind::Number, "Attribute ID").help("1 = OBJ_ATTR_TOKEN");

struct SetAttribute {
    handle: KeyHandle,
    number: u32,
}

const VALUE_PROMPT: &str = "\t\tEnter the boolean attribute value (0 or 1):";

/// The call of AWS's library that the command's result line names.
const CALL: &str = "SetAttribute";

impl Action for SetAttribute {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> CommandOutput {
        let Some(attribute @ Attribute::Token) = Attribute::numbered(self.number) else {
            return Err(Stop::failed("\n\tThis attribute is either not modifiable or unknown\n"));
        };
        let value = prompt_for_flag(session)?;
        let request = attribute::SetAttribute { handle: self.handle, attribute, value: Value::Byte(value) };
        let nodes = session.holders_or_all(self.handle);
        let mut states = match session.change(&nodes, request) {
            Ok(responses) => states(&responses),
            Err(Refused(node_states)) => node_states,
        };
        let changed_node = states.iter().find(|(_, code)| *code == Code::SUCCESS).map(|(node, _)| *node);
        // The key is now a token key on one node. Like a new token key, it has to be copied to all others.
        if let Some(holder) = changed_node {
            let handles = [self.handle];
            let copies = session.watched(async |cluster| copy_to_others(cluster, holder, &handles).await);
            session.record_copy_errors(&copies);
            states = create::states(&copies);
        }
        session.build.finish(CALL, Code::of_all(&states), &states)
    }
}

fn prompt_for_flag(session: &mut Session<'_>) -> Result<u8, Stop> {
    session.print("\t\tThis attribute is defined as a boolean value.\n");
    let Input::Given(answer) = session.console.ask(VALUE_PROMPT, InputKind::Text) else {
        return Err(Stop::NoAnswer);
    };
    session.log.note(&format!("{VALUE_PROMPT}{}", answer.trim()));
    match answer.trim() {
        "0" => Ok(0),
        "1" => Ok(1),
        _ => Err(Stop::failed("\nError reading the user input value\n")),
    }
}
