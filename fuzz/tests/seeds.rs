//! Runs every seed in `fuzz/seeds` through its target, so that inputs which once failed stay fixed.

#![allow(clippy::unwrap_used, clippy::print_stdout, reason = "a test fails by panicking, and names the seed")]

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use cloudhsm_fuzz::TARGETS;

#[test]
fn every_seed_passes_its_target() {
    for (name, run) in TARGETS {
        let seeds = entries(&Path::new("seeds").join(name));
        assert!(!seeds.is_empty(), "{name}");
        for seed in seeds {
            // The last name before a panic is the seed that failed.
            println!("{}", seed.display());
            run(&fs::read(&seed).unwrap());
        }
    }
}

#[test]
fn every_seed_directory_has_a_target() {
    let expected: BTreeSet<_> = TARGETS.iter().map(|(name, _)| Path::new("seeds").join(name)).collect();
    assert_eq!(entries(Path::new("seeds")), expected);
}

fn entries(directory: &Path) -> BTreeSet<PathBuf> {
    fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path()).collect()
}
