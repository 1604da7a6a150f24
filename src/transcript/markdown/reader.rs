//! Reads the elements of a page in order, and decides which of them run. `block_lines` reads the lines of each block
//! that runs.
//!
//! A block runs if it shows a tool's prompt. A directive above the block can change that: see [`Mode`].

use super::blocks::elements;
use super::directive::PageDirective;
use super::element::{CodeBlock, Element, Stray};
use super::placeholders::{MARKS, has_placeholder, unused_variables};
use super::run_line::RunState;
use super::spellings::placeholder_for;
use super::stray::Place;
use super::turns::Turns;
use super::{LeftOut, Page, shell_line};
use crate::runner::{Action, Directive, Impact, directive};
use crate::tools::Tool;
use crate::tools::advice::misplaced::program_named;
use crate::transcript::banner;
use crate::transcript::failure::UnplayedReason;
use crate::transcript::finding::{FindingKind, UNUSED_INPUT};
use crate::transcript::line::{LineKind, answer, command, is_password_prompt, redacted, tool_of};
use crate::transcript::parsed::{Assignment, ParsedLine, Source, Turn};
use crate::transcript::read::layout::{Layout, Line, Role};

/// Phrases that are typical of the tools' output, and rare elsewhere.
const OUTPUT_PHRASES: [&str; 15] = [
    "*CAUTION*",
    " on server ",
    " nodes\n",
    " success\n",
    "Number of users found",
    "Number of keys found",
    "Server is in '",
    "LoginState",
    "OBJ_ATTR_",
    "Owned by user",
    "Firmware Major",
    "Cfm3",
    "Node id ",
    "Total number of keys",
    "\"error_code\"",
];

/// The state while a page is read.
#[derive(Default)]
pub(super) struct Reader {
    pub(super) layout: Layout,
    pub(super) page: Page,
    pub(super) turns: Turns,
    /// The directive that applies to the next block, with its line's index.
    pub(super) pending: Option<(usize, Mode)>,
    /// Whether a pending `#! skip` has passed over a heading, a note or other text that its author may have meant to
    /// skip. The block that it finally skips may then be the wrong one.
    pub(super) is_skip_distant: bool,
    /// The index of the last command or `#! file` that runs.
    pub(super) last_command: Option<usize>,
    /// The index of the last skipped element that has a command.
    pub(super) last_skipped: Option<usize>,
    /// The index of the last line that has a directive in a comment.
    last_directive: Option<usize>,
    /// Whether any element of the page, above or below, has a command that is meant to run.
    has_commands: bool,
    /// Whether a session is under way, so that a line without a prompt is its output.
    pub(super) is_in_session: bool,
    /// Whether the last line of a session so far is input, so that no output of its command is shown.
    pub(super) lacks_output: bool,
    /// How the last line was written, if it ends with a backslash and so continues in the next line.
    pub(super) continued: Option<Continued>,
    pub(super) run_state: RunState,
    /// Whether the current output is the content of a file, below `#! file`. There, only `$ ` begins a shell command.
    pub(super) is_in_file: bool,
}

/// How to read a block.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Mode {
    /// Below `#! skip`: the block does not run.
    Skip,
    /// Below `#! run`: the block has commands without prompts.
    RunBlock,
    /// Below `#! output`: the block continues the output of the last block that ran.
    Output,
    /// Without a directive: the block's prompts show which lines are input.
    Session,
}

/// Where a reader would type a command that continues over several lines.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Continued {
    /// At a tool's prompt.
    Prompt,
    /// In a shell, as in `$ cloudhsm-cli user create \`.
    Shell,
}

