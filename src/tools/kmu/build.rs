//! The messages that differ between the two known builds of AWS's `key_mgmt_util` (KMU).
//!
//! AWS's KMU prints a *result line* for each *call* of its library, such as `Cfm3DeleteKey`. This tool has no such
//! library, but prints the same lines.

use super::code::NodeState;
use super::frame::line;
use super::stop::finish;
use super::{Code, CommandOutput, Stop};
use crate::tools::sdk3::wrap_digits;
use protocol::key::KeyHandle;
use protocol::user::UserId;

/// A build of AWS's KMU. Scripts match the wording of one or the other.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Build {
    /// The build that the CloudHSM user guide shows.
    #[default]
    A,
    /// The build seen in sessions since December 2020.
    B,
}

/// The calls whose result lines are irregular. Each entry has this tool's name for the call, and the start of the line
/// in builds A and B. For all other calls, the line starts with `Cfm3<call> returned`.
const CALLS: &[(&str, [&str; 2])] = &[
    ("ExportWrapKey", ["Cfm3WrapKey returned", "Cfm3ExportWrapKey returned"]),
    ("ExportUnwrapKey", ["Cfm3UnWrapHostKey returned", "Cfm3ExportUnwrapKey returned"]),
    ("ImportWrapKey", ["Cfm3WrapHostKey returned", "Cfm3ImportWrapKey returned"]),
    ("ImportTemplate", ["Cfm3CreateUnwrapTemplate returned", "Cfm3CreateUnwrapTemplate2 returned"]),
    ("ImportUnWrapKey", ["Cfm3UnWrapKey returned", "Cfm3ImportUnWrapKey"]),
    ("FindSingleKey", ["Cfm3FindKey returned", "Cfm3FindSingleKey returned"]),
    ("Sign", ["Cfm3Sign returned", "Cfm3Sign: sign returned"]),
    // These have kept the prefix of an older library.
    ("Cfm2WrapKey", ["Cfm2WrapKey returned"; 2]),
    ("Cfm2UnWrapWithTemplate3", ["Cfm2UnWrapWithTemplate3 returned"; 2]),
    // This is a command's name, not a library call.
    ("getCaviumPrivKey", ["getCaviumPrivKey returned"; 2]),
];

/// Phrases that only build A prints. That build prints the first phrase after every login.
const ONLY_IN_A: [&str; 9] = [
    "Cluster Error Status",
    "and err state",
    "number of keys matched from",
    "also, shared to following",
    "got all attributes of size",
    "Signature verification successful",
    "Cfm3WrapKey returned",
    "HostKey returned",
    "Private Key Unwrapped",
];

/// The number of handles that `findKey` prints on one line.
const HANDLES_PER_LINE: usize = 15;

impl Build {
    /// Returns whether a saved session has wording that only build A prints.
    pub(crate) fn shows_a(session: &str) -> bool {
        // Only build A prints the code and the reason of a failure on the same line.
        let is_one_line_failure = |line: &str| line.contains(" returned: 0x") && line.contains("HSM Error");
        session
            .lines()
            .any(|line| is_one_line_failure(line) || ONLY_IN_A.iter().any(|phrase| line.contains(phrase)))
    }

    /// Parses a build's name.
    #[must_use]
    pub fn parse(name: &str) -> Option<Self> {
        match name {
            "A" => Some(Self::A),
            "B" => Some(Self::B),
            _ => None,
        }
    }

    /// Formats the result line of a call, such as `Cfm3DeleteKey returned: 0x00 : HSM Return: SUCCESS`.
    pub(super) fn returned(self, call: &str, code: Code) -> String {
        let named = CALLS.iter().find(|(name, _)| *name == call);
        let prefix = match (named, self) {
            (Some((_, [in_a, _])), Self::A) => (*in_a).to_owned(),
            (Some((_, [_, in_b])), Self::B) => (*in_b).to_owned(),
            (None, _) => format!("Cfm3{call} returned"),
        };
        match self {
            Self::B if code != Code::SUCCESS => {
                line(&format!("{prefix}: 0x{:02x} ", code.0)) + &line(code.meaning())
            }
            Self::A | Self::B => line(&format!("{prefix}: 0x{:02x} : {}", code.0, code.meaning())),
        }
    }

    /// Formats the status block, which has one line for each node.
    pub(super) fn status(self, states: &[NodeState]) -> String {
        let (title, verb) = match self {
            Self::A => ("Cluster Error Status", "and err state"),
            Self::B => ("Cluster Status:", "status:"),
        };
        let mut block = line(title);
        for (node, code) in states {
            block.push_str(&format!("\tNode id {node} {verb} 0x{:08x} : {}\n", code.0, code.meaning()));
        }
        block
    }

    /// Finishes a command in the usual way, with the result line and the status block.
    pub(super) fn finish(self, call: &str, code: Code, states: &[NodeState]) -> CommandOutput {
        finish(code, self.returned(call, code) + &self.status(states))
    }

    /// Finishes a command that needs all of these nodes to succeed. `text` comes before the result line.
    pub(super) fn finish_all(self, text: String, call: &str, states: &[NodeState]) -> CommandOutput {
        let code = Code::of_all(states);
        finish(code, text + &self.returned(call, code) + &self.status(states))
    }

    /// Returns a failure that prints only the result line.
    pub(super) fn failed(self, call: &str, code: Code) -> Stop {
        Stop::returned(code, self.returned(call, code))
    }

