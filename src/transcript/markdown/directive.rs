//! The directives (`#! …`) that only a Markdown page has. They tell `check` how to read the page. The other directives,
//! such as `#! cluster 2`, are instructions for the runner, which provides the cluster.

use crate::runner::Directive;

/// A directive's keyword, with its arguments.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PageDirective<'a> {
    /// `skip`: what follows does not run.
    Skip,
    /// `run loginHSM CU ann crypto123`: a command that runs, although readers do not see it.
    Run(&'a str),
    /// `run`: the next block has commands without prompts.
    RunBlock,
    /// `output`: the next block continues the last one that ran.
    Output,
    /// `var new password=password2`: a name and its value, or `None` if they are malformed.
    Variable(Option<(&'a str, &'a str)>),
    /// `shell cd ssh`: the words with which shell commands begin.
    Shell(&'a str),
}

impl<'a> PageDirective<'a> {
    /// Parses a line that begins with `#!`.
    pub(crate) fn parse(line: &'a str) -> Option<Self> {
        let text = line.trim().strip_prefix("#!")?;
        if text.trim_start() == "skip" {
            return Some(Self::Skip);
        }
        // Of a page's own directives, only `skip` may follow `#!` without a blank. `#!run` is an ordinary comment.
        let text = text.strip_prefix(char::is_whitespace)?.trim_start();
        let (keyword, rest) = text.split_once(char::is_whitespace).unwrap_or((text, ""));
        match (keyword, rest.trim_start()) {
            ("run", "") => Some(Self::RunBlock),
            ("run", line) => Some(Self::Run(line)),
            ("output", "") => Some(Self::Output),
            ("shell", words) => Some(Self::Shell(words)),
            ("var", assignment) => {
                let parts = assignment.split_once('=').map(|(name, value)| (name.trim(), value.trim()));
                Some(Self::Variable(parts.filter(|(name, value)| !name.is_empty() && !value.is_empty())))
            }
            _ => None,
        }
    }
}

/// The characters at which the comments of other languages end: `*/`, `%}` and `%%`, `#}`, the `)`, quote or `]` of a
/// Markdown link definition, a template's `{% endcomment %}` or `}}`, and a closing tag.
const COMMENT_ENDS: [char; 10] = ['*', '%', '#', ')', '"', '\'', ']', '{', '}', '<'];

/// Returns whether a line holds a valid directive. The caller passes a line in which directives are not read, so that
/// the author can be warned. The directive may stand in a comment of another language, or behind other text. In inline
/// code, it is only mentioned, and does not count.
pub(super) fn is_unread_directive(line: &str) -> bool {
    let Some((before, rest)) = line.split_once("#!") else { return false };
    // After an odd number of backticks, or of `<code>` and `</code>` tags, inline code is still open.
    let is_code = before.matches('`').count() % 2 == 1 || before.matches("code>").count() % 2 == 1;
    let text = format!("#! {}", rest.split(COMMENT_ENDS).next().unwrap_or_default().trim());
    !is_code && (PageDirective::parse(&text).is_some() || Directive::in_line(&text).is_some())
}
