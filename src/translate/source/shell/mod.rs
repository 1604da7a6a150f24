//! Shell scripts. The calls of the old tools are found in the syntax tree, and everything around them stays as it is.

mod call;
mod output;
mod tree;
mod word;

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use tree_sitter::{Node, Parser};

use super::{Call, LOGIC, Session, Shell, Source, may_hold_password};
use crate::shell::Tool;
use crate::translate::variable::{expansions, is_identifier, substitute};
use output::mentions;
use tree::{ancestors, descendants, lines, own_redirections, pipe_before, words};

/// The words that no session of an old tool can do without.
const SIGNS: [&str; 3] = ["cloudhsm_mgmt_util", "key_mgmt_util", "singlecmd"];

struct Script<'t> {
    text: &'t str,
    /// The offset of each line.
    starts: Vec<usize>,
    nodes: Vec<Node<'t>>,
    commands: Vec<Node<'t>>,
    /// The variables that the script sets; with the value, if it does so once and unconditionally.
    assigned: BTreeMap<&'t str, Option<String>>,
}

/// Whether a line that is not an old command suggests a shell script.
pub(super) fn is_sign(line: &str) -> bool {
    line.contains("<<") || SIGNS.iter().any(|sign| mentions(line, sign))
}

pub(super) fn read(text: &str, source: &mut Source) {
    let mut parser = Parser::new();
    let tree =
        parser.set_language(&tree_sitter_bash::LANGUAGE.into()).ok().and_then(|()| parser.parse(text, None));
    let Some(tree) = tree else { return source.mark(1, LOGIC) };
    let script = Script::new(text, descendants(tree.root_node()));
    let is_misread = |node: &&Node<'_>| {
        node.is_error()
            || node.is_missing()
            || (node.kind() == "heredoc_redirect" && script.extent(**node).is_none())
    };
    if let Some(node) = script.nodes.iter().find(is_misread) {
        return source.mark(*lines(*node).start(), "this cannot be read as shell syntax. If it is another language, run it with CLOUDHSM_COMMAND_LOG=FILE on a development cluster, and translate FILE");
    }
    let (mut calls, mut shell) = (script.calls(source), Shell::default());
    for node in script.leftovers(&calls) {
        mark(source, statement(node), "this line uses an old tool in a way that is not understood");
    }
    // A line is copied whole or not at all.
    while let Some(at) = calls
        .iter()
        .position(|(command, _)| statement(*command).any(|line| source.marked.contains_key(&line)))
    {
        mark(
            source,
            statement(calls.remove(at).0),
            "this call shares a line with something that is not understood",
        );
    }
    let is_unconditional = |node: Node<'_>| {
        matches!(
            node.kind(),
            "command" | "pipeline" | "redirected_statement" | "heredoc_redirect" | "program"
        )
    };
    let is_straight = |command: Node<'_>| {
        ancestors(command).all(|node| {
            is_unconditional(node) && node.prev_sibling().is_none_or(|it| !matches!(it.kind(), "&&" | "||"))
        })
    };
    shell.has_branches = !calls.iter().all(|(command, _)| is_straight(*command));
    shell.constants = script
        .assigned
        .iter()
        .filter_map(|(name, value)| Some(((*name).to_owned(), value.clone()?)))
        .collect();
    let withheld =
        script.nodes.iter().filter(|node| node.kind() == "comment" && may_hold_password(script.text(**node)));
    shell.withheld = withheld
        .filter(|node| !source.marked.contains_key(lines(**node).start()))
        .map(Node::byte_range)
        .collect();
    (source.sessions, source.shell) = (calls.into_iter().map(|(_, session)| session).collect(), Some(shell));
}

fn mark(source: &mut Source, lines: RangeInclusive<usize>, reason: &'static str) {
    if !lines.clone().any(|line| source.marked.contains_key(&line)) {
        source.mark(*lines.start(), reason);
    }
    for line in lines {
        source.marked.entry(line).or_default();
    }
}

/// The lines of the simple statement around a node, with its here-document and the pipeline that feeds it.
fn statement(node: Node<'_>) -> RangeInclusive<usize> {
    let is_block = |node: &Node<'_>| {
        let kind = node.kind();
        kind.ends_with("_clause")
            || (kind.ends_with("_statement") && kind != "redirected_statement")
            || matches!(kind, "program" | "do_group" | "subshell" | "case_item")
    };
    lines(ancestors(node).take_while(|node| !is_block(node)).last().unwrap_or(node))
}

impl<'t> Script<'t> {
    fn new(text: &'t str, nodes: Vec<Node<'t>>) -> Self {
        let starts =
            [0].into_iter().chain(text.match_indices('\n').map(|(at, _)| at.saturating_add(1))).collect();
        let commands = nodes.iter().copied().filter(|node| node.kind() == "command").collect();
        let mut script = Self { text, starts, nodes, commands, assigned: BTreeMap::new() };
        for node in script.nodes.clone() {
            for (name, value) in script.assignments(node) {
                script.assigned.entry(name).and_modify(|value| *value = None).or_insert(value);
            }
        }
        script
    }

