//! On a cluster that lasts, nothing is deleted below a step that has not run.

use std::fs;

use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::process::{Process, run, utf8};

use super::page::{Page, assert_has, fenced};

const LOGIN: &str = "Command: loginHSM -u CU -s alice -p crypto123";
const GO_ON: [&str; 2] = ["--on-error", "continue"];

/// A running cluster with the CU alice.
pub(super) struct Lasting(Cluster, Process);

impl Lasting {
    pub(super) fn new() -> Self {
        let cluster = Cluster::activated(1);
        let daemon = cluster.run();
        cluster
            .play(&format!("loginHSM CO admin {CO_PASSWORD}\ncreateUser CU alice crypto123\ny\n"))
            .with_code(0);
        Self(cluster, daemon)
    }

    /// Checks the files, the last of which ends by deleting a new user. Returns whether that ran, and the report.
    pub(super) fn deletes(&self, files: &[&str], deletion: &str, options: &[&str]) -> (bool, String) {
        self.0.play(&format!("loginHSM CO admin {CO_PASSWORD}\ncreateUser CU bob crypto123\ny\n"));
        let home = Page::new("");
        let mut command = testutils::process::console(&["check", "--config", utf8(&self.0.config())]);
        for (number, text) in files.iter().enumerate() {
            let last = if number + 1 == files.len() { fenced(deletion) } else { String::new() };
            command.arg(format!("{number}.md"));
            if *text != "missing" {
                fs::write(home.0.path().join(format!("{number}.md")), format!("{text}{last}")).unwrap();
            }
        }
        let ended = run(command.args(options).current_dir(home.0.path()), "");
        (!self.0.play("listUsers\n").stdout.contains("bob"), ended.stdout + &ended.stderr)
    }
}

pub(super) fn deletion() -> String {
    format!("aws-cloudhsm>loginHSM CO admin {CO_PASSWORD}\naws-cloudhsm>deleteUser CU bob")
}

#[test]
fn no_deletion_runs_below_a_step_that_has_not() {
    let cluster = Lasting::new();
    let lost = fenced("exSymKey -k 6 -w 7 -out backup.key");
    let promptless = fenced(&format!("{LOGIN}\n...\nCommand: listUsers\nexSymKey -k 6 -w 7 -out backup.key"));
    let other_handle = fenced(&format!(
        "{LOGIN}\nCommand: genSymKey -t 31 -s 32 -l a\n...\nSymmetric Key Created. Key Handle: 99\n..."
    ));
    let stated = |page: &str| format!("<!-- #! options --on-error continue -->\n{page}");
    let invalid = fenced("aws-cloudhsm>loginHSM CO admin <password>");
    for (files, options, message) in [
        (&["missing", ""][..], &[][..], "1.md: not run, because 0.md has stopped the check"),
        (&[&invalid, ""], &["--update", "--accept-failures"], "1.md: not run, because 0.md"),
        (&[&lost], &[], "0.md:1: nothing was run"),
        (&[&stated(&lost)], &[], "nothing was run"),
        (&[&promptless], &["--update"], "0.md:10: deleteUser failed: not run, because 0.md:5 was not"),
        (&[&stated(&promptless)], &["--update", "--accept-failures"], "not played"),
        (&[&fenced("aws-cloudhsm>help\nexSymKey -k 6 -w 7 -out backup.key")], &[], "not played"),
        (&["Command: exSymKey -k 6 -w 7 -out backup.key\n\n"], &[], "0.md:1: nothing was run"),
        (&["<!-- #! skip -->\n## Export\n\n```\nls\n```\n\n"], &[], "0.md:1: nothing was run"),
        (&[&other_handle], &["--update"], "not run, because 0.md:5 shows another key handle"),
    ] {
        let (has_run, report) = cluster.deletes(files, &deletion(), options);
        assert!(!has_run && report.contains(message), "{files:?}\n{report}");
        // No option lets a page run that has a warning before it starts.
        let (has_run, report) = cluster.deletes(files, &deletion(), &[options, &GO_ON].concat());
        assert_eq!(has_run, !message.contains("nothing was run"), "{files:?}\n{report}");
    }
    let by_variables = format!(
        "CLOUDHSM_ROLE=admin CLOUDHSM_PIN=admin:{CO_PASSWORD} cloudhsm-cli user \\\n  delete --username bob --role crypto-user"
    );
    assert!(!cluster.deletes(&[&format!("{lost}<!-- #! run -->\n")], &by_variables, &[]).0);
    assert!(cluster.deletes(&["<!-- #! run -->\n"], &by_variables, &[]).0);
    let hidden = "<!-- #! run export CLOUDHSM_ROLE=admin -->\n";
    assert_has(&cluster.deletes(&[hidden], &deletion(), &[]).1, "a hidden line needs a test cluster");
}

