//! The `setAttribute` command.

use crate::tools::advice::length_advice;
use crate::tools::cmu::arguments::KEY_HANDLE;
use crate::tools::cmu::arguments::attribute::{SETTABLE, parse_settable};
use crate::tools::cmu::caution::confirm_with_banner;
use crate::tools::cmu::fan_out::change::Change;
use crate::tools::cmu::{Action, Command, Intent, Session, Stop, Successor, SyntaxCheck};
use crate::tools::grammar::{Argument, KeyOfPair, Kind, Permission};
use protocol::attribute::{Attribute, SetAttribute, Value};

pub(in crate::tools::cmu) static COMMAND: Command = Command {
    name: "setAttribute",
    intent: Intent::Change,
    arguments: &[KEY_HANDLE.taking(KeyOfPair::OfAttribute(&SETTABLE)), SETTABLE, VALUE],
    summary: "Change an attribute of a key",
    description: "\
Changes an attribute of a key on every server, or in server mode on the selected one. Nothing is changed unless
every server accepts the change.

The key's owner can set the label (3) to a word of at most 128 bytes, and the flags 260 to 264, 266, 268, 370 and
528 to 0 or 1. A CO can set only the trusted flag (134). listAttributes shows the numbers, and the names that can be
used instead.",
    example: "setAttribute 14 261 0",
    successor: Successor::Is("key set-attribute --filter key-reference=<handle> --name <name> --value <value>"),
    permission: Some(Permission::of::<SetAttribute>()),
    build: |args| {
        let handle = args.handle(&KEY_HANDLE)?;
        let attribute = parse_settable(args)?;
        let is_text = matches!(attribute, Attribute::Label | Attribute::Id);
        let value =
            if is_text { Value::Text(args.text(&VALUE)?) } else { Value::Byte(args.boolean(&VALUE)?.into()) };
        Ok(Box::new(SetAttribute { handle, attribute, value }))
    },
};

/// The new value, which the HSM validates.
const VALUE: Argument = Argument::word("value", Kind::Text);

impl Action for SetAttribute {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> Result<(), Stop> {
        let operation = *self;
        confirm_with_banner(session)?;
        if let Value::Text(text) = &operation.value {
            // If the text is too long, the HSMs only say that the input is invalid. The remark gives the limit, and is
            // shown if the command fails.
            session.remark = length_advice(text);
        }
        let repeat_line = repeat_line(&operation);
        let verify_command = "getAttribute";
        Change::new(COMMAND.name, repeat_line, verify_command).run(session, operation)
    }

    fn check(&self, check: &mut SyntaxCheck) -> Result<(), Stop> {
        check.confirm()
    }
}

/// Returns the command line that repeats the change on a server that has missed it.
fn repeat_line(operation: &SetAttribute) -> String {
    let value = match &operation.value {
        Value::Text(text) => text.clone(),
        Value::Byte(byte) => byte.to_string(),
        Value::Number(number) => number.to_string(),
        // The command line cannot give such a value.
        Value::Bytes(_) => String::new(),
    };
    format!("{} {} {} {value}", COMMAND.name, operation.handle, operation.attribute.number())
}
