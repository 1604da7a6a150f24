//! Parses the lines of a code block that runs. `reader` has decided that the block runs, and this module decides for
//! each line whether it is a command, an answer to a prompt, output, or a shell command that is left out.

use super::element::CodeBlock;
use super::lost_step::joined_lines;
use super::reader::{Continued, Mode, Reader};
use super::shell_scope::ShellScope;
use super::stray::{self, Place};
use super::{LeftOut, shell_line};
use crate::tools::{Tool, cli};
use crate::transcript::banner;
use crate::transcript::finding::FindingKind;
use crate::transcript::line::{
    CONTINUATION_PROMPT, LineKind, answer, command, is_continued, is_open_confirmation, is_password_prompt,
    prompt_of,
};
use crate::transcript::parsed::{ParsedLine, Source};
use crate::transcript::password::is_masked_answer;
use crate::transcript::read::layout::{Role, dedented, indentation};
use crate::ui::LineRules;

/// A block while it is read.
struct Block<'b> {
    code: &'b CodeBlock,
    mode: Mode,
    /// The indentation and quotation markers for the lines that an update adds to the block.
    margin: String,
    /// Whether no input or output has been read yet.
    is_at_start: bool,
    /// The index of the first line with a prompt.
    first_input: Option<usize>,
}

impl Block<'_> {
    /// Returns whether the line with this index stands above the block's first prompt. In a block without a prompt,
    /// that holds for every line, unless `#! run` or `#! output` says what the lines are.
    fn is_above_prompts(&self, index: usize) -> bool {
        self.first_input.map_or(self.mode == Mode::Session, |first| index < first)
    }
}

impl Reader {
    pub(super) fn read_lines(&mut self, code: &CodeBlock, mode: Mode) {
        let mut lines = Vec::new();
        for span in &code.lines {
            self.page.running_lines.insert(span.index);
            let Some(line) = self.layout.lines.get_mut(span.index) else { continue };
            line.may_be_prose = code.may_be_prose || code.place() == Place::Yaml;
            if let Some((margin, text)) = line.saved.split_at_checked(span.margin) {
                lines.push((span.index, margin.to_owned(), text.to_owned()));
            }
        }

        // Within the block, the session may be indented further. The line with the first prompt shows how far.
        let first_input = lines.iter().find(|(.., text)| LineKind::of(text.trim_start()).is_typed());
        let Some((_, block_margin, first_text)) = first_input.or(lines.first()) else { return };
        let indent = if mode == Mode::Output && first_input.is_none() { "" } else { indentation(first_text) };
        // In the first line of a list item, the margin has the bullet. New lines get blanks in its place.
        let margin = block_margin.replace(|character| !matches!(character, '>' | '\t'), " ") + indent;
        let is_command = |text: &str| matches!(LineKind::of(text.trim_start()), LineKind::Command(_));
        let first_command = first_input.filter(|(.., text)| is_command(text)).map(|(index, ..)| *index);
        let mut block = Block {
            code,
            mode,
            margin,
            is_at_start: true,
            first_input: first_input.map(|(index, ..)| *index),
        };

        let mut joined = joined_lines(code).into_iter().peekable();
        let mut shell_lines = 0..0;
        let mut scope = ShellScope::default();
        for (index, _, text) in &lines {
            // `#! shell` applies only in a block below `#! run`, and above a block's first prompt. Elsewhere a line may
            // be output, so it is a shell command only if it has a shell's prompt.
            if let Some(whole) = joined.next_if(|it| it.indices.start == *index)
                && (mode == Mode::RunBlock || block.is_above_prompts(*index))
                && self.page.is_declared_shell_command(index + 1, &whole.text)
            {
                shell_lines = whole.indices;
                scope.read(&whole.text);
                self.leave_out_shell_command(*index, &whole.text, &mut block);
            }
            if shell_lines.contains(index) {
                continue;
            }

            if mode == Mode::RunBlock {
                self.read_run_line(*index, text, Source::RunBlock);
            } else {
                self.read_line(*index, dedented(text, indent), &mut block);
            }
            if scope.is_open_at(text) && self.last_command == Some(*index) {
                self.fail(*index, FindingKind::InShellCommand);
            }
            self.refuse_skip_in_block(*index);
            if mode == Mode::Session && first_command.is_some_and(|first| *index < first) {
                self.note_caption(*index);
            }
        }

        self.continued = None;
        self.end_run_block();
    }

