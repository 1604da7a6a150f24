//! The [`Stage`] on which a transcript is played. The stage runs the transcript's directives, which are the lines that
//! begin with `#!`. A [`Runner`] is the usual stage. The word is unrelated to the four stages of `check`.

use crate::runner::Runner;

/// The environment of a transcript, which runs its directives.
pub trait Stage {
    /// Runs a directive, given as the text after `#!`, and returns its output.
    ///
    /// # Errors
    ///
    /// If the directive is unknown or fails.
    fn direct(&mut self, directive: &str) -> Result<String, String>;

    /// Returns the text to type for an input of the transcript. A stage can rewrite the input here; by default, it is
    /// unchanged.
    fn typed(&self, line: &str) -> String {
        line.to_owned()
    }

    /// Returns the text to compare for a text that was printed. A stage can rewrite the output here; by default, it is
    /// unchanged.
    fn printed(&self, text: &str) -> String {
        text.to_owned()
    }

    /// Returns whether the run has been cancelled, so that nothing more may be typed.
    fn is_cancelled(&self) -> bool {
        false
    }

    /// Returns whether the transcript shows what a human sees at a terminal. The tools' hints then count as output.
    fn has_person(&self) -> bool {
        false
    }
}

impl Stage for &Runner {
    fn direct(&mut self, directive: &str) -> Result<String, String> {
        self.run_directive(directive).map(|()| String::new()).map_err(|error| error.to_string())
    }

    fn is_cancelled(&self) -> bool {
        self.environment.cancellation.is_raised()
    }
}
