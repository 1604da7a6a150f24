//! Finds the lines of a shell script that depend on the value of an exit status. The old tools and `cloudhsm-cli` all
//! exit with 0 on success, but their other codes differ.

use std::collections::BTreeSet;

use tree_sitter::Node;

use super::ShellScript;
use super::tree::{ancestors, children, words};

/// The shell's options that make a script stop at a failure, each with its letter.
const STOPPING_OPTIONS: [(&str, Option<char>); 3] =
    [("errexit", Some('e')), ("nounset", Some('u')), ("pipefail", None)];

impl<'t> ShellScript<'t> {
    /// Returns the uses of an exit status that do more than compare it with 0, print it, save it or pass it on.
    pub(super) fn uses_of_status_values(&self) -> Vec<Node<'t>> {
        let expansions =
            self.nodes.iter().filter(|node| matches!(node.kind(), "special_variable_name" | "variable_name"));
        // An assignment such as `status=$?` adds its variable to this set.
        let mut status_variables = BTreeSet::from(["?", "PIPESTATUS"]);
        let mut found = Vec::new();
        for node in expansions.copied() {
            let is_being_set = node
                .parent()
                .is_some_and(|item| matches!(item.kind(), "variable_assignment" | "declaration_command"));
            if is_being_set || !status_variables.contains(self.text(node)) {
                continue;
            }
            // Go up past the `$`, braces and quotes to the node that uses the value, such as the comparison in
            // `[ "$?" -eq 2 ]`.
            let is_value = |item: &Node<'_>| {
                item.id() == node.id()
                    || matches!(item.kind(), "simple_expansion" | "expansion" | "subscript" | "string")
            };
            let Some(consumer) = ancestors(node).find(|item| !is_value(item)) else { continue };
            match consumer.kind() {
                "variable_assignment" => status_variables.extend(self.field(consumer, "name")),
                _ if self.is_harmless_use(consumer) => {}
                _ => found.push(node),
            }
        }
        found
    }

    /// Returns the long names of the [`STOPPING_OPTIONS`] that the script's `set` commands may leave on. For
    /// `set -eu; set +e`, that is only `nounset`.
    pub(super) fn stopping_options(&self) -> BTreeSet<&'static str> {
        let mut options = BTreeSet::new();
        for command in self.named("set") {
            // A `set` in a branch, a function or a subshell may have no effect. In that doubt, `-e` counts as on, since
            // it stops only at a failure. The other options count as unchanged, since they may stop a healthy script.
            let is_certain = command.parent().is_some_and(|parent| parent.kind() == "program");
            let arguments = words(command).into_iter().map(|word| self.text(word));
            // The words after `--` are the script's new arguments.
            let arguments: Vec<&str> = arguments.take_while(|word| *word != "--").collect();

            for (at, word) in arguments.iter().enumerate().filter(|(_, word)| word.starts_with(['-', '+'])) {
                let long_name = arguments.get(at + 1).filter(|_| word.ends_with('o'));
                for (name, letter) in STOPPING_OPTIONS {
                    let is_named = long_name == Some(&name) || letter.is_some_and(|it| word.contains(it));
                    if is_named && word.starts_with('-') && (is_certain || name == "errexit") {
                        options.insert(name);
                    } else if is_named && word.starts_with('+') && is_certain {
                        options.remove(name);
                    }
                }
            }
        }
        options
    }

    /// Returns whether the script sets a trap for failed commands, as in `trap 'exit 1' ERR`.
    pub(super) fn traps_errors(&self) -> bool {
        self.named("trap").flat_map(words).any(|word| self.text(word) == "ERR")
    }

    /// Returns whether a command or a test only passes the status on, prints it, or compares it with 0.
    fn is_harmless_use(&self, consumer: Node<'t>) -> bool {
        let parts = if consumer.kind() == "command" { words(consumer) } else { children(consumer) };
        let parts: Vec<&str> =
            parts.into_iter().map(|item| self.text(item).trim_matches(['"', '\''])).collect();
        match parts.strip_prefix(&["test"]).unwrap_or(&parts) {
            ["exit" | "return" | "echo" | "printf", ..] | [_, "-gt" | ">", "0"] => true,
            [left, "-eq" | "-ne" | "=" | "==" | "!=", right] => *left == "0" || *right == "0",
            _ => false,
        }
    }
}
