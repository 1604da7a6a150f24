//! Parses shell scripts. The calls of the old tools are located in the syntax tree, and everything else is kept
//! unchanged.
//!
//! A *call* is a shell command that runs `cloudhsm_mgmt_util` or `key_mgmt_util`. Its translation runs `cloudhsm-cli`,
//! which has other output, exit codes and configuration files. So the lines that depend on any of these are flagged,
//! which means that they must be translated by hand.

mod call;
mod output;
mod status;
mod target;
mod tree;
mod variables;
mod word;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use tree_sitter::{Node, Parser};

use super::{
    MAX_COMMANDS, Position, RECONFIGURED, Session, Shell, Source, TOO_LONG, ToolCall, USE_COMMAND_LOG,
    may_hold_password,
};
use crate::tools::Tool;
use output::{Outputs, mentions};
use tree::{ancestors, descendants, is_block, lines, own_redirections, pipe_before, words};

/// The words that show that a text may start an old tool.
const TOOL_WORDS: [&str; 3] = ["cloudhsm_mgmt_util", "key_mgmt_util", "singlecmd"];

/// A shell script's syntax tree, with indexes into it.
#[derive(Default)]
struct ShellScript<'t> {
    text: &'t str,
    /// The byte offset of each line.
    line_starts: Vec<usize>,
    /// All nodes, each before its children.
    nodes: Vec<Node<'t>>,
    /// All commands, ordered by their start offsets.
    commands: Vec<Node<'t>>,
    /// The commands, by their first word.
    commands_by_name: BTreeMap<&'t str, Vec<Node<'t>>>,
    /// The outermost command that ends at each offset.
    commands_by_end: BTreeMap<usize, Node<'t>>,
    /// The names of the functions that the script defines.
    functions: BTreeSet<&'t str>,
    /// Whether `exec` redirects all output to a process, as in `exec > >(tee log)`.
    is_all_piped: bool,
    /// The variables that the script sets, each with its value if it is set once and unconditionally.
    assigned: BTreeMap<&'t str, Option<String>>,
}

/// Returns whether a line that is not an old command suggests a shell script.
pub(super) fn suggests_shell(line: &str) -> bool {
    line.contains("<<") || TOOL_WORDS.iter().any(|word| mentions(line, word))
}

/// Adds the calls of a shell script to `source` as sessions, and flags the lines that prevent a translation.
pub(super) fn read(text: &str, position: Position, source: &mut Source) {
    let mut parser = Parser::new();
    let tree =
        parser.set_language(&tree_sitter_bash::LANGUAGE.into()).ok().and_then(|()| parser.parse(text, None));
    let Some(tree) = tree else { return source.flag(1, USE_COMMAND_LOG) };
    let nodes = match descendants(tree.root_node()) {
        Ok(nodes) => nodes,
        Err(node) => return source.flag(*lines(node).start(), "this is nested more than 100 levels deep"),
    };
    if nodes.iter().filter(|node| node.kind() == "command").count() > MAX_COMMANDS {
        return source.flag(1, TOO_LONG);
    }

    let script = ShellScript::new(text, nodes);
    // If tree-sitter has not parsed some part as a shell would, the whole tree is unreliable.
    let is_misread = |node: &&Node<'_>| {
        node.is_error()
            || node.is_missing()
            || (node.kind() == "heredoc_redirect" && script.here_document_extent(**node).is_none())
    };
    if let Some(node) = script.nodes.iter().find(is_misread) {
        // A closing token that is missing at the end of the text is positioned after the last line.
        let line = text.lines().count().min(*lines(*node).start());
        return source.flag(line, "this cannot be read as shell syntax. If it is another language, run it with CLOUDHSM_COMMAND_LOG=FILE on a development cluster, and translate FILE");
    }

    let calls = understood_calls(&script, position, source);
    let mut shell = Shell::default();
    let is_unconditional = |node: Node<'_>| {
        matches!(
            node.kind(),
            "command" | "pipeline" | "redirected_statement" | "heredoc_redirect" | "program"
        )
    };
    let runs_exactly_once = |command: Node<'_>| {
        ancestors(command).all(|node| {
            is_unconditional(node)
                && node.prev_sibling().is_none_or(|item| !matches!(item.kind(), "&&" | "||"))
        })
    };

    shell.has_branches = !calls.iter().all(|(command, _)| runs_exactly_once(*command));
    shell.has_exit = script.named("exit").next().is_some();
    shell.stopping_options = script.stopping_options();
    shell.traps_errors = script.traps_errors();
    shell.constants = script
        .assigned
        .iter()
        .filter_map(|(name, value)| Some(((*name).to_owned(), value.clone()?)))
        .collect();
    let redacted_comments =
        script.nodes.iter().filter(|node| node.kind() == "comment" && may_hold_password(script.text(**node)));
    shell.redacted_comments = redacted_comments
        .filter(|node| !source.flagged.contains_key(lines(**node).start()))
        .map(Node::byte_range)
        .collect();

    source.sessions = calls.into_iter().map(|(_, session)| session).collect();
    source.shell = Some(shell);
}

