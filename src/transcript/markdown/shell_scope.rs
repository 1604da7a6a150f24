//! Tells whether a line of a block stands inside a shell command that `#! shell` leaves out.
//!
//! A tool's command in the body of an `if` or a loop, in a here-document, or below `&&` may run never or many times.
//! `check` would run it exactly once.

use super::shell_line::words;

/// What the shell lines of a block have left open.
#[derive(Default)]
pub(super) struct ShellScope {
    /// The number of compound commands that have not ended.
    depth: usize,
    /// Whether the last line has ended with `&&` or `||`.
    is_conditional: bool,
    /// The line that will end a here-document.
    delimiter: Option<String>,
}

impl ShellScope {
    /// Reads a line that `#! shell` leaves out.
    pub(super) fn read(&mut self, line: &str) {
        let line = line.split_once(" #").map_or(line, |(code, _)| code).trim().trim_start_matches("$ ");
        if self.ends_document(line) || self.delimiter.is_some() {
            return;
        }
        for command in line.split([';', '&', '|']) {
            match words(command).into_iter().find(|word| !["then", "else", "do"].contains(word)) {
                Some("if" | "for" | "while" | "until" | "case" | "select") => self.depth += 1,
                Some("fi" | "done" | "esac") => self.depth = self.depth.saturating_sub(1),
                Some(_) | None => {}
            }
        }
        self.is_conditional = line.ends_with("&&") || line.ends_with("||");
        let document = line.split_once("<<").filter(|(_, rest)| !rest.starts_with('<'));
        let word = document.and_then(|(_, rest)| rest.trim_start_matches('-').split_whitespace().next());
        self.delimiter = word.map(|word| word.trim_matches(['\'', '"']).to_owned());
    }

    /// Reads any other line, and returns whether it is part of a shell command.
    pub(super) fn is_open_at(&mut self, line: &str) -> bool {
        !self.ends_document(line.trim())
            && (self.depth > 0 || self.is_conditional || self.delimiter.is_some())
    }

    fn ends_document(&mut self, line: &str) -> bool {
        self.delimiter.take_if(|delimiter| delimiter == line).is_some()
    }
}
