//! Questions about the syntax tree of a shell script. The grammar attaches a redirection to the whole list or pipeline before
//! it, and puts the rest of the line inside a here-document's node; these functions hide that.

use std::iter::successors;

use tree_sitter::Node;

/// The deepest syntax tree that is read: the time to find the nodes above a node grows with the square of its depth.
const MAX_DEPTH: usize = 100;

/// Returns a node and all below it, or the first one that is nested too deeply.
pub(super) fn descendants(top: Node<'_>) -> Result<Vec<Node<'_>>, Node<'_>> {
    let mut found = Vec::new();
    let mut open = vec![(top, 0_usize)];
    while let Some((node, depth)) = open.pop() {
        if depth > MAX_DEPTH {
            return Err(node);
        }
        found.push(node);
        open.extend(children(node).into_iter().rev().map(|child| (child, depth.saturating_add(1))));
    }
    Ok(found)
}

/// Whether the children of a node are statements.
pub(super) fn is_block(node: Node<'_>) -> bool {
    let kind = node.kind();
    kind.ends_with("_clause")
        || (kind.ends_with("_statement") && kind != "redirected_statement")
        || matches!(kind, "program" | "do_group" | "subshell" | "case_item")
}

pub(super) fn children(node: Node<'_>) -> Vec<Node<'_>> {
    node.children(&mut node.walk()).collect()
}

/// A node, and all above it.
pub(super) fn ancestors(node: Node<'_>) -> impl Iterator<Item = Node<'_>> {
    successors(Some(node), Node::parent)
}

/// The name and the arguments of a command.
pub(super) fn words(command: Node<'_>) -> Vec<Node<'_>> {
    let arguments: Vec<_> = command.children_by_field_name("argument", &mut command.walk()).collect();
    command.child_by_field_name("name").into_iter().chain(arguments).collect()
}

/// The redirections that are written directly at a node.
pub(super) fn redirections(node: Node<'_>) -> Vec<Node<'_>> {
    // A block has none, and may have thousands of children.
    if is_block(node) {
        return Vec::new();
    }
    let own = children(node).into_iter().filter(|child| child.kind().ends_with("_redirect"));
    own.flat_map(|redirection| [vec![redirection], redirections(redirection)].concat()).collect()
}

/// The redirections of one command.
pub(super) fn own_redirections(command: Node<'_>) -> Vec<Node<'_>> {
    let chains = |node: &Node<'_>| matches!(node.kind(), "command" | "list" | "pipeline" | "negated_command");
    let last =
        ancestors(command).take_while(|node| chains(node) && node.end_byte() == command.end_byte()).last();
    let statement =
        last.and_then(|node| node.parent()).filter(|parent| parent.kind() == "redirected_statement");
    statement.into_iter().chain([command]).flat_map(redirections).collect()
}

/// The `|` before a command.
pub(super) fn pipe_before(command: Node<'_>) -> Option<Node<'_>> {
    let first = ancestors(command).take_while(|node| node.start_byte() == command.start_byte()).last()?;
    first.prev_sibling().filter(is_pipe)
}

/// The `|` after a node, or after its here-document's delimiter.
pub(super) fn pipe_after(node: Node<'_>) -> Option<Node<'_>> {
    let inner = redirections(node).into_iter().flat_map(children).filter(|child| child.kind() == "pipeline");
    node.next_sibling().into_iter().chain(inner.filter_map(|pipeline| pipeline.child(0))).find(is_pipe)
}

fn is_pipe(node: &Node<'_>) -> bool {
    matches!(node.kind(), "|" | "|&")
}

/// The numbers of a node's lines.
pub(super) fn lines(node: Node<'_>) -> std::ops::RangeInclusive<usize> {
    let (start, end) = (node.start_position(), node.end_position());
    let last = if end.column == 0 { end.row } else { end.row.saturating_add(1) };
    start.row.saturating_add(1)..=last.max(start.row.saturating_add(1))
}
