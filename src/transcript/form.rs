//! The forms of file, and each rule in which a page is played or compared unlike a transcript.

use super::line::AS_SCRIPT;

/// The kind of text that is played.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Form {
    /// A whole session with the prompts of AWS's tool.
    Session,
    /// A whole session with the fewer prompts of a script.
    Script,
    /// The parts of a session that a Markdown page shows.
    Page,
}

/// Which lines without a prompt are taken for commands.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Guess {
    /// Only a valid command with its full name, such as `deleteUser CU bob`. A tool's output may resemble anything less.
    Narrow,
    /// Also what an author writes: `deleteU CU bob`, `getKeyInfo <handle>` and `cloudhsm-cli user list`.
    Broad,
}

impl Form {
    pub(super) fn of(transcript: &str) -> Self {
        if transcript.lines().any(|line| line.trim() == AS_SCRIPT) { Self::Script } else { Self::Session }
    }

    /// Returns whether a prompt, or its answer, may be left to the reader.
    pub(super) fn may_omit_answers(self) -> bool {
        self == Self::Page
    }

    /// Returns whether a tool's first and last lines may be missing. Otherwise only the banner's beginning may.
    pub(super) fn may_omit_banner(self) -> bool {
        self == Self::Page
    }

    /// Returns whether the output is an excerpt, perhaps from another cluster, which must show any failure.
    pub(super) fn shows_excerpts(self) -> bool {
        self == Self::Page
    }

    /// Returns whether directives stand in comments, also between a command and its output.
    pub(super) fn hides_directives(self) -> bool {
        self == Self::Page
    }

    /// Returns whether the author's text may be among the played lines, below the console's last one.
    pub(super) fn has_prose_below_goodbye(self) -> bool {
        self != Self::Page
    }

    /// Returns whether a command may write to a directory that the reader is to create.
    pub(super) fn assumes_directories(self) -> bool {
        self == Self::Page
    }

    /// Returns whether an author has written the commands, perhaps with placeholders, comments or a program's name.
    pub(super) fn is_written_by_hand(self) -> bool {
        self == Self::Page
    }

    /// Returns which of the file's lines `--update` refuses to remove, since they may be commands.
    pub(super) fn guess(self) -> Guess {
        if self.is_written_by_hand() { Guess::Broad } else { Guess::Narrow }
    }

    /// Returns whether a setup alone is a test. The author of a page has meant its blocks to run.
    pub(super) fn counts_setup(self) -> bool {
        self != Self::Page
    }

    /// Returns whether the tools show all of AWS's prompts. A page says so by showing one that a script does not get.
    pub(super) fn has_all_prompts(self, shows_retry: impl FnOnce() -> bool) -> bool {
        match self {
            Self::Session => true,
            Self::Script => false,
            Self::Page => shows_retry(),
        }
    }
}
