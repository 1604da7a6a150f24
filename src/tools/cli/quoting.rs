//! Tracks quotation marks and backslashes through a line, by the rules with which a shell splits it into words.

/// The state of quoting at one position in a line. The default is that nothing is quoted or escaped.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Quoting {
    /// The quotation mark that has not been closed.
    pub(crate) mark: Option<char>,
    /// Whether the next character is escaped by a backslash, and so has no special meaning.
    pub(crate) is_escaped: bool,
}

impl Quoting {
    /// Returns the state after one more character of the line.
    pub(crate) fn after(self, character: char) -> Self {
        match (self.mark, character) {
            _ if self.is_escaped => Self { is_escaped: false, ..self },
            (Some(open), _) if open == character => Self::default(),
            (None, '"' | '\'') => Self { mark: Some(character), ..self },
            (None | Some('"'), '\\') => Self { is_escaped: true, ..self },
            _ => self,
        }
    }
}
