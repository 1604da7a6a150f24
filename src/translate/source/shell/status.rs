//! Finds the lines of a shell script that depend on the value of an exit status. The old tools and `cloudhsm-cli` all
//! exit with 0 on success, but their other codes differ.

use std::collections::BTreeSet;

use tree_sitter::Node;

use super::ShellScript;
use super::tree::{ancestors, children, words};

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

    /// Returns whether the last `set` that concerns the option `-e` turns it on, as `set -eu` and `set -o errexit` do.
    pub(super) fn sets_errexit(&self) -> bool {
        let mut is_on = false;
        for command in self.named("set") {
            let arguments: Vec<&str> = words(command).into_iter().map(|word| self.text(word)).collect();
            for (at, word) in arguments.iter().enumerate().filter(|(_, word)| word.starts_with(['-', '+'])) {
                let has_long_name = word.ends_with('o') && arguments.get(at + 1) == Some(&"errexit");
                if word.contains('e') || has_long_name {
                    is_on = word.starts_with('-');
                }
            }
        }
        is_on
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
