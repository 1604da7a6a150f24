//! The old side of a check: runs the scripts' lines through `cloudhsm_mgmt_util` and `key_mgmt_util`, in this process.

use std::collections::BTreeMap;
use std::{io, mem};

use super::ProofError;
use super::preparation::PreparedCluster;
use crate::runner::{self, OnError, SessionOptions};
use crate::tools::cmu::Caution;
use crate::tools::command_log::is_masked;
use crate::tools::grammar::PROMPTED;
use crate::tools::outcome::CommandResult;
use crate::tools::{self, Intent, Tool};
use crate::translate::source::{Command, Session};
use crate::translate::users::User;
use crate::translate::{Step, Translated, Translation};
use crate::ui::{EchoedBy, Script};
use hsm::Hsm;
use protocol::key::KeyClass;
use protocol::user::{FIRST_PASSWORD, UserId};

/// The result of running one command.
pub(super) struct Run {
    /// The tool's reason, if the command failed.
    pub(super) failure: Option<String>,
    /// The handles of the keys that the command created.
    pub(super) handles: Vec<u32>,
    /// The users that the command's server had before the command. Outside server mode, that is server 0.
    pub(super) users: BTreeMap<UserId, User>,
    /// The label and the class of each key on that server whose label is a word of the command.
    pub(super) keys: Vec<(String, KeyClass)>,
}

impl Run {
    /// `hsms` has the state of each server before the command.
    fn of(result: &CommandResult, command: &Command, step: &Step, hsms: &[Hsm]) -> Option<Self> {
        // If the test cluster lacks the server, `server N` has failed, and the tool is not in server mode.
        let hsm = step.server.and_then(|server| hsms.get(server)).or(hsms.first())?;
        let reason = || result.error.as_ref().map_or("it was not confirmed".to_owned(), ToString::to_string);
        let is_named = |label: &str| command.line.split_ascii_whitespace().any(|word| word == label);
        let named_keys = hsm.token_keys().map(|(_, key)| &key.attributes).filter(|key| is_named(&key.label));
        Some(Self {
            keys: named_keys.map(|key| (key.label.clone(), key.class)).collect(),
            failure: (!result.outcome.is_success()).then(reason),
            handles: result.new_keys().map(|handle| handle.0).collect(),
            users: hsm
                .users()
                .map(|(id, user)| (id, (user.user_type, user.name.as_str().to_owned())))
                .collect(),
        })
    }
}

/// Runs all sessions. Returns, for each session, the result of each command, or `None` if it did not run.
pub(super) fn run(
    translation: &Translation,
    prepared: &PreparedCluster,
) -> Result<Vec<Vec<Option<Run>>>, ProofError> {
    translation
        .all_sessions()
        .map(|(_, session, translated)| run_session(session, translated, prepared))
        .collect()
}

fn run_session(
    session: &Session,
    translated: &Translated,
    prepared: &PreparedCluster,
) -> Result<Vec<Option<Run>>, ProofError> {
    // A command that failed in a saved session has no translation, so it does not run on this side either.
    let should_run = |command: &Command| !command.is_comment() && !command.observed.has_failed;
    let steps = session.commands.iter().zip(&translated.steps).filter(|(command, _)| should_run(command));
    let input: String =
        steps.map(|(command, step)| typed_lines(session.tool, command, step, prepared)).collect();
    let console = Script::new(input.as_bytes(), io::sink(), session.tool.redact(), EchoedBy::Console);
    let mut console = console.skipping_answers(session.tool.is_answer());
    // With `--yes`, the tool takes its confirmation prompts as answered.
    let caution = if session.is_confirmed { Caution::Taken } else { Caution::Asked };

    let run_commands = |shell: Option<&mut dyn tools::Session>| {
        let mut runs: Vec<Option<Run>> = session.commands.iter().map(|_| None).collect();
        let all = session.commands.iter().zip(&translated.steps).zip(&mut runs);
        let mut pending = all.filter(|((command, _), _)| should_run(command));
        let mut hsms = prepared.runner.clusters.snapshots();
        if let Some(shell) = shell {
            runner::run(shell, OnError::Continue, |result| {
                let before = mem::replace(&mut hsms, prepared.runner.clusters.snapshots());
                if let Some(((command, step), run)) = pending.next() {
                    *run = Run::of(&result, command, step, &before);
                }
            });
        }
        runs
    };

    Ok(prepared.runner.session(
        (session.tool, translated.site),
        &mut console,
        SessionOptions { caution, ..SessionOptions::default() },
        run_commands,
    )?)
}

/// Returns the text to type for a command: its line, the inputs for its prompts, and its confirmations.
///
/// The script may show a password only as stars, or take it from `-env NAME` or `-file PATH`. Those words are then
/// replaced with `-hpswd`, and the password that was chosen for the check is typed at the prompt.
fn typed_lines(tool: Tool, command: &Command, step: &Step, prepared: &PreparedCluster) -> String {
    let mut line = prepared.expand(&command.line);
    let mut inputs = command.inputs.iter().map(|item| prepared.expand(item)).collect::<Vec<_>>();
    // The login on a cluster that is not activated has no password variable. It uses a new HSM's password.
    let password =
        step.password.as_ref().map_or(FIRST_PASSWORD.to_owned(), |password| prepared.expand(password));
    let words: Vec<&str> = command.line.split_ascii_whitespace().collect();
    let password_at = words.iter().position(|word| is_masked(word) || ["-env", "-file"].contains(word));
    match password_at.filter(|_| matches!(step.name, Some("loginHSM" | "createUser" | "changePswd"))) {
        Some(at) => {
            let is_flag = words.get(at).is_some_and(|word| !is_masked(word));
            let removed = if is_flag {
                // `-env NAME` or `-file PATH`
                at..=at.saturating_add(1)
            } else if tool == Tool::Kmu {
                // `-p ****`
                at.saturating_sub(1)..=at
            } else {
                at..=at
            };
            let kept =
                words.iter().enumerate().filter(|(at, _)| !removed.contains(at)).map(|(_, word)| *word);
            line = prepared.expand(&kept.chain([PROMPTED]).collect::<Vec<_>>().join(" "));
            // A new password is typed twice.
            inputs = vec![password; if tool.intent(&command.line) == Some(Intent::LogIn) { 1 } else { 2 }];
        }
        None => {
            inputs.iter_mut().filter(|input| is_masked(input)).for_each(|input| input.clone_from(&password));
        }
    }
    [line].iter().chain(&inputs).chain(&command.answers).flat_map(|line| [line, "\n"]).collect()
}
