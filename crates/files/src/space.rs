//! Detects Unicode spaces, which often appear in commands copied from web pages and word processors.

use std::fmt;

/// A whitespace character outside ASCII, which is displayed as a warning. The command parser does not split words at
/// such a space, because a password or a label may contain it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UnusualSpace(char);

impl UnusualSpace {
    /// Finds the first unusual space in a command line. Comments are not searched. A line that begins with `#!` is
    /// searched, because it is a directive, which is an instruction to the test cluster.
    #[must_use]
    pub fn find(line: &str) -> Option<Self> {
        let space = line.chars().find(|character| character.is_whitespace() && !character.is_ascii());
        space.filter(|_| !is_comment(line)).map(Self)
    }
}

/// Returns whether a line of a script is a comment, and not a `#!` directive.
#[must_use]
pub fn is_comment(line: &str) -> bool {
    line.trim_start().strip_prefix('#').is_some_and(|rest| !rest.starts_with('!'))
}

impl fmt::Display for UnusualSpace {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kind = match self.0 {
            '\u{a0}' | '\u{2007}' | '\u{202f}' => "a non-breaking",
            _ => "an unusual",
        };
        let code = u32::from(self.0);
        write!(formatter, "warning: {kind} space (U+{code:04X}) does not separate words")
    }
}
