//! A damaged or foreign HSM directory is refused with its path, and left unchanged.

use std::collections::BTreeMap;
use std::fs::{self, OpenOptions, Permissions};
use std::os::unix::fs::{FileExt, PermissionsExt};
use std::path::{Path, PathBuf};

use testutils::cluster::Cluster;
use testutils::environment::clean_command;
use testutils::process::{Exited, Process, hsmd, run, utf8};

#[test]
fn a_damaged_store_is_refused_and_never_treated_as_empty() {
    for (how, damage) in [
        ("emptied", (|path| truncate(path, 0)) as fn(&Path)),
        ("cut to one page", |path| truncate(path, 4096)),
        ("cut in half", |path| truncate(path, length(path) / 2)),
        ("with another magic number", |path| overwrite(path, 0, b"SQLite format 3")),
        ("with another header", |path| overwrite(path, 0, &[0xa5; 4096])),
        ("with other pages", |path| {
            overwrite(path, 4096, &[0xa5].repeat(usize::try_from(length(path)).unwrap() - 4096));
        }),
        ("replaced by a text", |path| fs::write(path, "users: none\n").unwrap()),
    ] {
        for signal in ["-TERM", "-KILL"] {
            let cluster = Cluster::new(1);
            stop(cluster.run(), signal);
            let store = cluster.path("hsm0/hsm.redb");
            damage(&store);
            let error = assert_refused(&cluster.path("hsm0"));
            assert!(error.contains(utf8(&store)), "{how}: {error}");
            assert!(error.contains("not an HSM's store, or damaged"), "{how}: {error}");
        }
    }
}

#[test]
fn an_altered_store_is_refused() {
    let cluster = Cluster::activated(1);
    let daemon = cluster.run();
    cluster.play("loginHSM CO mallory guess123\nloginHSM CO mallory guess456\n").with_code(1);
    stop(daemon, "-TERM");
    let dir = cluster.path("hsm0");
    let store = cluster.path("hsm0/hsm.redb");
    run(&mut hsmd(&["audit", utf8(&dir)]), "").with_code(0);
    let mut bytes = fs::read(&store).unwrap();
    for at in (0..bytes.len() - 7).filter(|at| bytes[*at..].starts_with(b"mallory")).collect::<Vec<_>>() {
        bytes[at..at + 7].copy_from_slice(b"nobody_");
    }
    fs::write(&store, bytes).unwrap();
    let audit = run(&mut hsmd(&["audit", utf8(&dir)]), "").with_code(1).stderr;
    assert!(audit.contains("not an HSM's store, or damaged"), "{audit}");
    assert!(audit.contains(utf8(&dir)), "{audit}");
}

#[test]
fn a_missing_file_is_named_and_not_recreated() {
    let cluster = Cluster::new(2);
    for file in ["hsm.redb", "cluster.key", "cluster.crt", "customerCA.crt"] {
        let path = cluster.path("hsm1").join(file);
        let aside = cluster.path("aside");
        fs::rename(&path, &aside).unwrap();
        let error = assert_refused(&cluster.path("hsm1"));
        assert!(error.contains(utf8(&cluster.path("hsm1"))), "{error}");
        assert!(error.contains(&format!("{file} is missing")), "{error}");
        fs::rename(&aside, &path).unwrap();
    }
    let settings = cluster.path("hsm1/hsmd.json");
    fs::remove_file(settings).unwrap();
    let whole = assert_refused(&cluster.path(""));
    assert!(whole.contains("hsm1") && whole.contains("hsmd.json is missing"), "{whole}");
    let alone = assert_refused(&cluster.path("hsm1"));
    assert!(alone.contains("hsmd.json is missing"), "{alone}");
}

#[test]
fn a_cluster_that_lacks_an_hsm_is_refused() {
    let cluster = Cluster::new(3);
    for lost in ["hsm2", "hsm1", "hsm0"] {
        fs::remove_dir_all(cluster.path(lost)).unwrap();
        let error = assert_refused(&cluster.path(""));
        assert!(error.contains(utf8(&cluster.path(""))), "{error}");
    }
}

#[test]
fn files_readable_by_others_are_refused_with_the_remedy() {
    let cluster = Cluster::new(1);
    for (name, private) in [("hsm0/cluster.key", 0o600), ("hsm0/hsm.redb", 0o600), ("hsm0", 0o700)] {
        let path = cluster.path(name);
        fs::set_permissions(&path, Permissions::from_mode(private | 0o044)).unwrap();
        let error = assert_refused(&cluster.path("hsm0"));
        assert!(error.contains(&format!("`chmod go= {}`", utf8(&path))), "{error}");
        fs::set_permissions(&path, Permissions::from_mode(private)).unwrap();
    }
    cluster.run();
}

