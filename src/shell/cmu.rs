//! The management console as a shell.

use super::misplaced::{self, Prompt};
use super::{Shell, state};
use crate::cmu::{COMMANDS, Session};
use crate::command::split;
use crate::console::{Console, Input, entered, stars};
use crate::outcome::{CommandResult, ErrorKind, Outcome};

impl Shell for Session<'_> {
    fn prompt(&self) -> String {
        Session::prompt(self)
    }

    fn state(&mut self) -> String {
        let scope = self.scope();
        state::of_servers(self, &scope, "server")
    }

    fn console(&mut self) -> &mut dyn Console {
        self.console
    }

    fn begin(&mut self) {
        Session::begin(self);
    }

    fn read_line(&mut self, prompt: &str) -> Input<String> {
        Session::read_line(self, prompt)
    }

    /// Ignores blank lines.
    fn run_line(&mut self, line: &str) -> Outcome {
        let Some((word, arguments)) = split(line) else { return Outcome::Done };
        let shown = if self.console.masks_line() { stars } else { str::to_owned };
        let (name, outcome) = match COMMANDS.find(word) {
            Ok(command) => {
                let (command, arguments) = COMMANDS.or_help(command, arguments);
                let prompt = Session::prompt(self);
                let server = self.pinned.unwrap_or_default();
                let outcome = self.run(command, arguments);
                if self.log.is_on() {
                    let line = prompt + &redacted(line);
                    let ids = COMMANDS.user_ids(command, arguments);
                    self.log_command(command.name, &line, outcome, (server, &ids));
                }
                (command.name, outcome)
            }
            Err(unknown) => {
                self.console.print(&format!("{unknown}\n").replacen(word, &redacted(&shown(word)), 1));
                self.fail(ErrorKind::UnknownCommand, &unknown.without_word());
                // Without line editing, even the current prompt is not accepted.
                let other_mode =
                    self.console.screen().and_then(|_| misplaced::other_mode(line, &Session::prompt(self)));
                if let Some(advice) = other_mode
                    .or_else(|| misplaced::advice(word, Prompt::Console))
                    .or_else(|| misplaced::from_cli(line, Prompt::Console))
                {
                    let advice = self.with_dev_dir(advice, "key_mgmt_util");
                    self.console.hint(&advice);
                }
                ("", Outcome::Failed)
            }
        };
        self.record(name, &shown(line), outcome);
        outcome
    }

    fn take_result(&mut self, outcome: Outcome) -> CommandResult {
        self.result.finish(outcome)
    }

    fn skip_line(&mut self) {
        self.record("", "", Outcome::Failed);
    }

    fn say_goodbye(&mut self) {
        self.print_unless_quiet("disconnecting from servers, please wait...\n");
        self.wait(async |cluster, _| cluster.close().await);
    }
}

fn redacted(line: &str) -> String {
    entered(|line| COMMANDS.redact(line), line)
}