    /// Records a line that stands above its block's first prompt. The line is compared as more output of the block
    /// above, but it may be a caption or a shell command, so no update may remove it.
    fn note_caption(&mut self, index: usize) {
        let Some(line) = self.layout.lines.get_mut(index) else { return };
        if self.turns.is_in_banner || self.is_in_file {
            return;
        }
        line.may_be_prose = true;
        if line.parsed.kind == LineKind::Output {
            self.page.captions.push(index + 1);
        }
    }

    fn leave_out_shell_command(&mut self, index: usize, line: &str, block: &mut Block<'_>) {
        if let Some(tool) = shell_line::started_tool(line) {
            self.turns.start(tool);
        }
        self.page.left_out.push((index + 1, LeftOut::ShellCommand));
        self.is_in_session = false;
        self.lacks_output = false;
        block.is_at_start = false;
    }

    fn read_line(&mut self, index: usize, line: &str, block: &mut Block<'_>) {
        let (text, mut kind) = self.classified(line, block.code);
        // A line such as `sudo ls` is a shell command even without a shell's prompt. Below a tool's prompt, though, the
        // same text could be output, such as a key's label.
        if kind == LineKind::Output && block.is_above_prompts(index) && shell_line::may_be_for_shell(line) {
            kind = LineKind::Shell;
        }
        // Below `#! output`, the block's first line of input or output continues the block above.
        let continues_above =
            block.mode == Mode::Output && block.is_at_start && !kind.is_blank_comment_or_directive();
        let margin = block.margin.clone();
        let role = if continues_above { Role::Sequel { margin } } else { Role::Session { margin } };

        match kind {
            LineKind::Directive => return self.read_directive(index, &text, role),
            LineKind::Comment => return self.set(index, ParsedLine::new(kind, text), role),
            LineKind::Blank if self.is_in_session => {
                return self.set(index, ParsedLine::new(kind, text), role);
            }
            LineKind::Blank => return,
            LineKind::Shell => {
                self.leave_out_shell_command(index, line, block);
                return self.report_stray(index, line, Place::Code);
            }
            LineKind::Command(tool) => {
                self.run_state.command_source = None;
                self.begin_command(index, tool, command(&text).map_or("", |(_, typed)| typed));
            }
            LineKind::Answer if is_open_confirmation(&text) => kind = LineKind::Unanswered,
            // Outside a session, as below a shell command, a password prompt is another program's.
            LineKind::Answer if !self.is_in_session && !continues_above && is_open_password_prompt(&text) => {
                return;
            }
            LineKind::Answer
            | LineKind::Continuation
            | LineKind::Unanswered
            | LineKind::Input
            | LineKind::Unrecognized => {}
            LineKind::Output if self.is_output(&text, block) => self.report_stray(index, line, Place::Output),
            LineKind::Output => return self.report_stray(index, line, block.code.place()),
        }

        if continues_above && kind != LineKind::Output && !matches!(kind, LineKind::Command(_)) {
            self.is_in_session = true;
        }
        block.is_at_start = false;
        self.continued = is_continued(kind, &text).then_some(Continued::Prompt);
        self.lacks_output = kind != LineKind::Output;
        self.turns.include(index);
        self.set(index, ParsedLine::new(kind, text), role);
    }

    /// Returns a line in the form that a transcript would have, and its kind. A page is laxer than a transcript: it may
    /// indent a prompt, omit the prompt of a continued line, and write the console's prompt with a blank.
    fn classified(&self, line: &str, block: &CodeBlock) -> (String, LineKind) {
        let text = line.trim_start();
        let kind = LineKind::of(text);
        match kind {
            LineKind::Output if self.continued.is_some() => (continuation(line), LineKind::Continuation),
            // In YAML, `Command:` is a key, and not the prompt of `key_mgmt_util`.
            LineKind::Command(Tool::Kmu) if block.place() == Place::Yaml => {
                (line.to_owned(), LineKind::Output)
            }
            LineKind::Command(Tool::Cli) => match text.strip_prefix(prompt_of(Tool::Cli)) {
                Some(typed) if self.is_for_console(typed, block) => {
                    (format!("{}{typed}", prompt_of(Tool::Cmu)), LineKind::Command(Tool::Cmu))
                }
                Some(_) | None => (without_blanks_after_backslash(text).to_owned(), kind),
            },
            LineKind::Shell if self.is_in_file && !line.starts_with("$ ") => {
                (line.to_owned(), LineKind::Output)
            }
            LineKind::Command(_) | LineKind::Answer | LineKind::Shell => (text.to_owned(), kind),
            _ => (line.to_owned(), LineKind::of(line)),
        }
    }