#[test]
fn wrong_settings_are_refused_with_the_path_of_the_key() {
    let cluster = Cluster::new(1);
    let path = cluster.path("hsm0/hsmd.json");
    let right = fs::read_to_string(&path).unwrap();
    for (from, to, expected) in [
        ("\"max_connections\": 900", "\"max_connections\": \"many\"", "max_connections"),
        ("\"iterations\": 1", "\"iterations\": 0", "password_hash"),
        ("\"node_id\": 0", "\"node_id\": -1", "members[0].node_id"),
        ("{", "[", "hsmd.json"),
        ("\"client_ca\"", "\"clientca\"", "clientca"),
    ] {
        let wrong = right.replacen(from, to, 1);
        assert_ne!(wrong, right, "{from}");
        fs::write(&path, wrong).unwrap();
        let error = failure(&["run", utf8(&cluster.path("hsm0"))]).stderr;
        assert!(error.contains(expected), "{expected}: {error}");
        assert!(error.contains(utf8(&cluster.path("hsm0"))), "{error}");
    }
}

#[test]
fn a_fifo_as_settings_file_is_refused_without_blocking() {
    let cluster = Cluster::new(1);
    let path = cluster.path("hsm0/hsmd.json");
    fs::remove_file(&path).unwrap();
    assert!(clean_command("mkfifo").args(["-m", "600", utf8(&path)]).status().unwrap().success());
    let error = failure(&["run", utf8(&cluster.path("hsm0"))]).stderr;
    assert!(error.contains(&format!("{}: ", utf8(&path))) && error.contains("not a file"), "{error}");
}

#[test]
fn unrelated_and_missing_paths_are_refused_by_name() {
    let home = tempfile::tempdir().unwrap();
    let path = |name: &str| home.path().join(name);
    fs::create_dir(path("empty")).unwrap();
    fs::create_dir(path("foreign")).unwrap();
    fs::write(path("foreign/notes.txt"), "mine").unwrap();
    fs::write(path("file"), "mine").unwrap();
    for (name, reason) in [
        ("empty", "neither an HSM's directory"),
        ("foreign", "neither an HSM's directory"),
        ("file", "Not a directory"),
        ("absent", "no such directory"),
    ] {
        let before = contents(home.path());
        let error = failure(&["run", utf8(&path(name))]);
        assert!(error.stderr.contains(utf8(&path(name))), "{}", error.stderr);
        assert!(error.stderr.contains(reason), "{name}: {}", error.stderr);
        assert!(failure(&["audit", utf8(&path(name))]).stderr.contains(utf8(&path(name))), "{name}");
        assert_eq!(contents(home.path()), before, "{name}");
    }
}

#[test]
fn init_changes_no_existing_file_and_cleans_up_after_a_failure() {
    let home = tempfile::tempdir().unwrap();
    let path = |name: &str| home.path().join(name);
    fs::create_dir(path("foreign")).unwrap();
    fs::write(path("foreign/notes.txt"), "mine").unwrap();
    fs::write(path("file"), "mine").unwrap();
    let before = contents(home.path());
    for name in ["foreign", "file"] {
        for arguments in [&["init"][..], &["cluster", "init", "--dir"]] {
            let error = failure(&[arguments, &[utf8(&path(name))]].concat());
            assert!(error.stderr.contains(utf8(&path(name))), "{}", error.stderr);
        }
    }
    for wrong in [["--nodes", "0"], ["--nodes", "33"], ["--net", "255.255.255.254"]] {
        failure(&[&["cluster", "init", "--dir", utf8(&path("new"))][..], &wrong].concat());
    }
    assert_eq!(contents(home.path()), before);
}

/// Asserts that `run` and `audit` fail on the directory without creating a file, and returns the error of `run`.
fn assert_refused(dir: &Path) -> String {
    let before = contents(dir);
    let audit = run(&mut hsmd(&["audit", utf8(dir)]), "").with_code(1);
    assert!(audit.stderr.contains(utf8(dir)), "{}", audit.stderr);
    let error = failure(&["run", utf8(dir)]);
    assert!(error.stderr.contains(utf8(dir)), "{}", error.stderr);
    assert!(contents(dir).keys().eq(before.keys()), "{}", dir.display());
    error.stderr
}

fn failure(arguments: &[&str]) -> Exited {
    let failed = run(&mut hsmd(arguments), "").with_code(1);
    assert_eq!(failed.stdout, "");
    failed
}

/// Returns the contents of every file in a directory tree.
fn contents(dir: &Path) -> BTreeMap<PathBuf, Option<Vec<u8>>> {
    let mut found = BTreeMap::new();
    for entry in fs::read_dir(dir).unwrap().map(Result::unwrap) {
        let path = entry.path();
        if path.is_dir() {
            found.extend(contents(&path));
        }
        let bytes = path.is_file().then(|| fs::read(&path).unwrap());
        found.insert(path, bytes);
    }
    found
}

fn stop(daemon: Process, signal: &str) {
    daemon.signal(signal);
    daemon.end();
}

fn length(path: &Path) -> u64 {
    fs::metadata(path).unwrap().len()
}

fn truncate(path: &Path, length: u64) {
    OpenOptions::new().write(true).open(path).unwrap().set_len(length).unwrap();
}

fn overwrite(path: &Path, at: u64, bytes: &[u8]) {
    OpenOptions::new().write(true).open(path).unwrap().write_all_at(bytes, at).unwrap();
}
