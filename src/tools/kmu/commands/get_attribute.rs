//! The `getAttribute` command of `key_mgmt_util` (KMU), which writes one attribute of a key, or all of them, to a file.
//!
//! The file's text is called a dump. Its format depends on the [`Build`] of AWS's KMU that the session imitates.

use data_encoding::HEXLOWER;

use crate::tools::grammar::{Argument, KeyOfPair, Kind, Permission};
use crate::tools::kmu::attest::{ATTEST, attest};
use crate::tools::kmu::stop::{CommandOutput, Stop};
use crate::tools::kmu::{Action, Build, Code, Command, Intent, Session, Successor};
use crate::tools::outcome::Origin;
use crate::tools::sdk3::{printed, random_attributes};
use crate::ui::hex;
use crate::ui::sanitize::shown;
use files::Content;
use key_file::write;
use protocol::Refusal;
use protocol::attribute::{ALL_ATTRIBUTES, Attribute, Attributes, ReadAttributes, Value};
use protocol::key::KeyHandle;

pub(super) static COMMAND: Command = Command {
    name: "getAttribute",
    intent: Intent::Read,
    arguments: &[KEY, ATTRIBUTE, FILE, ATTEST],
    summary: "Reads an attribute from an object",
    description: "Writes one attribute of a key, or all of them, to a file, replacing its contents.",
    example: "getAttribute -o 6 -a 512 -out attr_6",
    successor: Successor::LIST_ONE_KEY,
    permission: Some(Permission::of::<ReadAttributes>()),
    build: |args| {
        let handle = args.handle(&KEY)?;
        let number = args.number(&ATTRIBUTE)?;
        let file = args.text(&FILE)?;
        let is_attested = args.has(&ATTEST);
        Ok(Box::new(GetAttribute { handle, number, file, is_attested }))
    },
};

const KEY: Argument = Argument::flag("-o", "object handle", Kind::Handle, "Object handle")
    .help("handle of the key")
    .taking(KeyOfPair::OfAttribute(&ATTRIBUTE));
const ATTRIBUTE: Argument = Argument::flag("-a", "attribute constant", Kind::Number, "Attribute ID")
    .help("as listAttributes shows it; 512 = all");
const FILE: Argument = Argument::flag("-out", "file", Kind::File, "Attribute File").help("file to write to");

struct GetAttribute {
    handle: KeyHandle,
    /// The attribute's number, or [`ALL_ATTRIBUTES`].
    number: u32,
    file: String,
    /// Whether `-attest` is given, which checks the attributes against a signed statement from each HSM that has the
    /// key.
    is_attested: bool,
}

/// The call of AWS's library that the command's result line names.
const CALL: &str = "GetAttribute";

impl Action for GetAttribute {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> CommandOutput {
        session.result.record_origin(Origin::Key(self.handle));
        let reply = session.first_reply(ReadAttributes { handle: self.handle });
        let build = session.build;
        let failed = |code| build.failed(CALL, code);
        let attributes = reply.map_err(failed)?;
        let dump =
            dump(build, &attributes, self.number).ok_or_else(|| failed(Refusal::InvalidInput.into()))?;
        // The check value and the modulus differ for each generated key. Record them as they are written, so that a
        // saved session can have wildcards in their place.
        for (name, attribute, value) in random_attributes(&attributes) {
            session.result.record_random(name, &format_in_full_dump(build, &value, attribute));
        }
        let Dump { summary, file_text } = dump;
        write(&self.file, file_text.as_bytes(), Content::Public)
            .map_err(|reason| Stop::Failed(format!("\n\tError: {}: {reason}\n", self.file)))?;
        let text = summary + &build.dump_file_line(&self.file) + &build.returned(CALL, Code::SUCCESS);
        if !self.is_attested {
            return Ok(text);
        }
        let holders = session.holders(self.handle);
        let verdict = attest(session, &holders, &[self.handle], &|attested| *attested == attributes);
        verdict.finish(text + &verdict.line())
    }
}

struct Dump {
    /// The line to print about the attributes' size and count. It is empty for a single attribute.
    summary: String,
    file_text: String,
}

/// Formats one attribute, or all of them. Returns `None` if the key has no such attribute.
fn dump(build: Build, attributes: &Attributes, number: u32) -> Option<Dump> {
    if number == ALL_ATTRIBUTES {
        return Some(dump_all(build, attributes));
    }
    let attribute = Attribute::numbered(number)?;
    let value = format_single(build, &printed(attributes, attribute)?, attribute);
    Some(Dump { summary: String::new(), file_text: format!("{}\n{value}\n", attribute.name()) })
}

/// The number of bytes that each attribute adds to the size in the summary, besides its value.
const ATTRIBUTE_OVERHEAD: usize = 8;

/// Formats all attributes. The size in the summary is the one that AWS's KMU reports, and not that of the file.
fn dump_all(build: Build, attributes: &Attributes) -> Dump {
    let mut file_text = String::new();
    let (max_attributes, fixed_overhead) = build.dump();
    let mut size = fixed_overhead;
    let mut count = 0_usize;
    for attribute in Attribute::DUMPED.into_iter().take(max_attributes) {
        let Some(value) = printed(attributes, attribute) else { continue };
        file_text.push_str(&format!(
            "{}\n{}\n",
            attribute.name(),
            format_in_full_dump(build, &value, attribute)
        ));
        size = size.saturating_add(ATTRIBUTE_OVERHEAD).saturating_add(reserved_bytes(&value));
        count = count.saturating_add(1);
    }
    Dump { summary: build.dump_summary(size, count), file_text }
}

/// Returns the number of bytes that AWS's KMU reserves for a value. For a label or an ID, that is the maximum length.
fn reserved_bytes(value: &Value) -> usize {
    match value {
        Value::Byte(_) => 1,
        Value::Number(_) => 4,
        Value::Text(_) => 128,
        Value::Bytes(bytes) => bytes.len(),
    }
}

/// Formats a value for a dump of all attributes. A flag has two hex digits there, as in `0x01`, and a number has eight.
fn format_in_full_dump(build: Build, value: &Value, attribute: Attribute) -> String {
    match value {
        Value::Byte(byte) => format!("0x{byte:02x}"),
        Value::Number(number) => format!("0x{number:08x}"),
        Value::Text(text) => shown(text).into_owned(),
        Value::Bytes(bytes) if attribute == Attribute::Modulus => build.modulus(&HEXLOWER.encode(bytes)),
        Value::Bytes(bytes) => hex::format_bytes(bytes),
    }
}

/// Formats a value that is dumped on its own. AWS's KMU then pads a flag to eight hex digits, as in `0x00000001`.
fn format_single(build: Build, value: &Value, attribute: Attribute) -> String {
    match value {
        Value::Byte(byte) => format!("0x{byte:08x}"),
        Value::Number(_) | Value::Text(_) | Value::Bytes(_) => format_in_full_dump(build, value, attribute),
    }
}
