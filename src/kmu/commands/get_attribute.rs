//! The `getAttribute` command.

use data_encoding::HEXLOWER;

use crate::command::{Argument, Kind, Permission};
use crate::common::{printed, random_attributes};
use crate::kmu::attest::{ATTEST, attest};
use crate::kmu::session::first;
use crate::kmu::stop::{CommandOutput, Stop};
use crate::kmu::{Action, Build, Code, Command, Session};
use crate::outcome::Origin;
use crate::sanitize::shown;
use files::{Readers, write};
use protocol::Refusal;
use protocol::attribute::{ALL_ATTRIBUTES, Attribute, Attributes, ReadAttributes, Value};
use protocol::key::KeyHandle;

pub(super) static COMMAND: Command = Command {
    name: "getAttribute",
    arguments: &[KEY, ATTRIBUTE, FILE, ATTEST],
    summary: "Reads an attribute from an object",
    description: "Writes one attribute of a key, or all of them, to a file, replacing its contents.",
    example: "getAttribute -o 6 -a 512 -out attr_6",
    permission: Some(Permission::of::<ReadAttributes>()),
    build: |args| {
        let handle = args.handle(&KEY)?;
        let number = args.number(&ATTRIBUTE)?;
        let file = args.text(&FILE)?;
        let is_attested = args.has(&ATTEST);
        Ok(Box::new(GetAttribute { handle, number, file, is_attested }))
    },
};

const KEY: Argument =
    Argument::flag("-o", "object handle", Kind::Handle, "Object handle").help("handle of the key");
const ATTRIBUTE: Argument = Argument::flag("-a", "attribute constant", Kind::Number, "Attribute ID")
    .help("as listAttributes shows it; 512 = all");
const FILE: Argument = Argument::flag("-out", "file", Kind::File, "Attribute File").help("file to write to");

struct GetAttribute {
    handle: KeyHandle,
    number: u32,
    file: String,
    is_attested: bool,
}

const CALL: &str = "GetAttribute";

impl Action for GetAttribute {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> CommandOutput {
        session.result.follows_from(Origin::Key(self.handle));
        let responses = session.execute(&session.node_numbers(), ReadAttributes { handle: self.handle });
        let build = session.build;
        let failed = |code| Stop::returned(code, build.returned(CALL, code));
        let attributes = first(responses).map_err(failed)?;
        let dump =
            dump(build, &attributes, self.number).ok_or_else(|| failed(Refusal::InvalidInput.into()))?;
        for (name, attribute, value) in random_attributes(&attributes) {
            session.result.random(name, &format_listed(build, &value, attribute));
        }
        let Dump { summary, text } = dump;
        write(&self.file, text.as_bytes(), Readers::Everybody)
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

/// The text to print, and the text to write to the file.
struct Dump {
    summary: String,
    text: String,
}

/// Formats one attribute, or all of them. Returns `None` if the key has no such attribute.
fn dump(build: Build, attributes: &Attributes, number: u32) -> Option<Dump> {
    if number == ALL_ATTRIBUTES {
        return Some(dump_all(build, attributes));
    }
    let attribute = Attribute::numbered(number)?;
    let value = format_single(build, &printed(attributes, attribute)?, attribute);
    Some(Dump { summary: String::new(), text: format!("{}\n{value}\n", attribute.name()) })
}

fn dump_all(build: Build, attributes: &Attributes) -> Dump {
    let mut text = String::new();
    let (kinds, mut size) = build.dump();
    let mut count = 0_usize;
    for attribute in Attribute::DUMPED.into_iter().take(kinds) {
        let Some(value) = printed(attributes, attribute) else { continue };
        text.push_str(&format!("{}\n{}\n", attribute.name(), format_listed(build, &value, attribute)));
        size = size.saturating_add(8).saturating_add(width(&value));
        count = count.saturating_add(1);
    }
    Dump { summary: build.dump_summary(size, count), text }
}

/// Returns the number of bytes that AWS's KMU reserves for a value. For a label or an ID, that is the maximum length.
fn width(value: &Value) -> usize {
    match value {
        Value::Byte(_) => 1,
        Value::Number(_) => 4,
        Value::Text(_) => 128,
        Value::Bytes(bytes) => bytes.len(),
    }
}

/// Formats a value in a full dump, at the width in which the HSM stores it.
fn format_listed(build: Build, value: &Value, attribute: Attribute) -> String {
    match value {
        Value::Byte(byte) => format!("0x{byte:02x}"),
        Value::Number(number) => format!("0x{number:08x}"),
        Value::Text(text) => shown(text).into_owned(),
        Value::Bytes(bytes) if attribute == Attribute::Modulus => build.modulus(&HEXLOWER.encode(bytes)),
        Value::Bytes(bytes) => format!("0x{}", HEXLOWER.encode(bytes)),
    }
}

/// Formats a value that is dumped on its own. AWS's KMU then pads a flag to the width of a number.
fn format_single(build: Build, value: &Value, attribute: Attribute) -> String {
    match value {
        Value::Byte(byte) => format!("0x{byte:08x}"),
        Value::Number(_) | Value::Text(_) | Value::Bytes(_) => format_listed(build, value, attribute),
    }
}
