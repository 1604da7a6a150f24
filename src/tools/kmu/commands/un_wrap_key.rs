//! The `unWrapKey` command of `key_mgmt_util` (KMU), which creates a key in the HSMs from a file with a wrapped key.

use crate::tools::grammar::{Argument, Kind, ParsedArgs, Permission, UsageError};
use crate::tools::kmu::attest::ATTEST;
use crate::tools::kmu::create::{Details, KeyReport};
use crate::tools::kmu::frame::line;
use crate::tools::kmu::stop::{CommandOutput, Stop};
use crate::tools::kmu::template::{ID, LABEL, M_VALUE, MINIMUM, NEX, SESSION, TIMEOUT, Template, USERS};
use crate::tools::kmu::transport::{nodes_with, read_error, read_file};
use crate::tools::kmu::wrapping::{AAD, HASH, IV, MECHANISM, NO_HEADER, TAG_SIZE, WrapOptions, parse_choice};
use crate::tools::kmu::{Action, Code, Command, Intent, Session, Successor};
use crate::tools::outcome::Origin;
use protocol::key::{KeyClass, KeyHandle, KeyType};
use protocol::wrap::{UnwrapKey, WrappedBytes};
use protocol::wrapped_file::{Header, WrappedFile, WrappedFileError};
use protocol::wrapping::WrapMechanism;

pub(super) static COMMAND: Command = Command {
    name: "unWrapKey",
    intent: Intent::Change,
    arguments: &[
        FILE, WRAPPING, SESSION, MINIMUM, TIMEOUT, AAD, TAG_SIZE, IV_FILE, ATTEST, MECHANISM, HASH, NEX, USERS, M_VALUE,
        NO_HEADER, OPTIONAL_LABEL, ID, TYPE, CLASS, IV,
    ],
    summary: "UnWraps a key into HSM using the specified handle",
    description: "\
Unwraps a file written by wrapKey inside the HSM, and copies the new key to all HSMs under the same handle. The
file's header describes the key; with -noheader, -l, -kc and -kt are required. The M value and sharing are taken
from -m_value and -u, not from the wrapped key. If the wrapping key needs approvals, this consumes an approved token
for service 5 (USE_KEY).",
    example: "unWrapKey -f key.wrapped -w 6 -m 4",
    successor: Successor::Is("key unwrap <mechanism> --filter key-reference=<handle> --data-path <key-file>"),
    permission: Some(Permission::of::<UnwrapKey>()),
    build: |args| {
        let options = WrapOptions::parse(args)?;
        let format = FileFormat::parse(args)?;
        let file = args.text(&FILE)?;
        let wrapping = args.handle(&WRAPPING)?;
        Ok(Box::new(UnWrapKey { file, wrapping, options, format, template: Template::parse(args)? }))
    },
};

const FILE: Argument =
    Argument::flag("-f", "key-file-name", Kind::File, "File name").help("file with the wrapped key");
const WRAPPING: Argument = Argument::flag("-w", "wrapping-key-handle", Kind::Handle, "wrapping Key handle")
    .help("handle of an AES key or an RSA private key with OBJ_ATTR_UNWRAP");
const IV_FILE: Argument = Argument::option("-iv_file", "file", Kind::File, "IV file")
    .help("file with the IV that wrapKey wrote, with -noheader and AES_GCM");
const OPTIONAL_LABEL: Argument = LABEL.optional().help("label of the key; by default the one in the header");
const TYPE: Argument = Argument::option("-kt", "key-type", Kind::Number, "Key type")
    .help("with -noheader: 0 = RSA, 1 = DSA, 3 = ECC, 16 = GENERIC_SECRET, 21 = DES3, 31 = AES");
const CLASS: Argument = Argument::option("-kc", "key-class", Kind::Number, "Key class")
    .help("with -noheader: 3 = private, 4 = secret");

struct UnWrapKey {
    file: String,
    wrapping: KeyHandle,
    options: WrapOptions,
    format: FileFormat,
    template: Template,
}

/// The format of the wrapped key file.
enum FileFormat {
    /// The file begins with a header that describes the key and the mechanism.
    WithHeader,
    /// With `-noheader`, the file has only the wrapped bytes, so the options describe the key.
    Bare { class: KeyClass, key_type: KeyType, iv_file: Option<String> },
}

