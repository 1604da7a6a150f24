//! The `findKey` command, which lists the handles of the keys that match the given criteria.

use std::path::{Path, PathBuf};

use crate::tools::grammar::{Argument, Kind, ParsedArgs, Permission, UsageError};
use crate::tools::kmu::session::{any_success, states};
use crate::tools::kmu::stop::{CommandOutput, Stop, finish};
use crate::tools::kmu::{Action, Code, Command, Intent, Session, Successor};
use crate::ui::hex;
use client::keys::found_anywhere;
use protocol::key::{FindKeys, KeyClass, KeyType, Lifetime};

pub(super) static COMMAND: Command = Command {
    name: "findKey",
    intent: Intent::Read,
    arguments: &[CLASS, TYPE, LABEL, ID, SESSION, USERS, MODULUS, KCV],
    summary: "Find Key",
    description: "\
Finds the keys that you can use: your own, keys shared with you, and public keys. All criteria must match.",
    example: "findKey -c 4 -sess 0",
    successor: Successor::Is("key list --filter attr.<name>=<value>"),
    permission: Some(Permission::of::<FindKeys>()),
    build: |args| Ok(Box::new(FindKey::parse(args)?)),
};

const CLASS: Argument = Argument::option("-c", "key class", Kind::Number, "Key class")
    .help("2 = public, 3 = private, 4 = secret");
const TYPE: Argument = Argument::option("-t", "key type", Kind::Number, "Key type")
    .help("0 = RSA, 1 = DSA, 3 = EC, 16 = GENERIC_SECRET, 21 = DES3, 31 = AES");
const LABEL: Argument =
    Argument::option("-l", "key label", Kind::Text, "Key label").help("the complete label");
const ID: Argument = Argument::option("-id", "key ID", Kind::Text, "Key ID").help("the complete ID");
const SESSION: Argument =
    Argument::option("-sess", "0 | 1", Kind::Number, "Session").help("1 = session keys, 0 = token keys");
const USERS: Argument = Argument::option("-u", "user-ids", Kind::UserIds, "User ids")
    .help("comma-separated IDs; finds the keys that all of these users can use");
const MODULUS: Argument = Argument::option("-m", "modulus", Kind::File, "Modulus file")
    .help("file with the modulus of an RSA key in hex, as openssl rsa -noout -modulus prints it");
const KCV: Argument =
    Argument::option("-kcv", "key_check_value", Kind::Text, "Key check value").help("in hex");

struct FindKey {
    criteria: FindKeys,
    /// The file with the modulus to search for. It is read into `criteria` when the command runs.
    modulus_file: Option<PathBuf>,
    /// Whether `-t` asks for RC4 keys. AWS documents that type, so the search is valid, but no HSM can hold an RC4 key.
    /// The search is then sent without a type, to get each HSM's status, and the keys that it finds are dropped.
    is_rc4: bool,
}

/// The number of the key type RC4 in `-t`.
const RC4: u32 = 18;

impl FindKey {
    fn parse(args: &ParsedArgs<'_>) -> Result<Self, UsageError> {
        let is_rc4 = args.optional_value(&TYPE, ParsedArgs::number) == Ok(Some(RC4));
        let criteria = FindKeys {
            class: one_of(args, &CLASS, KeyClass::number, &CLASSES)?,
            key_type: if is_rc4 { None } else { one_of(args, &TYPE, KeyType::number, &KeyType::ALL)? },
            label: args.optional_value(&LABEL, ParsedArgs::text)?,
            id: args.optional_value(&ID, ParsedArgs::text)?,
            lifetime: one_of(args, &SESSION, session_number, &[Lifetime::Token, Lifetime::Session])?,
            users: args.optional_value(&USERS, ParsedArgs::users)?.unwrap_or_default(),
            modulus: None,
            kcv: args.optional_value(&KCV, parse_kcv)?,
        };
        Ok(Self {
            criteria,
            modulus_file: args.optional_value(&MODULUS, ParsedArgs::text)?.map(PathBuf::from),
            is_rc4,
        })
    }
}

fn parse_kcv(args: &ParsedArgs<'_>, argument: &Argument) -> Result<Vec<u8>, UsageError> {
    decode_hex(args.word(argument)?).ok_or(UsageError::Wrong("Invalid key check value."))
}

const CLASSES: [KeyClass; 3] = [KeyClass::Public, KeyClass::Private, KeyClass::Secret];

/// Returns the number with which `-sess` selects keys of this lifetime.
fn session_number(lifetime: Lifetime) -> u32 {
    match lifetime {
        Lifetime::Token => 0,
        Lifetime::Session => 1,
    }
}

/// Parses an option whose value is the number of one of `choices`, as `number_of` gives it. For example, `-c 4` selects
/// the class whose number is 4. Returns `None` if the option is omitted.
fn one_of<T: Copy>(
    args: &ParsedArgs<'_>,
    argument: &Argument,
    number_of: fn(T) -> u32,
    choices: &[T],
) -> Result<Option<T>, UsageError> {
    let Some(wanted) = args.optional_value(argument, ParsedArgs::number::<u32>)? else { return Ok(None) };
    let found = choices.iter().copied().find(|value| number_of(*value) == wanted);
    let unknown = || UsageError::Stray(format!("{} {wanted}", argument.flag.unwrap_or_default()));
    found.map(Some).ok_or_else(unknown)
}

impl Action for FindKey {
    fn run(mut self: Box<Self>, session: &mut Session<'_>) -> CommandOutput {
        if let Some(file) = &self.modulus_file {
            let invalid = || format!("\n\tError: {} does not contain a modulus in hex\n", file.display());
            self.criteria.modulus = Some(read_modulus(file).ok_or_else(|| Stop::Failed(invalid()))?);
        }
        let responses = session.execute(&session.node_numbers(), self.criteria);
        let code = any_success(&responses);
        let listing = if code == Code::SUCCESS {
            let handles = if self.is_rc4 { Vec::new() } else { found_anywhere(&responses) };
            session.build.found(&handles)
        } else {
            String::new()
        };
        finish(
            code,
            listing + &session.build.status(&states(&responses)) + &session.build.returned("FindKey", code),
        )
    }
}

/// Reads a modulus in hex, with or without openssl's `Modulus=` prefix. The file may be a pipe.
fn read_modulus(path: &Path) -> Option<Vec<u8>> {
    let text = files::read_text_or_pipe(path, MAX_MODULUS).ok()?;
    let digits = text.trim();
    decode_hex(digits.trim_prefix("Modulus="))
}

/// The maximum size of a modulus file, in bytes.
const MAX_MODULUS: u64 = 64 * 1024;

/// Decodes at least one byte of hexadecimal digits.
fn decode_hex(text: &str) -> Option<Vec<u8>> {
    hex::parse_bytes(text).filter(|bytes| !bytes.is_empty())
}
