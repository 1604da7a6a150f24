//! The errors, differences, warnings and explanations that `check` reports about a file. The messages, the summary and
//! the JUnit report all render these values.
//!
//! The messages use the [terms](crate::transcript#terms) *page* for a Markdown file, and *step* for a line of input or
//! a `#!` directive.

use std::fmt::Display;

use files::AccessError;

use super::failure::{UnplayedLine, UnplayedReason};
use super::line::tool_of;
use crate::runner::ONLY_READS;
use crate::tools::Tool;
use crate::tools::advice::misplaced::way_to_prompt;
use crate::ui::plural::counted;

/// One fact about a file. No finding contains a password.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Finding {
    /// The line, counted from 1. `None` for the whole file.
    pub(crate) line: Option<usize>,
    pub(crate) kind: FindingKind,
}

/// What was found, with its message. `severity.rs` says what each kind means for the file's verdict.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum FindingKind {
    /// The file cannot be read or written, or its cluster does not start.
    #[error("{0}")]
    Unusable(String),
    /// A directive has failed.
    #[error("{directive}: {reason}")]
    Directive { directive: String, reason: String },
    #[error("a script without prompts; `check --update` makes a transcript of it, `record` prints one")]
    Script,
    /// `record` was given a transcript in place of a script.
    #[error("a transcript already; `check --update` renews it")]
    Transcript,
    /// The text says why the file does not begin with a command.
    #[error("not a script: {0}")]
    NoScript(String),
    #[error("no cluster: --dev N, --config CONFIG or a line `#! cluster N` is required")]
    NoCluster,
    #[error("no *.transcript file in this directory, and no page with `#! cluster`")]
    NoTestInDirectory,
    #[error("this is a setup file, and there is no test to check")]
    OnlySetup,
    #[error("neither a session with its prompts nor a script of commands")]
    NoSession,
    #[error("nothing was run, because of a merge conflict from here to line {0}; resolve it by hand")]
    MergeConflict(usize),
    #[error("this password is masked; write it out, or use -env NAME in its place")]
    MaskedInTranscript,
    #[error("this password is masked; write a placeholder such as <password>")]
    MaskedInPage,
    /// The text is the way to pass the password instead, such as `-env NAME`.
    #[error("the transcript would contain this password; use {0}")]
    WouldRecordPassword(&'static str),
    #[error(
        "the recording stopped here, because a transcript cannot show what a command writes to standard output; {USE_FILE}"
    )]
    WouldRecordStdout,
    #[error(
        "nothing was run, because `#! file` cannot read a standard stream; let the command write to a file, and name that file here"
    )]
    FileIsStandardStream,
    #[error("each directive needs a line of its own")]
    Crowded,
    #[error(
        "this step is outside a code block, and would not run; put it in a fenced block with a blank line above, or write <!-- #! skip --> above it"
    )]
    OutsideCode,
    #[error("other text stands before the prompt, so this step would not run; remove that text, {SKIP}")]
    BehindText,
    #[error("no tool has the prompt `{written}`, so this step would not run; write `{meant}`, {SKIP}")]
    MisspeltPrompt { written: String, meant: String },
    #[error("`#! {0}` needs a code block below it")]
    NoBlock(&'static str),
    #[error("`#! output` continues a block that runs, and there is none above it")]
    NothingToContinue,
    #[error("`#! skip` cannot skip a part of a block; write <!-- #! skip --> above a block")]
    SkipInBlock,
    #[error("nothing was run, because the file has a warning")]
    WarnedAtReading,
    #[error(
        "this line needs a shell, and `check` runs none; write the plain command, or skip the block; {MARK_SHELL} that \
         runs no tool's command, and `hsmd exec -- bash` tests a script with loops and pipes; \
         <!-- #! var $NAME=VALUE --> declares a variable"
    )]
    NeedsShell,
    #[error(
        "this command stands inside a shell's `if`, loop or here-document, or below `&&`, so `check` cannot know how \
         often it runs; move it out, or skip the block; `hsmd exec -- bash` tests such a script"
    )]
    InShellCommand,
    #[error("a login by a single command would not last; remove `cloudhsm-cli` before `login`")]
    OneShotLogin,
    #[error(
        "`cloudhsm-cli interactive` takes no options here; <!-- #! tool cloudhsm-cli on clone --> chooses a cluster"
    )]
    InteractiveOptions,
    #[error("not a directive; the form is: #! {0}")]
    Malformed(&'static str),
    #[error("`#! shell` cannot take `{0}`, which is a tool or a command")]
    ReservedWord(String),
    /// `#! var` declares another spelling of a placeholder, such as `${CO_PASS}`, but the spelling cannot be used.
    #[error("this spelling is a wildcard, or has no name that begins with a letter")]
    ReservedSpelling,
    #[error("<{name}> has no value; pass --var '{name}=VALUE', or set {variable}; {}", test_cluster_remedy(.name))]
    NoValue { name: String, variable: String },
    #[error("the value of <{0}> contains a line break")]
    LineBreak(String),
    #[error("{NO_PASSWORD}")]
    NoPassword,
    /// The text names what the line has, such as `a hidden line`.
    #[error("{0} needs a test cluster, so nothing was run; leave out --config to get one")]
    NeedsTestCluster(String),
    #[error("{}, or pass --rehearse", Self::NeedsTestCluster(.0.clone()))]
    NeedsTestClusterOrRehearsal(String),
    #[error(
        "{}, or remove this line, and run `hsmd fault DIR FAULT` in a shell",
        Self::NeedsTestClusterOrRehearsal("a fault".to_owned())
    )]
    FaultOnLastingCluster,
    #[error("this run would be real, so nothing was run; pass --rehearse, or remove this line")]
    NeedsRehearsal,
    #[error("nothing was run, because this command makes a change, and {ONLY_READS}")]
    ChangesLastingCluster,
    #[error(
        "nothing was run, because this login is shown to fail, and {LOCKOUT}; remove it, or pass --rehearse"
    )]
    ShowsFailedLogin,

    #[error("{reason}: {line}")]
    Unplayed { reason: UnplayedReason, line: String },
    #[error("{} not played", counted(*.0, "more line"))]
    MoreUnplayed(usize),
    /// The file shows a command at the wrong prompt, such as `server0>` while the console shows `aws-cloudhsm>`.
    #[error("the prompt here is {prompt}; {remedy}")]
    OtherPrompt { prompt: String, remedy: String },
    #[error("this is the prompt of {0}, whose session needs a line `#! tool {0}` above")]
    OtherTool(&'static str),
    #[error("it runs no command")]
    NoCommand,
    #[error("it runs no command but quit")]
    OnlyQuit,
    /// A page has checked nothing. A *hidden line* is a `#! run COMMAND`.
    #[error("it runs no command that readers see, and shows the output of no hidden line")]
    OnlyHidden,
    /// The runner's guard has refused a command, or a change has missed a member of the cluster that the configuration
    /// lacks. The text says which.
    #[error("{0}")]
    UnacceptableFailure(String),
    #[error("the file fails, because it has a warning")]
    WarnedAtRun,
    #[error("stopped here, because a login has failed, and {LOCKOUT}")]
    FailedLogin,
    /// The text is the name of an earlier file.
    #[error("not run, because a login in {0} has failed")]
    AfterFailedLogin(String),
    /// The text is the name of another file.
    #[error("not run, because {0} has failed under --fail-fast")]
    AfterFailure(String),
    /// A command has failed for this reason.
    #[error("{0}")]
    Failed(String),
    /// The output of this command differs.
    #[error("differs: {0}")]
    Differs(String),

    #[error("not updated, as a command newly fails; --accept-failures accepts that")]
    NewlyFails,
    #[error("no transcript was printed, as a command has failed; --accept-failures records the failure")]
    NotRecorded,
    #[error("not updated, as {cause}; {remedy}")]
    WouldInventAnswer { cause: &'static str, remedy: &'static str },
    #[error("not updated, as the page cannot show this failure; the command must succeed")]
    NoPlaceForFailure,
    /// A Markdown file was read as a plain transcript, in which its prose cannot be told from output.
    #[error("not updated, as prose could be lost; put the session into code blocks")]
    NoBlocks,
    #[error("not updated, as no single line of the output resembles this one; correct or remove it")]
    Unmatched,
    #[error(
        "not updated, as this line may be no output, and would be lost; correct it by hand, or check the fences"
    )]
    WouldLoseInPage,
    #[error(
        "not updated, as this line may be no output, and would be lost; remove it, or if it is input, write it after \
         its prompt, as in `Do you want to continue(y/n)?y`"
    )]
    WouldLoseInTranscript,
    #[error("not updated, as this command's output differs, and may show what it writes to standard output")]
    WouldLoseStdout,
    /// An excerpt would fit with one more `...` at its end. Only the author can decide to omit those lines.
    #[error("not updated, as the lines that a `...` would stand for may matter")]
    Incomplete,
    #[error("not updated, as the file has changed since it was read")]
    ChangedOnDisk,

    #[error(
        "not updated, as the file shows a failure here, and the command now succeeds; --accept-failures accepts that"
    )]
    NowSucceeds,
    /// `NowSucceeds` in a file that has been updated.
    #[error(
        "note: the file showed a failure here, and the command now succeeds; the file now expects the success"
    )]
    SavedSuccess,
    #[error(
        "warning: the values named [={0}] were equal, and now differ; if that is right, give them two names"
    )]
    NameDiffers(String),
    #[error("hint: the cluster is not activated, so only PRECO can log in; this directive activates it: {0}")]
    NotActivated(&'static str),
    #[error(
        "hint: if the page leaves the login to its reader, <!-- #! run {0} --> above this block types it"
    )]
    NeedsLogin(&'static str),
    #[error(
        "hint: if this key exists already, generate it in a setup, below <!-- #! next key HANDLE -->; {FOR_PAIR}"
    )]
    NeedsKey,
    #[error(
        "hint: the new key has another handle; <!-- #! next key HANDLE --> above this block chooses it; {FOR_PAIR}"
    )]
    OtherHandle,
    #[error(
        "hint: if the user has another ID, <!-- #! next user ID --> above the user's creation chooses it"
    )]
    NeedsUser,
    #[error(
        "hint: this line has another cluster's address, which a page may show; to keep it, move the session into a \
         fenced block (```) of a .md file, below a line <!-- #! cluster N -->; a check of a directory skips pages \
         that state no cluster"
    )]
    OtherAddress,
    #[error("hint: the output goes on below the last line that is shown; end the excerpt with a line `...`")]
    EndsEarly,
    #[error(
        "hint: in a transcript, the wildcard is [..], which matches any text within one line; a line `...` stands for \
         several lines only in a Markdown page"
    )]
    EllipsisInTranscript,
    #[error(
        "hint: this output is too long to align, so the diff may include correct lines; replace some with a line `...`"
    )]
    TooLongToAlign,
    /// The line may be a shell command. The text says what the line was taken for, such as `an abbreviated command`.
    #[error("hint: this line is taken for {0}; {MARK_SHELL}")]
    MayBeShell(&'static str),
    #[error("hint: this command asks for no confirmation; remove this line")]
    NeverAsked,
    #[error("hint: this prompt no longer appears here; if that is intended, remove this line")]
    PromptIsGone,
    /// A script or a transcript has a command of this tool below the end of its session.
    #[error("hint: the session has ended; a line `#! tool {0}` above this command starts a second session")]
    BelowQuit(&'static str),
    #[error(
        "warning: the page shows this value twice, and the two now differ; if that is right, write [..] for one"
    )]
    TextDiffers,
    /// A page has a valid command that does not run, although no `#! skip` says so.
    #[error(
        "warning: this command does not run; give it its tool's prompt, or write <!-- #! run --> or <!-- #! skip --> \
         above a block of such commands"
    )]
    LostStep,
    /// Like `LostStep`, in an HTML `<pre>` element.
    #[error(
        "warning: this command does not run; put it in a fenced block with its tool's prompt, or write <!-- #! skip --> \
         above its <pre>"
    )]
    LostStepInPre,
    #[error(
        "warning: this output is not compared, as the command above it is skipped; write <!-- #! skip --> in place of \
         this directive, or let the last alternative run"
    )]
    SkippedOutput,
    #[error("warning: replace this line's unusual space with a blank")]
    UnusualSpace,
    #[error(
        "warning: this line looks like a step, but is outside a code block, and does not run; put it in a fenced block, \
         or put it in backticks to make it prose"
    )]
    LikeStep,
    #[error(
        "warning: this `#! skip` skips the block in line {0}; if it is meant to, move it right above that block, or else remove it"
    )]
    DistantSkip(usize),
    #[error(
        "warning: this directive is not read; write it first in a comment, with a blank after its mark: <!-- #! … -->"
    )]
    UnreadDirective,
    #[error("warning: no placeholder is named {0}; correct the name, or remove this directive")]
    UnusedVariable(String),
    #[error("warning: this block looks like output, but is not compared; write <!-- #! output --> above it")]
    UncomparedOutput,
    #[error(
        "warning: this shell command does not run, and the lines below it are not compared; write # before it and them"
    )]
    ShellCommand,
    #[error("skipped, as it states no cluster; <!-- #! cluster N --> makes it a test")]
    NoTest,
    /// The page only shows sessions, and its author has said so.
    #[error("skipped, as it states no cluster, and all its sessions are below `#! skip`")]
    OnlySkippedSessions,
    /// A file in a directory has a tool's prompt, but not the extension of a test.
    #[error("skipped, as its name does not end in .transcript; rename it to make it a test")]
    OtherExtension,
    #[error("skipped, as it cannot be read: {0}")]
    Unreadable(String),

    #[error("note: what this command writes to standard output is not compared; {USE_FILE}")]
    UncomparedStdout,
    /// `WouldInventAnswer` under `--accept-failures`.
    #[error(
        "note: the prompt was cancelled, as {cause}. To let the command run, first remove that prompt's line if it was \
         saved. Then {remedy}. If the command is meant to fail, keep --accept-failures"
    )]
    Cancelled { cause: &'static str, remedy: &'static str },
    #[error(
        "note: the file now expects {}; unless that is intended, correct the cause, and update again",
        counted(*.0, "failure")
    )]
    ExpectsFailures(usize),
    #[error("skipped, as it is a setup file")]
    SkippedSetup,
}