    fn assignments(&self, node: Node<'t>) -> Vec<(&'t str, Option<String>)> {
        let field = |name| node.child_by_field_name(name).map(|child| self.text(child));
        match node.kind() {
            "variable_assignment" => {
                let is_top = ancestors(node).all(|it| {
                    matches!(
                        it.kind(),
                        "variable_assignment" | "variable_assignments" | "declaration_command" | "program"
                    )
                });
                let value =
                    field("value").and_then(word::word).filter(|_| is_top && !self.text(node).contains("+="));
                let value = value.filter(|value| expansions(value).all(|it| it.format.is_none()));
                field("name")
                    .map(|name| (name, value.and_then(|value| self.resolved(&value))))
                    .into_iter()
                    .collect()
            }
            "for_statement" => field("variable").map(|name| (name, None)).into_iter().collect(),
            "command" if field("name") == Some("read") => {
                words(node).into_iter().map(|it| (self.text(it), None)).collect()
            }
            _ => Vec::new(),
        }
    }

    fn text(&self, node: Node<'_>) -> &'t str {
        self.text.get(node.byte_range()).unwrap_or_default()
    }

    /// A value with the script's constants put in; `None` if it can change during a run. Variables from the environment stay.
    fn resolved(&self, value: &str) -> Option<String> {
        let varies =
            |name: &str| !is_identifier(name) || self.assigned.get(name).is_some_and(Option::is_none);
        (!expansions(value).any(|it| varies(it.name))).then(|| self.with_constants(value))
    }

    fn with_constants(&self, value: &str) -> String {
        let constant = |name: &str| self.assigned.get(name).cloned().flatten();
        substitute(value, |it| {
            constant(it.name).unwrap_or_else(|| crate::translate::variable::marker(it.name))
        })
    }

    /// The old tool that a command runs.
    fn tool(&self, command: Node<'t>) -> Option<Tool> {
        let name = words(command).into_iter().map(|node| self.text(node)).find(|name| *name != "sudo")?;
        Tool::named(&self.with_constants(&word::word(name)?)).filter(|tool| *tool != Tool::Cli)
    }

    /// The calls that are understood. The others are marked, and so are the lines that read the output.
    fn calls(&self, source: &mut Source) -> Vec<(Node<'t>, Session)> {
        let (mut calls, mut files) = (Vec::new(), Vec::new());
        for (command, tool) in
            self.commands.iter().filter_map(|command| Some((*command, self.tool(*command)?)))
        {
            let output =
                self.output_files(command, 0).ok_or("the script reads this output, which will be JSON");
            match output.map(|named| files.extend(named)).and_then(|()| self.call(command, tool)) {
                Ok(session) => calls.push((command, session)),
                Err(reason) => mark(source, statement(command), reason),
            }
        }
        for reader in
            self.readers(&files).into_iter().filter(|reader| calls.iter().all(|(call, _)| call != reader))
        {
            mark(source, statement(reader), "this line reads the output of an old tool, which will be JSON");
        }
        calls
    }

    /// The words outside these calls that name an old tool or hold one of its commands.
    fn leftovers(&self, calls: &[(Node<'t>, Session)]) -> Vec<Node<'t>> {
        let replaced =
            |call: &Call| [Some(call.words.clone()), call.document.as_ref().map(|it| it.body.clone())];
        let replaced: Vec<_> = calls
            .iter()
            .filter_map(|(_, session)| session.call.as_ref())
            .flat_map(replaced)
            .flatten()
            .collect();
        let is_alias = |name: &str| {
            self.assigned
                .get(name)
                .cloned()
                .flatten()
                .is_some_and(|value| Tool::named(&value).is_some_and(|tool| tool != Tool::Cli))
        };
        let is_alias_definition = |node: Node<'_>| {
            node.kind() == "variable_assignment"
                && node.child_by_field_name("name").is_some_and(|name| is_alias(self.text(name)))
        };
        let is_message = |node: Node<'t>| {
            words(node).first().is_some_and(|name| self.text(*name) == "echo")
                && own_redirections(node).is_empty()
                && pipe_before(node).is_none()
                && self.output_files(node, 0).is_some()
        };
        let is_leftover = |node: &Node<'t>| {
            let text = self.text(*node);
            let names_tool = match node.kind() {
                "variable_name" => is_alias(text),
                "word" | "string_content" | "raw_string" | "ansi_c_string" | "heredoc_body" => {
                    SIGNS.iter().any(|sign| mentions(text, sign))
                }
                _ => return false,
            };
            holds_command(text)
                || (names_tool
                    && !ancestors(*node).any(is_alias_definition)
                    && !ancestors(*node).find(|it| it.kind() == "command").is_some_and(is_message))
        };
        let is_outside = |node: &Node<'_>| !replaced.iter().any(|range| range.contains(&node.start_byte()));
        self.nodes.iter().copied().filter(is_outside).filter(is_leftover).collect()
    }
}

/// Whether a text has a login, or a line that is one of the old tools' commands and no English word.
fn holds_command(text: &str) -> bool {
    let is_command = |line: &str| {
        let tool = [Tool::Console, Tool::Keys].into_iter().find(|tool| tool.accepts(line));
        tool.and_then(|tool| tool.command(line))
            .is_some_and(|name| name.contains(char::is_uppercase) && line.trim_start().starts_with(name))
    };
    text.contains("loginHSM") || text.trim_matches('\'').split("\\n").flat_map(str::lines).any(is_command)
}