/// Returns the calls that can be replaced, and flags every line that prevents a translation.
fn understood_calls<'t>(
    script: &ShellScript<'t>,
    position: Position,
    source: &mut Source,
) -> Vec<(Node<'t>, Session)> {
    let mut calls = script.calls(source);
    for (nodes, reason) in [
        (script.other_uses_of_tools(&calls), "this line uses an old tool in a way that is not understood"),
        (script.changes_of_target(&calls, position), RECONFIGURED),
        (script.uses_of_status_values(), "cloudhsm-cli has other exit codes: compare a status only with 0"),
    ] {
        nodes.into_iter().for_each(|node| flag_statement(source, statement_lines(node), reason));
    }
    // A flagged line is left out of the translation as a whole, so a call that touches such a line must be dropped.
    // Dropping a call flags all of its lines, and one of those may hold another call. So repeat until no more calls are
    // dropped.
    loop {
        let is_flagged = |(call, _): &mut (Node<'_>, Session)| {
            statement_lines(*call).any(|line| source.flagged.contains_key(&line))
        };
        let dropped: Vec<_> = calls.extract_if(.., is_flagged).collect();
        if dropped.is_empty() {
            return calls;
        }
        for (call, _) in dropped {
            flag_statement(
                source,
                statement_lines(call),
                "this call shares a line with something that is not understood",
            );
        }
    }
}

/// Flags all `lines` of a statement. The first line gets the reason, unless one of the lines is flagged already.
fn flag_statement(source: &mut Source, lines: RangeInclusive<usize>, reason: &'static str) {
    if !lines.clone().any(|line| source.flagged.contains_key(&line)) {
        source.flag(*lines.start(), reason);
    }
    for line in lines {
        source.flagged.entry(line).or_default();
    }
}

/// Returns the lines of the simple statement around a node, with its here-document and the pipeline that feeds it.
fn statement_lines(node: Node<'_>) -> RangeInclusive<usize> {
    lines(ancestors(node).take_while(|node| !is_block(*node)).last().unwrap_or(node))
}

impl<'t> ShellScript<'t> {
    fn new(text: &'t str, nodes: Vec<Node<'t>>) -> Self {
        let line_starts =
            [0].into_iter().chain(text.match_indices('\n').map(|(at, _)| at.saturating_add(1))).collect();
        let mut script = Self { text, line_starts, ..Self::default() };
        for node in nodes.iter().copied() {
            match (node.kind(), script.field(node, "name")) {
                ("command", name) => {
                    script.commands.push(node);
                    script.commands_by_name.entry(name.unwrap_or_default()).or_default().push(node);
                    script.commands_by_end.entry(node.end_byte()).or_insert(node);
                }
                ("function_definition", name) => script.functions.extend(name),
                _ => {}
            }
        }
        script.nodes = nodes;
        script.is_all_piped = script.exec_outputs().iter().any(|file| file.kind() == "process_substitution");
        script.record_assignments();
        script
    }

