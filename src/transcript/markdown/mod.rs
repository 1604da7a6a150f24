//! Runbooks in Markdown, whose code blocks show sessions.
//!
//! A page becomes a transcript by blanking all else. It differs from one in three ways: its sessions stay open while
//! another tool has its turn (`play`), it may omit output (`shown`), and its input has placeholders (`values`).

mod addresses;
mod blocks;
mod play;
mod shown;
mod values;

use super::banner;
use super::layout::{Layout, Role, dedented, indentation};
use super::line::{answer, command, directive, is_comment, is_password_prompt, is_quit, is_typed, tool_of};
use crate::cli;
use crate::shell::Tool;
use crate::testbed::{Directive, Site};
use blocks::{Element, elements};

pub use blocks::{CodeBlock, code_blocks};
pub use shown::as_shown;
pub(crate) use values::Values;

/// A Markdown text.
pub(crate) struct Page {
    layout: Layout,
    turns: Vec<Turn>,
    /// The number of the first line of each block or shell command that does not run, with a description.
    pub(crate) left_out: Vec<(usize, String)>,
    /// The numbers of the lines that have more than one directive.
    pub(crate) crowded: Vec<usize>,
    /// Whether a fenced block runs.
    has_fences: bool,
}

/// The lines in which one session has the word.
struct Turn {
    /// The index of the first line. The directives above the first prompt are part of the turn.
    start: usize,
    target: (Tool, Option<Site>),
    /// Whether the page shows the tool's banner, so that an earlier session of the tool has ended.
    has_banner: bool,
}

/// What the lines so far mean for the next one.
#[derive(Default)]
struct Context {
    /// Whether a line without a prompt is output.
    is_inside: bool,
    /// The tool whose turn continues at its next prompt.
    tool: Option<Tool>,
    site: Option<Site>,
    /// The index below the last input or output of a command.
    end: usize,
    /// Whether a banner has begun since the last command.
    has_banner: bool,
}

/// Splits a line of a session into its prompt and the input. Returns `None` for output.
#[must_use]
pub fn split_prompt(line: &str) -> Option<(&str, &str)> {
    command(line).or_else(|| answer(line))
}

/// Returns the sessions and directives of a page as a transcript with the page's line numbers.
#[must_use]
pub fn sessions(page: &str) -> String {
    Page::read(page).transcript()
}

impl Page {
    pub(crate) fn read(text: &str) -> Self {
        let layout = Layout::of_prose(text);
        let source: String = layout.lines.iter().flat_map(|line| [&line.saved, "\n"]).collect();
        let mut page =
            Self { layout, turns: Vec::new(), left_out: Vec::new(), crowded: Vec::new(), has_fences: false };
        let mut context = Context::default();
        let mut skips = false;
        for element in elements(&source) {
            match element {
                Element::Directive(_, line) if line.trim_start_matches("#!").trim() == "skip" => skips = true,
                Element::Directive(index, line) => {
                    context.note_directive(&line);
                    page.set(index, line, Role::Hidden);
                }
                Element::Code(block) if std::mem::take(&mut skips) => page.leave_out(&block, "skipped"),
                Element::Code(block) if is_session(&block) => page.add(&block, &mut context),
                Element::Code(block) => {
                    let language = block.info.as_deref().and_then(|info| info.split_whitespace().next());
                    page.leave_out(&block, language.unwrap_or("no prompt"));
                }
            }
        }
        page
    }

    /// Returns whether the text is meant as a page. A plain transcript may be named `.md`, and a page need not be.
    pub(crate) fn is_meant(&self, is_named_markdown: bool) -> bool {
        let is_bare = self.layout.lines.iter().any(|it| it.role == Role::Prose && is_command(&it.saved));
        let has_skipped = self.left_out.iter().any(|(_, reason)| reason == "skipped");
        if is_named_markdown {
            !is_bare || has_skipped || !self.turns.is_empty()
        } else {
            !is_bare && self.has_fences && !self.turns.is_empty()
        }
    }

    pub(crate) fn has_commands(&self) -> bool {
        !self.turns.is_empty()
    }

    pub(crate) fn transcript(&self) -> String {
        self.layout.transcript()
    }

    fn leave_out(&mut self, block: &CodeBlock, reason: &str) {
        self.left_out.push((block.start + 1, reason.to_owned()));
    }

