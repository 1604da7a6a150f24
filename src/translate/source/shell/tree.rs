//! Queries on the syntax tree of a shell script.
//!
//! These functions hide two quirks of tree-sitter's Bash grammar:
//!
//! * A redirection is attached to the whole list or pipeline before it. In `a | b >log`, that is `a | b`, not `b`.
//! * The rest of a line is nested inside a here-document's node. In `cat <<END | b`, the node of `<<END` holds `| b`.

use std::iter::successors;

use tree_sitter::Node;

/// The maximum depth of a syntax tree. Finding a node's ancestors takes time quadratic in its depth.
const MAX_DEPTH: usize = 100;

/// Returns a node and all its descendants, or the first node that is nested too deeply.
pub(super) fn descendants(top: Node<'_>) -> Result<Vec<Node<'_>>, Node<'_>> {
    let mut found = Vec::new();
    let mut stack = vec![(top, 0_usize)];
    while let Some((node, depth)) = stack.pop() {
        if depth > MAX_DEPTH {
            return Err(node);
        }
        found.push(node);
        stack.extend(children(node).into_iter().rev().map(|child| (child, depth.saturating_add(1))));
    }
    Ok(found)
}

/// Returns whether the children of a node are statements.
pub(super) fn is_block(node: Node<'_>) -> bool {
    let kind = node.kind();
    kind.ends_with("_clause")
        || (kind.ends_with("_statement") && kind != "redirected_statement")
        || matches!(kind, "program" | "do_group" | "subshell" | "case_item")
}

pub(super) fn children(node: Node<'_>) -> Vec<Node<'_>> {
    node.children(&mut node.walk()).collect()
}

/// Iterates over a node and its ancestors.
pub(super) fn ancestors(node: Node<'_>) -> impl Iterator<Item = Node<'_>> {
    successors(Some(node), Node::parent)
}

/// Returns the name and the arguments of a command.
pub(super) fn words(command: Node<'_>) -> Vec<Node<'_>> {
    let arguments: Vec<_> = command.children_by_field_name("argument", &mut command.walk()).collect();
    command.child_by_field_name("name").into_iter().chain(arguments).collect()
}

/// Returns the redirections that are attached directly to a node, and those that are nested in them.
pub(super) fn redirections(node: Node<'_>) -> Vec<Node<'_>> {
    // A block has none, and may have thousands of children.
    if is_block(node) {
        return Vec::new();
    }
    let own = children(node).into_iter().filter(|child| child.kind().ends_with("_redirect"));
    own.flat_map(|redirection| [vec![redirection], redirections(redirection)].concat()).collect()
}

/// Returns the redirections of one command, including those of a list or pipeline that ends with the command.
pub(super) fn own_redirections(command: Node<'_>) -> Vec<Node<'_>> {
    let is_command_or_chain =
        |node: &Node<'_>| matches!(node.kind(), "command" | "list" | "pipeline" | "negated_command");
    let outermost = ancestors(command)
        .take_while(|node| is_command_or_chain(node) && node.end_byte() == command.end_byte())
        .last();
    let statement =
        outermost.and_then(|node| node.parent()).filter(|parent| parent.kind() == "redirected_statement");
    statement.into_iter().chain([command]).flat_map(redirections).collect()
}

/// Returns the `|` before a command.
pub(super) fn pipe_before(command: Node<'_>) -> Option<Node<'_>> {
    let outermost = ancestors(command).take_while(|node| node.start_byte() == command.start_byte()).last()?;
    outermost.prev_sibling().filter(is_pipe)
}

/// Returns the `|` after a node, or after its here-document's delimiter.
pub(super) fn pipe_after(node: Node<'_>) -> Option<Node<'_>> {
    let inner = redirections(node).into_iter().flat_map(children).filter(|child| child.kind() == "pipeline");
    node.next_sibling().into_iter().chain(inner.filter_map(|pipeline| pipeline.child(0))).find(is_pipe)
}

fn is_pipe(node: &Node<'_>) -> bool {
    matches!(node.kind(), "|" | "|&")
}

/// Returns the 1-based range of a node's lines.
pub(super) fn lines(node: Node<'_>) -> std::ops::RangeInclusive<usize> {
    let start = node.start_position();
    let end = node.end_position();
    // Rows count from 0. A node whose last character is a line break ends in column 0 of the next row, which does not
    // count as one of its lines.
    let last = if end.column == 0 { end.row } else { end.row.saturating_add(1) };
    start.row.saturating_add(1)..=last.max(start.row.saturating_add(1))
}
