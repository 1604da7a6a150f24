//! Plays, compares and records transcripts, for the subcommands `check` and `record`. A transcript is the text of a
//! session, and has both the input and the expected output.
//!
//! Text after a prompt is typed there; everything else is the expected output. Lines that begin with `#` are comments.
//! `#!` begins a *directive*, which is an instruction for the test and not for the tool, as in
//! `#! server 1 dies after 2`. The module `compare::pattern` describes the wildcards of an expected line.
//!
//! A file may have sessions of any tool. They run on one cluster and its optional clone.
//!
//! # An example
//!
//! This file has an indented session between two lines of prose. Line 5 is wrong, because there is no server 2.
//!
//! ```text
//! 1 |Log in first.
//! 2 |  #! cluster 2
//! 3 |  aws-cloudhsm>loginHSM PRECO admin password
//! 4 |  loginHSM success on server 0([..])
//! 5 |  loginHSM success on server 2([..])
//! 6 |  aws-cloudhsm>quit
//! 7 |  disconnecting from servers, please wait...
//! 8 |That is all.
//! ```
//!
//! `check` works in four stages, each a directory. The first three produce these values:
//!
//! ```text
//!       read                  play            compare
//! line  LineKind    Role      Entry           Change
//! 1     Blank       Prose     [0] Kept        Same
//! 2     Directive   Session   [1] Kept        Same
//! 3     Command     Session   [2] Kept        Same
//! 4     Output      Session   [3] Output      Same
//! 5     Output      Session   [3] continued   Removed, and then Added
//! 6     Command     Session   [4] Kept        Same
//! 7     Output      Session   [5] Output      Same
//! 8     Blank       Prose     [6] Kept        Same
//! ```
//!
//! 1. **`read`** makes a `Runbook`, which has each line's saved text, its `Role` in an update, and a `ParsedLine` with
//!    its kind. The parsed lines form the *bare transcript*: lines 1 and 8 are blank there, and the other lines lack
//!    their *margin* of two spaces. The next two stages see only that text, whose line numbers are those of the file.
//! 2. **`play`** runs line 2, and a [`Player`] types lines 3 and 6. The `Journal` gets the entries, and the result of
//!    each command. Entry 3 has lines 4 and 5 as its expected text, beside the text that `loginHSM` has printed.
//! 3. **`compare`** finds for each entry the changes that would make the bare transcript match.
//! 4. **`report`** joins the changes into a [`Playback`] of the bare transcript. `Layout::apply_to_file` puts the prose
//!    and the margins back, and returns the playback of the file. `--update` saves that text. The diff has these lines:
//!
//! ```text
//!    loginHSM success on server 0([..])
//! -  loginHSM success on server 2([..])
//! +  loginHSM success on server 1(127.0.1.2)
//! ```
//!
//! Two invariants keep the file, the bare transcript and the printed output aligned:
//!
//! * Each line of the file lies in exactly one `Same` or `Removed`, in order. A change has no line number, so lines are
//!   located by counting.
//! * `Evaluation::compared[i]` has the changes for `Log::entries[i]`.
//!
//! # Terms
//!
//! | Term | Meaning |
//! | --- | --- |
//! | page | a Markdown file whose code blocks show sessions; see [`markdown`] |
//! | script | a file of commands and answers, without prompts or output |
//! | run line | a page's line of input that needs no prompt: `#! run COMMAND`, or a line of the block below `#! run` |
//! | step | a line that should have an effect: input or a directive, such as lines 2, 3 and 6 |
//! | unplayed | said of a step that had no effect, for example because its prompt never appeared |
//! | turn | consecutive lines that one session reads, with the directives above them |
//! | finding | an error, a difference, a warning or an explanation that `check` reports |
//! | explanation | a finding that names the likely cause of a failure; its message begins with `hint:` |
//! | hint | advice that a tool shows only at a terminal, and that a copied session may therefore have |

mod banner;
pub(crate) mod check;
mod compare;
mod failure;
mod finding;
mod forbidden;
mod form;
mod journal;
pub(crate) mod line;
pub(crate) mod markdown;
mod missing_answer;
mod parsed;
mod password;
mod play;
mod read;
mod report;
mod runbook;
mod severity;
mod stage;
pub(crate) mod text_file;

pub use compare::part::Strictness;
pub use compare::whole::with_wildcards;
pub(crate) use failure::FailureKind;
pub use failure::UnplayedReason;
pub(crate) use finding::{Finding, FindingKind};
pub(crate) use forbidden::refuse_script;
pub(crate) use password::{has_secrets, with_masked_comments};
pub use password::{masked_passwords, typed_passwords};
pub use play::library::replay_staged;
pub(crate) use play::player::PlayedAs;
pub use play::player::Player;
pub(crate) use play::recording::record_sessions;
pub(crate) use play::sessions::Pause;
pub(crate) use read::conflict::refuse_conflicts;
pub(crate) use read::saved_text::Kind;
pub use read::saved_text::SavedText;
pub use report::diff::diff;
pub(crate) use report::playback::Playback;
pub(crate) use runbook::{Prepared, Runbook};
pub(crate) use severity::Severity;
pub use stage::Stage;
