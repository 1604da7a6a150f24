//! The `listAttributes` command of `key_mgmt_util` (KMU), which shows the names and numbers of key attributes.

use crate::tools::kmu::stop::CommandOutput;
use crate::tools::kmu::{Command, Intent, Session, Successor};
use protocol::attribute::Attribute;

pub(super) static COMMAND: Command = Command {
    name: "listAttributes",
    intent: Intent::Read,
    arguments: &[],
    summary: "List all attributes for getAttributes",
    description: "Shows the numbers of the attributes, for getAttribute. No HSM is contacted.",
    example: "listAttributes",
    successor: Successor::Gone("`key list --verbose` shows attributes by name"),
    permission: None,
    build: |_| Ok(Box::new(run)),
};

fn run(_session: &mut Session<'_>) -> CommandOutput {
    let lines = LISTED.map(|attribute| format!("      {:<32}= {}\n", attribute.name(), attribute.number()));
    let header = "\nFollowing are the possible attribute values for getAttributes:\n\n";
    Ok(format!("{header}{}", lines.concat()))
}

/// The attributes that AWS's KMU lists, in its order.
const LISTED: [Attribute; 18] = [
    Attribute::Class,
    Attribute::Token,
    Attribute::Private,
    Attribute::Label,
    Attribute::KeyType,
    Attribute::Encrypt,
    Attribute::Decrypt,
    Attribute::Wrap,
    Attribute::Unwrap,
    Attribute::Sign,
    Attribute::Verify,
    Attribute::Local,
    Attribute::Modulus,
    Attribute::ModulusBits,
    Attribute::PublicExponent,
    Attribute::ValueLen,
    Attribute::Extractable,
    Attribute::Kcv,
];
