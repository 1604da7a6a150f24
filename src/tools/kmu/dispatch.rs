//! Implements [`tools::Session`] for `key_mgmt_util`: runs each line, and adds a hint if the line belongs somewhere
//! else.

use super::{COMMANDS, Session, run_line};
use crate::tools::advice::misplaced::{self, Prompt};
use crate::tools::grammar::split;
use crate::tools::outcome::{CommandResult, Outcome};
use crate::tools::{self, state};
use crate::ui::{Console, Verbosity};

impl tools::Session for Session<'_> {
    fn prompt(&self) -> String {
        let blank_line = if self.verbosity == Verbosity::Quiet { "" } else { "\n" };
        format!("{blank_line}Command:  ")
    }

    fn state(&mut self) -> String {
        let nodes = self.node_numbers();
        state::of_servers(self, &nodes, "node")
    }

    fn console(&mut self) -> &mut dyn Console {
        self.console
    }

    fn begin(&mut self) {
        self.interrupt.clear();
    }

    fn run_line(&mut self, line: &str) -> Outcome {
        let outcome = run_line(self, line);
        if let Some((word, _)) = split(line)
            && COMMANDS.find(word).is_err()
            && let Some(advice) = misplaced::advice(word, Prompt::Keys)
                .or_else(|| misplaced::from_cli(line, Prompt::Keys))
                .or_else(|| misplaced::password_change(word, Prompt::Keys, self.secret_word()))
        {
            let advice = self.with_dev_dir(advice, "cloudhsm_mgmt_util");
            self.console.hint(&advice);
        }
        outcome
    }

    fn take_result(&mut self, outcome: Outcome) -> CommandResult {
        self.result.finish(outcome)
    }

    /// Disconnects silently, as AWS's tool does.
    fn say_goodbye(&mut self) {
        self.disconnect();
    }
}
