//! The manuals and examples of earlier releases still work, also a second time in the same directory. Each archive has a
//! release's examples, and its pages that run the programs, byte for byte: never edit them.

#[path = "../pages/console.rs"]
mod console;
#[path = "../pages/guard.rs"]
mod guard;
#[path = "../pages/page.rs"]
#[expect(dead_code, reason = "the links of earlier pages are not checked")]
mod page;
#[path = "../pages/play.rs"]
#[expect(dead_code, reason = "the options that earlier pages name are not checked")]
mod play;

use std::fs;
use std::path::Path;
use std::sync::Mutex;
use std::thread;

use page::{Page, files_in, manual_pages};
use play::Sandbox;
use tempfile::TempDir;
use testutils::environment::clean_command;
use testutils::process::utf8;

/// The beginnings of lines that build, install or change the machine.
const NOT_RUN: &[&str] = &[
    "cargo build",
    "cargo install ",
    "export PATH=",
    "tests/run",
    "pip ",
    "python3 -m venv ",
    "mkdir -p ~/",
    "sudo ",
    "packaging/",
    "systemctl ",
    "/opt/cloudhsm/bin/hsmd cluster init --dir /var/lib/hsmd",
    "/opt/cloudhsm/bin/hsmd cluster init /var/lib/hsmd",
    "/opt/cloudhsm/bin/hsmd restore /var/lib/hsmd",
    "mv /var/lib/",
    "mv --no-target-directory /var/lib/",
    "docker ",
    "    --publish ",
    "    localhost/cloudhsm-mgmt-util",
    "    --listen 0.0.0.0:4225",
];

/// Text of the pages, and what it stands for here.
const ADAPTATIONS: &[(&str, &str)] = &[
    // The library under test.
    ("target/release/lib", "target/debug/lib"),
    // The path of the checkout may contain spaces.
    (" $examples/", " \"$examples\"/"),
    // A bundle has gained files.
    ("cloudhsm-cli.cfg\ncloudhsm-pkcs11.cfg\n", "cloudhsm-cli.cfg\n…\ncloudhsm-pkcs11.cfg\n"),
    // The reports of `check` have gained hints and warnings.
    ("above it\nshare.md:28: getKeyInfo", "above it\n…\nshare.md:28: getKeyInfo"),
    ("to this operation\ndiffers: share.md", "to this operation\n…\ndiffers: share.md"),
    ("a block without a prompt\ndiffers: share.md", "a block without a prompt\n…\ndiffers: share.md"),
    (
        "the lines below it are not compared\n",
        "the lines below it are not compared; write # before it and them\n",
    ),
    // If the diff has no replacement for a line, the command's output now follows. Its headings must be shown,
    // because `…` does not stand for the output of another server.
    (
        "-            9\n     ...\nshare.md: ran 5",
        "-            9\n     ...\n    Key Info on server 0([..]):\n…\n    Key Info on server 1([..]):\n…\nshare.md: ran 5",
    ),
    // The translation of several sessions exited with 0 unless the last session failed.
    ("$CU_BOB_PASSWORD\")\nEND\n```", "$CU_BOB_PASSWORD\")\nEND\nexit \"$cli_status\"\n```"),
    // A busy machine may need more than two seconds for a login.
    ("users.txt --timeout 2 login.txt", "users.txt --timeout 60 login.txt"),
    ("users.txt\n#! options --timeout 2\n", "users.txt\n#! options --timeout 60\n"),
    // Newer releases of libp11 need this with any token.
    ("nginx -e /tmp/web/", "OPENSSL_CONF=$CHECKOUT/examples/libp11.cnf nginx -e /tmp/web/"),
];

const IF_INTENDED: &str = "This page is from an archive tests/earlier/*-manual.tar.gz, which is never edited. If users' \
    files keep passing and only a hint or a report has changed, add the earlier and the current text to ADAPTATIONS in \
    tests/earlier/manuals.rs.";

/// Runs the examples that no page does.
const EXAMPLES: &str = r#"```sh
hsmd exec --nodes 3 -- python3 examples/test_faults.py
hsmd exec -- sh -ec 'cloudhsm-cli key generate-symmetric aes --label old --key-length-bytes 16
    examples/cloudhsm_cli/key_users.py | grep "old app"
    examples/cloudhsm_cli/delete_by_label.sh old | jq -R . | grep 0x'
hsmd cluster init --dir /tmp/new --nodes 2
hsmd run /tmp/new &
hsmd wait /tmp/new
CLOUDHSM_CONFIG_FILENAME=/tmp/new/cloudhsm-pkcs11.cfg ADMIN_PASSWORD=officer123 APP_PASSWORD=crypto123 \
    examples/cloudhsm_cli/first_key.sh
