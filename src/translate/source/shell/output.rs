//! Finds the lines that read an old tool's output. `cloudhsm-cli` prints JSON, so they would break silently.

use std::collections::{BTreeMap, BTreeSet};

use tree_sitter::Node;

use super::ShellScript;
use super::tree::{ancestors, pipe_after, redirections, words};
use crate::translate::variable::{Piece, is_name_character, pieces};

/// The longest chain of functions and `tee` commands that is followed.
const MAX_DEPTH: usize = 32;

/// The destinations of some commands' output.
#[derive(Default)]
pub(super) struct Outputs<'t> {
    /// The words that name files.
    pub(super) files: Vec<Node<'t>>,
    /// For each function, whether its output is left unread. Caching this means that each function is followed only
    /// once.
    functions: BTreeMap<&'t str, bool>,
}

impl<'t> ShellScript<'t> {
    /// Returns the files to which `exec` redirects the output of all commands.
    pub(super) fn common_outputs(&self) -> Vec<Node<'t>> {
        self.named("exec").flat_map(|exec| self.written(exec.parent().unwrap_or(exec))).collect()
    }

    /// Records the files that receive a command's output. Returns `None` if the output is captured or piped.
    pub(super) fn follow_output(
        &self,
        command: Node<'t>,
        outputs: &mut Outputs<'t>,
        depth: usize,
    ) -> Option<()> {
        let depth = Some(depth.saturating_add(1)).filter(|depth| *depth < MAX_DEPTH && !self.is_all_piped)?;
        for node in ancestors(command) {
            // The grammar nests the rest of a here-document's line inside the preceding statement.
            let is_later =
                redirections(node).iter().any(|item| item.byte_range().contains(&command.start_byte()));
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
        if let Some(is_unread) = outputs.functions.get(function) {
            return is_unread.then_some(());
        }
        // Assume the worst until all callers are known, so that recursion terminates.
        outputs.functions.insert(function, false);
        self.named(function).try_for_each(|caller| self.follow_output(caller, outputs, depth))?;
        outputs.functions.insert(function, true);
        Some(())
    }

    fn written(&self, node: Node<'t>) -> impl Iterator<Item = Node<'t>> {
        let outputs = redirections(node)
            .into_iter()
            .filter(|item| item.kind() == "file_redirect" && self.text(*item).contains('>'));
        outputs
            .filter_map(|item| item.child_by_field_name("destination"))
            .filter(|item| item.kind() != "number")
    }

    /// Returns the commands, other than `calls`, that may read one of these files or that search for the old tools'
    /// messages.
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
    /// Records output files. Returns `None` if one of them is a process substitution.
    fn add(&mut self, files: impl IntoIterator<Item = Node<'t>>) -> Option<()> {
        files
            .into_iter()
            .try_for_each(|file| (file.kind() != "process_substitution").then(|| self.files.push(file)))
    }
}

/// Returns whether the text contains `word` as a whole word.
pub(super) fn mentions(text: &str, word: &str) -> bool {
    text.match_indices(word).any(|(at, _)| {
        let before = text.get(..at).unwrap_or_default();
        let after = text.get(at.saturating_add(word.len())..).unwrap_or_default();
        let is_joined = is_name_character_at_edge(word.chars().next(), before.chars().next_back());
        !is_joined
            && !is_name_character_at_edge(word.chars().next_back(), after.chars().next())
            && !after.starts_with(".cfg")
    })
}

fn is_name_character_at_edge(own: Option<char>, neighbour: Option<char>) -> bool {
    own.is_some_and(is_name_character) && neighbour.is_some_and(is_name_character)
}
