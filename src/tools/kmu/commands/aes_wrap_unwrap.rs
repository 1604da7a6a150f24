//! The `aesWrapUnwrap` command of `key_mgmt_util` (KMU), which wraps or unwraps the contents of a file with an AES key
//! in the HSM.

use zeroize::Zeroizing;

use crate::tools::grammar::{Argument, Kind, ParsedArgs, Permission, UsageError};
use crate::tools::kmu::frame::line;
use crate::tools::kmu::stop::{CommandOutput, Stop};
use crate::tools::kmu::transport::{
    check_before_approvals, check_distinct, check_no_private_key, check_writable, nodes_with, quiet_step,
    read_file, unwrap_for_caller, write_output,
};
use crate::tools::kmu::wrapping::DEFAULT_IV;
use crate::tools::kmu::{Action, Code, Command, Intent, Session, Successor};
use crate::tools::outcome::Origin;
use crate::ui::hex;
use files::{Content, exists};
use protocol::SecretBytes;
use protocol::key::KeyHandle;
use protocol::wrap::{WrapHost, WrappedBytes};
use protocol::wrapping::WrapMechanism;

pub(super) static COMMAND: Command = Command {
    name: "aesWrapUnwrap",
    // The HSMs record that the key has encrypted data, after which it cannot simply be trusted.
    intent: Intent::Change,
    arguments: &[MODE, FILE, WRAPPING, IV, OUT],
    summary: "Does NIST AES Wrap/Unwrap",
    description: "\
Encrypts or decrypts a file with an AES key in the HSM, using AES key wrap with PKCS #5 padding. The result is
written to a file, and printed in hex. If the key needs approvals, this consumes an approved token for service 5
(USE_KEY). A key that is or was trusted is refused, because the HSMs would never decrypt the result; to import a key
under it, use imSymKey or importPrivateKey.",
    example: "aesWrapUnwrap -f 3DES.key -w 6 -m 1 -out 3DES.key.wrapped",
    successor: Successor::Gone("files cannot be encrypted; use the PKCS #11 library"),
    permission: Some(Permission::of::<WrapHost>()),
    build: |args| {
        Ok(Box::new(AesWrapUnwrap {
            mode: Mode::parse(args.number(&MODE)?)?,
            file: args.text(&FILE)?,
            wrapping: args.handle(&WRAPPING)?,
            iv: args.optional_value(&IV, ParsedArgs::text)?,
            out: args.optional_value(&OUT, ParsedArgs::text)?,
        }))
    },
};

const MODE: Argument =
    Argument::flag("-m", "1 or 0", Kind::Number, "Mode").help("1 = wrap, 0 = unwrap").reading_at(0);
const FILE: Argument = Argument::flag("-f", "file", Kind::File, "File name")
    .help("file to wrap (less than 4096 bytes) or unwrap");
const WRAPPING: Argument = Argument::flag("-w", "wrapping-key-handle", Kind::Handle, "wrapping key handle")
    .help("handle of an AES key: with OBJ_ATTR_ENCRYPT to wrap, with OBJ_ATTR_DECRYPT to unwrap");
const IV: Argument = Argument::option("-i", "wrapping-IV", Kind::Text, "IV")
    .help("8 bytes in hex; only the default, A6A6A6A6A6A6A6A6, is accepted");
const OUT: Argument = Argument::option("-out", "output-file", Kind::File, "Output file")
    .help("file to write to; by default wrapped_key or unwrapped_key");

/// The maximum size of a file to wrap, in bytes.
const MAX_PLAINTEXT: u64 = 4095;

/// The size of the largest plaintext after wrapping, which adds 1 byte of padding and 8 bytes for the IV.
const MAX_WRAPPED: u64 = MAX_PLAINTEXT + 1 + 8;

struct AesWrapUnwrap {
    mode: Mode,
    file: String,
    wrapping: KeyHandle,
    iv: Option<String>,
    out: Option<String>,
}

#[derive(Clone, Copy)]
enum Mode {
    Wrap,
    Unwrap,
}

impl Mode {
    fn parse(number: u32) -> Result<Self, UsageError> {
        match number {
            0 => Ok(Self::Unwrap),
            1 => Ok(Self::Wrap),
            _ => Err(UsageError::Wrong("wrapping or unwrapping mode should be 0 or 1.")),
        }
    }

