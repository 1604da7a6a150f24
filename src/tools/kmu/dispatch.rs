//! Implements [`tools::Session`] for `key_mgmt_util`: runs each line, and adds a hint if the line belongs somewhere
//! else.

use super::{COMMANDS, Session, run_line};
use crate::tools::advice::misplaced::{self, Hint, Prompt};
use crate::tools::grammar::LookupError;
use crate::tools::grammar::split;
use crate::tools::outcome::CommandResult;
use crate::tools::{self, Restrictions, Tool, state};
use crate::ui::{Console, Input};

impl tools::Session for Session<'_> {
    fn console(&mut self) -> &mut dyn Console {
        self.console
    }

    fn read_line(&mut self) -> Input<String> {
        const PROMPT: &str = "Command:  ";
        self.interrupt.clear();
        // A line editor redraws the prompt, so the blank line above it is ordinary output.
        self.print_unless_quiet("\n");
        let nodes = self.node_numbers();
        let state = state::of_servers(self, &nodes, "node");
        let line = self.read_command(PROMPT, &state, nodes.clone(), None);
        self.await_tab_requests(&nodes);
        line
    }

    fn run_line(&mut self, line: &str, restrictions: Restrictions) -> CommandResult {
        let outcome = run_line(self, line, &restrictions);
        if let Some((word, _)) = split(line)
            && let Err(unknown) = COMMANDS.find(word)
        {
            if let Some(Hint { text, tool }) = misplaced::for_unknown(line, Prompt::Keys, self.secret_word())
            {
                let text = if tool == Some(Tool::Cmu) { self.with_dev_dir(text, Tool::Cmu) } else { text };
                self.console.hint(&text);
            } else if let LookupError::Nothing { nearest: Some(nearest), .. } = unknown
                // A script's error line has the suggestion. A terminal does not show that line, so it gets a hint.
                && self.console.audience().is_terminal()
            {
                self.console.hint(&format!("Did you mean {nearest}?"));
            }
        }
        self.finish_line(outcome)
    }

    /// Disconnects silently, as AWS's tool does.
    fn say_goodbye(&mut self) {
        self.disconnect();
    }
}
