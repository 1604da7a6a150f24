//! Finds the variables of a shell script that are constant for the whole run.
//!
//! A *constant* is set exactly once, unconditionally, and before its first use. Other variables stay in a value as
//! markers, which hold only their names.

use std::collections::BTreeMap;

use tree_sitter::Node;

use super::ShellScript;
use super::tree::{ancestors, children, words};
use super::word::word;
use crate::translate::source::MAX_VALUE;
use crate::translate::variable::{expansions, is_identifier, marker, substitute};

impl<'t> ShellScript<'t> {
    /// Records each variable that the script sets, with its value if it is constant.
    pub(super) fn record_assignments(&mut self) {
        let first_uses = self.first_uses();
        for node in self.nodes.clone() {
            for name in self.variables_set_by(node) {
                let precedes_uses = first_uses.get(name).is_none_or(|first| *first >= node.start_byte());
                let value = self.constant_value(node).filter(|_| precedes_uses);
                // A variable that is set a second time is not a constant.
                self.assigned.entry(name).and_modify(|value| *value = None).or_insert(value);
            }
        }
    }

    /// Returns the variables that a node sets or unsets.
    pub(super) fn variables_set_by(&self, node: Node<'t>) -> Vec<&'t str> {
        let texts =
            |nodes: Vec<Node<'t>>| nodes.into_iter().map(|item| self.text(item).trim_matches(['"', '\'']));
        let has_child = |kinds: &[&str]| children(node).iter().any(|child| kinds.contains(&child.kind()));
        let names =
            || texts(children(node).into_iter().filter(|item| item.kind() == "variable_name").collect());
        match (node.kind(), self.field(node, "name")) {
            ("variable_assignment", name) => name.into_iter().collect(),
            ("for_statement" | "unset_command", _) => names().collect(),
            ("declaration_command", _) if has_child(&["local", "declare", "typeset"]) => names().collect(),
            // `${NAME:=default}` assigns to the variable.
            ("expansion", _) if has_child(&["=", ":="]) => names().collect(),
            // Any word of these commands may be the name of a variable.
            ("command", Some("read" | "getopts")) => texts(words(node)).collect(),
            // `printf -v NAME` prints into the variable.
            ("command", Some("printf")) => {
                texts(words(node)).skip_while(|item| *item != "-v").take(2).collect()
            }
            _ => Vec::new(),
        }
    }

    /// Substitutes the script's constants in a value, and leaves environment variables in place. Returns `None` if the
    /// value can change during a run.
    pub(super) fn resolved(&self, value: &str) -> Option<String> {
        // An argument such as `$1` varies, and so does a variable that the script sets but that is not a constant.
        let varies =
            |name: &str| !is_identifier(name) || self.assigned.get(name).is_some_and(Option::is_none);
        (!expansions(value).any(|item| varies(item.name))).then(|| self.with_constants(value))
    }

    /// Substitutes the script's constants in a value, and leaves all other variables in place.
    pub(super) fn with_constants(&self, value: &str) -> String {
        substitute(value, |item| self.value_of(item.name).map_or_else(|| marker(item.name), str::to_owned))
    }

    /// Returns the value of a constant.
    pub(super) fn value_of(&self, name: &str) -> Option<&str> {
        self.assigned.get(name)?.as_deref()
    }

    /// Returns the value of an assignment that runs exactly once.
    fn constant_value(&self, node: Node<'t>) -> Option<String> {
        let is_top_level = ancestors(node).all(|item| {
            matches!(
                item.kind(),
                "variable_assignment" | "variable_assignments" | "declaration_command" | "program"
            )
        });
        let value = self.field(node, "value").filter(|_| is_top_level && !self.text(node).contains("+="));
        self.resolved(&word(value?)?).filter(|value| value.len() <= MAX_VALUE)
    }

    /// Returns the earliest offset at which each variable may be read. A function runs when it is called, perhaps
    /// through another function. So a use in a function gets the offset of the first call of any function.
    fn first_uses(&self) -> BTreeMap<&'t str, usize> {
        let is_in_function =
            |node: Node<'_>| ancestors(node).any(|item| item.kind() == "function_definition");
        let calls =
            self.functions.iter().flat_map(|name| self.named(name)).filter(|item| !is_in_function(*item));
        let first_call = calls.map(|call| call.start_byte()).min().unwrap_or(usize::MAX);
        let mut uses = BTreeMap::new();
        for node in self.nodes.iter().filter(|node| matches!(node.kind(), "simple_expansion" | "expansion")) {
            let offset = if is_in_function(*node) { first_call } else { node.start_byte() };
            let name = self.text(*node).trim_matches(['$', '{', '}']);
            uses.entry(name).and_modify(|first: &mut usize| *first = offset.min(*first)).or_insert(offset);
        }
        uses
    }
}
