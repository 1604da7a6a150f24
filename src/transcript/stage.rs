//! What runs the directives of a transcript.

use crate::testbed::Testbed;

/// The environment of a transcript, which runs its directives.
pub trait Stage {
    /// Runs a directive, and returns its output.
    ///
    /// # Errors
    ///
    /// If the directive is unknown or fails.
    fn direct(&mut self, directive: &str) -> Result<String, String>;

    /// Returns the line to type for a line of the transcript.
    fn typed(&self, line: &str) -> String {
        line.to_owned()
    }

    /// Returns the text to compare for a text that was printed.
    fn printed(&self, text: &str) -> String {
        text.to_owned()
    }

    /// Returns whether the run has been cancelled, so that nothing more may be typed.
    fn is_cancelled(&self) -> bool {
        false
    }

    /// Returns whether the transcript is of a person's session, and so shows the hints.
    fn has_person(&self) -> bool {
        false
    }
}

impl Stage for &Testbed {
    fn direct(&mut self, directive: &str) -> Result<String, String> {
        self.run_directive(directive).map(|()| String::new()).map_err(|error| error.to_string())
    }

    fn is_cancelled(&self) -> bool {
        self.environment.cancellation.is_raised()
    }
}
