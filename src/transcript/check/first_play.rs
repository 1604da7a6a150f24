//! What `--prompt` needs to know of a file's check, in order to play the file again.

use crate::transcript::{Playback, PlayedAs, Runbook};

/// The default stands for a file whose check has ended with an error, so that no difference and no pipe is known.
#[derive(Default)]
pub(crate) struct FirstPlay {
    pub(crate) played_as: PlayedAs,
    /// The line of the first command that differs.
    pub(crate) differing_line: Option<usize>,
    /// Whether `--prompt` would show a prompt before that command.
    pub(crate) can_prompt: bool,
    /// If the file has used a pipe or a device, the line of the last command that can be reached without doing so.
    last_repeatable_line: Option<usize>,
}

impl FirstPlay {
    pub(crate) fn of(played: &Playback, runbook: Option<&Runbook>) -> Self {
        let mut first_play = Self {
            played_as: played.played_as,
            differing_line: None,
            can_prompt: false,
            last_repeatable_line: played.has_used_stream.then_some(played.last_command_before_stream),
        };
        // If the content that `#! file` shows differs, the command above that directive is the one to look at.
        if let Some(runbook) = runbook
            && let Some(line) =
                played.first_differing_command().and_then(|it| runbook.command_at_or_above(it))
        {
            let was_played = played.unplayed.iter().all(|unplayed| unplayed.number != line);
            first_play.differing_line = Some(line);
            first_play.can_prompt = was_played && first_play.is_repeatable_until(line);
        }
        first_play
    }

    /// Returns whether the commands above this line can run again.
    pub(crate) fn is_repeatable_until(&self, line: usize) -> bool {
        self.last_repeatable_line.is_none_or(|last| line <= last)
    }
}