    /// Returns whether a command after `aws-cloudhsm >` is meant for the console, `cloudhsm_mgmt_util`. That prompt
    /// belongs to `cloudhsm-cli`, but pages also write it in place of the console's `aws-cloudhsm>`.
    fn is_for_console(&self, typed: &str, block: &CodeBlock) -> bool {
        let is_only_console = |word: &str| {
            Tool::Cmu.command(word).is_some() && !cli::is_command(word) && !Tool::Cli.accepts(word)
        };
        match typed.split_whitespace().collect::<Vec<_>>().as_slice() {
            ["help", topic, ..] if cli::is_command(topic) => {
                self.turns.current == Some(Tool::Cmu) && Tool::Cmu.accepts(typed)
            }
            ["help", _, ..] => true,
            // Both tools have a plain `help`, so the tool in use gets it. If no tool is in use yet, the list of
            // commands in the block decides: `loginHSM` points to the console.
            ["help"] => match self.turns.current {
                Some(tool) => tool == Tool::Cmu,
                None => block.text.contains("loginHSM"),
            },
            [word, ..] => is_only_console(word),
            [] => false,
        }
    }

    pub(super) fn begin_command(&mut self, index: usize, tool: Tool, typed: &str) {
        self.last_command = Some(index);
        self.turns.command(tool);
        self.is_in_file = false;
        self.is_in_session = !tool.is_quit(typed) && typed.trim() != "^D";
        if !self.is_in_session {
            self.turns.end_turn();
        }
    }

    /// Returns whether a line without a prompt is output: of a command, or of a tool that starts or ends.
    ///
    /// A tool prints a banner when it starts. So a phrase of a banner begins a new session, if it stands outside a
    /// session or first in its block. A block below `#! output` may begin in the middle of a command's output, though.
    /// Within a session, only the first line of a banner begins a new session there.
    fn is_output(&mut self, text: &str, block: &Block<'_>) -> bool {
        let continues_above = block.mode == Mode::Output && block.is_at_start;
        let may_begin_session =
            !self.is_in_session || (block.is_at_start && (!continues_above || banner::is_opening(text)));
        if let Some(tool) = banner::tool(text)
            && may_begin_session
            && !self.turns.is_in_banner
        {
            self.turns.banner(tool);
            self.is_in_session = true;
        }
        if continues_above {
            self.is_in_session = true;
        }
        self.is_in_session || banner::is_goodbye(text)
    }

    /// Reports an error if a line that will not run shows a step, for example behind a misspelt prompt.
    pub(super) fn report_stray(&mut self, index: usize, line: &str, place: Place) {
        if let Some(error) = stray::find(line, place) {
            self.fail(index, error);
        }
    }

    /// Marks as unanswered each password prompt after which the page shows only stars or nothing. But if the same
    /// prompt follows right below, the tool has asked again, so the upper prompt counts as answered with Enter alone.
    pub(super) fn mark_open_password_prompts(&mut self) {
        let mut prompt_below = None;
        for line in self.layout.lines.iter_mut().rev().filter(|line| line.parsed.kind != LineKind::Blank) {
            let prompt = line.parsed.answer().map(|(prompt, _)| prompt);
            if line.parsed.kind == LineKind::Answer
                && is_open_password_prompt(&line.parsed.text)
                && prompt != prompt_below
            {
                line.parsed.kind = LineKind::Unanswered;
            }
            prompt_below = prompt;
        }
    }
}

/// Returns whether a line is a password prompt with only stars or nothing after it.
fn is_open_password_prompt(line: &str) -> bool {
    answer(line).is_some_and(|(prompt, typed)| is_password_prompt(prompt) && is_masked_answer(typed))
}

/// Takes the line below one that ends with a backslash, and returns it with the continuation prompt `> `, which a page
/// may omit.
pub(super) fn continuation(line: &str) -> String {
    let line = without_blanks_after_backslash(line);
    if line.trim_start().starts_with(CONTINUATION_PROMPT.trim_end()) {
        line.trim_start().to_owned()
    } else {
        // The blank keeps two words apart, as the line break does for a reader.
        format!("{CONTINUATION_PROMPT} {line}")
    }
}

/// Removes the blanks after a line's final backslash. A reader cannot see them, but they would keep the line from being
/// continued.
pub(super) fn without_blanks_after_backslash(line: &str) -> &str {
    if line.trim_end().ends_with('\\') { line.trim_end() } else { line }
}
