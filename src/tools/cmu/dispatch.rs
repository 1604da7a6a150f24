//! Implements [`tools::Session`] for the management console, `cloudhsm_mgmt_util`: finds each line's command, runs it,
//! and logs it.
//!
//! In *global mode*, commands go to all servers. In *server mode*, they go to one server, and the prompt names it.

use super::{COMMANDS, Command, Session};
use crate::tools::advice::misplaced::{self, Prompt};
use crate::tools::grammar::{LookupError, split};
use crate::tools::outcome::{CommandResult, ErrorKind, Outcome};
use crate::tools::{self, Bearing, Restrictions, state};
use crate::ui::{Console, Input, redact_complete_line, redact_every_word};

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
        self.read_line_beside(&state)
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
                report_unknown_command(self, &unknown, word, line);
                self.result.bearing = Bearing::of_unknown(line, &COMMANDS.meant(&unknown), true);
                ("", Outcome::Failed)
            }
        };

        if !outcome.is_success() && !self.has_read_descriptor {
            self.skip_unread_password(line);
        }

        // With `--output json`, this prints the line's JSON record.
        self.record(name, &mask_stray_password(self, line), outcome);
        self.result.finish(outcome)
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
fn report_unknown_command(session: &mut Session<'_>, unknown: &LookupError, word: &str, line: &str) {
    let mut masked = unknown.clone();
    let (LookupError::Ambiguous { word: shown, .. } | LookupError::Nothing { word: shown, .. }) = &mut masked;
    *shown = redact_passwords(&mask_stray_password(session, word));
    session.console.print(&format!("{masked}\n"));
    session.fail(ErrorKind::UnknownCommand, &unknown.without_word());

    // The line may have been pasted with the prompt of another mode, as in `server0>listUsers`. A hint then says how to
    // enter that mode, where the line editor would strip the prompt. Without the line editor, the line would fail in
    // that mode too, so the hint is left out.
    let has_line_editing = session.console.audience().screen.is_some();
    let other_mode_hint =
        if has_line_editing { misplaced::other_mode(line, &session.prompt()) } else { None };
    if let Some(mut advice) = other_mode_hint
        .or_else(|| misplaced::advice(word, Prompt::Console))
        .or_else(|| misplaced::from_cli(line, Prompt::Console))
        .or_else(|| misplaced::password_change(word, Prompt::Console, session.secret_word()))
    {
        // On a development cluster, whose HSMs run inside a program, a command of `key_mgmt_util` that generates a key
        // can also run here, after `#! setup`.
        if session.is_dev()
            && let Some(setup) = misplaced::key_by_setup(word, session.secret_word())
        {
            advice = format!("{advice}\n{setup}");
        }
        let advice = session.with_dev_dir(advice, "key_mgmt_util");
        session.console.hint(&advice);
    }
}

/// Returns `text`, which is all or part of the line that was just read. A script may have a password on a line where
/// a command is expected. If the console suspects that of this line, this function returns stars instead.
fn mask_stray_password(session: &Session<'_>, text: &str) -> String {
    if session.console.status().is_masked { redact_every_word(text) } else { text.to_owned() }
}

fn redact_passwords(line: &str) -> String {
    redact_complete_line(|line| COMMANDS.redact(line), line)
}
