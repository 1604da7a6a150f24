//! The *gaps* of a Markdown page: the places where `check` does not do what a reader of the page would do, such as a
//! command that does not run.
//!
//! A later deletion may rely on what was left out, for example on the export of the key. So on a cluster that keeps its
//! changes, a gap above a deletion gets a warning, which fails the page.

/// The two halves of the message about a gap: what does not happen, and how the author can correct the page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Gap {
    pub(super) what: &'static str,
    pub(super) remedy: &'static str,
}

impl Gap {
    /// A valid command in a code block that does not run.
    pub(super) const LOST_STEP: Self = Self {
        what: "this command does not run",
        remedy: "give it its tool's prompt, or write <!-- #! run --> or <!-- #! skip --> above a block of such commands",
    };
    /// A valid command in an HTML `<pre>` element.
    pub(super) const IN_PRE: Self = Self {
        remedy: "put it in a fenced block with its tool's prompt, or write <!-- #! skip --> above its <pre>",
        ..Self::LOST_STEP
    };
    /// A line that selects another configuration for a tool.
    pub(super) const OTHER_CLUSTER: Self = Self {
        what: "this line may turn to another cluster, which `check` does not follow",
        remedy: "write one page for each cluster; if it is the same cluster, put this line in a block of its own below \
            <!-- #! skip -->",
    };
    pub(super) const BLOCK: Self = Self {
        what: "this block is left out",
        remedy: "write <!-- #! run -->, <!-- #! output --> or <!-- #! skip --> above it",
    };
    /// An HTML `<pre>` element that is left out.
    pub(super) const PRE: Self = Self { remedy: "write <!-- #! skip --> above it", ..Self::BLOCK };
    pub(super) const LINE: Self = Self {
        what: "this line is left out",
        remedy: "mark a shell command with <!-- #! shell WORD -->, or move the line to a block of its own below \
            <!-- #! skip -->",
    };
    /// A line that is left out, and concerns the tools. The remedy does not offer `#! shell`, which has no effect on
    /// such a line.
    pub(super) const TOOL_LINE: Self = Self {
        remedy: "move it to a block of its own below <!-- #! skip -->, or a command or a login below <!-- #! run -->",
        ..Self::LINE
    };
}
