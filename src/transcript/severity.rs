//! Assigns a severity to each finding of `check`. The severities of a file's findings decide its verdict: whether the
//! file passes, and whether `--update` may rewrite it.

use super::finding::{Finding, FindingKind};

/// What a finding means for the verdict.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Severity {
    /// The file is invalid, or could not be played to its end.
    Error,
    /// The file fails, and is not updated.
    Failure,
    /// The file fails, but an update can accept the new output.
    Difference,
    /// A reason why `--update` must not rewrite the file. Without `--update`, the finding is not reported.
    Refusal,
    /// The likely cause of a failure. The finding is normally reported only if the file or a command fails.
    Explanation,
    /// A likely mistake in the file, which fails the file unless it is skipped.
    Warning,
    /// A limit or a consequence of the check. It is always reported, and does not fail the file.
    Note,
}

impl Finding {
    pub(crate) fn is_warning(&self) -> bool {
        self.kind.severity() == Severity::Warning
    }
}

impl FindingKind {
    #[expect(clippy::too_many_lines, reason = "it is a table")]
    pub(crate) fn severity(&self) -> Severity {
        match self {
            Self::Unusable(_)
            | Self::Directive { .. }
            | Self::Script
            | Self::Transcript
            | Self::NoScript(_)
            | Self::NoCluster
            | Self::NoTestInDirectory
            | Self::OnlySetup
            | Self::NoSession
            | Self::MergeConflict(_)
            | Self::MaskedInTranscript
            | Self::MaskedInPage
            | Self::WouldRecordPassword(_)
            | Self::WouldRecordStdout
            | Self::FileIsStandardStream
            | Self::Crowded
            | Self::OutsideCode
            | Self::BehindText
            | Self::MisspeltPrompt { .. }
            | Self::NoBlock(_)
            | Self::NothingToContinue
            | Self::SkipInBlock
            | Self::WarnedAtReading
            | Self::NeedsShell
            | Self::InShellCommand
            | Self::OneShotLogin
            | Self::InteractiveOptions
            | Self::Malformed(_)
            | Self::ReservedWord(_)
            | Self::ReservedSpelling
            | Self::NoValue { .. }
            | Self::LineBreak(_)
            | Self::NoPassword
            | Self::NeedsTestCluster(_)
            | Self::NeedsTestClusterOrRehearsal(_)
            | Self::FaultOnLastingCluster
            | Self::NeedsRehearsal
            | Self::ChangesLastingCluster
            | Self::ShowsFailedLogin => Severity::Error,
            Self::Unplayed { .. }
            | Self::MoreUnplayed(_)
            | Self::OtherPrompt { .. }
            | Self::OtherTool(_)
            | Self::NoCommand
            | Self::OnlyQuit
            | Self::OnlyHidden
            | Self::UnacceptableFailure(_)
            | Self::WarnedAtRun
            | Self::FailedLogin
            | Self::AfterFailedLogin(_)
            | Self::AfterFailure(_) => Severity::Failure,
            Self::Failed(_) | Self::Differs(_) => Severity::Difference,
            Self::NewlyFails
            | Self::NotRecorded
            | Self::NowSucceeds
            | Self::WouldInventAnswer { .. }
            | Self::NoPlaceForFailure
            | Self::NoBlocks
            | Self::Unmatched
            | Self::WouldLoseInPage
            | Self::WouldLoseInTranscript
            | Self::WouldLoseStdout
            | Self::Incomplete
            | Self::ChangedOnDisk => Severity::Refusal,
            Self::NotActivated(_)
            | Self::NeedsLogin(_)
            | Self::NeedsKey
            | Self::OtherHandle
            | Self::NeedsUser
            | Self::OtherAddress
            | Self::EndsEarly
            | Self::EllipsisInTranscript
            | Self::TooLongToAlign
            | Self::MayBeShell(_)
            | Self::NeverAsked
            | Self::PromptIsGone
            | Self::BelowQuit(_) => Severity::Explanation,
            Self::TextDiffers
            | Self::NameDiffers(_)
            | Self::LostStep
            | Self::LostStepInPre
            | Self::SkippedOutput
            | Self::UnusualSpace
            | Self::LikeStep
            | Self::DistantSkip(_)
            | Self::UnreadDirective
            | Self::UnusedVariable(_)
            | Self::UncomparedOutput
            | Self::ShellCommand
            | Self::NoTest
            | Self::OnlySkippedSessions
            | Self::OtherExtension
            | Self::Unreadable(_) => Severity::Warning,
            Self::UncomparedStdout
            | Self::SavedSuccess
            | Self::Cancelled { .. }
            | Self::ExpectsFailures(_)
            | Self::SkippedSetup => Severity::Note,
        }
    }
}
