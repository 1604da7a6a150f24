//! Which folder or file of `src/` may use which others.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use crate::files;
use crate::paths::{begins_with, paths};

/// A folder or file of `src/`.
struct Room {
    name: &'static str,
    /// Rooms, or modules of them, that it may use.
    inside: &'static str,
}

/// Of the consoles and programs, from the bottom up: a room may use only rooms that stand before it. What the member
/// crates may use, their manifests say.
const ROOMS: &[Room] = &[
    Room { name: "outcome", inside: "" },
    Room { name: "plural", inside: "" },
    Room { name: "waiting", inside: "" },
    Room { name: "foreign", inside: "" },
    Room { name: "successor", inside: "" },
    Room { name: "generate", inside: "" },
    Room { name: "arguments", inside: "" },
    Room { name: "signing", inside: "" },
    Room { name: "console", inside: "foreign" },
    Room { name: "command_log", inside: "console outcome" },
    Room { name: "session", inside: "command_log console outcome waiting" },
    Room { name: "command", inside: "console" },
    Room { name: "common", inside: "command foreign" },
    Room { name: "configure", inside: "" },
    Room { name: "dev", inside: "plural" },
    Room { name: "cmu", inside: "command common console foreign outcome plural session signing successor" },
    Room { name: "kmu", inside: "command common console foreign outcome session signing" },
    Room { name: "cli", inside: "common console foreign outcome signing successor waiting" },
    Room { name: "shell", inside: "cli cmu command console foreign kmu outcome successor" },
    Room { name: "testbed", inside: "cli cmu console dev kmu outcome shell" },
    Room { name: "transcript", inside: "cli cmu command console kmu outcome shell testbed" },
    Room {
        name: "translate",
        inside: "cmu command command_log console dev kmu outcome shell successor testbed transcript::line",
    },
    Room {
        name: "bin",
        inside: "arguments cli cmu command command_log configure console dev generate kmu outcome plural shell signing testbed transcript translate",
    },
];

/// The rules of an HSM and what it can be asked are values, whose tests need no clock and no network.
const PURE: [&str; 2] = ["crates/protocol/src", "crates/hsm/src"];

/// What does input or output, tells the time, makes random bytes or runs beside other code.
const RESTRICTED: &str = "aws_lc_rs::rand clap hyper redb rustix rustls rustyline signal_hook std::env std::fs std::io \
    std::net std::process std::thread std::time tempfile tokio tokio_rustls tokio_util";

#[test]
fn rooms_use_what_their_rows_allow_and_all_of_it() {
    let wrong: Vec<String> = ROOMS.iter().flat_map(complaints).collect();
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn the_rules_do_no_input_or_output() {
    for (file, text) in PURE.into_iter().flat_map(|folder| files(Path::new(folder), "rs")) {
        let restricted = paths(&file, &text).into_iter().find(|path| entry_of(RESTRICTED, path).is_some());
        assert_eq!(restricted, None, "{}", file.display());
    }
}

fn complaints(room: &Room) -> Vec<String> {
    let mut unused: BTreeSet<&str> = room.inside.split_whitespace().collect();
    let mut wrong = Vec::new();
    for (file, text) in room.files() {
        for path in paths(&file, &text) {
            let other = path.strip_prefix("crate::").filter(|path| !begins_with(path, room.name));
            let Some(path) = other.filter(|path| !begins_with(path, "deprecated")) else { continue };
            match entry_of(room.inside, path) {
                Some(entry) => drop(unused.remove(entry)),
                None => wrong.push(format!("{} uses {path}", file.display())),
            }
        }
    }
    wrong.extend(unused.into_iter().map(|entry| format!("{} does not use {entry}", room.name)));
    wrong
}

impl Room {
    fn files(&self) -> Vec<(PathBuf, String)> {
        let mut found = files(Path::new("src"), "rs");
        let folder = Path::new("src").join(self.name);
        found.retain(|(path, _)| path.starts_with(&folder) || *path == folder.with_extension("rs"));
        found
    }
}

/// The entry that a path begins with.
fn entry_of(entries: &'static str, path: &str) -> Option<&'static str> {
    entries.split_whitespace().find(|entry| begins_with(path, entry))
}

#[test]
fn every_room_has_its_row_after_those_that_it_uses() {
    let found = fs::read_dir("src").unwrap().map(|entry| entry.unwrap().path().with_extension(""));
    let mut found: BTreeSet<String> =
        found.map(|path| path.file_name().unwrap().to_string_lossy().into()).collect();
    assert!(found.remove("lib"), "it only names the rooms");
    assert!(found.remove("deprecated"), "it only holds aliases");
    let rows: BTreeSet<String> = ROOMS.iter().map(|room| room.name.to_owned()).collect();
    let odd: Vec<_> = found.symmetric_difference(&rows).collect();
    assert!(odd.is_empty(), "rooms without a row, or rows without a room: {odd:?}");
    for (at, room) in ROOMS.iter().enumerate() {
        let is_before = |entry: &&str| ROOMS[..at].iter().any(|before| begins_with(entry, before.name));
        let later: Vec<_> = room.inside.split_whitespace().filter(|entry| !is_before(entry)).collect();
        assert!(later.is_empty(), "{} must come after {later:?}", room.name);
    }
}