    /// Returns the call of AWS's library that the command's result line names.
    fn call(self) -> &'static str {
        match self {
            Self::Wrap => "WrapHostKey",
            Self::Unwrap => "UnWrapHostKey",
        }
    }

    fn max_input_bytes(self) -> u64 {
        match self {
            Self::Wrap => MAX_PLAINTEXT,
            Self::Unwrap => MAX_WRAPPED,
        }
    }

    fn default_file(self) -> &'static str {
        match self {
            Self::Wrap => "wrapped_key",
            Self::Unwrap => "unwrapped_key",
        }
    }
}

impl Action for AesWrapUnwrap {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> CommandOutput {
        // Record what the output depends on, so that a check of a saved session can tell whether the output may differ
        // between runs.
        session.result.record_origin(Origin::Key(self.wrapping));
        if matches!(self.mode, Mode::Unwrap) {
            session.result.record_origin(Origin::Input);
        }

        let out = self.out.as_deref().unwrap_or_else(|| self.mode.default_file());
        let warning = iv_warning(self.iv.as_deref())?;
        let input = Zeroizing::new(read_file(&self.file, self.mode.max_input_bytes())?);
        // The command may use up other users' approvals. Check the file first, so that they are not spent on a result
        // that cannot be written.
        check_writable(out)?;
        check_distinct("-out", out, &self.file)?;
        match self.mode {
            Mode::Wrap => check_no_private_key(out)?,
            Mode::Unwrap => check_before_approvals(session, out, &[self.wrapping])?,
        }
        session.print(warning);

        let result = self.wrap_or_unwrap(session, input);
        if result.is_err() && !exists(out) {
            // After a failure, AWS's KMU leaves an empty output file. Do the same, so that a script that continues
            // finds nothing to mistake for the result. A file that already exists is left as it is.
            self.write(out, &[])?;
        }
        let result = result?;

        self.write(out, &result)?;
        // Record the printed bytes as a value that may differ between runs.
        session.result.record_random("data", &hex_dump(&result));
        let written = format!("\nresult written to file {out}\n");
        Ok(format!("result data:\n{}", *hex_dump(&result))
            + &written
            + &session.build.returned(self.mode.call(), Code::SUCCESS))
    }
}

impl AesWrapUnwrap {
    fn write(&self, out: &str, content: &[u8]) -> Result<(), Stop> {
        match self.mode {
            Mode::Wrap => write_output(out, content, Content::WrappedKey),
            Mode::Unwrap => write_output(out, content, Content::Secret),
        }
    }

    fn wrap_or_unwrap(
        &self,
        session: &mut Session<'_>,
        input: Zeroizing<Vec<u8>>,
    ) -> Result<Zeroizing<Vec<u8>>, Stop> {
        let wrapping = self.wrapping;
        let mechanism = WrapMechanism::AesWrapPkcs5;
        let nodes = nodes_with(session, &[wrapping]);
        match self.mode {
            Mode::Wrap => {
                let wrap = WrapHost { wrapping, mechanism, data: SecretBytes::new(input) };
                let wrapped = quiet_step(session, self.mode.call(), &nodes, wrap)?;
                Ok(Zeroizing::new(wrapped.bytes))
            }
            Mode::Unwrap => {
                let wrapped = WrappedBytes { bytes: input.to_vec(), iv: Vec::new() };
                let value = unwrap_for_caller(session, self.mode.call(), &nodes, wrapping, wrapped)?;
                Ok(Zeroizing::new(value.expose().to_vec()))
            }
        }
    }
}

/// Checks that the IV is the default one, and returns the text to print: a warning if no IV was given, and otherwise an
/// empty line.
fn iv_warning(iv: Option<&str>) -> Result<&'static str, Stop> {
    let Some(word) = iv else {
        return Ok("\n\tWarning: IV (-i) is missing.\n\t\t 0xA6A6A6A6A6A6A6A6 is considered as default IV\n");
    };
    let Some(bytes) = hex::parse_bytes(word) else {
        return Err(Stop::failed(line(&format!("Error: The IV {word} is not hexadecimal"))));
    };
    match bytes.len() {
        8 if bytes == DEFAULT_IV => Ok("\n"),
        8 => Err(Stop::failed(line("Error: The HSMs accept only the IV A6A6A6A6A6A6A6A6."))),
        length => Err(Stop::failed(line(&format!("Error: Invalid IV length {length}")))),
    }
}

/// Formats bytes in hex, eight to a line.
fn hex_dump(bytes: &[u8]) -> Zeroizing<String> {
    // No byte takes more than four characters, so the text, which may be secret, is never reallocated.
    let mut text = String::with_capacity(bytes.len().saturating_mul(4));
    for row in bytes.chunks(8) {
        row.iter().for_each(|byte| text.push_str(&format!("{byte:02X} ")));
        text.push('\n');
    }
    Zeroizing::new(text)
}