    /// Formats the output of `sign`. `written` is the message that says whether the signature file was written.
    pub(super) fn signed(self, written: &str, code: Code, states: &[NodeState]) -> String {
        match self {
            Self::A => self.returned("Sign", code) + &format!("\n{written}\n") + &self.status(states),
            Self::B => {
                let text =
                    line("Signature creation successful") + &line(written) + &self.returned("Sign", code);
                // This build prints the status block only after a failure.
                if code == Code::SUCCESS { text } else { text + &self.status(states) }
            }
        }
    }

    /// Returns the message of `verify` for a valid signature.
    pub(super) fn verified(self) -> String {
        match self {
            Self::A => "\nSignature verification successful\n".to_owned(),
            // The misspelling is AWS's.
            Self::B => line("Signature verifition successful"),
        }
    }

    /// Returns the text before the new key's handle for `importPrivateKey`.
    pub(super) fn imported(self) -> &'static str {
        match self {
            Self::A => "Private Key Unwrapped.  Key Handle: ",
            Self::B => "Private Key Imported.  Key Handle: ",
        }
    }

    /// Formats the handles that `findKey` has found.
    pub(super) fn found(self, handles: &[KeyHandle]) -> String {
        let total = match self {
            Self::A => format!("\nTotal number of keys present {}\n", handles.len()),
            Self::B => line(&format!("Total number of keys present: {}", handles.len())),
        };
        let Some(last) = handles.len().checked_sub(1) else { return total };
        total
            + &match self {
                Self::A => {
                    let lines = format_handles(handles, ",\n");
                    format!("\n number of keys matched from start index 0::{last}\n{lines}\n")
                }
                Self::B => {
                    let lines = format_handles(handles, ",\n\t");
                    line(&format!("Number of matching keys from start index 0::{last}"))
                        + &line(&format!("Handles of matching keys:\n\t{lines}"))
                }
            }
    }

    /// Formats the lines of `getKeyInfo` about the owner, and about the number of users that the key is shared with.
    pub(super) fn users(self, owner: UserId, others: usize) -> String {
        let (owner, shared) = match self {
            Self::A => {
                (format!("Owned by user {owner}"), format!("also, shared to following {others} user(s):\n"))
            }
            Self::B => {
                (format!("Owned by user: {owner}"), format!("Shared with following {others} user(s):\n"))
            }
        };
        if others == 0 { line(&owner) } else { line(&owner) + &line(&shared) }
    }

    /// Returns two numbers for a dump of all attributes by `getAttribute`: the most attributes that the dump has, and
    /// the fixed number of bytes that its summary adds to their size.
    pub(super) fn dump(self) -> (usize, usize) {
        match self {
            // This build's dump ends at the public exponent.
            Self::A => (20, 32),
            Self::B => (26, 48),
        }
    }

    /// Formats the summary that `getAttribute` prints for a full dump.
    pub(super) fn dump_summary(self, size: usize, count: usize) -> String {
        match self {
            Self::A => format!("\ngot all attributes of size {size} attr cnt {count}\n"),
            Self::B => format!("\nAttribute size: {size}, count: {count}\n"),
        }
    }

    /// Formats the line in which `getAttribute` names its output file.
    pub(super) fn dump_file_line(self, file: &str) -> String {
        match self {
            Self::A => format!("Attributes dumped into {file} file\n"),
            Self::B => format!("Written to: {file} file\n"),
        }
    }

    /// Formats a modulus or an EC point for the output file of `getAttribute`.
    pub(super) fn modulus(self, digits: &str) -> String {
        match self {
            Self::A => digits.to_owned(),
            Self::B => wrap_digits(&format!("0x{digits}")),
        }
    }
}

fn format_handles(handles: &[KeyHandle], separator: &str) -> String {
    let lines =
        handles.chunks(HANDLES_PER_LINE).map(|line| line.iter().map(ToString::to_string).collect::<Vec<_>>());
    lines.map(|line| line.join(", ")).collect::<Vec<_>>().join(separator)
}

#[cfg(test)]
mod tests {
    use super::{Build, Code};
    use protocol::Refusal;
    use protocol::key::KeyHandle;

    #[test]
    fn handles_are_listed_fifteen_to_a_line() {
        let handles: Vec<KeyHandle> = (6..22).map(KeyHandle).collect();
        let first = "6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20,";
        let build_a = Build::A.found(&handles);
        assert!(build_a.ends_with(&format!(" 0::15\n{first}\n21\n")), "{build_a}");
        let build_b = Build::B.found(&handles);
        assert!(build_b.ends_with(&format!(" keys:\n\t{first}\n\t21\n")), "{build_b}");
    }

    #[test]
    fn a_failure_has_its_text_on_the_same_line_or_on_its_own() {
        let denied = Code::from(Refusal::KeyAccessDenied);
        let returned = |build: Build, call| build.returned(call, denied);
        assert_eq!(
            returned(Build::A, "DeleteKey"),
            "\n\tCfm3DeleteKey returned: 0xc6 : HSM Error: Key Access is denied\n"
        );
        assert_eq!(
            returned(Build::B, "DeleteKey"),
            "\n\tCfm3DeleteKey returned: 0xc6 \n\n\tHSM Error: Key Access is denied\n"
        );
        assert_eq!(
            returned(Build::B, "ExportWrapKey"),
            "\n\tCfm3ExportWrapKey returned: 0xc6 \n\n\tHSM Error: Key Access is denied\n"
        );
    }
}
