//! Whether a script reads the output of an old tool. `cloudhsm-cli` prints JSON, so such a line would break silently.

use std::collections::{BTreeMap, BTreeSet};

use tree_sitter::Node;

use super::Script;
use super::tree::{ancestors, pipe_after, redirections, words};
use crate::translate::variable::{Piece, is_name_character, pieces};

/// How many functions and `tee`s are followed in a row.
const DEPTH: usize = 32;

/// Where the output of some commands goes.
#[derive(Default)]
pub(super) struct Outputs<'t> {
    /// The words that name files.
    pub(super) files: Vec<Node<'t>>,
    /// Whether the script leaves the output of each function alone. Each is followed once, however often it is called.
    functions: BTreeMap<&'t str, bool>,
}

impl<'t> Script<'t> {
    /// Returns the files that get the output of all commands, through `exec`.
    pub(super) fn common_outputs(&self) -> Vec<Node<'t>> {
        self.named("exec").flat_map(|exec| self.written(exec.parent().unwrap_or(exec))).collect()
    }

    /// Notes the files that get a command's output; `None` if the output is captured or piped.
    pub(super) fn follow_output(
        &self,
        command: Node<'t>,
        outputs: &mut Outputs<'t>,
        depth: usize,
    ) -> Option<()> {
        let depth = Some(depth.saturating_add(1)).filter(|depth| *depth < DEPTH && !self.is_all_piped)?;
        for node in ancestors(command) {
            // The rest of a here-document's line is inside the statement that it follows.
            let is_later =
                redirections(node).iter().any(|it| it.byte_range().contains(&command.start_byte()));
            if is_later || node.kind() == "heredoc_redirect" {
                continue;
            }
            outputs.add(self.written(node))?;
            if let Some(pipe) = pipe_after(node) {
                let before = self.commands.partition_point(|next| next.start_byte() < pipe.end_byte());
                let next = *self.commands.get(before)?;
                let words = words(next);
                let (_, names) = words.split_first().filter(|(name, _)| self.text(**name) == "tee")?;
                outputs.add(names.iter().copied().filter(|name| !self.text(*name).starts_with('-')))?;
                self.follow_output(next, outputs, depth)?;
            }
            match node.kind() {
                "command_substitution" | "process_substitution" => return None,
                "function_definition" => self.follow_callers(self.field(node, "name")?, outputs, depth)?,
                _ => {}
            }
        }
        Some(())
    }

    fn follow_callers(&self, function: &'t str, outputs: &mut Outputs<'t>, depth: usize) -> Option<()> {
        if let Some(is_left_alone) = outputs.functions.get(function) {
            return is_left_alone.then_some(());
        }
        // Until all callers are known, so that recursion ends.
        outputs.functions.insert(function, false);
        self.named(function).try_for_each(|caller| self.follow_output(caller, outputs, depth))?;
        outputs.functions.insert(function, true);
        Some(())
    }

    fn written(&self, node: Node<'t>) -> impl Iterator<Item = Node<'t>> {
        let outputs = redirections(node)
            .into_iter()
            .filter(|it| it.kind() == "file_redirect" && self.text(*it).contains('>'));
        outputs.filter_map(|it| it.child_by_field_name("destination")).filter(|it| it.kind() != "number")
    }

    /// The commands that may read one of these files, or that search for the old tools' words; but none of `calls`.
    pub(super) fn readers(&self, files: &[Node<'t>], calls: &BTreeSet<usize>) -> Vec<Node<'t>> {
        let key = |file: &Node<'_>| {
            let value = super::word::word(self.text(*file)).unwrap_or_else(|| self.text(*file).to_owned());
            match pieces(&value).last()? {
                Piece::Literal(path) => {
                    path.rsplit('/').next().filter(|_| !path.starts_with("/dev/")).map(str::to_owned)
                }
                Piece::Variable(expansion) => Some(expansion.name.to_owned()),
            }
        };
        let keys: BTreeSet<String> = files.iter().filter_map(key).collect();
        let is_harmless = |node: Node<'_>| {
            let name = words(node).first().map(|name| self.text(*name));
            matches!(name, Some("tee" | "rm" | "touch" | "chmod" | "echo" | "printf"))
        };
        let searches = |text: &str| {
            ["grep", "awk", "sed"].iter().any(|program| mentions(text, program))
                && ["success on server", "HSM Return", "HSM Error", "ey Handle", "ey handle"]
                    .iter()
                    .any(|old| text.contains(old))
        };
        let inputs = self
            .nodes
            .iter()
            .filter(|node| node.kind() == "file_redirect" && !self.text(**node).contains('>'));
        let reads = |node: &&Node<'t>| {
            let text = self.text(**node);
            searches(text) || (!is_harmless(**node) && keys.iter().any(|key| mentions(text, key)))
        };
        let substitutions = self
            .nodes
            .iter()
            .filter(|node| node.kind() == "command_substitution" && self.text(**node).starts_with("$(<"));
        let others = self.commands.iter().filter(|command| !calls.contains(&command.id()));
        others.chain(inputs).chain(substitutions).filter(reads).copied().collect()
    }
}

impl<'t> Outputs<'t> {
    /// Notes files; `None` if one of them is a process.
    fn add(&mut self, files: impl IntoIterator<Item = Node<'t>>) -> Option<()> {
        files
            .into_iter()
            .try_for_each(|file| (file.kind() != "process_substitution").then(|| self.files.push(file)))
    }
}

/// Whether the text has this word, and not only as a part of a longer one.
pub(super) fn mentions(text: &str, word: &str) -> bool {
    text.match_indices(word).any(|(at, _)| {
        let (before, after) = (
            text.get(..at).unwrap_or_default(),
            text.get(at.saturating_add(word.len())..).unwrap_or_default(),
        );
        let is_joined = is_name_character_at_edge(word.chars().next(), before.chars().next_back());
        !is_joined
            && !is_name_character_at_edge(word.chars().next_back(), after.chars().next())
            && !after.starts_with(".cfg")
    })
}

fn is_name_character_at_edge(own: Option<char>, neighbour: Option<char>) -> bool {
    own.is_some_and(is_name_character) && neighbour.is_some_and(is_name_character)
}
