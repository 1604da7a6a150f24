//! The forms of file that `check` plays. Each method of [`Form`] names one rule in which a Markdown page is treated
//! differently from a transcript.

use super::line::AS_SCRIPT;

/// The kind of text that is played.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Form {
    /// A transcript of a whole session, with all the prompts that AWS's tool shows.
    AllPrompts,
    /// A transcript of a whole session that has the comment [`AS_SCRIPT`]. The tools then show fewer prompts, as they
    /// do for a script.
    FewerPrompts,
    /// The parts of a session that a Markdown page shows.
    Page,
}

/// How readily a line without a prompt is taken for a command, and not for output.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Guess {
    /// Only a valid command with its full name counts, such as `deleteUser CU bob`. A looser rule could match real
    /// output.
    Narrow,
    /// The forms that an author writes by hand count, too: `deleteU CU bob`, `getKeyInfo <handle>` and
    /// `cloudhsm-cli user list`.
    Broad,
}

impl Form {
    /// Returns the form of a text that is known not to be a page.
    pub(super) fn of(transcript: &str) -> Self {
        if transcript.lines().any(|line| line.trim() == AS_SCRIPT) {
            Self::FewerPrompts
        } else {
            Self::AllPrompts
        }
    }

    /// Returns whether a prompt, or its answer, may be left to the reader.
    pub(super) fn may_omit_answers(self) -> bool {
        self == Self::Page
    }

    /// Returns whether the file may omit both a tool's startup banner and the tool's last line. A transcript may omit
    /// only the banner, or the banner's beginning.
    pub(super) fn may_omit_banner(self) -> bool {
        self == Self::Page
    }

    /// Returns whether the file shows only excerpts of the output, perhaps from another cluster. An excerpt must still
    /// show that a command fails.
    pub(super) fn shows_excerpts(self) -> bool {
        self == Self::Page
    }

    /// Returns whether directives stand in comments that readers do not see. Such a directive may also stand between a
    /// command and its output.
    pub(super) fn hides_directives(self) -> bool {
        self == Self::Page
    }

    /// Returns whether text below the console's last line, `disconnecting from servers`, is the author's prose, and so
    /// is not compared. The prose of a page is already blanked when the page is read.
    pub(super) fn has_prose_below_goodbye(self) -> bool {
        self != Self::Page
    }

    /// Returns whether a command may write into a directory that does not exist, because the reader is expected to
    /// create that directory.
    pub(super) fn assumes_directories(self) -> bool {
        self == Self::Page
    }

    /// Returns whether an author has written the commands, perhaps with placeholders, comments or a program's name.
    pub(super) fn is_written_by_hand(self) -> bool {
        self == Self::Page
    }

    /// Returns the rule by which a line without a prompt is taken for a command. `--update` refuses to remove such a
    /// line.
    pub(super) fn guess(self) -> Guess {
        if self.is_written_by_hand() { Guess::Broad } else { Guess::Narrow }
    }

    /// Returns whether a file counts as having tested something if only its `#! setup` has run. A page does not,
    /// because its author has meant its blocks to run.
    pub(super) fn counts_setup(self) -> bool {
        self != Self::Page
    }

    /// Returns whether the tools show all of AWS's prompts. For a page, `shows_retry` decides: it tells whether the
    /// page shows a `Retry/…` prompt for the current command, which a script would not get.
    pub(super) fn has_all_prompts(self, shows_retry: impl FnOnce() -> bool) -> bool {
        match self {
            Self::AllPrompts => true,
            Self::FewerPrompts => false,
            Self::Page => shows_retry(),
        }
    }
}
