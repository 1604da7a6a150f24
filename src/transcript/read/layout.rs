//! Keeps each line of a file both as it was saved and as it was parsed, so that an update can change the output and
//! leave the author's prose alone. `plain` builds the layout of a transcript, and `markdown` that of a page.
//!
//! The parsed lines form the [bare transcript](crate::transcript#an-example), which the player sees. There, prose is
//! blank, and the other lines lack their *margin*: the indentation that the whole session has in the file.

use crate::transcript::line::LineKind;
use crate::transcript::parsed::ParsedLine;

/// The lines of a file.
#[derive(Clone, Default)]
pub(crate) struct Layout {
    pub(crate) lines: Vec<Line>,
}

#[derive(Clone)]
pub(crate) struct Line {
    /// The line as the file has it, without its ending.
    pub(crate) saved: String,
    pub(crate) ending: &'static str,

    /// The line as the player sees it.
    pub(crate) parsed: ParsedLine,
    pub(crate) role: Role,
    /// Whether a page's line was read as part of a session, but may really be prose, as in a block whose fence is not
    /// closed. An update must not remove such a line.
    pub(crate) may_be_prose: bool,
}

/// What a line is to an update, which writes new output into the file.
#[derive(Clone, PartialEq, Eq)]
pub(crate) enum Role {
    /// The author's text, which is neither compared nor changed.
    Prose,
    /// A page's line below which no output can be written: a directive in a comment, or a line of `#! run`.
    Hidden,
    /// A line of a session. New lines below it get this margin.
    Session { margin: String },
    /// The first line of a Markdown block that continues the output of a command in an earlier block. New lines above
    /// it get this margin.
    Sequel { margin: String },
}

impl Layout {
    /// Returns a layout in which every line is prose. The caller then assigns the roles of the other lines.
    pub(crate) fn of_prose(text: &str) -> Self {
        let separator = if text.contains('\n') { '\n' } else { '\r' };
        let line = |line: &str| {
            let ending = ["\r\n", "\n", "\r"].into_iter().find(|end| line.ends_with(end)).unwrap_or_default();
            Line {
                saved: line.trim_suffix(ending).to_owned(),
                ending,
                parsed: ParsedLine::new(LineKind::Blank, ""),
                role: Role::Prose,
                may_be_prose: false,
            }
        };
        Self { lines: text.split_inclusive(separator).map(line).collect() }
    }

    pub(crate) fn parsed_lines(&self) -> impl Iterator<Item = &ParsedLine> {
        self.lines.iter().map(|line| &line.parsed)
    }

    /// Returns the bare transcript, which has a line for each line of the file.
    pub(crate) fn transcript(&self) -> String {
        self.lines.iter().flat_map(|line| [&line.parsed.text, "\n"]).collect()
    }
}

pub(crate) fn indentation(line: &str) -> &str {
    line.strip_suffix(line.trim_start_matches([' ', '\t'])).unwrap_or_default()
}

/// Removes up to as much indentation as the margin has.
pub(crate) fn dedented<'l>(line: &'l str, margin: &str) -> &'l str {
    line.get(indentation(line).len().min(margin.len())..).unwrap_or(line)
}