const LOCKOUT: &str = "five failed logins lock a user of this lasting cluster out";

const USE_FILE: &str = "let the command write to a file, and put `#! file PATH` below it";

const FOR_PAIR: &str = "for a key pair, write <!-- #! next key PUBLIC_HANDLE PRIVATE_HANDLE -->";

const SKIP: &str = "or move it to a block of its own below <!-- #! skip -->";

const MARK_SHELL: &str = "<!-- #! shell WORD --> marks a shell command";

/// The text that a message has in place of an unused line of `#! run`. The line itself is not quoted, because it may be
/// a password.
pub(super) const UNUSED_INPUT: &str = "it is no command of the three tools, and answers no prompt; output needs a block of its own, \
    below <!-- #! output -->; <!-- #! shell WORD --> marks a shell command, and `hsmd exec -- bash` tests a loop";

/// The message for a password prompt that nothing answers.
pub(super) const NO_PASSWORD: &str = "nothing answers the password prompt; write a placeholder after `Enter password:`, \
    or set CLOUDHSM_PIN=NAME:PASSWORD for a login; on a test cluster, <!-- #! var password=VALUE --> answers it";

fn test_cluster_remedy(name: &str) -> String {
    format!("on a test cluster, <!-- #! var {name}=VALUE --> above this line gives it one")
}

