//! A damaged HSM directory either opens completely, or is refused and left unchanged.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use hsm::Hsm;
use hsmd::storage::store::Store;
use proptest::prelude::*;
use proptest::sample::Index;
use proptest::test_runner::{Config, TestRunner};
use testutils::cluster::Cluster;
use testutils::process::{hsmd, run, utf8};

use crate::Fixture;

const STORE: &str = "hsm.redb";
const JOURNAL: &str = "hsm.journal";

type Files = BTreeMap<PathBuf, Vec<u8>>;

fn files(dir: &Path) -> Files {
    let entries = fs::read_dir(dir).unwrap().map(Result::unwrap);
    entries.filter_map(|entry| Some((entry.file_name().into(), fs::read(entry.path()).ok()?))).collect()
}

fn files_of(release: &str) -> Files {
    files(&Fixture::of(release).path("cluster/hsm0"))
}

fn with(files: &Files, name: &str, change: impl FnOnce(&mut Vec<u8>)) -> Files {
    let mut files = files.clone();
    change(files.entry(name.into()).or_default());
    files
}

fn open(given: &Files) -> Result<Hsm, String> {
    let dir = tempfile::tempdir().unwrap();
    given.iter().for_each(|(name, bytes)| fs::write(dir.path().join(name), bytes).unwrap());
    let opened = Store::open(&dir.path().join(STORE)).map(|(_, hsm)| hsm).map_err(|error| error.to_string());
    match &opened {
        Ok(_) => assert!(!dir.path().join(JOURNAL).exists()),
        Err(error) => assert!(files(dir.path()) == *given, "changed, though refused: {error}"),
    }
    opened
}

/// Returns the offsets of a journal's records, followed by the end of the last one.
fn records(files: &Files) -> Vec<usize> {
    let journal = &files[Path::new(JOURNAL)];
    let length = |at: usize| u32::from_le_bytes(journal[at..at + 4].try_into().unwrap()) as usize;
    std::iter::successors(Some(0), |at| (length(*at) > 0).then(|| at + 36 + length(*at))).collect()
}

#[test]
fn a_damaged_or_foreign_journal_is_refused() {
    let killed = files_of("91ca691-killed");
    let busy = files_of("91ca691-killed-busy");
    let starts = records(&killed);
    let refused = |how: &str, files: Files| {
        assert!(open(&files).is_err_and(|error| error.contains(JOURNAL)), "{how}");
    };
    // Damage the length, hash, row count, table, row number and value, in an early record and in the last.
    for start in [starts[2], starts[starts.len() - 2]] {
        for at in [0, 1, 2, 4, 36, 37, 38, 39, 60] {
            refused(&format!("byte {at} at {start}"), with(&killed, JOURNAL, |bytes| bytes[start + at] ^= 4));
        }
    }
    refused("cut", with(&killed, JOURNAL, |bytes| bytes.truncate(starts[3])));
    refused("a page of zeros", with(&killed, JOURNAL, |bytes| bytes[..4096].fill(0)));
    refused("all zeros", with(&killed, JOURNAL, |bytes| bytes.fill(0)));
    for (store, journal) in [(&killed, &busy), (&busy, &killed), (&files_of("91ca691"), &killed)] {
        refused("foreign", with(store, JOURNAL, |bytes| bytes.clone_from(&journal[Path::new(JOURNAL)])));
    }
}

#[test]
fn a_torn_write_and_an_interrupted_migration_are_no_damage() {
    let killed = files_of("91ca691-killed");
    let expected = open(&killed).unwrap();
    let starts = records(&killed);
    let [.., last, end] = starts[..] else { panic!() };
    for cut in [last + 20, last + 60, end - 20] {
        let torn = open(&with(&killed, JOURNAL, |bytes| bytes[cut..].fill(0))).unwrap();
        assert_eq!(torn.audit_head().sequence + 1, expected.audit_head().sequence);
    }
    let fixture = Fixture::of("91ca691-killed");
    drop(Store::open(&fixture.path("cluster/hsm0/hsm.redb")).unwrap());
    let migrated = files(&fixture.path("cluster/hsm0"));
    for journal in [killed[Path::new(JOURNAL)].clone(), Vec::new()] {
        assert!(open(&with(&migrated, JOURNAL, |bytes| *bytes = journal)).unwrap() == expected);
    }
}

