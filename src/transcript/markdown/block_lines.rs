//! Reads the lines of a block that runs.

use super::LeftOut;
use super::element::CodeBlock;
use super::lost_step::joined_lines;
use super::reader::{Continued, Mode, Reader};
use super::shell_line;
use super::stray::{self, Place};
use crate::cli;
use crate::shell::Tool;
use crate::transcript::banner;
use crate::transcript::gap::Gap;
use crate::transcript::line::{
    CONTINUATION_PROMPT, LineKind, answer, command, is_continued, is_help, is_open_confirmation,
    is_password_prompt, is_quit, prompt_of,
};
use crate::transcript::password::is_masked_answer;
use crate::transcript::read::layout::{Role, dedented, indentation};
use crate::transcript::step::{Source, Step};

/// A block while it is read.
struct Block<'b> {
    code: &'b CodeBlock,
    mode: Mode,
    /// What new lines begin with.
    margin: String,
    /// Whether no input or output has been read yet.
    is_at_start: bool,
    /// The index of the first line with a prompt.
    first_input: Option<usize>,
}

impl Block<'_> {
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
            line.is_doubtful = code.is_doubtful || code.place() == Place::Yaml;
            if let Some((margin, text)) = line.saved.split_at_checked(span.margin) {
                lines.push((span.index, margin.to_owned(), text.to_owned()));
            }
        }

        // The session is indented as far as its first prompt.
        let first_input = lines.iter().find(|(.., text)| LineKind::of(text.trim_start()).is_typed());
        let Some((_, outer, first)) = first_input.or(lines.first()) else { return };
        let inner = if mode == Mode::Output && first_input.is_none() { "" } else { indentation(first) };
        // The first line of a list item has its bullet in the margin.
        let margin = outer.replace(|character| !matches!(character, '>' | '\t'), " ") + inner;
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
        let mut marked = 0..0;
        for (index, _, text) in &lines {
            // Elsewhere, only a line with a shell's prompt is a shell command, with or without the mark.
            if let Some(whole) = joined.next_if(|it| it.indices.start == *index)
                && (mode == Mode::Script || block.is_above_prompts(*index))
                && self.page.marks(index + 1, &whole.text)
            {
                marked = whole.indices;
                self.leave_out_shell_command(*index, &mut block);
            }
            if marked.contains(index) {
                continue;
            }

            if mode == Mode::Script {
                self.read_script_line(*index, text, Source::Script);
            } else {
                self.read_line(*index, dedented(text, inner), &mut block);
            }
            self.refuse_skip_in_block(*index);
            if mode == Mode::Session && first_command.is_some_and(|first| *index < first) {
                self.note_caption(*index);
            }
        }

        self.continued = None;
        self.end_script();
    }

    /// Text above a block's first prompt is compared as the output of the block above, but may be something else.
    fn note_caption(&mut self, index: usize) {
        let above = self.last_command.and_then(|at| self.layout.lines.get(at)?.step.command());
        let is_uncompared = above.is_some_and(|(tool, typed)| is_help(tool, typed));
        let Some(line) = self.layout.lines.get_mut(index) else { return };
        if self.turns.is_in_banner || self.is_in_file {
            return;
        }
        line.is_doubtful = true;
        if line.step.kind == LineKind::Output {
            self.page.captions.push(index + 1);
            if is_uncompared {
                self.page.gaps.push((index + 1, Gap::LINE));
            }
        }
    }

    fn leave_out_shell_command(&mut self, index: usize, block: &mut Block<'_>) {
        self.page.left_out.push((index + 1, LeftOut::ShellCommand));
        self.is_in_session = false;
        self.lacks_output = false;
        block.is_at_start = false;
    }

    fn read_line(&mut self, index: usize, line: &str, block: &mut Block<'_>) {
        let (text, mut kind) = self.classified(line, block.code);
        // Below a prompt, such a line could be a key's label.
        if kind == LineKind::Output && block.is_above_prompts(index) && shell_line::is_for_shell(line) {
            kind = LineKind::Shell;
        }
        let continues_above = block.mode == Mode::Output && block.is_at_start && !kind.is_lead();
        let role = if continues_above { Role::Sequel } else { Role::Session }(block.margin.clone());

        match kind {
            LineKind::Directive => return self.read_directive(index, &text, role),
            LineKind::Comment => return self.set(index, Step::new(kind, text), role),
            LineKind::Blank if self.is_in_session => return self.set(index, Step::new(kind, text), role),
            LineKind::Blank => return,
            LineKind::Shell => {
                self.leave_out_shell_command(index, block);
                return self.report_stray(index, line, Place::Code);
            }
            LineKind::Command(tool) => {
                self.script.command = None;
                self.begin_command(index, tool, command(&text).map_or("", |(_, typed)| typed));
            }
            LineKind::Answer if is_open_confirmation(&text) => kind = LineKind::Unanswered,
            // Below a shell command, this is another program's prompt.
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
        self.set(index, Step::new(kind, text), role);
    }

    /// Returns a line as the player is to see it, and its kind. Pages are laxer with prompts than transcripts.
    fn classified(&self, line: &str, block: &CodeBlock) -> (String, LineKind) {
        let text = line.trim_start();
        let kind = LineKind::of(text);
        match kind {
            LineKind::Output if self.continued.is_some() => (continuation(line), LineKind::Continuation),
            LineKind::Command(Tool::Keys) if block.place() == Place::Yaml => {
                (line.to_owned(), LineKind::Output)
            }
            LineKind::Command(Tool::Cli) => match text.strip_prefix(prompt_of(Tool::Cli)) {
                Some(typed) if self.is_for_console(typed, block) => {
                    (format!("{}{typed}", prompt_of(Tool::Console)), LineKind::Command(Tool::Console))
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

    /// Returns whether a command after `aws-cloudhsm >` is the console's. That is the prompt of `cloudhsm-cli`, but pages
    /// also write the console's so.
    fn is_for_console(&self, typed: &str, block: &CodeBlock) -> bool {
        let is_only_console = |word: &str| {
            Tool::Console.command(word).is_some() && !cli::is_command(word) && !Tool::Cli.accepts(word)
        };
        match typed.split_whitespace().collect::<Vec<_>>().as_slice() {
            ["help", topic, ..] if cli::is_command(topic) => {
                self.turns.current == Some(Tool::Console) && Tool::Console.accepts(typed)
            }
            ["help", _, ..] => true,
            // Both tools have this command, so the one in use gets it, or else the one whose list the block shows.
            ["help"] => match self.turns.current {
                Some(tool) => tool == Tool::Console,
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
        self.is_in_session = !is_quit(tool, typed) && typed.trim() != "^D";
        if !self.is_in_session {
            self.turns.end_turn();
        }
    }

    /// Returns whether a line without a prompt is output: of a command, or of a tool that starts or ends.
    ///
    /// A phrase of a banner begins a new session, unless it stands within the output of a command. A block that continues
    /// another one is within that output, so there only a banner's first line does.
    fn is_output(&mut self, text: &str, block: &Block<'_>) -> bool {
        let is_sequel = block.mode == Mode::Output && block.is_at_start;
        let may_begin =
            !self.is_in_session || (block.is_at_start && (!is_sequel || banner::is_opening(text)));
        if let Some(tool) = banner::tool(text)
            && may_begin
            && !self.turns.is_in_banner
        {
            self.turns.banner(tool);
            self.is_in_session = true;
        }
        if is_sequel {
            self.is_in_session = true;
        }
        self.is_in_session || banner::is_goodbye(text)
    }

    fn report_stray(&mut self, index: usize, line: &str, place: Place) {
        if let Some(error) = stray::find(line, place) {
            self.fail(index, error);
        }
    }

    /// Marks the password prompts that have no answer. One that is shown again right below was answered with Enter.
    pub(super) fn mark_open_password_prompts(&mut self) {
        let mut below = None;
        for line in self.layout.lines.iter_mut().rev().filter(|line| line.step.kind != LineKind::Blank) {
            let prompt = line.step.answer().map(|(prompt, _)| prompt);
            if line.step.kind == LineKind::Answer
                && is_open_password_prompt(&line.step.text)
                && prompt != below
            {
                line.step.kind = LineKind::Unanswered;
            }
            below = prompt;
        }
    }
}

fn is_open_password_prompt(line: &str) -> bool {
    answer(line).is_some_and(|(prompt, typed)| is_password_prompt(prompt) && is_masked_answer(typed))
}

/// Returns a continued line after its prompt, which a page may omit.
pub(super) fn continuation(line: &str) -> String {
    let line = without_blanks_after_backslash(line);
    if line.trim_start().starts_with(CONTINUATION_PROMPT.trim_end()) {
        line.trim_start().to_owned()
    } else {
        // The blank keeps two words apart, as the line break does for a reader.
        format!("{CONTINUATION_PROMPT} {line}")
    }
}

/// A reader cannot see such blanks, which would keep the line from being continued.
pub(super) fn without_blanks_after_backslash(line: &str) -> &str {
    if line.trim_end().ends_with('\\') { line.trim_end() } else { line }
}
