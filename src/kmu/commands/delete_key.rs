//! The `deleteKey` command.

use crate::command::{Argument, Kind, Permission};
use crate::kmu::session::{Refused, states};
use crate::kmu::stop::CommandOutput;
use crate::kmu::{Action, Code, Command, Session};
use client::keys::{self, DeleteError};
use protocol::Refusal;
use protocol::key::{self, KeyHandle};

pub(super) static COMMAND: Command = Command {
    name: "deleteKey",
    arguments: &[KEY],
    summary: "Delete Key",
    description: "Deletes one of your keys from every HSM of the cluster. The other key of a pair is kept.",
    example: "deleteKey -k 6",
    permission: Some(Permission::of::<key::DeleteKey>()),
    build: |args| Ok(Box::new(DeleteKey { handle: args.handle(&KEY)? })),
};

const KEY: Argument =
    Argument::flag("-k", "key handle", Kind::Handle, "Key handle").help("handle of the key");

struct DeleteKey {
    handle: KeyHandle,
}

impl Action for DeleteKey {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> CommandOutput {
        let handle = self.handle;
        match session.watched(async |cluster| keys::delete(cluster, handle).await) {
            Ok(responses) => {
                let done = states(&responses);
                session.build.finish("DeleteKey", Code::of_all(&done), &done)
            }
            Err(DeleteError::Unaskable(error)) => {
                session.build.finish("FindKey", error.refusal().into(), &[])
            }
            Err(DeleteError::NotFound(responses)) => {
                let searched = states(&session.with_errors_recorded(responses));
                session.build.finish("FindKey", Code::of_none(&searched), &searched)
            }
            Err(DeleteError::Refused(responses)) => {
                let rejections = Refused(states(&session.with_errors_recorded(responses))).rejections();
                // AWS's guide shows this error twice, once without a status block. We follow its page on Error2String,
                // which has a block that names no node.
                let denied = Refusal::KeyAccessDenied.into();
                if rejections.iter().all(|(_, code)| *code == denied) {
                    return session.build.finish("DeleteKey", denied, &[]);
                }
                session.build.finish("DeleteKey", Code::of_none(&rejections), &rejections)
            }
        }
    }
}
