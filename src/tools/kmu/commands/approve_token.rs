//! The `approveToken` command, which submits other users' signatures of a quorum token.
//!
//! A key can require several users to approve each use or change. They approve by signing the token that `getToken`
//! wrote.

use crate::signing::approval::{Approvals, Approver};
use crate::tools::grammar::{Argument, Kind, Permission};
use crate::tools::kmu::frame::line;
use crate::tools::kmu::session::{Refused, states};
use crate::tools::kmu::stop::{CommandOutput, Stop};
use crate::tools::kmu::{Action, Build, Code, Command, Intent, NodeState, Session, Successor};
use client::tokens::{Submission, approve};
use protocol::quorum;

pub(super) static COMMAND: Command = Command {
    name: "approveToken",
    intent: Intent::Change,
    arguments: &[FILE],
    summary: "Approves an MxN service",
    description: "\
Submits the signatures listed in an approval file, for a token that was issued in this session. Nothing is submitted
if an HSM rejects one of them. Unreachable HSMs are skipped, and reported.",
    example: "approveToken -f approval.txt",
    successor: Successor::Gone("pass the signed token file to the command that needs it, with `--approval`"),
    permission: Some(Permission::of::<quorum::ApproveToken>()),
    build: |args| Ok(Box::new(ApproveToken { file: args.text(&FILE)? })),
};

const FILE: Argument = Argument::flag("-f", "approval file", Kind::File, "Approval file")
    .help("file that lists the token and its approvers");

struct ApproveToken {
    file: String,
}

/// The call of AWS's library that the command's result line names.
const CALL: &str = "ApproveToken";

impl Action for ApproveToken {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> CommandOutput {
        let file_error = |error| Stop::failed(line(&format!("{}: {error}", self.file)));
        let approvals = Approvals::load(&self.file).map_err(file_error)?;
        let nodes = session.node_numbers();
        let submitted = session.watched(async |cluster| approve(cluster, &nodes, approvals.requests()).await);
        let Submission { rehearsed: dry_runs, performed: commits } = match submitted {
            Ok(submission) => submission,
            Err(error) => return session.build.finish(CALL, error.refusal().into(), &[]),
        };

        // Every approval is first checked in a dry run, which changes nothing. If an HSM refuses a dry run, no approval
        // is committed. The error should then name the refused approval, so nodes that merely did not respond are
        // ignored.
        let was_refused = commits.is_empty();
        let is_failure = |code: Code| code != Code::SUCCESS && !(was_refused && code.is_of_cluster());

        // The dry runs and the commits each have one entry for each approval, so `cycle` repeats the approvers.
        let mut last_states = Vec::new();
        for ((approver, _), responses) in
            approvals.signed.iter().cycle().zip(dry_runs.into_iter().chain(commits))
        {
            last_states = states(&session.with_errors_recorded(responses));
            if last_states.iter().any(|(_, code)| is_failure(*code)) {
                return Err(approval_error(session.build, approver, &Refused(last_states).rejections()));
            }
        }
        session.build.finish(CALL, Code::of_all(&last_states), &last_states)
    }
}

fn approval_error(build: Build, approver: &Approver, states: &[NodeState]) -> Stop {
    let heading = line(&format!("Approval of {} ({})", approver.name, approver.file));
    Stop::of_nodes(states, heading + &build.returned(CALL, Code::of_all(states)) + &build.status(states))
}