#[test]
fn a_deletion_runs_if_nothing_above_it_is_in_doubt() {
    let cluster = Lasting::new();
    let generate = format!("{LOGIN}\nCommand: genSymKey -t 31 -s 32 -l a");
    for (above, below, options) in [
        (String::new(), "\n```\n\n```\nls", &[][..]),
        (format!("<!-- #! skip -->\n{}", fenced("listUsers")), "", &[]),
        (fenced(&generate), "", &["--update"]),
    ] {
        let (has_run, report) = cluster.deletes(&[&above], &(deletion() + below), options);
        assert!(has_run, "{above}\n{report}");
    }
}

#[test]
fn a_bare_directory_without_a_shells_prompt_is_a_start_only_where_it_cannot_be_prose() {
    let cluster = Lasting::new();
    let first = fenced("$ cloudhsm_mgmt_util east");
    for (second, deletes) in [
        ("```text\ncloudhsm_mgmt_util exited\n```\n\n".to_owned(), false),
        (fenced("$ cloudhsm_mgmt_util east\ncloudhsm_mgmt_util west"), false),
        ("```sh\ncloudhsm_mgmt_util west\n```\n\n".to_owned(), false),
        ("```sh\ncloudhsm_mgmt_util east\n```\n\n".to_owned(), true),
        (fenced("sudo cloudhsm_mgmt_util west"), false),
        (fenced("cloudhsm_mgmt_util west --yes"), false),
        ("<!-- #! shell ls -->\n```sh\n$ ls\ncloudhsm_mgmt_util  configure  hsmd\n```\n\n".to_owned(), true),
        (fenced("$ key_mgmt_util east exportprivatekey -k 7"), false),
        (fenced("$ cloudhsm_mgmt_util east -yf export"), false),
        (fenced("$ cloudhsm_mgmt_util east/cloudhsm_mgmt_util.cfg -fexport"), false),
        (fenced("$ cloudhsm_mgmt_util west/cloudhsm_mgmt_util.cfg -yf export"), false),
        ("```sh\nkey_mgmt_util exsymkey -k 6 -w 7\n```\n\n".to_owned(), false),
        ("```sh\ncloudhsm_mgmt_util syncKy 6 1\n```\n\n".to_owned(), false),
        (fenced("$ cloudhsm_mgmt_util east\n./cloudhsm_mgmt_util running"), false),
        (format!("<!-- #! run -->\n{}", fenced("cloudhsm_mgmt_util west")), false),
        (format!("<!-- #! run -->\n{}", fenced("cloudhsm_mgmt_util east")), true),
        (fenced("cloudhsm_mgmt_util west\naws-cloudhsm>listUsers"), false),
        (fenced("cloudhsm_mgmt_util east\naws-cloudhsm>listUsers"), true),
    ] {
        let (has_run, report) = cluster.deletes(&[&format!("{first}{second}")], &deletion(), &[]);
        assert_eq!(has_run, deletes, "{second}\n{report}");
    }
}

