//! Checks README.md, the other top-level pages and docs/: every command in a block runs as written, prints the output
//! that the page shows, and every link resolves.
//!
//! Pages assume an installation: the programs under test are in `PATH`, and stand in for those in `/opt/cloudhsm/bin`,
//! as the library under test does for `/opt/cloudhsm/lib/libcloudhsm_pkcs11.so`.
//!
//! A page's `sh` blocks run in order, in one shell. A `text` block is the output of the block above it, where a line
//! `…` stands for omitted lines. A `console` block is an interactive session. A `bash` block
//! changes the machine, and never runs here.
//!
//! An attribute after a block's language, which readers do not see, keeps test code out of the examples:
//!
//! * `text exit=N`: the output includes standard error, as on a terminal, and the commands exit with N.
//! * `save=PATH`: the block is a file that the page tells its reader to save.
//! * `file=PATH`: the block is equal to that file.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, clippy::panic, reason = "a test fails by panicking")]

mod console;
mod guard;
mod guard_tests;
mod page;
mod play;

use std::collections::BTreeSet;
use std::path::Path;
use std::thread;

use libtest_mimic::{Arguments, Trial};
use page::Page;
use tempfile::TempDir;
use testutils::environment::clean_command;

/// The lines that are not run, each with the reason.
const NOT_RUN: &[(&str, &str)] = &[
    ("cargo build --release", "cargo has built the programs under test"),
    ("cargo build", "cargo has built the programs under test"),
    ("export PATH=\"$PWD/target/debug:$PATH\"", "the programs under test are in the path already"),
    ("export PATH=\"/opt/cloudhsm/bin:$PATH\"", "the programs under test are in the path already"),
    ("sudo install -d -o \"$(id -u)\" /opt/cloudhsm /opt/cloudhsm/etc", "changes the machine"),
    (
        "tar -xzf cloudhsm-mgmt-util-*-linux-x86_64.tar.gz -C /opt/cloudhsm --strip-components 1",
        "packaging/try unpacks it",
    ),
    ("cargo smoke", "runs other tests; .ci/bare runs it"),
    ("tests/run", "runs this test"),
    (".ci/run", "runs this test"),
    (".ci/run quick", "runs this test"),
    ("cargo test --test transcripts -- create_user", "a test"),
    ("cargo test --release --test soak -- --seconds 600 --seed 7", "takes minutes"),
    ("TRANSCRIPTS=overwrite cargo test --test transcripts", "would make any output the expected one"),
    ("DOCS=overwrite cargo test --test docs", "would make any help the expected one"),
    ("cargo bench --bench speed", "takes minutes, and programs that this test does not install"),
    ("benches/first-prompt HEAD", "takes minutes"),
    ("benches/first-prompt --tests HEAD", "takes minutes"),
    ("cargo install --locked --path . --root ~/.local", "changes the machine"),
    ("mkdir -p ~/.local/lib && cp target/release/libcloudhsm_pkcs11.so ~/.local/lib/", "changes the machine"),
    ("packaging/release --native", "takes minutes; the release workflow runs it"),
    ("sudo yum install ./target/dist/*.x86_64.rpm", "changes the machine"),
    ("sudo apt-get install ./target/dist/*_amd64.deb", "packaging/try-deb installs it"),
    ("python3 -m venv .venv && . .venv/bin/activate", "packaging/try installs the wheel"),
    ("pip install target/dist/*x86_64.whl", "packaging/try installs the wheel"),
    (
        "mkdir -p ~/cloudhsm && tar -xzf target/dist/*-linux-x86_64.tar.gz -C ~/cloudhsm --strip-components 1",
        "packaging/try unpacks it",
    ),
    ("export PATH=\"$HOME/cloudhsm/bin:$PATH\"", "the programs under test are in the path already"),
    ("packaging/build-image", "takes minutes and root; .ci/run runs it"),
    (
        "docker load --input target/packaging/cloudhsm-mgmt-util-image.tar",
        "packaging/try-image does this with podman",
    ),
    (
        "docker run --detach --name account --volume hsmd:/var/lib/hsmd --network host localhost/cloudhsm-mgmt-util:4.0.0",
        "packaging/try-image does this with podman",
    ),
    ("docker exec account hsmd wait /var/lib/hsmd/account", "packaging/try-image does this with podman"),
    (
        "docker run --detach --name account --volume hsmd:/var/lib/hsmd --volume /tmp/credentials:/credentials:ro \\",
        "packaging/try-image does this with podman",
    ),
    ("    --publish 127.0.0.1:4225:4225 \\", "packaging/try-image does this with podman"),
    (
        "    --publish 127.10.1.4:2225:20000 --publish 127.10.1.5:2225:20001 --publish 127.11.1.4:2225:20100 \\",
        "packaging/try-image does this with podman",
    ),
    (
        "    localhost/cloudhsm-mgmt-util:4.0.0 service --dir /var/lib/hsmd/account \\",
        "packaging/try-image does this with podman",
    ),
    (
        "    --listen 0.0.0.0:4225 --credentials /credentials --hsm-ports 20000-20199",
        "packaging/try-image does this with podman",
    ),
    ("/opt/cloudhsm/bin/hsmd cluster init /var/lib/hsmd", "packaging/try-installed runs it"),
    ("systemctl enable --now hsmd", "packaging/try-installed runs it"),
    ("systemctl stop hsmd", "changes the machine"),
    ("mv --no-target-directory /var/lib/private/hsmd /var/lib/private/hsmd.old", "changes the machine"),
    (
        "/opt/cloudhsm/bin/hsmd restore /var/lib/hsmd /srv/first.backup",
        "tests/binaries/daemon/restore.rs restores through such a link",
    ),
    ("systemctl start hsmd", "changes the machine"),
    ("pip install python-pkcs11", "tests/run installs it"),
    ("examples/recovery/with-aws.sh", "tests/aws/main.rs runs it"),
    ("fuzz/run wire -max_total_time=240", "takes minutes"),
    ("cargo install cargo-mutants --locked", "changes the machine"),
    ("git diff main >target/change.diff", "a clone for tests has no main"),
    ("cargo mutants --in-diff target/change.diff", "takes minutes"),
];

