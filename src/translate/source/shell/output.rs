//! Finds the lines of a shell script that read an old tool's output. After the translation, that output is the JSON of
//! `cloudhsm-cli`, so those lines would break silently.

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
    pub(super) fn exec_outputs(&self) -> Vec<Node<'t>> {
        self.named("exec").flat_map(|exec| self.written_files(exec.parent().unwrap_or(exec))).collect()
    }

    /// Returns whether a command's output only goes to the script's own output or to files. Those files are added to
    /// `outputs`, so that [`Self::readers`] can find the lines that read them.
    pub(super) fn is_output_unread(&self, command: Node<'t>, outputs: &mut Outputs<'t>) -> bool {
        self.follow_output(command, outputs, 0).is_some()
    }

    /// Follows a command's output through redirections, `tee` and the callers of a function, and records the files that
    /// receive it. `depth` is the number of `tee` commands and functions that were followed so far.
    ///
    /// Returns `None` if the script may read the output directly: if the output is captured, as by `$(…)`, is piped to
    /// anything but `tee`, or goes to a process substitution. Also returns `None` if the chain is too long to follow.
    fn follow_output(&self, command: Node<'t>, outputs: &mut Outputs<'t>, depth: usize) -> Option<()> {
        let depth = depth.saturating_add(1);
        if depth >= MAX_DEPTH || self.is_all_piped {
            return None;
        }
        for node in ancestors(command) {
            // In `cat <<END | tool`, the grammar nests `tool` in the redirection of the `cat` statement. The
            // redirections and the pipe of that statement do not apply to the output of `tool`.
            let is_inside_redirection =
                redirections(node).iter().any(|item| item.byte_range().contains(&command.start_byte()));
            if is_inside_redirection || node.kind() == "heredoc_redirect" {
                continue;
            }

            outputs.add(self.written_files(node))?;
            if let Some(pipe) = pipe_after(node) {
                let next_index = self.commands.partition_point(|next| next.start_byte() < pipe.end_byte());
                let next = *self.commands.get(next_index)?;
                let words = words(next);
                let (program, arguments) = words.split_first()?;
                if self.text(*program) != "tee" {
                    return None;
                }
                outputs.add(arguments.iter().copied().filter(|word| !self.text(*word).starts_with('-')))?;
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

    /// Follows the output of every command that calls `function`, as `follow_output` does.
    fn follow_callers(&self, function: &'t str, outputs: &mut Outputs<'t>, depth: usize) -> Option<()> {
        if let Some(is_unread) = outputs.functions.get(function) {
            return is_unread.then_some(());
        }
        // Record the output as read for now. If the function calls itself, the search finds this entry and stops.
        outputs.functions.insert(function, false);
        self.named(function).try_for_each(|caller| self.follow_output(caller, outputs, depth))?;
        outputs.functions.insert(function, true);
        Some(())
    }

    /// Returns the destinations of a node's output redirections, except file descriptors, as in `2>&1`.
    fn written_files(&self, node: Node<'t>) -> impl Iterator<Item = Node<'t>> {
        let outputs = redirections(node)
            .into_iter()
            .filter(|item| item.kind() == "file_redirect" && self.text(*item).contains('>'));
        outputs
            .filter_map(|item| item.child_by_field_name("destination"))
            .filter(|item| item.kind() != "number")
    }

    /// Returns the commands that may read one of `files`, or that search for the old tools' messages. `calls` has the
    /// node IDs of the commands that run the tools, which do not count.
    pub(super) fn readers(&self, files: &[Node<'t>], calls: &BTreeSet<usize>) -> Vec<Node<'t>> {
        // A file is recognized by the end of its path: `$DIR/out.txt` by `out.txt`, and `$LOG` by `LOG`.
        let short_name = |file: &Node<'_>| {
            let value = super::word::word(self.text(*file)).unwrap_or_else(|| self.text(*file).to_owned());
            match pieces(&value).last()? {
                Piece::Literal(path) => {
                    path.rsplit('/').next().filter(|_| !path.starts_with("/dev/")).map(str::to_owned)
                }
                Piece::Variable(expansion) => Some(expansion.name.to_owned()),
            }
        };
        let short_names: BTreeSet<String> = files.iter().filter_map(short_name).collect();

        let is_harmless = |node: Node<'_>| {
            let name = words(node).first().map(|name| self.text(*name));
            matches!(name, Some("tee" | "rm" | "touch" | "chmod" | "echo" | "printf"))
        };
        // The `ey` matches both `Key` and `key`.
        let searches_for_messages = |text: &str| {
            ["grep", "awk", "sed"].iter().any(|program| mentions(text, program))
                && ["success on server", "HSM Return", "HSM Error", "ey Handle", "ey handle"]
                    .iter()
                    .any(|old| text.contains(old))
        };

        let input_redirections = self
            .nodes
            .iter()
            .filter(|node| node.kind() == "file_redirect" && !self.text(**node).contains('>'));
        let reads = |node: &&Node<'t>| {
            let text = self.text(**node);
            searches_for_messages(text)
                || (!is_harmless(**node) && short_names.iter().any(|name| mentions(text, name)))
        };
        // `$(<file)` reads a file without any command.
        let substitutions = self
            .nodes
            .iter()
            .filter(|node| node.kind() == "command_substitution" && self.text(**node).starts_with("$(<"));
        let others = self.commands.iter().filter(|command| !calls.contains(&command.id()));
        others.chain(input_redirections).chain(substitutions).filter(reads).copied().collect()
    }
}

impl<'t> Outputs<'t> {
    /// Records output files. Returns `None` if one of them is a process substitution, such as `>(grep x)`.
    fn add(&mut self, files: impl IntoIterator<Item = Node<'t>>) -> Option<()> {
        for file in files {
            if file.kind() == "process_substitution" {
                return None;
            }
            self.files.push(file);
        }
        Some(())
    }
}

/// Returns whether the text contains `word` as a whole word. The name of a configuration file does not count, so
/// `cloudhsm_mgmt_util.cfg` does not mention `cloudhsm_mgmt_util`.
pub(super) fn mentions(text: &str, word: &str) -> bool {
    text.match_indices(word).any(|(at, _)| {
        let before = text.get(..at).unwrap_or_default();
        let after = text.get(at.saturating_add(word.len())..).unwrap_or_default();
        let is_joined_before = continues_name(word.chars().next(), before.chars().next_back());
        let is_joined_after = continues_name(word.chars().next_back(), after.chars().next());
        !is_joined_before && !is_joined_after && !after.starts_with(".cfg")
    })
}

/// Returns whether a word's `own` first or last character and its `neighbour` in the text belong to one name.
fn continues_name(own: Option<char>, neighbour: Option<char>) -> bool {
    own.is_some_and(is_name_character) && neighbour.is_some_and(is_name_character)
}