/// Reads a page. Returns its lines, its turns, and all else that was found out about it.
pub(crate) fn read(text: &str) -> (Layout, Vec<Turn>, Page) {
    let mut layout = Layout::of_prose(text);
    let mut elements = elements(&layout.lines.iter().map(|line| line.saved.as_str()).collect::<Vec<_>>());
    let mut page =
        Page { code_lines: elements.iter().flat_map(Element::code_lines).collect(), ..Page::default() };
    // A page may spell a placeholder in its own way, such as `$USER`. It is read with the usual `<USER>` in that place,
    // and its original lines are put back afterwards.
    page.spellings.collect(&elements);
    page.spellings.apply(&mut elements);
    let respell = |line: &mut Line| {
        let usual = page.spellings.usual(&line.saved);
        std::mem::replace(&mut line.saved, usual)
    };
    let original_lines: Vec<String> = layout.lines.iter_mut().map(respell).collect();

    let has_commands = elements.iter().any(has_prompt_or_run);
    let mut reader = Reader { layout, page, has_commands, ..Reader::default() };

    for element in elements {
        reader.read(element);
    }
    reader.drop_pending();
    reader.mark_open_password_prompts();

    let Reader { mut layout, mut page, turns, .. } = reader;
    page.has_session = !turns.is_empty();
    page.left_out.sort_by_key(|(number, _)| *number);
    page.warnings.extend(unused_variables(&page.variables, &layout));
    for (line, original) in layout.lines.iter_mut().zip(original_lines) {
        line.saved = original;
    }

    // A line of `#! run` that is no command and answers no prompt is usually reported while its session is played. If
    // the page has no session, the line must be reported here.
    if !page.has_session
        && let Some(index) = layout.lines.iter().position(|line| line.parsed.kind.is_run_input())
    {
        let unused =
            FindingKind::Unplayed { reason: UnplayedReason::NotPlayed, line: UNUSED_INPUT.to_owned() };
        page.errors.push(unused.at(index + 1));
    }

    let turns = turns.finish(layout.lines.len());
    (layout, turns, page)
}

impl Reader {
    fn read(&mut self, element: Element) {
        let has_prompt = has_prompt_or_run(&element);
        if has_prompt {
            self.page.has_prompt = true;
        }
        if self.skips(&element) {
            return;
        }
        // A container may have a `#! skip` of its own, so its elements decide one by one.
        if has_prompt && !matches!(element, Element::Container(..)) {
            self.page.has_unskipped_prompt = true;
        }

        match element {
            Element::Container(_, elements) => {
                for element in elements {
                    self.read(element);
                }
                // If a `#! skip` within the note is still pending, it will apply to something outside the note.
                self.is_skip_distant = true;
            }
            Element::Code(block) => self.read_block(&block),
            Element::Heading(_) | Element::Preformatted(..) => {}
            Element::UnreadDirective(index) => {
                self.page.quotes_test = true;
                self.page.warnings.push(FindingKind::UnreadDirective.at(index + 1));
            }
            Element::ClusterComment(_) => self.page.has_cluster_comment = true,
            Element::Directive(index, line) => {
                self.page.has_hidden_directive = true;
                let is_second_in_line = self.last_directive == Some(index);
                self.last_directive = Some(index);
                if is_second_in_line {
                    self.fail(index, FindingKind::Crowded);
                }
                self.read_directive(index, &line, Role::Hidden);
            }
            Element::Strays(_, strays) => {
                for Stray { index, finding } in strays {
                    if self.layout.lines.get(index).is_some_and(|line| command(&line.saved).is_some()) {
                        self.page.has_bare_step = true;
                    }
                    match finding {
                        Some(warning @ (FindingKind::LostStepInPre | FindingKind::LikeStep)) => {
                            self.page.warnings.push(warning.at(index + 1));
                        }
                        Some(error) => self.fail(index, error),
                        None => {}
                    }
                }
            }
        }
    }

    /// Reads a directive in a comment or in a block.
    pub(super) fn read_directive(&mut self, index: usize, line: &str, role: Role) {
        self.page.directive_lines.insert(index);
        match PageDirective::parse(line) {
            Some(PageDirective::Skip) => self.set_pending(index, Mode::Skip),
            Some(PageDirective::RunBlock) => self.set_pending(index, Mode::RunBlock),
            Some(PageDirective::Output) => self.set_pending(index, Mode::Output),
            Some(PageDirective::Run(typed)) => self.read_run_line(index, typed, Source::Hidden),
            Some(PageDirective::Variable(None)) => self.fail(index, FindingKind::Malformed("var NAME=VALUE")),
            Some(PageDirective::Shell(words)) => self.page.add_shell_words(index + 1, words),
            Some(PageDirective::Variable(Some((name, _))))
                if name.starts_with(MARKS) && placeholder_for(name).is_none() =>
            {
                self.fail(index, FindingKind::ReservedSpelling);
            }
            Some(PageDirective::Variable(Some((name, value)))) => {
                self.page.variables.push(Assignment {
                    index,
                    name: name.to_owned(),
                    value: value.to_owned(),
                });
            }
            None => {
                self.note_directive(index, line);
                if role != Role::Hidden && matches!(Action::in_line(line), Some(Action::Cluster(..))) {
                    self.page.has_cluster_in_block = true;
                }
                // A signature may approve a real change, so it counts as a step that readers must be able to see.
                let is_in_comment = self.last_directive == Some(index);
                let is_hidden_step = is_in_comment && matches!(Action::in_line(line), Some(Action::Sign(_)));
                let source = if is_hidden_step { Source::Hidden } else { Source::Prompted };
                self.set(index, ParsedLine { source, ..ParsedLine::new(LineKind::Directive, line) }, role);
            }
        }
    }