impl FileFormat {
    fn parse(args: &ParsedArgs<'_>) -> Result<Self, UsageError> {
        let key_type = parse_choice(
            args,
            &TYPE,
            &KeyType::ALL.map(|known| (known.number(), known)),
            "Invalid key type specified.",
        )?;
        let class = parse_choice(
            args,
            &CLASS,
            &[(3, KeyClass::Private), (4, KeyClass::Secret)],
            "Invalid key class specified.",
        )?;
        let iv_file = args.optional_value(&IV_FILE, ParsedArgs::text)?;
        if !args.has(&NO_HEADER) {
            let has_option_for_bare_file =
                key_type.is_some() || class.is_some() || iv_file.is_some() || args.has(&IV);
            let error = UsageError::Wrong("-kt, -kc, -i and -iv_file are valid with -noheader only.");
            return if has_option_for_bare_file { Err(error) } else { Ok(Self::WithHeader) };
        }
        // Without a header, the label is required. Reading it here only produces the usual error if `-l` is missing.
        args.word(&OPTIONAL_LABEL)?;
        let class = class.ok_or(UsageError::MissingFlag { what: "Key class", flag: "-kc" })?;
        let key_type = key_type.ok_or(UsageError::MissingFlag { what: "Key type", flag: "-kt" })?;
        Ok(Self::Bare { class, key_type, iv_file })
    }
}

/// The maximum size of a wrapped key file, in bytes.
const MAX_FILE: u64 = 128 * 1024;

const REPORT: KeyReport =
    KeyReport { call: "UnWrapKey", details: Details::Key("Key Unwrapped.  Key Handle: ") };

/// The report for a file without a header. AWS's guide then shows one space after the period, and not two.
const BARE_REPORT: KeyReport =
    KeyReport { call: "Cfm2UnWrapWithTemplate3", details: Details::Key("Key Unwrapped. Key Handle: ") };

impl Action for UnWrapKey {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> CommandOutput {
        session.result.record_origin(Origin::Input);
        let Self { file, wrapping, options, format, mut template } = *self;
        let bytes = read_file(&file, MAX_FILE)?;
        let nodes = nodes_with(session, &[wrapping]);

        match format {
            FileFormat::WithHeader => {
                let WrappedFile { header, wrapped } =
                    WrappedFile::decode(&bytes).map_err(|reason| header_error(&file, reason))?;
                let Header { mechanism, iv, class, key_type, label, id, flags } = header;
                let mechanism = options.for_header(&mechanism)?;
                session.id_from_file = Some(id.clone());
                template.fill_defaults(label, id);
                let wrapped = WrappedBytes { bytes: wrapped, iv };
                let flags = Some(flags);
                let request =
                    |template| UnwrapKey { wrapping, mechanism, wrapped, class, key_type, flags, template };
                template.run(session, &nodes, request, |handle| vec![*handle], REPORT)
            }
            FileFormat::Bare { class, key_type, iv_file } => {
                let mechanism = options.selected()?;
                let wrapped = WrappedBytes { bytes, iv: read_iv(&mechanism, iv_file.as_deref())? };
                // Without flags, the key gets the default uses of its type.
                let flags = None;
                let request =
                    |template| UnwrapKey { wrapping, mechanism, wrapped, class, key_type, flags, template };
                session.print(&session.build.returned("CreateUnwrapTemplate2", Code::SUCCESS));
                let output = template.run(session, &nodes, request, |handle| vec![*handle], BARE_REPORT);
                // AWS's KMU prints no empty line between the result lines of `CreateUnwrapTemplate2` and of the
                // unwrapping.
                output.map(|text| text.trim_start_matches('\n').to_owned())
            }
        }
    }
}

fn header_error(path: &str, reason: WrappedFileError) -> Stop {
    match reason {
        WrappedFileError::NoHeader => read_error(path, &format!("{reason}; use -noheader if it has none")),
        WrappedFileError::Version(_) | WrappedFileError::Damaged => read_error(path, &reason),
    }
}

/// Reads the IV for a wrapped key without a header. Only `AES_GCM` keeps its IV in a separate file, so the result is
/// empty for all other mechanisms.
fn read_iv(mechanism: &WrapMechanism, file: Option<&str>) -> Result<Vec<u8>, Stop> {
    match (mechanism, file) {
        (WrapMechanism::AesGcm(_), Some(path)) => read_file(path, MAX_IV),
        (WrapMechanism::AesGcm(_), None) => Err(Stop::failed(line("Error: IV file (-iv_file) is missing."))),
        (_, Some(_)) => Err(Stop::failed(line("Error: -iv_file is valid with mechanism 10 (AES_GCM) only."))),
        (_, None) => Ok(Vec::new()),
    }
}

/// The maximum size of an IV file, in bytes.
const MAX_IV: u64 = 64;
