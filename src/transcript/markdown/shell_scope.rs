//! Tells whether a line of a block stands inside a shell command that `#! shell` leaves out.
//!
//! A tool's command in the body of an `if` or a loop, in a here-document, or below `&&` may run never or many times.
//! `check` would run it exactly once.

use crate::tools::cli::Quoting;

/// The characters that mean something to the shell only outside quotation marks.
const SPECIAL: [char; 7] = [' ', '#', '&', ';', '<', '>', '|'];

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
        if self.ends_document(line.trim()) || self.delimiter.is_some() {
            return;
        }
        let line = unquoted(line.trim().trim_start_matches("$ "));
        let line = line.split_once(" #").map_or(&*line, |(code, _)| code).trim_end();
        for command in line.split([';', '&', '|']) {
            let is_prefix = |word: &&str| ["", "then", "else", "do", "time", "!"].contains(word);
            match command.split([' ', '\t', '<', '>']).find(|word| !is_prefix(word)) {
                Some("if" | "for" | "while" | "until" | "case" | "select" | "{") => self.depth += 1,
                Some("fi" | "done" | "esac" | "}") => self.depth = self.depth.saturating_sub(1),
                Some(_) | None => {}
            }
        }
        self.is_conditional = line.ends_with("&&") || line.ends_with("||");
        // Neither `<<< word` nor `$((1 << 2))` begins a here-document.
        let document =
            line.split_once("<<").filter(|(head, rest)| !rest.starts_with('<') && !head.contains("(("));
        let rest = document.map(|(_, rest)| rest.trim_start_matches('-').trim_start());
        self.delimiter = rest.and_then(|rest| rest.split(SPECIAL).next()).map(str::to_owned);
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

/// Removes the quoting from a line, and replaces each special character that was quoted.
fn unquoted(line: &str) -> String {
    let mut state = Quoting::default();
    let plain = |character| {
        let before = state;
        state = before.after(character);
        let is_quoted = before != Quoting::default();
        let is_quoting = before.mark != state.mark || state.is_escaped;
        (!is_quoting).then_some(if is_quoted && SPECIAL.contains(&character) { '_' } else { character })
    };
    line.chars().filter_map(plain).collect()
}
