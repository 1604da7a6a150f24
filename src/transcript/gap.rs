//! The parts of a page that do not happen as a reader would expect, so that no deletion may rely on them.

/// What has not happened, and how the author can end the doubt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Gap {
    pub(super) what: &'static str,
    pub(super) remedy: &'static str,
}

impl Gap {
    pub(super) const LOST_STEP: Self = Self {
        what: "this command does not run",
        remedy: "give it its tool's prompt, or write <!-- #! run --> or <!-- #! skip --> above a block of such commands",
    };
    /// `#! skip` would pass over such a line, and skip the next block.
    pub(super) const IN_PROSE: Self =
        Self { remedy: "put it in a fenced block with its tool's prompt, or reword it", ..Self::LOST_STEP };
    pub(super) const IN_PRE: Self = Self {
        remedy: "put it in a fenced block with its tool's prompt, or write <!-- #! skip --> above its <pre>",
        ..Self::LOST_STEP
    };
    pub(super) const DISTANT_SKIP: Self = Self {
        what: "this `#! skip` passes over other text",
        remedy: "move it right above the block that it skips, or remove it",
    };
    pub(super) const OTHER_CLUSTER: Self = Self {
        what: "this line may turn to another cluster, which `check` does not follow",
        remedy: "write one page for each cluster; if it is the same cluster, put this line in a block of its own below \
            <!-- #! skip -->",
    };
    pub(super) const BLOCK: Self = Self {
        what: "this block is left out",
        remedy: "write <!-- #! run -->, <!-- #! output --> or <!-- #! skip --> above it",
    };
    pub(super) const PRE: Self = Self { remedy: "write <!-- #! skip --> above it", ..Self::BLOCK };
    pub(super) const LINE: Self = Self {
        what: "this line is left out",
        remedy: "mark a shell command with <!-- #! shell WORD -->, or move the line to a block of its own below \
            <!-- #! skip -->",
    };
    /// `#! shell` does not mark a line that concerns the tools.
    pub(super) const TOOL_LINE: Self = Self {
        remedy: "move it to a block of its own below <!-- #! skip -->, or a command or a login below <!-- #! run -->",
        ..Self::LINE
    };
}
