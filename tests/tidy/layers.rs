//! Enforces the dependencies between the modules of `src/`.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use crate::files;
use crate::paths::{begins_with, module_of, paths};

/// The top-level modules, from the bottom up: each may use only those of earlier rows. For the member crates, Cargo
/// enforces the layers.
const LAYERS: [&str; 9] = [
    "ui executable",
    "signing configure",
    "tools",
    "hsms",
    "runner",
    "transcript",
    "translate",
    "programs",
    "internal bin",
];

/// The three tools, none of which may use another.
const TOOLS: [&str; 3] = ["cmu", "kmu", "cli"];

/// The crates with the HSM's rules and requests. They are pure, so their tests need no clock and no network.
const PURE: [&str; 2] = ["crates/protocol/src", "crates/hsm/src"];

/// The crates and modules that do I/O, read the clock, generate random bytes or start threads.
const RESTRICTED: &str = "aws_lc_rs::rand clap hyper redb rustix rustls rustyline signal_hook std::env std::fs std::io \
    std::net std::process std::thread std::time tempfile tokio tokio_rustls tokio_util";

#[test]
fn a_module_uses_only_earlier_layers() {
    for (file, text) in files(Path::new("src"), "rs") {
        let module = module_of(&file);
        let Some(own) = module.first().filter(|name| *name != "bin") else { continue };
        for path in paths(&file, &text) {
            let used = path.strip_prefix("crate::").and_then(|path| path.split("::").next());
            let is_allowed = used.is_none_or(|used| used == own || layer_of(used) < layer_of(own));
            assert!(is_allowed, "{} uses {path}", file.display());
        }
    }
}

#[test]
fn no_tool_uses_another() {
    for own in TOOLS {
        for (file, text) in files(&Path::new("src/tools").join(own), "rs") {
            let is_foreign = |path: &String| {
                TOOLS.iter().any(|tool| *tool != own && begins_with(path, &format!("crate::tools::{tool}")))
            };
            assert_eq!(paths(&file, &text).into_iter().find(is_foreign), None, "{}", file.display());
        }
    }
}

#[test]
fn the_pure_crates_do_no_io() {
    for (file, text) in PURE.into_iter().flat_map(|dir| files(Path::new(dir), "rs")) {
        let restricted = paths(&file, &text).into_iter().find(|path| entry_of(RESTRICTED, path).is_some());
        assert_eq!(restricted, None, "{}", file.display());
    }
}

/// Returns the entry that is a prefix of the path.
fn entry_of(entries: &'static str, path: &str) -> Option<&'static str> {
    entries.split_whitespace().find(|entry| begins_with(path, entry))
}

fn layer_of(module: &str) -> usize {
    let layer = LAYERS.iter().position(|layer| layer.split(' ').any(|name| name == module));
    layer.unwrap_or_else(|| panic!("{module} is in no layer"))
}

#[test]
fn the_layers_list_exactly_the_modules() {
    let found = fs::read_dir("src").unwrap().map(|entry| entry.unwrap().path().with_extension(""));
    let found: BTreeSet<String> =
        found.map(|path| path.file_name().unwrap().to_string_lossy().into()).collect();
    let listed = LAYERS.iter().flat_map(|layer| layer.split(' ')).chain(["lib"]).map(str::to_owned);
    assert_eq!(found, listed.collect());
}