    fn add(&mut self, block: &CodeBlock, context: &mut Context) {
        let split = |&(index, margin): &(usize, usize)| {
            let (margin, text) = self.layout.lines.get(index)?.saved.split_at_checked(margin)?;
            Some((index, margin.to_owned(), text.to_owned()))
        };
        let lines: Vec<(usize, String, String)> = block.lines.iter().filter_map(split).collect();
        let Some((_, outer, first)) =
            lines.iter().find(|(.., text)| is_input(text.trim_start())).or(lines.first())
        else {
            return;
        };
        let inner = indentation(first);
        // The first line of a list item has its bullet in the margin.
        let margin = outer.replace(|character| !matches!(character, '>' | '\t'), " ") + inner;
        self.has_fences |= block.info.is_some();
        let mut is_first = true;
        for (index, _, text) in &lines {
            let text = with_intended_prompt(dedented(text, inner));
            if self.is_played(*index, &text, is_first, context) {
                is_first &= text.trim().is_empty() || is_comment(&text);
                self.set(*index, text, Role::Session(margin.clone()));
            }
        }
    }

    /// Returns whether a line of a block is part of a session, and notes what it means for the turns.
    fn is_played(&mut self, index: usize, text: &str, is_first: bool, context: &mut Context) -> bool {
        if let Some((prompt, typed)) = command(text) {
            let tool = tool_of(prompt);
            if context.tool != Some(tool) {
                let has_banner = std::mem::take(&mut context.has_banner);
                self.turns.push(Turn { start: context.end, target: (tool, context.site), has_banner });
            }
            context.is_inside = !is_quit(prompt, typed);
            context.tool = Some(tool).filter(|_| context.is_inside);
        } else if is_comment(text) {
            context.note_directive(text);
            return true;
        } else if text.starts_with("$ ") {
            self.left_out.push((index + 1, "shell command".to_owned()));
            context.is_inside = false;
            return false;
        } else if banner::is_part(text) && !context.has_banner && (is_first || !context.is_inside) {
            *context = Context { is_inside: true, tool: None, has_banner: true, ..*context };
            // The page need not show the banner from its beginning.
            let above = index.checked_sub(1).and_then(|above| self.layout.lines.get_mut(above));
            above
                .filter(|line| line.role == Role::Prose)
                .into_iter()
                .for_each(|it| it.played = "…".to_owned());
        } else if is_unanswered(text) || !context.is_inside && !is_typed(text) && !banner::is_goodbye(text) {
            return false;
        }
        if !context.has_banner && !text.trim().is_empty() {
            context.end = index + 1;
        }
        true
    }

    fn set(&mut self, index: usize, played: String, role: Role) {
        let Some(line) = self.layout.lines.get_mut(index) else { return };
        if line.role != Role::Prose {
            self.crowded.push(index + 1);
        }
        line.played = played;
        line.role = role;
    }
}

impl Context {
    fn note_directive(&mut self, line: &str) {
        let Some(directive) = Directive::in_line(line) else { return };
        if directive.begins_session() {
            self.tool = None;
        }
        self.is_inside |= matches!(directive, Directive::File(_));
        if let Directive::Tool(_, site) = directive {
            self.site = site;
        }
    }
}

/// Returns whether a block shows a prompt of one of the tools, or consists of directives.
fn is_session(block: &CodeBlock) -> bool {
    let mut lines = block.text.lines().map(str::trim).filter(|line| !line.is_empty()).peekable();
    lines.peek().is_some() && (lines.clone().any(is_input) || lines.all(|line| directive(line).is_some()))
}

/// Other programs prompt for passwords, too, so such a prompt alone does not make a session.
fn is_input(line: &str) -> bool {
    is_command(line) || answer(line).is_some_and(|(prompt, _)| !is_password_prompt(prompt))
}

/// Configuration files have a key `Command:`, too, but rarely with a plain word after it.
fn is_command(line: &str) -> bool {
    let is_word = |typed: &str| typed.trim_start().starts_with(|first: char| first.is_ascii_alphabetic());
    command(line).is_some_and(|(prompt, typed)| tool_of(prompt) != Tool::Keys || is_word(typed))
}

/// Returns whether a line shows a confirmation prompt, but leaves the answer to the reader.
fn is_unanswered(line: &str) -> bool {
    answer(line).is_some_and(|(prompt, typed)| prompt.ends_with("(y/n)?") && typed.trim().is_empty())
}

/// Pages also write the console's prompt as `aws-cloudhsm >`, which is that of `cloudhsm-cli`.
fn with_intended_prompt(line: &str) -> String {
    let is_of_console = |typed: &&str| {
        let word = typed.split_whitespace().next().unwrap_or_default();
        Tool::Console.command(word).is_some() && !cli::is_command(word) && !Tool::Cli.accepts(word)
    };
    let typed = line.strip_prefix("aws-cloudhsm >").filter(is_of_console);
    typed.map_or_else(|| line.to_owned(), |typed| format!("aws-cloudhsm>{typed}"))
}
