//! Whether a script reads the output of an old tool. `cloudhsm-cli` prints JSON, so such a line would break silently.

use tree_sitter::Node;

use super::Script;
use super::tree::{ancestors, pipe_after, redirections, words};
use crate::translate::variable::{Piece, is_name_character, pieces};

/// How many functions and `tee`s are followed.
const DEPTH: usize = 8;

impl<'t> Script<'t> {
    /// The words that name the files which get a command's output; `None` if the output is captured or piped.
    pub(super) fn output_files(&self, command: Node<'t>, depth: usize) -> Option<Vec<Node<'t>>> {
        let (mut files, depth) = (Vec::new(), Some(depth.saturating_add(1)).filter(|depth| *depth < DEPTH)?);
        for node in ancestors(command) {
            // The rest of a here-document's line is inside the statement that it follows.
            let is_later =
                redirections(node).iter().any(|it| it.byte_range().contains(&command.start_byte()));
            if is_later || node.kind() == "heredoc_redirect" {
                continue;
            }
            files.extend(self.written(node));
            if let Some(pipe) = pipe_after(node) {
                let next = *self.commands.iter().find(|next| next.start_byte() >= pipe.end_byte())?;
                let words = words(next);
                let (_, names) = words.split_first().filter(|(name, _)| self.text(**name) == "tee")?;
                files.extend(names.iter().filter(|name| !self.text(**name).starts_with('-')));
                files.extend(self.output_files(next, depth)?);
            }
            match node.kind() {
                "command_substitution" | "process_substitution" => return None,
                "function_definition" => {
                    let name = self.text(node.child_by_field_name("name")?);
                    for caller in self.named(name) {
                        files.extend(self.output_files(caller, depth)?);
                    }
                }
                _ => {}
            }
        }
        files.extend(self.named("exec").flat_map(|exec| self.written(exec.parent().unwrap_or(exec))));
        files.iter().all(|file| file.kind() != "process_substitution").then_some(files)
    }

    fn written(&self, node: Node<'t>) -> impl Iterator<Item = Node<'t>> {
        let outputs = redirections(node)
            .into_iter()
            .filter(|it| it.kind() == "file_redirect" && self.text(*it).contains('>'));
        outputs.filter_map(|it| it.child_by_field_name("destination")).filter(|it| it.kind() != "number")
    }

    fn named(&self, name: &str) -> impl Iterator<Item = Node<'t>> {
        self.commands
            .iter()
            .copied()
            .filter(move |command| words(*command).first().is_some_and(|it| self.text(*it) == name))
    }

    /// The commands that may read one of these files, or that search for the old tools' words.
    pub(super) fn readers(&self, files: &[Node<'t>]) -> Vec<Node<'t>> {
        let key = |file: &Node<'_>| {
            let value = super::word::word(self.text(*file)).unwrap_or_else(|| self.text(*file).to_owned());
            match pieces(&value).last()? {
                Piece::Literal(path) => {
                    path.rsplit('/').next().filter(|_| !path.starts_with("/dev/")).map(str::to_owned)
                }
                Piece::Variable(expansion) => Some(expansion.name.to_owned()),
            }
        };
        let keys: Vec<String> = files.iter().filter_map(key).collect();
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
        self.commands.iter().chain(inputs).chain(substitutions).filter(reads).copied().collect()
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
