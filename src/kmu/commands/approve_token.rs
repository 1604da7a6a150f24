//! The `approveToken` command.

use crate::command::{Argument, Kind, Permission};
use crate::kmu::frame::line;
use crate::kmu::session::Refused;
use crate::kmu::session::states;
use crate::kmu::stop::{CommandOutput, Stop};
use crate::kmu::{Action, Build, Code, Command, NodeState, Session};
use crate::signing::approval::{Approvals, Approver};
use client::tokens::{Submission, approve};
use protocol::quorum;

pub(super) static COMMAND: Command = Command {
    name: "approveToken",
    arguments: &[FILE],
    summary: "Approves an MxN service",
    description: "\
Submits the signatures listed in an approval file, for a token that was issued in this session. Nothing is submitted
unless every HSM accepts all of them.",
    example: "approveToken -f approval.txt",
    permission: Some(Permission::of::<quorum::ApproveToken>()),
    build: |args| Ok(Box::new(ApproveToken { file: args.text(&FILE)? })),
};

const FILE: Argument = Argument::flag("-f", "approval file", Kind::File, "Approval file")
    .help("file that lists the token and its approvers");

struct ApproveToken {
    file: String,
}

const CALL: &str = "ApproveToken";

impl Action for ApproveToken {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> CommandOutput {
        let file_error = |error| Stop::failed(line(&format!("{}: {error}", self.file)));
        let approvals = Approvals::load(&self.file).map_err(file_error)?;
        let scope = session.node_numbers();
        let submitted = session.watched(async |cluster| approve(cluster, &scope, approvals.requests()).await);
        let Submission { rehearsed, performed } = match submitted {
            Ok(submission) => submission,
            Err(error) => return session.build.finish(CALL, error.refusal().into(), &[]),
        };
        let is_refused = performed.is_empty();
        let mut last = Vec::new();
        for ((approver, _), responses) in
            approvals.signed.iter().cycle().zip(rehearsed.into_iter().chain(performed))
        {
            last = states(&session.with_errors_recorded(responses));
            if last.iter().any(|(_, code)| *code != Code::SUCCESS && !(is_refused && code.is_of_cluster())) {
                return Err(approval_error(session.build, approver, &Refused(last).rejections()));
            }
        }
        session.build.finish(CALL, Code::of_all(&last), &last)
    }
}

fn approval_error(build: Build, approver: &Approver, states: &[NodeState]) -> Stop {
    let heading = line(&format!("Approval of {} ({})", approver.name, approver.file));
    Stop::of_nodes(states, heading + &build.returned(CALL, Code::of_all(states)) + &build.status(states))
}