impl FindingKind {
    /// Returns the finding about the line with this number.
    pub(crate) fn at(self, line: usize) -> Finding {
        Finding { line: Some(line), kind: self }
    }
}

impl Finding {
    pub(crate) fn unusable(reason: impl Display) -> Self {
        FindingKind::Unusable(reason.to_string()).into()
    }

    /// Returns the message with its line, as the library's functions report it.
    pub(super) fn message(self) -> String {
        match self.line {
            Some(line) => format!("line {line}: {}", self.kind),
            None => self.kind.to_string(),
        }
    }

    /// Returns the message, preceded by the file's name and the line number.
    pub(crate) fn in_file(&self, name: &str) -> String {
        let mut text = self.kind.to_string();
        // MDX does not allow HTML comments, so suggest a directive in MDX's own form of comment.
        if name.to_ascii_lowercase().ends_with(".mdx") && text.contains("<!-- #!") {
            text = text.replace("<!-- #!", "{/* #!").replace(" -->", " */}");
        }
        match (self.line, &self.kind) {
            (Some(line), FindingKind::Directive { .. } | FindingKind::Unusable(_)) => {
                format!("{name}: line {line}: {text}")
            }
            (Some(line), _) => format!("{name}:{line}: {text}"),
            (None, _) => format!("{name}: {text}"),
        }
    }
}