#[test]
fn nothing_is_deleted_below_a_turn_to_another_cluster() {
    let cluster = Lasting::new();
    for (first, second, differs) in [
        ("", "export CLOUDHSM_CONFIG_FILENAME=west.cfg", true),
        ("", "$ export CLOUDHSM_ROLE=admin CLOUDHSM_CONFIG_FILENAME=west.cfg", true),
        ("cloudhsm_mgmt_util east.cfg", "$ sudo /opt/cloudhsm/bin/cloudhsm_mgmt_util west.cfg", true),
        ("cloudhsm_mgmt_util <east>", "cloudhsm_mgmt_util <west>", true),
        ("cloudhsm_mgmt_util", "cloudhsm_mgmt_util west.cfg", true),
        ("cloudhsm_mgmt_util east.cfg", "./cloudhsm_mgmt_util './east.cfg' # Again.", false),
        ("cloudhsm_mgmt_util $EAST", "cloudhsm_mgmt_util \"${EAST}\"", false),
        ("cloudhsm_mgmt_util east.cfg", "key_mgmt_util\ncloudhsm-cli interactive", false),
        ("cloudhsm_mgmt_util", "cloudhsm_mgmt_util /opt/cloudhsm/etc/cloudhsm_mgmt_util.cfg", false),
        ("", "# export CLOUDHSM_CONFIG_FILENAME=west.cfg", false),
    ] {
        for mark in ["", "<!-- #! run -->\n"] {
            let page = [first, second].map(|line| format!("{mark}{}", fenced(line))).concat();
            let (has_run, report) = cluster.deletes(&[&page], &deletion(), &[]);
            assert_eq!(
                (has_run, report.contains("one page for each cluster")),
                (!differs, differs),
                "{page}{report}"
            );
        }
    }
    for (second, differs) in [
        ("cloudhsm-cli interactive --config east/cloudhsm-cli.cfg", false),
        ("cloudhsm-cli interactive --config=west/cloudhsm-cli.cfg", true),
        ("CLOUDHSM_CONFIG_FILENAME=west.cfg cloudhsm-cli interactive", true),
        ("key_mgmt_util west.cfg", true),
        ("cloudhsm_mgmt_util east", false),
        ("cloudhsm_mgmt_util west --yes", true),
        ("cloudhsm_mgmt_util east west", true),
        ("cloudhsm_mgmt_util --yes west", true),
        ("cloudhsm_mgmt_util cluster", true),
        ("cloudhsm_mgmt_util verify", true),
        ("cloudhsm-cli interactive --config cluster", true),
        ("cloudhsm_mgmt_util east --all-members west", true),
        ("cloudhsm_mgmt_util --on-error stop --yes east --output=json", false),
        ("key_mgmt_util ./east/", false),
        ("key_mgmt_util west", true),
        ("cloudhsm-cli interactive --config east", false),
        ("cloudhsm-cli interactive --config east/cloudhsm-pkcs11.cfg", false),
        ("key_mgmt_util east/cloudhsm_client.cfg", false),
        ("key_mgmt_util west/cloudhsm_client.cfg", true),
        ("cloudhsm_mgmt_util east/cloudhsm_client.cfg", true),
        ("cloudhsm_mgmt_util east/cloudhsm_mgmt_util.cfg --timeout 2.5", false),
    ] {
        let page = fenced(&format!("$ cloudhsm_mgmt_util east/cloudhsm_mgmt_util.cfg\n$ {second}"));
        assert_eq!(cluster.deletes(&[&page], &deletion(), &[]).0, !differs, "{second}");
    }
}

#[test]
fn the_command_line_wins_over_the_options_of_a_file() {
    let cluster = Lasting::new();
    for (stated, given, goes_on) in
        [("stop", &GO_ON[..], true), ("continue", &["--on-error", "stop"], false), ("continue", &[], true)]
    {
        let above = format!(
            "<!-- #! options --on-error {stated} -->\n{}",
            fenced("aws-cloudhsm>deleteUser CU nobody")
        );
        assert_eq!(cluster.deletes(&[&above], &deletion(), given).0, goes_on, "{stated} {given:?}");
    }
}

