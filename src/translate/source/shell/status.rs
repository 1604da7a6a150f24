//! Whether a script depends on the value of an exit status. The tools agree that 0 is success, but on no other number.

use std::collections::BTreeSet;

use tree_sitter::Node;

use super::Script;
use super::tree::{ancestors, children, words};

impl<'t> Script<'t> {
    /// Returns the uses of an exit status that do more than compare it with 0, print it, save it or pass it on.
    pub(super) fn uses_of_status_values(&self) -> Vec<Node<'t>> {
        let expansions =
            self.nodes.iter().filter(|node| matches!(node.kind(), "special_variable_name" | "variable_name"));
        let mut names = BTreeSet::from(["?", "PIPESTATUS"]);
        let mut found = Vec::new();
        for node in expansions.copied() {
            let is_target = node
                .parent()
                .is_some_and(|it| matches!(it.kind(), "variable_assignment" | "declaration_command"));
            if is_target || !names.contains(self.text(node)) {
                continue;
            }
            let is_value = |it: &Node<'_>| {
                it.id() == node.id()
                    || matches!(it.kind(), "simple_expansion" | "expansion" | "subscript" | "string")
            };
            let Some(user) = ancestors(node).find(|it| !is_value(it)) else { continue };
            match user.kind() {
                "variable_assignment" => names.extend(self.field(user, "name")),
                _ if self.ignores_value(user) => {}
                _ => found.push(node),
            }
        }
        found
    }

    fn ignores_value(&self, user: Node<'t>) -> bool {
        let parts = if user.kind() == "command" { words(user) } else { children(user) };
        let parts: Vec<&str> = parts.into_iter().map(|it| self.text(it).trim_matches(['"', '\''])).collect();
        match parts.strip_prefix(&["test"]).unwrap_or(&parts) {
            ["exit" | "return" | "echo" | "printf", ..] | [_, "-gt" | ">", "0"] => true,
            [left, "-eq" | "-ne" | "=" | "==" | "!=", right] => *left == "0" || *right == "0",
            _ => false,
        }
    }
}
