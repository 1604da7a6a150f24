//! `approveToken`

use crate::cmu::read::success;
use crate::cmu::{Action, Command, Session, Stop};
use crate::command::{Argument, Kind, Permission};
use crate::signing::approval::Approvals;
use client::ask::Answers;
use client::tokens::{Submission, approve};
use protocol::quorum;

pub(super) static COMMAND: Command = Command {
    name: "approveToken",
    arguments: &[FILE],
    summary: "Submit the approvals of a token",
    description: "\
Submits the signatures that an approval file names to every server, or in server mode to that one, for the token
that was issued in this session. The file names the token file, the number of approvals and, for each approval, the
approver's type (2 for CO, 1 for CU), name and signature (openssl dgst -sha256 -sign of the token file, or
cloudhsm_mgmt_util sign, which also writes the approval file). The user who got the token may approve it, too.
Nothing is submitted unless every server accepts every approval.",
    example: "approveToken approval.txt",
    permission: Some(Permission::of::<quorum::ApproveToken>()),
    build: |given| Ok(Box::new(ApproveToken { file: given.text(&FILE)? })),
};

const FILE: Argument = Argument::word("approval-file", Kind::File);

struct ApproveToken {
    file: String,
}

impl Action for ApproveToken {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> Result<(), Stop> {
        let unreadable = |error| Stop::failed(format!("{}: {error}", self.file));
        let approvals = Approvals::load(&self.file).map_err(unreadable)?;
        let scope = session.scope();
        session.reconnect(&scope);
        let Submission { rehearsed, performed } =
            session.watched(async |cluster| approve(cluster, &scope, approvals.requests()).await)?;
        report(session, &approvals, &rehearsed);
        report(session, &approvals, &performed);
        let done: Vec<_> = performed
            .last()
            .into_iter()
            .flatten()
            .filter(|(_, answer)| answer.is_ok())
            .map(|(number, _)| *number)
            .collect();
        let success = success(session, COMMAND.name);
        for number in &done {
            session.tally.done::<quorum::ApproveToken>(*number, &());
            let text = session.server(*number).map(&success).unwrap_or_default();
            session.console.print(&text);
        }
        if done == scope { Ok(()) } else { Err(Stop::Servers) }
    }
}

/// Names the approval even in server mode: there may be several.
fn report(session: &mut Session<'_>, approvals: &Approvals, round: &[Answers<()>]) {
    for ((approver, _), answers) in approvals.signed.iter().zip(round) {
        let name = format!("approval of {} by {} ({})", approvals.token_file, approver.name, approver.file);
        for (number, answer) in answers {
            let Err(failure) = answer else {
                session.tally.willing(*number);
                continue;
            };
            session.tally.failed(*number, failure);
            let place = session.place(*number).map(|server| format!(" on {server}")).unwrap_or_default();
            session.console.print(&format!("approveToken failed: {failure}\n{name} failed{place}\n"));
        }
    }
}
