//! The `getAttribute` command.

use crate::tools::cmu::arguments::attribute::{ATTRIBUTE, AttributeSelection, parse_selection};
use crate::tools::cmu::arguments::{KEY_HANDLE, OUTPUT_FILE};
use crate::tools::cmu::fan_out::read::send_to_all;
use crate::tools::cmu::fan_out::report::Report;
use crate::tools::cmu::{Action, Command, Intent, Session, Stop, Successor};
use crate::tools::grammar::{KeyOfPair, Permission};
use crate::tools::outcome::Origin;
use crate::tools::sdk3::{OutputFile, printed, random_attributes, wrap_digits};
use crate::ui::hex;
use crate::ui::sanitize::shown;
use client::cluster::Server;
use protocol::attribute::{Attribute, Attributes, ReadAttributes, Value};
use protocol::key::KeyHandle;

pub(super) static COMMAND: Command = Command {
    name: "getAttribute",
    intent: Intent::Read,
    arguments: &[KEY_HANDLE.taking(KeyOfPair::OfAttribute(&ATTRIBUTE)), ATTRIBUTE, OUTPUT_FILE],
    summary: "Show an attribute of a key, or all of them",
    description: "\
Shows an attribute of a key on each server. Give the attribute by number or name, as in listAttributes; 512
(OBJ_ATTR_ALL) shows all of the key's attributes. The key must be yours, shared with you, or public. With an output
file, the values are written to that file, replacing its contents.",
    example: "getAttribute 262170 354",
    successor: Successor::LIST_ONE_KEY,
    permission: Some(Permission::of::<ReadAttributes>()),
    build: |args| {
        let handle = args.handle(&KEY_HANDLE)?;
        let wanted = parse_selection(args)?;
        Ok(Box::new(GetAttribute { handle, wanted, file: args.optional_value(&OUTPUT_FILE, OutputFile::parse)? }))
    },
};

struct GetAttribute {
    handle: KeyHandle,
    wanted: AttributeSelection,
    file: Option<OutputFile>,
}

impl Action for GetAttribute {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> Result<(), Stop> {
        // Some printed values, such as the key check value, depend on the key and may differ from run to run. A saved
        // session (a transcript) needs wildcards in their place, so record the key here, and those values below.
        session.result.record_origin(Origin::Key(self.handle));
        let Self { handle, wanted, file } = *self;
        let report = Report { name: COMMAND.name, separator: "\n", file };
        let responses = send_to_all(session, ReadAttributes { handle })?;
        for attributes in responses.iter().filter_map(|(_, response)| response.as_ref().ok()) {
            for (name, _, value) in random_attributes(attributes) {
                session.result.record_random(name, &format_listed(&value));
            }
        }
        report.show(session, responses, |server, attributes| format_selection(server, wanted, &attributes))
    }
}

fn format_selection(
    server: &Server,
    wanted: AttributeSelection,
    attributes: &Attributes,
) -> Result<String, String> {
    let values = match wanted {
        AttributeSelection::All => format_all_attributes(attributes),
        AttributeSelection::One(attribute) => match printed(attributes, attribute) {
            Some(value) => format!("{}\n{}\n", attribute.name(), format_single(&value)),
            None => return Err(format!("the key has no {}", attribute.name())),
        },
    };
    Ok(format!("Attribute Value on {server}:\n{values}"))
}

/// Formats all attributes of the key, in the order that AWS's CMU uses.
fn format_all_attributes(attributes: &Attributes) -> String {
    let present =
        Attribute::DUMPED.iter().filter_map(|attribute| Some((attribute, printed(attributes, *attribute)?)));
    present.map(|(attribute, value)| format!("{}\n{}\n", attribute.name(), format_listed(&value))).collect()
}

/// Formats a value that is shown on its own. AWS's CMU then gives even a byte eight hex digits, as in `0x00000001`.
fn format_single(value: &Value) -> String {
    match value {
        Value::Byte(byte) => format!("{byte:#010x}"),
        Value::Number(_) | Value::Text(_) | Value::Bytes(_) => format_listed(value),
    }
}

/// Formats a value for the list of all attributes. A byte has two hex digits there, as in `0x01`, and a number has
/// eight.
fn format_listed(value: &Value) -> String {
    match value {
        Value::Byte(byte) => format!("{byte:#04x}"),
        Value::Number(number) => format!("{number:#010x}"),
        Value::Text(text) => shown(text).into_owned(),
        Value::Bytes(bytes) => wrap_digits(&hex::format_bytes(bytes)),
    }
}

