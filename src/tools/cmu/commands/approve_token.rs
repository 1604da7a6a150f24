//! The `approveToken` command, which submits the approvers' signatures of a quorum token from `getToken`.

use crate::signing::approval::Approvals;
use crate::tools::cmu::fan_out::read::success_formatter;
use crate::tools::cmu::{Action, Command, Intent, Session, Stop, Successor};
use crate::tools::grammar::{Argument, Kind, Permission};
use client::dispatch::ServerResults;
use client::tokens::{Submission, approve};
use protocol::quorum;

pub(super) static COMMAND: Command = Command {
    name: "approveToken",
    intent: Intent::Change,
    arguments: &[FILE],
    summary: "Submit the approvals of a token",
    description: "\
Submits the signatures listed in an approval file, for a token that was issued in this session. They go to every
server, or in server mode to the selected one. Nothing is submitted if a server rejects an approval. Unreachable
servers are skipped, and reported.

The approval file names the token file and the number of approvals. For each approval it gives the approver's type
(2 for CO, 1 for CU), name and signature file. Sign the token file with openssl dgst -sha256 -sign, or with
cloudhsm_mgmt_util sign, which also writes the approval file. The user who requested the token may approve it too.",
    example: "approveToken approval.txt",
    successor: Successor::Gone("pass the signed token file to the command that needs it, with `--approval`"),
    permission: Some(Permission::of::<quorum::ApproveToken>()),
    build: |args| Ok(Box::new(ApproveToken { file: args.text(&FILE)? })),
};

const FILE: Argument = Argument::word("approval-file", Kind::File);

struct ApproveToken {
    file: String,
}

impl Action for ApproveToken {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> Result<(), Stop> {
        session.permit()?;
        let file_error = |error| Stop::failed(format!("{}: {error}", self.file));
        let approvals = Approvals::load(&self.file).map_err(file_error)?;
        let scope = session.scope();
        session.reconnect(&scope);
        let Submission { rehearsed: dry_runs, performed: commits } =
            session.watched(async |cluster| approve(cluster, &scope, approvals.requests()).await)?;
        report_failures(session, &approvals, &dry_runs);
        report_failures(session, &approvals, &commits);

        // A server that fails on one approval is not sent the later approvals. So a server that has accepted the last
        // approval has accepted them all.
        let responses_to_last_approval = commits.last().into_iter().flatten();
        let done: Vec<_> = responses_to_last_approval
            .filter(|(_, response)| response.is_ok())
            .map(|(number, _)| *number)
            .collect();
        let success = success_formatter(session, COMMAND.name);
        for number in &done {
            session.tally.done::<quorum::ApproveToken>(*number, &());
            let text = session.server(*number).map(&success).unwrap_or_default();
            session.console.print(&text);
        }
        if done == scope { Ok(()) } else { Err(Stop::Servers) }
    }
}

/// Records and prints the failures of the dry runs or of the commits. `results` has the servers' responses to each
/// approval in turn. Each message names its approval, because there may be several.
fn report_failures(session: &mut Session<'_>, approvals: &Approvals, results: &[ServerResults<()>]) {
    for ((approver, _), responses) in approvals.signed.iter().zip(results) {
        let name = format!("approval of {} by {} ({})", approvals.token_file, approver.name, approver.file);
        for (number, response) in responses {
            let Err(failure) = response else {
                session.tally.accepted(*number);
                continue;
            };
            session.tally.failed(*number, failure);
            let location =
                session.server_to_name(*number).map(|server| format!(" on {server}")).unwrap_or_default();
            session.console.print(&format!("approveToken failed: {failure}\n{name} failed{location}\n"));
        }
    }
}
