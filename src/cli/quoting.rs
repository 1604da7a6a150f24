//! The quotation marks and backslashes of a line that is split as a shell splits it.

/// What is open at some place in a line.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Quoting {
    /// The quotation mark that has not been closed.
    pub(crate) mark: Option<char>,
    /// Whether a backslash takes the meaning from the next character.
    pub(crate) is_escaped: bool,
}

impl Quoting {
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
