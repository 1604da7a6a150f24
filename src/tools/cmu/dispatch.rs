//! Implements [`tools::Session`] for the management console, `cloudhsm_mgmt_util`: finds each line's command, runs it,
//! and logs it.
//!
//! In *global mode*, commands go to all servers. In *server mode*, they go to one server, and the prompt names it.

use super::faulty_line::{Explanation, mask_stray_password, redact_passwords};
use super::{COMMANDS, Command, Session};
use crate::tools::advice::misplaced;
use crate::tools::grammar::{LookupError, split};
use crate::tools::outcome::{CommandResult, Outcome};
use crate::tools::{self, Bearing, Restrictions, Tool, state};
use crate::ui::{Console, Input};

impl tools::Session for Session<'_> {
    fn console(&mut self) -> &mut dyn Console {
        self.console
    }

    fn read_line(&mut self) -> Input<String> {
        self.interrupt.clear();
        self.tally.clear();
        self.remark = None;
        let scope = self.scope();
        let state = state::of_servers(self, &scope, "server");
        let prompt = self.prompt();
        self.core.read_command(&prompt, &state, scope, self.pinned)
    }

    /// Ignores blank lines.
    fn run_line(&mut self, line: &str, restrictions: Restrictions) -> CommandResult {
        let Some((word, arguments)) = split(line) else { return CommandResult::default() };
        self.has_read_descriptor = false;
        self.restrictions = restrictions;

        let (name, outcome) = match COMMANDS.find(word) {
            Ok(command) => {
                // `COMMAND -h` becomes `help COMMAND`.
                let (command, arguments) = COMMANDS.or_help(command, arguments);
                self.result.bearing = command.intent.bearing();
                (command.name, run_and_log(self, command, arguments, line))
            }
            Err(unknown) => {
                report_unknown_command(self, &unknown, line);
                self.result.bearing = Bearing::of_stray_line(line);
                ("", Outcome::Failed)
            }
        };

        if !outcome.is_success() && !self.has_read_descriptor {
            self.skip_unread_password(line);
        }

        // With `--output json`, this prints the line's JSON record.
        self.record(name, &mask_stray_password(self.console, line), outcome);
        self.finish_line(outcome)
    }

    fn skip_line(&mut self) {
        if let Some(line) = self.console.status().rejected {
            self.skip_unread_password(line.expose());
        }
        self.record("", "", Outcome::Failed);
    }

    fn say_goodbye(&mut self) {
        self.print_unless_quiet("disconnecting from servers, please wait...\n");
        self.disconnect();
    }
}

/// Runs a command, and adds its line to the command log if that is on.
fn run_and_log(session: &mut Session<'_>, command: &Command, arguments: &str, line: &str) -> Outcome {
    // The log shows the line with its prompt, and the name of each user whose ID is among the arguments. The names are
    // looked up on the server of server mode (`pinned`), or on server 0 in global mode. The command may change the
    // mode, so note the prompt and the server first.
    let prompt = session.prompt();
    let server = session.pinned.unwrap_or(0);
    let outcome = session.run(command, arguments);

    if session.log.is_on() {
        let ids = COMMANDS.user_ids(command, arguments);
        session.log_command(command.name, &(prompt + &redact_passwords(line)), outcome, (server, &ids));
    }
    outcome
}

/// Prints the error for a line's first word, and a hint if the line belongs to another mode or tool.
fn report_unknown_command(session: &mut Session<'_>, unknown: &LookupError, line: &str) {
    let mut explanation = Explanation::of_unknown_command(session.console, unknown, line, session.is_dev());

    // The line may have been pasted with the prompt of another mode, as in `server0>listUsers`. A hint then says how to
    // enter that mode, where the line editor would strip the prompt. Without the line editor, the line would fail in
    // that mode too, so the hint is left out.
    let has_line_editing = session.console.audience().screen.is_some();
    if has_line_editing && let Some(hint) = misplaced::other_mode(line, &session.prompt()) {
        explanation.hints = vec![hint];
    } else if explanation.tool == Some(Tool::Kmu) {
        explanation.hints =
            explanation.hints.drain(..).map(|hint| session.with_dev_dir(hint, Tool::Kmu)).collect();
    }
    session.reject(explanation);
}
