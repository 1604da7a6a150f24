//! Finds what makes a page's deletions unsafe on a cluster that keeps its changes.
//!
//! A page may export a key, and then delete it. If `check` leaves out the code with the export, the key is lost. And if
//! the page switches to another cluster, `check` does not follow, and would delete on the wrong cluster.

use super::Page;
use super::element::CodeBlock;
use super::lost_step::{Joined, joined_lines};
use super::reader::Reader;
use super::shell_line::{CONFIG_VARIABLE, Invocation, may_be_for_shell, sets_variable, tool_of_program};
use super::shell_words::concerns_tools;
use crate::tools::Tool;
use crate::transcript::gap::Gap;
use crate::transcript::line::{LineKind, shell_command};
use crate::transcript::parsed::{ParsedLine, Source};
use crate::ui::LineRules;

/// The configuration of a tool that is started without naming one, in the form of [`Invocation::configuration`].
const DEFAULT_CONFIGURATION: &str = "/opt/cloudhsm/etc";

/// The languages of the blocks whose lines are shell commands, except for the output below a shell's prompt.
const SHELL_LANGUAGES: [&str; 4] = ["bash", "sh", "shell", "zsh"];

/// Where a line stands, as far as that tells a shell command from prose or output.
#[derive(Clone, Copy)]
enum LinePlace {
    AfterShellPrompt,
    /// Below a line with a shell's prompt, in the same block.
    ShellOutput,
    /// In a shell's block, or in a block that runs.
    AmongCommands,
    Unknown,
}

impl Reader {
    /// Returns the numbers of a block's lines that are left out, and not known to be harmless. If a line may switch to
    /// another cluster, this records that in the page.
    pub(super) fn gaps_in(&mut self, block: &CodeBlock) -> Vec<(usize, Gap)> {
        let is_run_or_compared =
            |parsed: &ParsedLine| !matches!(parsed.kind, LineKind::Blank | LineKind::Comment);
        let is_shell_block = block.language().is_some_and(|it| SHELL_LANGUAGES.contains(&it));
        let mut gaps = Vec::new();
        // If a shell command has its prompt, the lines below it are its output, which is harmless. Without the prompt,
        // they may be further commands.
        let mut is_below_shell_prompt = false;
        // If that shell command has started a tool, though, the lines below it may be commands for the tool.
        let mut started_tool: Option<Tool> = None;

        for Joined { indices, text } in joined_lines(block) {
            let lines = self.layout.lines.get(indices.clone()).unwrap_or_default();
            let after_shell_prompt = shell_command(text.trim_start());
            let line = after_shell_prompt.unwrap_or(&text).trim();
            if lines.iter().any(|line| is_run_or_compared(&line.parsed)) {
                is_below_shell_prompt = false;
                continue;
            }

            if after_shell_prompt.is_some() {
                is_below_shell_prompt = true;
                started_tool = line.split_whitespace().find_map(tool_of_program);
            } else if is_below_shell_prompt
                && !may_be_for_shell(line)
                && !started_tool.is_some_and(|it| it.names_command(line))
            {
                continue;
            }

            let number = indices.start + 1;
            if sets_variable(line, &["export"], CONFIG_VARIABLE) {
                self.page.gaps.push((number, Gap::OTHER_CLUSTER));
            }
            // Below `#! run`, a line such as `export CLOUDHSM_ROLE=admin` types nothing, but `check` does apply it, so
            // it is no gap. Of the lines that get here, only those have `Source::RunBlock`.
            let is_login = lines.iter().any(|line| line.parsed.source == Source::RunBlock);
            if let Some(start) = Invocation::parse(line).filter(|it| it.is_start() && !concerns_tools(line)) {
                let place = if after_shell_prompt.is_some() {
                    LinePlace::AfterShellPrompt
                } else if is_below_shell_prompt {
                    LinePlace::ShellOutput
                } else if is_shell_block || self.page.running_lines.contains(&indices.start) {
                    LinePlace::AmongCommands
                } else {
                    LinePlace::Unknown
                };
                if is_meant_as_start(&start, place) {
                    self.page.note_start(number, start.tool, start.configuration());
                    if !start.may_have_command() {
                        continue;
                    }
                }
            }
            if !(line.is_empty()
                || line.starts_with('#')
                || is_login
                || self.page.is_declared_shell_command(number, line))
            {
                gaps.push((number, if concerns_tools(line) { Gap::TOOL_LINE } else { Gap::LINE }));
            }
        }
        gaps
    }
}

/// Returns whether a line that has the form of a start is meant as one. That is in doubt only if the line has a bare word,
/// as `cloudhsm_mgmt_util prod` does. A doubtful line stays a gap, and does not count as choosing a cluster.
fn is_meant_as_start(start: &Invocation<'_>, place: LinePlace) -> bool {
    match place {
        _ if !start.has_bare_word() => true,
        LinePlace::AfterShellPrompt => true,
        LinePlace::ShellOutput => false,
        LinePlace::AmongCommands => !start.may_have_command(),
        LinePlace::Unknown => !start.may_have_command() && !start.may_be_prose(),
    }
}

impl Page {
    /// Records a line that starts a tool with the configuration `named`. If an earlier line has used another
    /// configuration, the page may switch clusters here.
    ///
    /// For the same tool, a line that names no configuration has the default one. Different tools are compared only if
    /// both lines name a configuration, and their usual files in one directory count as equal.
    fn note_start(&mut self, number: usize, tool: Tool, named: Option<String>) {
        let differs = |(earlier_tool, earlier): &(Tool, Option<String>)| {
            let [old, new] = [earlier, &named].map(|it| it.as_deref().unwrap_or(DEFAULT_CONFIGURATION));
            if *earlier_tool == tool {
                return old != new;
            }
            earlier.is_some() && named.is_some() && !directories(old).eq(directories(new))
        };
        if self.starts.iter().any(differs) {
            self.gaps.push((number, Gap::OTHER_CLUSTER));
        } else if !self.starts.contains(&(tool, named.clone())) {
            self.starts.push((tool, named));
        }
    }
}

/// Returns the words of a configuration, without the usual file names that [`Invocation::configuration`] has left in
/// them. For example, `own/cloudhsm-pkcs11.cfg` becomes `own`.
fn directories(configuration: &str) -> impl Iterator<Item = &str> {
    configuration
        .split(' ')
        .map(|path| path.trim_end_matches("cloudhsm-pkcs11.cfg").trim_end_matches("cloudhsm_client.cfg"))
        .map(|directory| directory.trim_end_matches('/'))
}
