//! The `insertMaskedObject` command, which creates a key from a file that `extractMaskedObject` wrote.
//!
//! The file holds a masked object: a key with its attributes, encrypted so that only HSMs of the same clone family can
//! read it. That family is a cluster and its clones.

use std::collections::BTreeSet;
use std::path::PathBuf;

use crate::tools::grammar::{Argument, Kind, Permission};
use crate::tools::kmu::create::{Conditions, Details, KeyReport, create};
use crate::tools::kmu::stop::{CommandOutput, Stop};
use crate::tools::kmu::template::{MINIMUM, MinimumOptions, TIMEOUT};
use crate::tools::kmu::{Action, Command, Intent, Session, Successor};
use crate::tools::outcome::{Effect, Origin};
use client::dispatch::logged_in_first;
use client::keys::Placement;
use protocol::Refusal;
use protocol::key::KeyHandle;
use protocol::masked::{
    HandleChoice, InsertKey, InsertOutcome, LeftOut, ListLeftOut, MaskedObject, OnConflict,
};
use protocol::right::Right;

pub(super) static COMMAND: Command = Command {
    name: "insertMaskedObject",
    intent: Intent::Change,
    arguments: &[FILE, MINIMUM, TIMEOUT],
    summary: "Inserts a masked object",
    description: "\
Inserts a masked key from this clone family as a separate key with a new handle. The new key gets no share or
permission that has since been withdrawn from its original or from an earlier insertion, and no share of a deleted or
missing user.",
    example: "insertMaskedObject -f maskedObj",
    successor: Successor::NO_MANUAL_COPY,
    permission: Some(Permission::of::<InsertKey>()),
    build: |args| {
        let minimum = MinimumOptions::parse(args)?;
        Ok(Box::new(InsertMaskedObject { file: args.text(&FILE)?.into(), minimum }))
    },
};

const FILE: Argument =
    Argument::flag("-f", "filename", Kind::File, "File name").help("file that extractMaskedObject wrote");

struct InsertMaskedObject {
    file: PathBuf,
    minimum: MinimumOptions,
}

/// The maximum size of a masked object file, in bytes.
const MAX_OBJECT: u64 = 64 * 1024;

impl Action for InsertMaskedObject {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> CommandOutput {
        session.result.record_origin(Origin::Input);
        let Ok(object) = files::read(&self.file, MAX_OBJECT).map(MaskedObject) else {
            let name = self.file.display();
            return Err(Stop::Failed(format!("\n\tWARNING: Failed to read from the file \"{name}\".\n")));
        };
        // The key is copied to all HSMs, and is deleted again if it reaches fewer than the minimum.
        let reach = Placement::AllHsms(self.minimum.on(session));
        let candidates = logged_in_first(&session.cluster);
        let (withdrawn, left_out) = left_out(session, &candidates, &object);
        let insert =
            InsertKey { object, place: HandleChoice::NewHandle(withdrawn), existing: OnConflict::Compare };
        let conditions = Conditions { reach, attested: None };
        let report =
            KeyReport { call: "InsertMaskedObject", details: Details::AdjoiningKey("New Key Handle: ") };
        let output = create(session, &candidates, insert, new_handle, &conditions, report);
        let is_created = session.result.effects.iter().any(|effect| matches!(effect, Effect::KeyCreated(_)));
        match (&session.refused, left_out) {
            (Some((Refusal::KeyQuorumNeedsUser, _)), Some(rights)) => {
                let cause = format!(
                    "The key would lack {rights}, because of withdrawals or missing users. To restore it with its \
                     shares, copy it from a clone with syncKey in cloudhsm_mgmt_util."
                );
                output.map_err(|stop| stop.with_cause(session, Some(cause)))
            }
            (_, Some(rights)) if is_created => {
                session
                    .console
                    .warn(&format!("The new key lacks {rights}, because of withdrawals or missing users."));
                output
            }
            _ => output,
        }
    }
}

/// Returns the rights that any of these nodes knows to be withdrawn, because a withdrawal may not have replicated yet.
/// Also names all rights that the new key will lack, if there are any. The first node to respond creates the key, so it
/// decides which users are missing.
fn left_out(
    session: &mut Session<'_>,
    nodes: &[usize],
    object: &MaskedObject,
) -> (Vec<Right>, Option<String>) {
    let list = ListLeftOut { object: object.clone() };
    let responses = session
        .watched(async |cluster| cluster.uncounted(async |cluster| cluster.read(nodes, list).await).await);
    let lists: Vec<LeftOut> = responses.into_iter().flatten().flatten().collect();
    let withdrawn: BTreeSet<_> = lists.iter().flat_map(|list| &list.withdrawn).collect();
    let missing = lists.iter().take(1).flat_map(|list| &list.missing);
    let all: BTreeSet<_> = withdrawn.iter().copied().chain(missing).collect();
    let names = (!all.is_empty()).then(|| Vec::from_iter(all.iter().map(ToString::to_string)).join(", "));
    (withdrawn.into_iter().cloned().collect(), names)
}

fn new_handle(inserted: &InsertOutcome<KeyHandle>) -> Vec<KeyHandle> {
    vec![*inserted.id()]
}