    /// Notes what a directive for the runner means for the lines below it.
    fn note_directive(&mut self, index: usize, line: &str) {
        let is_in_comment = self.last_directive == Some(index);
        match directive(line).map(Directive::parse) {
            Some(Ok(directive)) => {
                self.turns.directive(&directive);
                if directive.impact == Impact::BeginsSession {
                    self.is_in_session = false;
                } else if matches!(directive.action, Action::File(_)) {
                    self.is_in_session = true;
                    self.is_in_file = true;
                    self.last_command = Some(index);
                }
            }
            // An invalid directive is an error here only if it stands in a comment. In a block, the line may yet turn
            // out to be output, such as a key's label. With a placeholder, the directive may be valid once that is
            // filled in.
            Some(Err(error)) if is_in_comment && !has_placeholder(line) => {
                self.fail(
                    index,
                    FindingKind::Directive { directive: redacted(line), reason: error.to_string() },
                );
            }
            Some(Err(_)) | None => {}
        }
    }

    /// Records the directive in the line with this index, which says how to read the next block.
    fn set_pending(&mut self, index: usize, mode: Mode) {
        if mode == Mode::Skip {
            self.is_skip_distant = false;
        }
        // A block that is skipped needs no other mode.
        if self.pending.is_some_and(|(_, pending)| pending == Mode::Skip) {
            return;
        }
        if mode != Mode::Skip {
            self.drop_pending();
        }
        self.pending = Some((index, mode));
    }

    /// Forgets the pending directive. If that is `#! run` or `#! output`, it has found no block, which is an error.
    fn drop_pending(&mut self) {
        match self.pending.take() {
            Some((index, Mode::RunBlock)) => self.fail(index, FindingKind::NoBlock("run")),
            Some((index, Mode::Output)) => self.fail(index, FindingKind::NoBlock("output")),
            Some((_, Mode::Skip | Mode::Session)) | None => {}
        }
    }

    fn read_block(&mut self, block: &CodeBlock) {
        let (index, mode) = self.pending.take().unwrap_or((block.start, Mode::Session));
        // A command in the line of the opening fence would not run.
        if let Some(info) = &block.info {
            self.report_stray(block.start, info, Place::Prose);
        }

        if mode == Mode::Session && !self.is_session(block) {
            block.text.lines().filter_map(shell_line::started_tool).for_each(|tool| self.turns.start(tool));
            self.leave_out(block);
            return self.find_lost_steps(block);
        }

        // The output belongs to the nearest command above it. If that command is skipped, there is nothing to compare
        // the output with.
        if mode == Mode::Output && !begins_anew(block) && self.last_skipped > self.last_command {
            self.page.warnings.push(FindingKind::SkippedOutput.at(index + 1));
            return self.leave_out_skipped(block.start);
        }

        let has_start =
            block.text.lines().any(|line| banner::tool(line).is_some()) || has_command_prompt(block);
        if mode == Mode::Output && self.turns.is_empty() && !self.is_in_session && !has_start {
            self.fail(index, FindingKind::NothingToContinue);
        }
        if block.info.is_some() {
            self.page.has_fenced_session = true;
        }

        self.read_lines(block, mode);
        self.find_lost_steps(block);
    }

