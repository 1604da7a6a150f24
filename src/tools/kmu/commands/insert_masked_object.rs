//! The `insertMaskedObject` command, which creates a key from a file that `extractMaskedObject` wrote.
//!
//! The file holds a masked object: a key with its attributes, encrypted so that only HSMs of the same clone family can
//! read it. That family is a cluster and its clones.

use std::path::PathBuf;

use crate::tools::grammar::{Argument, Kind, Permission};
use crate::tools::kmu::create::{Conditions, KeyReport, create};
use crate::tools::kmu::stop::{CommandOutput, Stop};
use crate::tools::kmu::template::{MINIMUM, MinimumOptions, TIMEOUT};
use crate::tools::kmu::{Action, Command, Session};
use crate::tools::outcome::Origin;
use client::dispatch::logged_in_first;
use client::keys::Placement;
use protocol::key::KeyHandle;
use protocol::masked::{HandleChoice, InsertKey, InsertOutcome, MaskedObject, OnConflict};

pub(super) static COMMAND: Command = Command {
    name: "insertMaskedObject",
    arguments: &[FILE, MINIMUM, TIMEOUT],
    summary: "Inserts a masked object",
    description: "Inserts a masked key from this clone family as a separate key with a new handle.",
    example: "insertMaskedObject -f maskedObj",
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
        let Ok(object) = files::read_or_pipe(&self.file, MAX_OBJECT).map(MaskedObject) else {
            let name = self.file.display();
            return Err(Stop::Failed(format!("\n\tWARNING: Failed to read from the file \"{name}\".\n")));
        };
        // The key is copied to all HSMs, and is deleted again if it reaches fewer than the minimum.
        let reach = Placement::AllHsms(self.minimum.on(session));
        let insert = InsertKey { object, place: HandleChoice::NewHandle, existing: OnConflict::Compare };
        let candidates = logged_in_first(&session.cluster);
        let conditions = Conditions { reach, attested: None };
        let report = KeyReport { call: "InsertMaskedObject", details };
        create(session, &candidates, insert, new_handle, &conditions, report)
    }
}

fn new_handle(inserted: &InsertOutcome<KeyHandle>) -> Vec<KeyHandle> {
    vec![*inserted.id()]
}

/// Formats the line that shows the new key's handle.
fn details(handles: &[KeyHandle]) -> String {
    handles.iter().map(|handle| format!("\tNew Key Handle: {handle}\n")).collect()
}