/// A page, and a check of its output.
type Output = (&'static str, fn(&str));

/// Checks of a page's output beyond what the page shows.
const OUTPUT_CHECKS: &[Output] = &[
    ("README.md", the_key_is_copied_and_shared),
    ("docs/reference/configuration.md", all_hsms_are_configured),
    ("docs/hsms/deployment.md", both_hsms_are_up),
    ("docs/clients/jce.md", the_jar_is_made_of_the_build_under_test),
    ("docs/quorum.md", the_quorum_creates_a_user),
    ("docs/recovery.md", all_hashes_are_equal),
];

/// A named check of all pages.
type Check = (&'static str, fn(&[Page]));

fn main() {
    let pages = Page::all();
    let runnable = pages.iter().filter(|page| !page.blocks.is_empty());
    let mut trials: Vec<_> = runnable.map(|page| page_trial(page.clone())).collect();
    let checks: [Check; 8] = [
        ("every exception is needed", every_exception_is_needed),
        ("links lead somewhere", links_lead_somewhere),
        ("the index leads to every page", the_index_leads_to_every_page),
        ("pages that programs name exist", pages_that_programs_name_exist),
        ("programs have the options that pages name", programs_have_the_options),
        ("lines are short", lines_are_short),
        ("exit codes are those of the help", exit_codes_are_those_of_the_help),
        ("messages are those of the programs", messages_are_those_of_the_programs),
    ];
    for (name, check) in checks {
        let pages = pages.clone();
        trials.push(Trial::test(name, move || {
            check(&pages);
            Ok(())
        }));
    }
    for (name, test) in guard_tests::TESTS {
        trials.push(Trial::test(name, move || {
            test();
            Ok(())
        }));
    }
    libtest_mimic::run(&Arguments::from_args(), trials).exit();
}

fn page_trial(page: Page) -> Trial {
    Trial::test(page.path.clone(), move || {
        let runs = |line: &str| NOT_RUN.iter().all(|(except, _)| *except != line);
        // A skipped test is reported under the name of its thread, and this harness does not name its threads.
        let named = thread::Builder::new().name(page.path.clone());
        let probed = page.clone();
        if !named.spawn(move || play::has_tools(&probed, runs))?.join().unwrap() {
            return Ok(());
        }
        let sandbox = play::Sandbox::new();
        // The README starts a cluster in the checkout, where its reader may have one already.
        let copy = (page.path == "README.md").then(|| sandbox.checkout(Path::new(".")));
        let printed = sandbox.play(&page, copy.as_ref().map_or(Path::new("."), TempDir::path), runs)?;
        for (_, check) in OUTPUT_CHECKS.iter().filter(|(path, _)| *path == page.path) {
            check(&printed.concat());
        }
        Ok(())
    })
}

fn every_exception_is_needed(pages: &[Page]) {
    let lines: Vec<&str> =
        pages.iter().flat_map(|page| &page.blocks).flat_map(|block| block.script.lines()).collect();
    for (line, reason) in NOT_RUN {
        assert!(lines.contains(line), "{line}: is on no page ({reason})");
    }
    for (path, _) in OUTPUT_CHECKS {
        assert!(pages.iter().any(|page| page.path == *path), "{path}");
    }
}

fn links_lead_somewhere(pages: &[Page]) {
    for page in pages {
        for link in page.links() {
            let (path, anchor) = link.split_once('#').unwrap_or((&link, ""));
            assert!(Path::new(path).exists(), "{}: {link}", page.path);
            let target = pages.iter().find(|page| page.path == path);
            let is_there = anchor.is_empty() || target.is_some_and(|page| page.anchors().contains(anchor));
            assert!(is_there, "{}: {link}", page.path);
        }
    }
}

fn the_index_leads_to_every_page(pages: &[Page]) {
    const INDEX: &str = "docs/README.md";
    assert!(pages[0].links().any(|link| link == INDEX), "README.md has no link to {INDEX}");

    let index = pages.iter().find(|page| page.path == INDEX).unwrap();
    let links: BTreeSet<String> = index.links().collect();
    for page in pages[1..].iter().filter(|page| page.path != INDEX) {
        assert!(links.contains(&page.path), "{}", page.path);
    }
}

/// Checks the pages that help texts, messages and examples name. Rust comments are exempt: they invent file names.
fn pages_that_programs_name_exist(pages: &[Page]) {
    let grep = ["-rhIF", "--exclude=*.md", ".md", "src", "crates", "examples"];
    let found = String::from_utf8(clean_command("grep").args(grep).output().unwrap().stdout).unwrap();
    let lines = found.lines().filter(|line| !line.trim_start().starts_with("//"));
    let named: Vec<_> = lines.flat_map(|line| markdown_names(line).map(move |name| (line, name))).collect();
    assert!(named.len() > 20, "{named:?}");

    for (line, name) in named {
        let exists = if line.contains("with_manual(") {
            Path::new("docs").join(name).is_file()
        } else if name.contains('/') {
            Path::new(name).is_file()
        } else {
            // A message such as "see the manual's hsmd.md" names no directory.
            pages.iter().any(|page| Path::new(&page.path).ends_with(name))
        };
        assert!(exists, "there is no page {name}: {line}");
    }
}

/// Returns the names of Markdown files in a line, such as `docs/quorum.md` in "See docs/quorum.md."
fn markdown_names(line: &str) -> impl Iterator<Item = &str> {
    let words = line.split(|letter: char| !letter.is_alphanumeric() && !"/._-".contains(letter));
    let names = words.map(|word| word.trim_end_matches('.'));
    names.filter(|name| Path::new(name).extension().is_some_and(|extension| extension == "md"))
}

fn programs_have_the_options(pages: &[Page]) {
    for program in play::PROGRAMS {
        let manual = play::program(program).args(["--generate", "man"]).output().unwrap().stdout;
        let manual = String::from_utf8(manual).unwrap().replace("\\-", "-");
        // The changelog also names options that are gone.
        for page in pages.iter().filter(|page| page.path != "CHANGELOG.md") {
            let spans =
                page.code_spans().into_iter().filter(|span| span.split_whitespace().next() == Some(program));
            for option in spans.flat_map(str::split_whitespace).filter(|word| word.starts_with("--")) {
                assert!(manual.contains(option), "{}: {program} {option}", page.path);
            }
        }
    }
}

/// Tables, generated text and the programs' output are exempt.
fn lines_are_short(pages: &[Page]) {
    for page in pages {
        let output: Vec<&str> =
            page.blocks.iter().filter_map(|block| block.shown.as_deref()).flat_map(str::lines).collect();
        let lines = page.by_hand().lines().filter(|line| !line.starts_with('|') && !output.contains(line));
        let long: Vec<_> = lines.filter(|line| line.chars().count() > 120).collect();
        assert!(long.is_empty(), "{}: {long:#?}", page.path);
    }
}

fn exit_codes_are_those_of_the_help(pages: &[Page]) {
    for (program, count, paths) in [
        ("cloudhsm_mgmt_util", 6, &["docs/scripts.md"][..]),
        ("key_mgmt_util", 4, &["docs/reference/key_mgmt_util.md"]),
    ] {
        let help = String::from_utf8(play::program(program).arg("--help").output().unwrap().stdout);
        let help = help.unwrap();
        let codes: Vec<_> = help.lines().filter_map(|line| line.trim().split_once("  ")).collect();
        let codes: Vec<_> = codes.into_iter().filter(|(code, _)| code.parse::<u8>().is_ok()).collect();
        assert_eq!(codes.len(), count, "{help}");
        for page in pages.iter().filter(|page| paths.contains(&page.path.as_str())) {
            for (code, meaning) in &codes {
                assert!(
                    page.text.contains(&format!("| {code} | {meaning}")),
                    "{}: {code} {meaning}",
                    page.path
                );
            }
        }
    }
}

/// Checks that the messages in docs/troubleshooting.md occur in the source.
fn messages_are_those_of_the_programs(pages: &[Page]) {
    let found =
        clean_command("grep").args(["-rh", "--include=*.rs", "", "src", "crates"]).output().unwrap().stdout;
    let source = String::from_utf8(found).unwrap();
    let page = pages.iter().find(|page| page.path == "docs/troubleshooting.md").unwrap();
    let first_cells = page.text.lines().filter_map(|line| line.strip_prefix("| `")?.split_once("` |"));
    let messages: Vec<&str> = first_cells.map(|(message, _)| message).collect();
    assert!(messages.len() > 20, "{messages:?}");
    for part in messages.iter().flat_map(|message| message.split('…')) {
        assert!(source.contains(part), "{part}");
    }
}

fn the_jar_is_made_of_the_build_under_test(printed: &str) {
    assert!(printed.starts_with(&format!("/tmp/{}/debug/cloudhsm-jce-", play::TARGET)), "{printed}");
}

/// The README's example runs twice: as a script, and for its recording.
fn the_key_is_copied_and_shared(printed: &str) {
    for result in
        ["syncKey success", "shareKey success on server 0", "shareKey success on server 1", "[=kcv-1]"]
    {
        assert_eq!(printed.matches(result).count(), 2, "{result}: {printed}");
    }
}

fn the_quorum_creates_a_user(printed: &str) {
    let (_, approved) = printed.rsplit_once("aws-cloudhsm>approveToken").unwrap();
    let (approved, _) = approved.split_once("disconnecting from servers").unwrap();
    assert_eq!(approved.matches("approveToken success on server").count(), 2, "{printed}");
    let (_, created) = approved.split_once("Creating User alice(CU) on 2 nodes\n").unwrap();
    assert_eq!(created.matches("createUser success on server").count(), 2, "{printed}");
    assert_eq!(created.matches("Num of tokens = 0\n").count(), 2, "{printed}");
}

fn all_hashes_are_equal(printed: &str) {
    let hashes: Vec<&str> = printed.split("Key Hash:\n").skip(1).map(|rest| &rest[..64]).collect();
    assert_eq!(hashes.len(), 4, "{printed}");
    assert!(hashes.iter().all(|hash| *hash == hashes[0]), "{hashes:?}");
    assert_eq!(printed.matches("\n6(o),7(o)\n").count(), 4, "{printed}");
}

fn both_hsms_are_up(printed: &str) {
    let up = printed.lines().filter(|line| line.starts_with("hsmd_up{") && line.ends_with(" 1"));
    assert_eq!(up.count(), 2, "{printed}");
}

fn all_hsms_are_configured(printed: &str) {
    assert_eq!(printed.matches("Updating server config in cloudhsm_mgmt_util.cfg\n").count(), 2, "{printed}");
    assert!(printed.contains("Updating 'cloudhsm_mgmt_util.cfg' from cluster state\n"), "{printed}");
    for node in 1..=3 {
        assert!(printed.contains(&format!("Connected to server '127.0.3.{node}'")), "{printed}");
    }
}