    /// Returns whether a block runs without a directive above it. Such a block shows input, or consists of directives,
    /// or shows a tool that fails at startup.
    ///
    /// If the page has commands elsewhere, a failure at startup is taken for an illustration. That block then runs only
    /// if it also has a directive, which may cause the failure.
    fn is_session(&self, block: &CodeBlock) -> bool {
        let lines = || block.text.lines().map(str::trim).filter(|line| !line.is_empty());
        let is_directive = |line: &str| LineKind::of(line) == LineKind::Directive;
        // Other programs prompt for passwords, too.
        let is_answer = |line: &str| answer(line).is_some_and(|(prompt, _)| !is_password_prompt(prompt));
        has_command_prompt(block)
            || lines().any(is_answer)
            || (lines().next().is_some() && lines().all(is_directive))
            || (lines().any(banner::is_failed_start) && (!self.has_commands || lines().any(is_directive)))
    }

    /// Records a block that does not run, because it has neither a prompt nor a directive above it.
    fn leave_out(&mut self, block: &CodeBlock) {
        let language = block.language().map(str::to_owned);
        self.page.left_out.push((block.start + 1, LeftOut::Block(language)));
        for (span, line) in block.lines.iter().zip(block.text.lines()) {
            if matches!(Action::in_line(line), Some(Action::Cluster(..))) {
                self.page.quotes_test = true;
            }
            self.report_stray(span.index, line, block.place());
        }
        // If the command above shows no output, and this block looks like output, the author has probably forgotten
        // `#! output`.
        if self.lacks_output && OUTPUT_PHRASES.iter().any(|it| block.text.contains(it)) {
            self.page.warnings.push(FindingKind::UncomparedOutput.at(block.start + 1));
        }
        self.lacks_output = false;
    }

    pub(super) fn set(&mut self, index: usize, parsed: ParsedLine, role: Role) {
        if let Some(line) = self.layout.lines.get_mut(index) {
            line.parsed = parsed;
            line.role = role;
        }
    }

    /// Reports an error in the line with this index.
    pub(super) fn fail(&mut self, index: usize, error: FindingKind) {
        // Each of these errors is about a step that would not run, which still shows that the page has a prompt.
        if matches!(
            error,
            FindingKind::OutsideCode | FindingKind::BehindText | FindingKind::MisspeltPrompt { .. }
        ) {
            self.page.has_prompt = true;
            self.page.has_unskipped_prompt = true;
        }
        self.page.errors.push(error.at(index + 1));
    }
}

/// Returns whether an element has a command that is meant to run, whether it does or not. Accepts
/// `aws-cloudhsm>listUsers` and `#! run`; rejects a block with only `listUsers`.
fn has_prompt_or_run(element: &Element) -> bool {
    match element {
        Element::Code(block) => has_command_prompt(block),
        Element::Directive(_, line) => {
            matches!(PageDirective::parse(line), Some(PageDirective::Run(_) | PageDirective::RunBlock))
        }
        Element::ClusterComment(_)
        | Element::UnreadDirective(_)
        | Element::Heading(_)
        | Element::Preformatted(..) => false,
        Element::Strays(_, strays) => strays.iter().any(Stray::is_step),
        Element::Container(_, elements) => elements.iter().any(has_prompt_or_run),
    }
}

/// Returns whether a block begins with a command, a file or the start of a tool, and so continues no output.
fn begins_anew(block: &CodeBlock) -> bool {
    let mut lines = block.text.lines().map(str::trim);
    // Blank lines, comments and directives other than `#! file` may stand above the line that decides.
    lines
        .find(|line| !LineKind::of(line).is_blank_comment_or_directive() || Directive::is_file(line))
        .is_some_and(|line| {
            matches!(LineKind::of(line), LineKind::Command(_) | LineKind::Directive | LineKind::Shell)
                || banner::is_opening(line)
                || shell_line::is_for_shell(line)
        })
}

/// Returns whether a line of the block begins with a tool's prompt, whatever follows. Accepts `aws-cloudhsm>lsitUsers`;
/// rejects `listUsers` and `Command: ["sh"]`.
pub(super) fn has_command_prompt(block: &CodeBlock) -> bool {
    block.text.lines().any(|line| match command(line.trim_start()) {
        // Configuration files have a key `Command:`, too, but rarely with a plain word after it.
        Some((prompt, typed)) if tool_of(prompt) == Tool::Kmu => {
            block.place() != Place::Yaml
                && typed.split_whitespace().next().is_some_and(|word| {
                    word.starts_with(|first: char| first.is_ascii_alphabetic())
                        || program_named(word).is_some()
                })
        }
        Some(_) => true,
        None => false,
    })
}
