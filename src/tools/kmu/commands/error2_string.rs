//! The `Error2String` command of `key_mgmt_util` (KMU), which shows the message for a result code.

use crate::tools::grammar::{Argument, Kind};
use crate::tools::kmu::frame::line;
use crate::tools::kmu::stop::{CommandOutput, Stop};
use crate::tools::kmu::{Action, Code, Command, Intent, Session, Successor};
use crate::ui::hex;

pub(super) static COMMAND: Command = Command {
    name: "Error2String",
    intent: Intent::Read,
    arguments: &[RESPONSE],
    // The summary's second line describes `getCaviumPrivKey`, but AWS's KMU prints it here too.
    summary: "Converts Error codes to Strings\n                          save key handle in fake PEM format",
    description: "Shows the message for a result code. No HSM is contacted.",
    example: "Error2String -r 0xdb",
    successor: Successor::Gone("errors are reported as text, not as codes"),
    permission: None,
    build: |args| {
        let word = args.word(&RESPONSE)?;
        let number =
            if word.starts_with("0x") { hex::parse_number(word) } else { Some(args.number(&RESPONSE)?) };
        let number = number.ok_or_else(|| args.invalid(&RESPONSE, word, "a response code"))?;
        Ok(Box::new(Error2String { code: Code(number) }))
    },
};

const RESPONSE: Argument =
    Argument::flag("-r", "response-code", Kind::Number, "Response code").help("such as 0xdb");

struct Error2String {
    code: Code,
}

impl Action for Error2String {
    fn run(self: Box<Self>, _session: &mut Session<'_>) -> CommandOutput {
        let Code(number) = self.code;
        match self.code.text() {
            Some(text) => Ok(line(&format!("Error Code {number:x} maps to {text}"))),
            None => Err(Stop::Failed(line(&format!("Error Code {number:x} maps to no known error")))),
        }
    }
}