impl From<FindingKind> for Finding {
    fn from(kind: FindingKind) -> Self {
        Self { line: None, kind }
    }
}

impl From<AccessError> for Finding {
    fn from(error: AccessError) -> Self {
        match error {
            AccessError::Line(line, reason) => FindingKind::Unusable(reason.to_string()).at(line),
            other => Self::unusable(other),
        }
    }
}

impl From<&UnplayedLine> for Finding {
    fn from(unplayed: &UnplayedLine) -> Self {
        FindingKind::Unplayed { reason: unplayed.reason, line: unplayed.line.clone() }.at(unplayed.number)
    }
}

/// Explains why a command was not played. The file has the command `typed` after the prompt `written`, and the session
/// has shown `prompt`. Returns `None` if the prompts are not the reason.
pub(super) fn prompt_mismatch(prompt: String, written: &str, typed: &str) -> Option<FindingKind> {
    let tool = tool_of(written);
    if tool != tool_of(prompt.trim_end()) {
        return Some(FindingKind::OtherTool(tool.name()));
    }
    if tool != Tool::Cmu || prompt == written {
        return None;
    }
    let remedy = match way_to_prompt(written, typed) {
        Some(step) => format!("write that, or add the command `{step}` above"),
        None => "write that, as the command works only in server mode".to_owned(),
    };
    Some(FindingKind::OtherPrompt { prompt, remedy })
}
