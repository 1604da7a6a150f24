//! Implements [`Shell`] for the management console, `cloudhsm_mgmt_util`: finds each line's command, runs it, and logs
//! it.
//!
//! In *global mode*, commands go to all servers. In *server mode*, they go to one server, and the prompt names it.

use super::misplaced::{self, Prompt};
use super::{Shell, state};
use crate::cmu::{COMMANDS, Command, Session};
use crate::command::{LookupError, split};
use crate::console::{Console, Input, redact_complete_line, redact_every_word};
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
        let (name, outcome) = match COMMANDS.find(word) {
            Ok(command) => {
                let (command, arguments) = COMMANDS.or_help(command, arguments);
                (command.name, run_and_log(self, command, arguments, line))
            }
            Err(unknown) => {
                report_unknown_command(self, &unknown, word, line);
                ("", Outcome::Failed)
            }
        };

        self.record(name, &mask_stray_password(self, line), outcome);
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

/// Runs a command, and adds its line to the command log if that is on.
fn run_and_log(session: &mut Session<'_>, command: &Command, arguments: &str, line: &str) -> Outcome {
    // The log needs the prompt and the server from before the command, which may change the mode. In global mode, the
    // command's user IDs are looked up on server 0.
    let prompt = session.prompt();
    let server = session.pinned.unwrap_or_default();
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

    // Only the line editor strips the current prompt from a pasted line. Without the editor, a change of mode would not
    // make such a line work, so the hint about another mode would mislead.
    let has_line_editing = session.console.screen().is_some();
    let other_mode = if has_line_editing { misplaced::other_mode(line, &session.prompt()) } else { None };
    if let Some(mut advice) = other_mode
        .or_else(|| misplaced::advice(word, Prompt::Console))
        .or_else(|| misplaced::from_cli(line, Prompt::Console))
        .or_else(|| misplaced::password_change(word, Prompt::Console, session.secret_word()))
    {
        if session.is_dev()
            && let Some(setup) = misplaced::key_by_setup(word, session.secret_word())
        {
            advice = format!("{advice}\n{setup}");
        }
        let advice = session.with_dev_dir(advice, "key_mgmt_util");
        session.console.hint(&advice);
    }
}

/// Returns `text`, which is taken from the last line. If that whole line may be a password, returns stars instead.
fn mask_stray_password(session: &Session<'_>, text: &str) -> String {
    if session.console.masks_line() { redact_every_word(text) } else { text.to_owned() }
}

fn redact_passwords(line: &str) -> String {
    redact_complete_line(|line| COMMANDS.redact(line), line)
}
