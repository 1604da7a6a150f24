//! The effect of `--quiet` on what a session prints.

use super::Console;

/// How much a session prints besides results and failures.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Verbosity {
    Normal,
    /// No startup lines, banners, prompts, answers or farewell.
    Quiet,
}

impl Verbosity {
    /// Prints text that is neither a result nor a failure.
    pub(crate) fn print_unless_quiet(self, console: &mut dyn Console, text: &str) {
        if self == Self::Normal {
            console.print(text);
        }
    }
}
