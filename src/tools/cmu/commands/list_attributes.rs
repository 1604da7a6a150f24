//! The `listAttributes` command.

use super::help::page;
use crate::tools::cmu::{Action, Command, Intent, Session, Stop, Successor};
use crate::tools::grammar::Argument;
use protocol::attribute::{ALL_ATTRIBUTES, ALL_ATTRIBUTES_NAME, Attribute};

pub(super) static COMMAND: Command = Command {
    name: "listAttributes",
    intent: Intent::Read,
    arguments: &[HELP],
    summary: "List the attributes of keys, with their numbers",
    description: "\
Lists the names and numbers of the attributes; getAttribute and setAttribute accept either. A name needs no OBJ_ATTR_,
and may have any case, as in getAttribute 6 label. In getAttribute, 512 (OBJ_ATTR_ALL) means all attributes.",
    example: "listAttributes",
    successor: Successor::Gone("`key list --verbose` shows attributes by name"),
    permission: None,
    build: |args| Ok(Box::new(ListAttributes { is_help: args.has(&HELP) })),
};

const HELP: Argument = Argument::switch("-h");

struct ListAttributes {
    is_help: bool,
}

impl Action for ListAttributes {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> Result<(), Stop> {
        let text = if self.is_help { page(&COMMAND) } else { format_attribute_list() };
        session.console.print(&text);
        Ok(())
    }
}

fn format_attribute_list() -> String {
    let mut text = String::from("Following are the possible attribute values for getAttribute:\n\n");
    let named = Attribute::ALL.iter().map(|attribute| (attribute.name(), attribute.number()));
    for (name, number) in named.chain([(ALL_ATTRIBUTES_NAME, ALL_ATTRIBUTES)]) {
        text.push_str(&format!("      {name:<32}= {number}\n"));
    }
    text
}
