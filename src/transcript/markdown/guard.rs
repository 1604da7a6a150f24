//! What a deletion on a lasting cluster could rely on in vain: code that is left out, and a turn to another cluster.

use super::Page;
use super::element::CodeBlock;
use super::lost_step::{Joined, joined_lines};
use super::reader::Reader;
use super::shell_line::{CONFIG_VARIABLE, Invocation, is_for_shell, sets_variable, tool_of_program};
use super::shell_words::concerns_tools;
use crate::console::LineRules;
use crate::shell::Tool;
use crate::transcript::gap::Gap;
use crate::transcript::line::{LineKind, shell_command};
use crate::transcript::step::{Source, Step};

/// The configuration of a start line that names none, in the form of [`Invocation::configuration`].
const DEFAULT_CONFIGURATION: &str = "/opt/cloudhsm/etc/";

impl Reader {
    /// Returns the lines of a block that are neither played nor known to be harmless, and notes a change of cluster.
    pub(super) fn gaps_in(&mut self, block: &CodeBlock) -> Vec<(usize, Gap)> {
        let is_played = |step: &Step| !matches!(step.kind, LineKind::Blank | LineKind::Comment);
        let mut gaps = Vec::new();
        // Only a prompt shows that the lines below a shell command are its output, and not further commands.
        let mut is_below_prompt = false;
        // Below a tool's start, though, a reader types its commands.
        let mut started: Option<Tool> = None;

        for Joined { indices, text } in joined_lines(block) {
            let lines = self.layout.lines.get(indices.clone()).unwrap_or_default();
            let prompted = shell_command(text.trim_start());
            let line = prompted.unwrap_or(&text).trim();
            if lines.iter().any(|line| is_played(&line.step)) {
                is_below_prompt = false;
                continue;
            }

            if prompted.is_some() {
                is_below_prompt = true;
                started = line.split_whitespace().find_map(tool_of_program);
            } else if is_below_prompt
                && !is_for_shell(line)
                && !started.is_some_and(|it| it.names_command(line))
            {
                continue;
            }

            let number = indices.start + 1;
            if sets_variable(line, &["export"], CONFIG_VARIABLE) {
                self.page.note_lost(number, Gap::OTHER_CLUSTER);
            }
            let is_login = lines.iter().any(|line| line.step.source == Source::Script);
            if let Some(start) = Invocation::parse(line).filter(|it| it.is_start() && !concerns_tools(line)) {
                self.page.note_start(number, start.tool, start.configuration());
            } else if !(line.is_empty() || line.starts_with('#') || is_login || self.page.marks(number, line))
            {
                gaps.push((number, if concerns_tools(line) { Gap::TOOL_LINE } else { Gap::LINE }));
            }
        }
        gaps
    }
}

impl Page {
    /// Notes a line below which a lasting cluster refuses a deletion. A block's lines are not found in their order.
    pub(super) fn note_lost(&mut self, number: usize, gap: Gap) {
        if self.first_lost.is_none_or(|(first, _)| number < first) {
            self.first_lost = Some((number, gap));
        }
    }

    /// A line that names no configuration says nothing about that of another tool.
    fn note_start(&mut self, number: usize, tool: Tool, named: Option<String>) {
        let differs = |(other, earlier): &(Tool, Option<String>)| {
            let [one, two] = [earlier, &named].map(|it| it.as_deref().unwrap_or(DEFAULT_CONFIGURATION));
            if *other == tool {
                return one != two;
            }
            earlier.is_some() && named.is_some() && !directories(one).eq(directories(two))
        };
        if self.starts.iter().any(differs) {
            self.note_lost(number, Gap::OTHER_CLUSTER);
        } else if !self.starts.contains(&(tool, named.clone())) {
            self.starts.push((tool, named));
        }
    }
}

/// Returns the words of a configuration without the further files that a cluster's directory has for other tools.
fn directories(configuration: &str) -> impl Iterator<Item = &str> {
    configuration
        .split(' ')
        .map(|path| path.trim_end_matches("cloudhsm-pkcs11.cfg").trim_end_matches("cloudhsm_client.cfg"))
}