#[test]
fn a_key_that_lasts_is_exported_where_the_command_says() {
    let Lasting(cluster, _daemon) = Lasting::new();
    let page = Page::new(fenced(&format!(
        "{LOGIN}\nCommand: genSymKey -t 31 -s 32 -l a\nCommand: genSymKey -t 31 -s 32 -l b\nCommand: exSymKey -k 7 -w 6 -out backup.key"
    )));
    let mut command = page.command();
    run(
        command.args(["--config", utf8(&cluster.config())]).env("CLOUDHSM_CLUSTER_DIR", cluster.path("")),
        "",
    )
    .with_code(0);
    assert_eq!(fs::read(page.0.path().join("backup.key")).unwrap().len(), 32);
}

#[test]
fn a_false_alarm_ends_as_its_refusal_says() {
    let cluster = Lasting::new();
    for line in [
        "cloudhsm_mgmt_util --version",
        "cloudhsm_mgmt_util.exe C:\\own.cfg",
        "export CLOUDHSM_CONFIG_FILENAME=own.cfg",
    ] {
        let page = |mark| fenced("$ cloudhsm_mgmt_util own.cfg") + mark + &fenced(&format!("$ {line}"));
        assert_has(
            &cluster.deletes(&[&page("")], &deletion(), &[]).1,
            "same cluster, put this line in a block of its own below <!-- #! skip -->",
        );
        assert!(cluster.deletes(&[&page("<!-- #! skip -->\n")], &deletion(), &["--strict"]).0, "{line}");
    }
}

#[test]
fn a_later_line_does_not_disarm_the_guard() {
    let block = format!(
        "$ key_mgmt_util singlecmd exSymKey -k 6 -w 7 -out backup.key\n{}\n$ export CLOUDHSM_CONFIG_FILENAME=west.cfg",
        deletion()
    );
    let (has_run, report) = Lasting::new().deletes(&[""], &block, &[]);
    assert!(!has_run && report.contains("0.md:2: nothing was run"), "{report}");
}

#[test]
fn a_mark_hides_no_line_that_may_export() {
    let cluster = Lasting::new();
    for (line, is_marked) in [
        ("sudo key_mgmt_util scriptfile export.txt", false),
        ("cat export.txt | key_mgmt_util | tee log", false),
        ("cat export.txt|&sudo /opt/cloudhsm/bin/key_mgmt_util>log|cat", false),
        ("ps ax | grep -E 'hsmd|key_mgmt_util'", true),
        ("sudo sh -c 'cat export.txt|key_mgmt_util'", false),
        ("sudo grep -v x export.txt | key_mgmt_util", false),
        ("ps ax | grep key_mgmt_util | wc", true),
        ("PW=\"$(cat pw.txt)\"", true),
        ("$ PW=$(head -n 1 <file> | tr -d x) # Read it.", true),
        ("PW=x ./export.sh", false),
        ("PW= ./export.sh", false),
        ("PW= read -rs X", true),
        ("PW= PW= cat pw.txt", true),
        ("PW= PW= ./export.sh", false),
        ("PW= cat export.txt | key_mgmt_util", false),
        ("IFS= read -rs PW", false),
        ("CLOUDHSM_PIN= cat pw.txt", false),
        ("PW=x;./export.sh", false),
        ("PW=x CLOUDHSM_PIN=y", false),
        ("PW=$(key_mgmt_util)", false),
        ("CLOUDHSM_PIN=x", false),
    ] {
        let page = format!("<!-- #! shell sudo cat ps PW= CLOUDHSM_PIN= -->\n{}", fenced(line));
        let (has_run, report) = cluster.deletes(&[&page], &deletion(), &["--strict"]);
        assert_eq!(has_run, is_marked, "{line}\n{report}");
    }
}