#[cfg(test)]
mod tests {
    use super::{Attribute, Attributes, Value, format_all_attributes, format_listed, format_single};
    use protocol::key::{KeyClass, KeyType};

    /// The example from the guide's page on genRSAKeyPair.
    const GUIDE: &str = "\
OBJ_ATTR_CLASS\n0x02\nOBJ_ATTR_KEY_TYPE\n0x00\nOBJ_ATTR_TOKEN\n0x01\nOBJ_ATTR_PRIVATE\n0x01\n\
OBJ_ATTR_ENCRYPT\n0x01\nOBJ_ATTR_DECRYPT\n0x00\nOBJ_ATTR_WRAP\n0x01\nOBJ_ATTR_UNWRAP\n0x00\n\
OBJ_ATTR_SIGN\n0x00\nOBJ_ATTR_VERIFY\n0x01\nOBJ_ATTR_LOCAL\n0x01\nOBJ_ATTR_SENSITIVE\n0x00\n\
OBJ_ATTR_EXTRACTABLE\n0x01\nOBJ_ATTR_LABEL\nrsa_test\nOBJ_ATTR_ID\n\nOBJ_ATTR_VALUE_LEN\n0x00000200\n\
OBJ_ATTR_KCV\n0xc51c18\nOBJ_ATTR_MODULUS\n0xbb9301cc\nOBJ_ATTR_MODULUS_BITS\n0x00000800\n\
OBJ_ATTR_PUBLIC_EXPONENT\n0x010001\nOBJ_ATTR_TRUSTED\n0x00\nOBJ_ATTR_WRAP_WITH_TRUSTED\n0x00\n\
OBJ_ATTR_DESTROYABLE\n0x01\nOBJ_ATTR_DERIVE\n0x00\nOBJ_ATTR_ALWAYS_SENSITIVE\n0x00\n\
OBJ_ATTR_NEVER_EXTRACTABLE\n0x00\n";

    #[test]
    fn all_attributes_of_an_rsa_key_are_as_in_the_guide() {
        let key = Attributes {
            class: KeyClass::Public,
            key_type: KeyType::Rsa,
            token: true,
            label: "rsa_test".to_owned(),
            id: String::new(),
            trusted: false,
            sensitive: false,
            encrypt: true,
            decrypt: false,
            wrap: true,
            unwrap: false,
            sign: false,
            verify: true,
            derive: false,
            extractable: true,
            local: true,
            never_extractable: false,
            always_sensitive: false,
            destroyable: true,
            wrap_with_trusted: false,
            value_len: 512,
            kcv: Some([0xc5, 0x1c, 0x18]),
            modulus: Some(vec![0xbb, 0x93, 0x01, 0xcc]),
            modulus_bits: Some(2048),
            public_exponent: Some(vec![1, 0, 1]),
            unmodifiable: false,
        };
        assert_eq!(format_all_attributes(&key), GUIDE);
    }

    #[test]
    fn the_dump_has_every_attribute_that_a_key_can_have() {
        for attribute in Attribute::ALL {
            let is_template = matches!(attribute, Attribute::WrapTemplate | Attribute::UnwrapTemplate);
            assert_eq!(Attribute::DUMPED.contains(attribute), !is_template, "{}", attribute.name());
        }
    }

    #[test]
    fn values_are_as_wide_as_in_the_guide() {
        for (value, alone, among_all) in [
            (Value::Byte(1), "0x00000001", "0x01"),
            (Value::Byte(0x1f), "0x0000001f", "0x1f"),
            (Value::Number(32), "0x00000020", "0x00000020"),
            (Value::Bytes(vec![0x1a, 0x4b, 0x31]), "0x1a4b31", "0x1a4b31"),
            (Value::Bytes(vec![1, 0, 1]), "0x010001", "0x010001"),
            (Value::Text("aes256".to_owned()), "aes256", "aes256"),
        ] {
            assert_eq!((format_single(&value).as_str(), format_listed(&value).as_str()), (alone, among_all));
        }
    }

    #[test]
    fn a_modulus_is_broken_every_80_characters() {
        let lines = format_listed(&Value::Bytes(vec![0xbb; 256]));
        let widths: Vec<_> = lines.lines().map(str::len).collect();
        assert_eq!(widths, [80, 80, 80, 80, 80, 80, 34]);
        assert!(lines.starts_with("0xbbbb"));
    }
}
