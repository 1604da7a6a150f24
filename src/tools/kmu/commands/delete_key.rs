//! The `deleteKey` command, which deletes a key from every HSM that has it.

use crate::tools::grammar::{Argument, KeyOfPair, Kind, Permission};
use crate::tools::kmu::session::{Refused, states};
use crate::tools::kmu::stop::{CommandOutput, Stop};
use crate::tools::kmu::{Action, Code, Command, Intent, Session, Successor};
use crate::tools::sdk3::format_address;
use client::keys::{self, DeleteError};
use protocol::Refusal;
use protocol::key::{self, KeyHandle};

pub(super) static COMMAND: Command = Command {
    name: "deleteKey",
    intent: Intent::Delete,
    arguments: &[KEY],
    summary: "Delete Key",
    description: "Deletes one of your keys from every HSM of the cluster. The other key of a pair is kept.",
    example: "deleteKey -k 6",
    successor: Successor::Is("key delete --filter key-reference=<handle>"),
    permission: Some(Permission::of::<key::DeleteKey>()),
    build: |args| Ok(Box::new(DeleteKey { handle: args.handle(&KEY)? })),
};

const KEY: Argument = Argument::flag("-k", "key handle", Kind::Handle, "Key handle")
    .help("handle of the key")
    .taking(KeyOfPair::Neither);

struct DeleteKey {
    handle: KeyHandle,
}

impl Action for DeleteKey {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> CommandOutput {
        let handle = self.handle;
        match session.watched(async |cluster| keys::delete(cluster, handle).await) {
            Ok(responses) => {
                let node_states = states(&responses);
                let text = session.build.finish("DeleteKey", Code::of_all(&node_states), &node_states)?;
                fail_if_members_were_missed(session, handle, text)
            }
            // The request could not be prepared, so it was sent to no HSM.
            Err(DeleteError::Unaskable(error)) => {
                session.build.finish("FindKey", error.refusal().into(), &[])
            }
            // No HSM that responded has the key. The result line then names the search, `FindKey`, not the deletion.
            Err(DeleteError::NotFound(responses)) => {
                let node_states = states(&session.with_errors_recorded(responses));
                session.build.finish("FindKey", Code::of_none(&node_states), &node_states)
            }
            Err(DeleteError::Refused(responses)) => {
                let rejections = Refused(states(&session.with_errors_recorded(responses))).rejections();
                // AWS's guide shows the error "Key Access is denied" in two forms: without a status block, which lists
                // each HSM's result, and with a block that lists no HSM. We print the second form, which is on the
                // guide's page about `Error2String`.
                let denied = Refusal::KeyAccessDenied.into();
                if rejections.iter().all(|(_, code)| *code == denied) {
                    return session.build.finish("DeleteKey", denied, &[]);
                }
                session.build.finish("DeleteKey", Code::of_none(&rejections), &rejections)
            }
        }
    }
}

/// Fails if the cluster has members that the configuration lacks. They serve the key until they next replicate. A
/// disabled entry leaves a member out on purpose.
fn fail_if_members_were_missed(session: &mut Session<'_>, handle: KeyHandle, text: String) -> CommandOutput {
    let nodes = session.node_numbers();
    let missed = session.missed_members(&nodes);
    if missed.members.is_empty() {
        return Ok(text);
    }
    let addresses = Vec::from_iter(
        missed.members.iter().map(|(_, member)| format_address(&member.hostname, member.port)),
    );
    if missed.are_disabled {
        let members = addresses.join(", ");
        session.console.warn(&format!("key {handle} stays on {members} until replication deletes it there"));
        return Ok(text);
    }
    session.print(&text);
    session.console.hint(
        "If those HSMs have the key, they keep it until they replicate, or until deleteKey runs with a configuration that lists them.",
    );
    let reason =
        format!("key {handle} was not deleted on {}, which the configuration lacks", addresses.join(", "));
    Err(Stop::Reported { text: format!("\tError: {reason}\n"), reason })
}