kill %1
wait
rm -r /tmp/new
PYTHONPATH=$CHECKOUT/packaging/python python3 -m pytest -p pytest_cloudhsm examples/pytest
```"#;

#[test]
fn the_manual_of_cc0d525_works_twice() {
    let root = unpack("cc0d525");
    play_all(root.path(), &pages(root.path()), 2);
}

#[test]
fn the_manual_of_c224223_works() {
    play_changed("c224223");
}

#[test]
fn the_manual_of_9bece5c_works() {
    play_changed("9bece5c");
}

#[test]
fn the_manual_of_b0d915c_works() {
    play_changed("b0d915c");
}

#[test]
fn the_manual_of_f065bcb_works() {
    play_changed("f065bcb");
}

#[test]
fn the_manual_of_5da890c_works() {
    play_changed("5da890c");
}

#[test]
fn the_manual_of_4185990_works() {
    play_changed("4185990");
}

#[test]
fn the_manual_of_5e38b30_works() {
    play_changed("5e38b30");
}

#[test]
fn the_manual_of_30ef4b7_works() {
    play_changed("30ef4b7");
}

#[test]
fn the_manual_of_c826233_works() {
    play_changed("c826233");
}

#[test]
fn the_manual_of_1d37c5d_works() {
    play_changed("1d37c5d");
}

#[test]
fn the_manual_of_264aecb_works() {
    play_changed("264aecb");
}

#[test]
fn the_manual_of_dd75f99_works() {
    play_changed("dd75f99");
}

#[test]
fn the_manual_of_65d0aaa_works() {
    play_changed("65d0aaa");
}

#[test]
fn the_manual_of_100408b_works() {
    play_changed("100408b");
}

#[test]
fn the_manual_of_4026803_works() {
    play_changed("4026803");
}

#[test]
fn the_other_examples_work_twice() {
    let root = unpack("cc0d525");
    play_all(root.path(), &[Page::parse("examples".to_owned(), EXAMPLES.to_owned())], 2);
}

/// Today's manual becomes the next archive.
#[test]
fn the_lines_of_todays_manual_that_change_the_machine_are_excluded() {
    let sandbox = Sandbox::new();
    for page in Page::all() {
        assert_eq!(sandbox.script(&page, runs).err(), None, "{}", page.path);
    }
}

/// Plays the pages of a release that have changed since. tests/pages runs the others. If several releases have a page
/// with the same blocks, only the first of them in alphabetical order plays it.
fn play_changed(release: &str) {
    let mut covered = Page::all();
    for file in files_in(Path::new("tests"), "earlier") {
        if let Some(other) = file.trim_start_matches("earlier/").strip_suffix("-manual.tar.gz")
            && other < release
        {
            covered.extend(pages(unpack(other).path()));
        }
    }

    let root = unpack(release);
    let mut pages = pages(root.path());
    pages.retain(|page| covered.iter().all(|other| other.blocks != page.blocks));
    play_all(root.path(), &pages, 1);
}

fn unpack(release: &str) -> TempDir {
    let root = tempfile::tempdir().unwrap();
    let archive = format!("tests/earlier/{release}-manual.tar.gz");
    let unpacked = clean_command("tar").args(["-xzf", &archive, "-C", utf8(root.path())]).status();
    assert!(unpacked.unwrap().success(), "{archive}");
    root
}

fn pages(root: &Path) -> Vec<Page> {
    let read = |path: String| {
        let text = fs::read_to_string(root.join(&path)).unwrap();
        Page::parse(path, ADAPTATIONS.iter().fold(text, |text, (old, new)| text.replace(old, new)))
    };
    manual_pages(root).chain(["README.md".to_owned()]).map(read).collect()
}

/// Plays a few pages at a time, because they mostly wait.
fn play_all(root: &Path, pages: &[Page], rounds: usize) {
    const THREADS: usize = 4;
    let pages: Vec<_> = pages.iter().filter(|page| play::has_tools(page, runs)).collect();
    let pages = Mutex::new(pages);
    let next = || pages.lock().unwrap().pop();
    let work = || {
        while let Some(page) = next() {
            let sandbox = Sandbox::new();
            let is_localized =
                page.path == "README.md" && root.join("config/cloudhsm_mgmt_config.cfg").exists();
            let copy = is_localized.then(|| sandbox.checkout(root));
            let root = copy.as_ref().map_or(root, TempDir::path);
            for round in 1..=rounds {
                if let Err(difference) = sandbox.play(page, root, runs) {
                    panic!("{}, round {round}:\n{difference}\n{IF_INTENDED}", page.path);
                }
            }
        }
    };
    thread::scope(|scope| {
        for _ in 0..THREADS {
            scope.spawn(work);
        }
    });
}

fn runs(line: &str) -> bool {
    // tests/aws/main.rs runs today's version of the excluded script, which takes long.
    line != "examples/recovery/with-aws.sh" && !NOT_RUN.iter().any(|start| line.starts_with(start))
}