    fn text(&self, node: Node<'_>) -> &'t str {
        self.text.get(node.byte_range()).unwrap_or_default()
    }

    fn field(&self, node: Node<'_>, name: &str) -> Option<&'t str> {
        node.child_by_field_name(name).map(|child| self.text(child))
    }

    /// Returns the commands whose first word is `name`.
    fn named(&self, name: &str) -> impl Iterator<Item = Node<'t>> {
        self.commands_by_name.get(name).into_iter().flatten().copied()
    }

    /// Returns the program that a command runs, with the script's constants substituted.
    fn program(&self, command: Node<'t>) -> Option<String> {
        let name = words(command).into_iter().map(|node| self.text(node)).find(|name| *name != "sudo")?;
        Some(self.with_constants(&word::word(name)?))
    }

    /// Returns the old tool that a command runs.
    fn tool(&self, command: Node<'t>) -> Option<Tool> {
        Tool::named(&self.program(command)?).filter(|tool| *tool != Tool::Cli)
    }

    /// Returns the calls that are understood. Flags the other calls, and any line that reads a call's output.
    fn calls(&self, source: &mut Source) -> Vec<(Node<'t>, Session)> {
        let mut calls = Vec::new();
        let mut outputs = Outputs::default();
        for (command, tool) in
            self.commands.iter().filter_map(|command| Some((*command, self.tool(*command)?)))
        {
            let session = if self.is_output_unread(command, &mut outputs) {
                self.call(command, tool)
            } else {
                Err("the script reads this output, which will be JSON")
            };
            match session {
                Ok(session) => calls.push((command, session)),
                Err(reason) => flag_statement(source, statement_lines(command), reason),
            }
        }
        outputs.files.extend(self.exec_outputs());
        for reader in self.readers(&outputs.files, &calls.iter().map(|(call, _)| call.id()).collect()) {
            flag_statement(
                source,
                statement_lines(reader),
                "this line reads the output of an old tool, which will be JSON",
            );
        }
        calls
    }

    /// Returns the nodes that a translation keeps: those that start outside the words and here-documents of `calls`.
    fn outside(&self, calls: &[(Node<'t>, Session)]) -> impl Iterator<Item = Node<'t>> {
        let replaced = |call: &ToolCall| {
            [Some(call.words.clone()), call.document.as_ref().map(|item| item.body.clone())]
        };
        let calls = calls.iter().filter_map(|(_, session)| session.call.as_ref());
        // This maps the start of each replaced range to its end.
        let replaced_ranges: BTreeMap<usize, usize> =
            calls.flat_map(replaced).flatten().map(|item| (item.start, item.end)).collect();
        self.nodes.iter().copied().filter(move |node| {
            let nearest_replaced = replaced_ranges.range(..=node.start_byte()).next_back();
            nearest_replaced.is_none_or(|(_, end)| *end <= node.start_byte())
        })
    }

    /// Returns the words outside `calls` that name an old tool or contain one of its commands. The script may use them
    /// to run the tool in a way that is not understood.
    ///
    /// A tool's name is harmless in the definition of an alias, and in a message that `echo` only prints. An alias is a
    /// constant with the tool's path, as in `TOOL=/opt/cloudhsm/bin/key_mgmt_util`.
    fn other_uses_of_tools(&self, calls: &[(Node<'t>, Session)]) -> Vec<Node<'t>> {
        let is_alias =
            |name: &str| self.value_of(name).and_then(Tool::named).is_some_and(|tool| tool != Tool::Cli);
        let is_alias_definition = |node: Node<'_>| {
            node.kind() == "variable_assignment" && self.field(node, "name").is_some_and(is_alias)
        };
        let mut outputs = Outputs::default();
        let mut only_prints_message = |node: Node<'t>| {
            words(node).first().is_some_and(|name| self.text(*name) == "echo")
                && own_redirections(node).is_empty()
                && pipe_before(node).is_none()
                && self.is_output_unread(node, &mut outputs)
        };

        let is_use_of_tool = |node: &Node<'t>| {
            let text = self.text(*node);
            let names_tool = match node.kind() {
                "variable_name" => is_alias(text),
                "word" | "string_content" | "raw_string" | "ansi_c_string" | "heredoc_body" => {
                    TOOL_WORDS.iter().any(|word| mentions(text, word))
                }
                _ => return false,
            };
            contains_command(text)
                || (names_tool
                    && !ancestors(*node).any(is_alias_definition)
                    && !ancestors(*node)
                        .find(|item| item.kind() == "command")
                        .is_some_and(&mut only_prints_message))
        };
        self.outside(calls).filter(is_use_of_tool).collect()
    }
}

/// Returns whether a text contains `loginHSM`, or a line that is a valid command of an old tool. Only a name with a
/// capital letter counts, such as `listUsers`, because `help` or `info` may be just an English word.
fn contains_command(text: &str) -> bool {
    let is_command = |line: &str| {
        let tool = [Tool::Cmu, Tool::Kmu].into_iter().find(|tool| tool.accepts(line));
        tool.and_then(|tool| tool.command(line))
            .is_some_and(|name| name.contains(char::is_uppercase) && line.trim_start().starts_with(name))
    };
    text.contains("loginHSM") || text.trim_matches('\'').split("\\n").flat_map(str::lines).any(is_command)
}