#[test]
fn commands_that_read_change_no_file() {
    for release in ["91ca691", "91ca691-killed"] {
        let fixture = Fixture::of(release);
        let dir = fixture.path("cluster/hsm0");
        let backup = fixture.path("new.backup");
        let state = || (files(&dir), fs::metadata(&dir).unwrap().modified().unwrap());
        let before = state();
        fixture.check_audit_log();
        run(&mut hsmd(&["backup", utf8(&dir), "--out", utf8(&backup)]), "").with_code(0);
        run(&mut hsmd(&["check-backup", utf8(&backup)]), "").with_code(0);
        assert!(state() == before, "{release}");
    }
}

/// `PROPTEST_RNG_SEED` chooses other damage, and `PROPTEST_CASES` makes the run longer.
#[test]
fn random_damage_never_silently_returns_to_an_older_state() {
    for intact in [killed_after_a_change(), files_of("91ca691-killed"), files_of("91ca691-killed-busy")] {
        let expected = open(&intact).unwrap();
        let in_use = |name| {
            let bytes = intact.get(Path::new(name))?;
            Some((name, (0..bytes.len()).filter(|at| bytes[*at] != 0).collect::<Vec<_>>()))
        };
        let targets: Vec<_> = [STORE, JOURNAL].into_iter().filter_map(in_use).collect();
        let mut runner = TestRunner::new(Config { failure_persistence: None, ..Config::default() });
        let damage = |(file, place, how, bit): (Index, Index, u8, u8)| {
            let (name, used) = file.get(&targets);
            let mut damaged = with(&intact, name, |bytes| match how {
                0..3 => bytes.truncate(place.index(bytes.len())),
                3..8 => bytes[place.index(320)] ^= 1 << bit,
                _ => bytes[*place.get(used)] ^= 1 << bit,
            });
            if how == 0 {
                damaged.remove(Path::new(name));
            }
            if let Ok(hsm) = open(&damaged) {
                prop_assert!(hsm == expected, "{name} has returned to an older state");
            }
            Ok(())
        };
        runner.run(&(any::<Index>(), any::<Index>(), 0..20_u8, 0..8_u8), damage).unwrap();
    }
}

#[test]
fn no_bit_of_the_header_or_of_the_last_commit_brings_a_deleted_officer_back() {
    let intact = killed_after_a_change();
    let expected = open(&intact).unwrap();
    let store = &intact[Path::new(STORE)];
    // The flags, and a bit of each slot's roots, transaction id and checksum.
    let header = (0..8).map(|bit| (9, bit)).chain((64..320).step_by(8).map(|at| (at, 0)));
    // Clearing a bit of the current transaction id makes the previous commit look newer.
    let header = header.chain([168, 296].into_iter().flat_map(|at| (1..8).map(move |bit| (at, bit))));
    let names = store.windows(7).enumerate().filter(|(_, bytes)| *bytes == b"mallory");
    let mut refused = 0;
    for (at, bit) in header.chain(names.map(|(at, _)| (at, 0))) {
        match open(&with(&intact, STORE, |bytes| bytes[at] ^= 1 << bit)) {
            Ok(hsm) => assert!(hsm == expected, "bit {bit} of byte {at} leads to an older state"),
            Err(_) => refused += 1,
        }
    }
    assert!(refused > 0);
}

/// Returns the files of an HSM that was killed right after it had deleted a CO.
fn killed_after_a_change() -> Files {
    let cluster = Cluster::activated(1);
    let daemon = cluster.run();
    let mut console = cluster.logged_in();
    (0..10).for_each(|count| drop(console.command(&format!("createUser CU user{count} crypto12\ny"))));
    console.command("createUser CO mallory officer12\ny");
    assert!(console.command("deleteUser CO mallory").contains("success"));
    daemon.kill();
    files(&cluster.path("hsm0"))
}
