//! Creates keys through the client library, and reports the progress as AWS's `key_mgmt_util` (KMU) does.

use super::attest::{AsExpected, AttestationVerdict, attest};
use super::frame::line;
use super::{Build, Code, CommandOutput, NodeState, Session, Stop};
use crate::tools::outcome::Effect;
use client::dispatch::DispatchError;
use client::keys::{Copies, CreateError, Created, Placement, Progress, create as create_keys};
use protocol::Operation;
use protocol::key::KeyHandle;

/// The format in which a new key is reported.
#[derive(Clone, Copy)]
pub(super) struct KeyReport {
    /// The name in the result line, such as `CreatePublicKey` for `Cfm3CreatePublicKey returned: 0x00`.
    pub(super) call: &'static str,
    /// The text after that line, if the key is kept.
    pub(super) details: Details,
}

/// The line that shows the handles of new keys.
#[derive(Clone, Copy)]
pub(super) enum Details {
    /// The line of a single key, which has this text before the handle.
    Key(&'static str),
    /// Like `Key`, but not indented, as AWS's `importPubKey` prints it.
    UnindentedKey(&'static str),
    /// Like `Key`, but without an empty line above it, as AWS's `insertMaskedObject` prints it.
    AdjoiningKey(&'static str),
    /// The line of a key pair.
    Pair,
}

impl Details {
    fn format(self, handles: &[KeyHandle]) -> String {
        match (self, handles) {
            (Self::Key(text), [handle]) => line(&format!("{text}{handle}")),
            (Self::UnindentedKey(text), [handle]) => format!("\n{text}{handle}\n"),
            (Self::AdjoiningKey(text), [handle]) => format!("\t{text}{handle}\n"),
            (Self::Pair, [public, private]) => line(&format!(
                "Cfm3GenerateKeyPair:    public key handle: {public}    private key handle: {private}"
            )),
            _ => String::new(),
        }
    }
}

/// The conditions for keeping a new key.
pub(super) struct Conditions<'a> {
    /// The HSMs that the key goes to, and how many of them it must reach.
    pub(super) reach: Placement,
    /// The check of the attested attributes, if `-attest` is given.
    pub(super) attested: Option<AsExpected<'a>>,
}

/// Creates a key or a key pair on one of the `candidates`, copies it to the other nodes, and returns the text to print.
/// `handles` extracts the handles of the new keys from the operation's reply.
pub(super) fn create<O: Operation>(
    session: &mut Session<'_>,
    candidates: &[usize],
    operation: O,
    handles: fn(&O::Reply) -> Vec<KeyHandle>,
    conditions: &Conditions<'_>,
    KeyReport { call, details }: KeyReport,
) -> CommandOutput {
    let build = session.build;
    let reach = conditions.reach;
    let created = session.core.watched_with_console(async |cluster, console| {
        let mut report = |progress: Progress<'_>| {
            console.borrow_mut().print(&progress_lines(build, call, reach, &progress));
        };
        create_keys(cluster, candidates, operation, handles, reach, &mut report).await
    });
    let Created { handles, copies } = created.map_err(|reason| creation_error(session, call, reason))?;
    session.result.effects.extend(handles.iter().copied().map(Effect::KeyCreated));
    session.record_copy_errors(&copies);
    let states = states(&copies);
    let holders = copies.holders();
    let verdict = conditions.attested.map(|expected| attest(session, &holders, &handles, expected));
    let attested = verdict.map(AttestationVerdict::line).unwrap_or_default();
    let text =
        build.returned(call, Code::SUCCESS) + &details.format(&handles) + &attested + &build.status(&states);
    // The result line shows success, as AWS's does, because the key exists. The command still fails if a node lacks the
    // key or attestation failed, so that scripts notice.
    match verdict {
        Some(AttestationVerdict::Fail) => AttestationVerdict::Fail.finish(text),
        Some(AttestationVerdict::Pass) | None if Code::of_all(&states) == Code::SUCCESS => Ok(text),
        Some(AttestationVerdict::Pass) | None => Err(Stop::of_nodes(&states, text)),
    }
}

/// Returns the state of each node after copying.
pub(super) fn states(copies: &Copies) -> Vec<NodeState> {
    copies.iter().map(|(node, copied)| (node, Code::of_copy(copied))).collect()
}

/// Formats the lines that AWS's KMU prints while it retries, or before it rolls back a key that too few nodes have.
fn progress_lines(build: Build, call: &str, reach: Placement, progress: &Progress<'_>) -> String {
    match progress {
        Progress::Retrying { elapsed, handles, copies } => {
            let kinds: &[&str] = if handles.len() > 1 { &["private key", "public key"] } else { &["key"] };
            let seconds = elapsed.as_secs();
            let status = build.status(&states(copies));
            let checked = kinds
                .iter()
                .map(|kind| line(&format!("Checking {kind} status ({seconds} seconds)..")) + &status);
            checked.collect()
        }
        Progress::TakingBack(copies) => {
            let states = states(copies);
            let minimum = match reach {
                Placement::AllHsms(minimum) => minimum.hsms,
                Placement::OneHsm => 1,
            };
            build.returned(call, Code::of_all(&states))
                + &build.status(&states)
                + &line(&format!("Couldn't verify key sync on {minimum} servers"))
                + &line("Rolling back")
        }
    }
}

/// Returns the failure for a key that was not created, or was deleted again. Its text names any copy that may be left.
fn creation_error(session: &mut Session<'_>, call: &str, reason: CreateError) -> Stop {
    let build = session.build;
    let (code, mut text, hints): (Code, String, Vec<String>) = match reason {
        CreateError::NotMade(reason) => {
            let states = session.record_operation_error(&reason);
            let in_doubt = states.iter().filter(|(_, code)| *code == Code::UNKNOWN_OUTCOME);
            let hint = |(node, _): &NodeState| {
                format!("If node id {node} did this, findKey lists a key that no other node has")
            };
            let code = Code::of_none(&states);
            (code, build.returned(call, code) + &build.status(&states), in_doubt.map(hint).collect())
        }
        CreateError::TooFew { copies, deleted, left } => {
            session.record_copy_errors(&copies);
            // The text shows how the deletion went, but the command fails with the code of the copying.
            let deletions = super::session::states(&session.with_errors_recorded(deleted));
            let hint = |(node, handle)| {
                format!("Key handle {handle} may be left on node id {node}; deleteKey -k {handle} removes it")
            };
            let text = build.returned("DeleteKey", Code::of_all(&deletions)) + &build.status(&deletions);
            (Code::of_all(&states(&copies)), text, left.into_iter().map(hint).collect())
        }
    };

    hints.iter().for_each(|hint| text.push_str(&line(hint)));
    Stop::returned(code, text)
}

/// Returns the failure for an operation that no node completed.
pub(super) fn operation_error(session: &mut Session<'_>, call: &str, reason: &DispatchError) -> Stop {
    let states = session.record_operation_error(reason);
    let code = Code::of_none(&states);
    Stop::returned(code, session.build.returned(call, code) + &session.build.status(&states))
}
