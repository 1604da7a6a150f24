//! Enforces the dependencies between the top-level modules of `src/`.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use crate::files;
use crate::paths::{begins_with, paths};

/// A top-level directory or file of `src/`.
struct Layer {
    name: &'static str,
    /// The layers, or their submodules, that this one may use.
    uses: &'static str,
}

/// The layers from the bottom up: each may use only earlier ones. For the member crates, Cargo enforces this.
const LAYERS: &[Layer] = &[
    Layer { name: "outcome", uses: "" },
    Layer { name: "executable", uses: "" },
    Layer { name: "plural", uses: "" },
    Layer { name: "waiting", uses: "" },
    Layer { name: "sanitize", uses: "" },
    Layer { name: "successor", uses: "" },
    Layer { name: "generate", uses: "" },
    Layer { name: "arguments", uses: "" },
    Layer { name: "signing", uses: "" },
    Layer { name: "console", uses: "plural sanitize" },
    Layer { name: "command_log", uses: "console outcome" },
    Layer { name: "session", uses: "command_log console outcome waiting" },
    Layer { name: "command", uses: "console" },
    Layer { name: "common", uses: "command sanitize" },
    Layer { name: "configure", uses: "sanitize" },
    Layer { name: "dev", uses: "plural" },
    Layer { name: "cmu", uses: "command common console sanitize outcome plural session signing successor" },
    Layer { name: "kmu", uses: "command common console sanitize outcome session signing" },
    Layer { name: "cli", uses: "common console sanitize outcome signing successor waiting" },
    Layer { name: "shell", uses: "cli cmu command common console sanitize kmu outcome session successor" },
    Layer {
        name: "testbed",
        uses: "cli cmu common configure console dev kmu outcome sanitize shell signing",
    },
    Layer { name: "transcript", uses: "cli cmu command console kmu outcome plural sanitize shell testbed" },
    Layer {
        name: "translate",
        uses: "cmu command command_log console dev executable kmu outcome shell successor testbed transcript::line",
    },
    Layer {
        name: "programs",
        uses: "arguments cli cmu command command_log common configure console dev executable generate kmu outcome plural sanitize shell signing testbed transcript translate",
    },
    Layer { name: "bin", uses: "configure programs" },
];

/// The crates with the HSM's rules and requests. They are pure, so their tests need no clock and no network.
const PURE: [&str; 2] = ["crates/protocol/src", "crates/hsm/src"];

/// The crates and modules that do I/O, read the clock, generate random bytes or start threads.
const RESTRICTED: &str = "aws_lc_rs::rand clap hyper redb rustix rustls rustyline signal_hook std::env std::fs std::io \
    std::net std::process std::thread std::time tempfile tokio tokio_rustls tokio_util";

#[test]
fn layers_use_exactly_their_declared_dependencies() {
    let wrong: Vec<String> = LAYERS.iter().flat_map(violations).collect();
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn the_pure_crates_do_no_io() {
    for (file, text) in PURE.into_iter().flat_map(|dir| files(Path::new(dir), "rs")) {
        let restricted = paths(&file, &text).into_iter().find(|path| entry_of(RESTRICTED, path).is_some());
        assert_eq!(restricted, None, "{}", file.display());
    }
}

fn violations(layer: &Layer) -> Vec<String> {
    let mut unused: BTreeSet<&str> = layer.uses.split_whitespace().collect();
    let mut wrong = Vec::new();
    for (file, text) in layer.files() {
        for path in paths(&file, &text) {
            let other = path.strip_prefix("crate::").filter(|path| !begins_with(path, layer.name));
            let Some(path) = other else { continue };
            match entry_of(layer.uses, path) {
                Some(entry) => drop(unused.remove(entry)),
                None => wrong.push(format!("{} uses {path}", file.display())),
            }
        }
    }
    wrong.extend(unused.into_iter().map(|entry| format!("{} does not use {entry}", layer.name)));
    wrong
}

impl Layer {
    fn files(&self) -> Vec<(PathBuf, String)> {
        let mut found = files(Path::new("src"), "rs");
        let dir = Path::new("src").join(self.name);
        found.retain(|(path, _)| path.starts_with(&dir) || *path == dir.with_extension("rs"));
        found
    }
}

/// Returns the entry that is a prefix of the path.
fn entry_of(entries: &'static str, path: &str) -> Option<&'static str> {
    entries.split_whitespace().find(|entry| begins_with(path, entry))
}

#[test]
fn every_layer_is_listed_after_its_dependencies() {
    let found = fs::read_dir("src").unwrap().map(|entry| entry.unwrap().path().with_extension(""));
    let mut found: BTreeSet<String> =
        found.map(|path| path.file_name().unwrap().to_string_lossy().into()).collect();
    assert!(found.remove("lib"), "it only declares the layers");
    let rows: BTreeSet<String> = LAYERS.iter().map(|layer| layer.name.to_owned()).collect();
    let mismatches: Vec<_> = found.symmetric_difference(&rows).collect();
    assert!(mismatches.is_empty(), "modules without a row, or rows without a module: {mismatches:?}");
    for (at, layer) in LAYERS.iter().enumerate() {
        let is_before = |entry: &&str| LAYERS[..at].iter().any(|before| begins_with(entry, before.name));
        let later: Vec<_> = layer.uses.split_whitespace().filter(|entry| !is_before(entry)).collect();
        assert!(later.is_empty(), "{} must come after {later:?}", layer.name);
    }
}
