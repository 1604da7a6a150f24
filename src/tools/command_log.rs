//! The command log: a file in which `cloudhsm_mgmt_util` and `key_mgmt_util` record the commands that they receive.
//!
//! `translate` cannot follow the logic of every program that drives these tools. The user can then run the program with
//! `CLOUDHSM_COMMAND_LOG=FILE`, and translate the log. The log looks like a saved terminal session, without passwords.

use std::fs::{File, OpenOptions};
use std::io::{Seek, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::{env, mem};

use super::outcome::Outcome;
use crate::ui::report;
use files::{ReadError, unreadable};
use protocol::key::KeyHandle;

/// The comment after a command that changed only some HSMs.
pub(crate) const PARTIAL: &str = "# it succeeded on only some HSMs";

/// The comment before a command if another session has written to the log since this session's last command.
pub(crate) const OVERLAP: &str = "# an earlier session continues";

/// A command log, which is disabled by default.
#[derive(Default)]
pub struct CommandLog {
    file: Option<File>,
    /// The line that begins this session in the log, such as `$ key_mgmt_util`.
    heading: String,
    /// The length of the file after this session's last command, or `None` before its first.
    length_after_last_command: Option<u64>,
    /// The lines to write below the current command, such as the answer to a prompt.
    notes: String,
}

impl CommandLog {
    /// Opens the file that `CLOUDHSM_COMMAND_LOG` names, if it is set, and this is no rehearsal. `program` and `config`
    /// are the tool and its configuration file, for the line that begins the session.
    ///
    /// # Errors
    ///
    /// If the file cannot be opened for appending, or belongs to an HSM or a backup.
    pub fn open(program: &str, config: Option<&Path>) -> Result<Self, ReadError> {
        let path_in_variable = |name| env::var_os(name).filter(|path| !path.is_empty()).map(PathBuf::from);
        let log = path_in_variable("CLOUDHSM_COMMAND_LOG").filter(|_| !files::rehearsal::is_active());
        let Some(log) = log else { return Ok(Self::default()) };
        files::check_not_store(&log).map_err(unreadable(&log))?;
        let file =
            OpenOptions::new().append(true).create(true).mode(0o600).open(&log).map_err(unreadable(&log))?;
        // `hsmd exec` names its development cluster in `CLOUDHSM_CONSOLE_CONFIG`. That cluster stands for the user's
        // default cluster, so its configuration file is not logged.
        let config =
            config.filter(|config| Some(*config) != path_in_variable("CLOUDHSM_CONSOLE_CONFIG").as_deref());
        let config = config.map(|config| format!(" {}", config.display())).unwrap_or_default();
        Ok(Self { file: Some(file), heading: format!("$ {program}{config}\n"), ..Self::default() })
    }

    pub(crate) fn is_on(&self) -> bool {
        self.file.is_some()
    }

    /// Adds a line below the current command. The line is dropped if the command is logged as failed.
    pub(crate) fn note(&mut self, line: &str) {
        if self.is_on() {
            self.notes.extend([line, "\n"]);
        }
    }

    /// Logs a command, whose `line` must already be redacted. A command that failed and created no key is logged only
    /// by `name`, because its password may have been in the wrong position, where redaction misses it.
    pub(crate) fn write(&mut self, name: &str, line: &str, outcome: Outcome, new_keys: &[KeyHandle]) {
        new_keys.iter().for_each(|handle| self.note(&format!("\tKey Handle: {handle}")));
        let notes = mem::take(&mut self.notes);
        let Some(mut file) = self.file.as_ref() else { return };

        // The number of stars would reveal the password's length.
        let words = line.split(' ').map(|word| if is_masked(word) { "********" } else { word });
        let line = words.collect::<Vec<_>>().join(" ");
        let entry = match outcome {
            Outcome::Done | Outcome::Quit | Outcome::Different => format!("{line}\n{notes}"),
            Outcome::Failed | Outcome::Unreached if new_keys.is_empty() => {
                format!("# {name} failed\n")
            }
            Outcome::Failed | Outcome::Unreached | Outcome::Partial | Outcome::Without => {
                format!("{line}\n{notes}{PARTIAL}\n")
            }
        };

        let heading = match self.length_after_last_command {
            None => self.heading.clone(),
            Some(length) if file.metadata().is_ok_and(|now| now.len() > length) => {
                format!("{}{OVERLAP}\n", self.heading)
            }
            Some(_) => String::new(),
        };

        match file.write_all(format!("{heading}{entry}").as_bytes()) {
            Ok(()) => self.length_after_last_command = Some(file.stream_position().unwrap_or_default()),
            Err(error) => {
                report(&format!("CLOUDHSM_COMMAND_LOG lacks {name}: {}", files::os_error_text(&error)));
            }
        }
    }
}

/// Returns whether a word consists only of stars, as a redacted password does.
pub(crate) fn is_masked(word: &str) -> bool {
    !word.is_empty() && word.bytes().all(|byte| byte == b'*')
}

/// Returns the numbers after `key handle:` in a saved session of `key_mgmt_util`.
pub(crate) fn handles(printed: &str) -> Vec<u32> {
    let printed = printed.to_ascii_lowercase();
    printed
        .split("key handle:")
        .skip(1)
        .filter_map(|rest| rest.split_whitespace().next()?.parse().ok())
        .collect()
}
