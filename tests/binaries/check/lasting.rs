//! On a lasting cluster, `check` and `record` only read.

use std::fs;

use super::page::fenced;
use crate::console::lasting::{ALICE, DELETE_BOB, FILE, Lasting, OFFICER, assert_logged};

const CHECK: &str = "cloudhsm_mgmt_util check --config cluster";
const RECORD: &str = "cloudhsm_mgmt_util record --config cluster";
const KEY_LOGIN: &str = "loginHSM -u CU -s alice -env PW\n";
const CLI_LOGIN: &str = "export CLOUDHSM_ROLE=admin CLOUDHSM_PIN=admin:$PW;";

pub(super) fn with_prompts(prompt: &str, script: &str) -> String {
    script.lines().flat_map(|line| [prompt, line, "\n"]).collect()
}

/// Returns the cluster's users and keys, with each user's number of failed logins.
fn state(lasting: &Lasting) -> String {
    lasting
        .0
        .play("listUsers\nloginHSM CU bob password1\nlistKeys\nloginHSM CU alice password1\nlistKeys\n")
        .stdout
}

/// Returns the highest number of failed logins that an HSM has counted for admin.
fn failed_logins(lasting: &Lasting) -> usize {
    let users = lasting.0.play("listUsers\n").stdout;
    let rows = users.lines().map(|line| Vec::from_iter(line.split_whitespace()));
    rows.filter(|row| row.get(2) == Some(&"admin")).map(|row| row[4].parse().unwrap()).max().unwrap()
}

#[test]
fn a_file_with_a_change_runs_nothing_whatever_its_form_and_options() {
    let lasting = Lasting::new();
    let before = state(&lasting);
    let cli = ("aws-cloudhsm > ", "user list\n");
    for ((prompt, first), change) in [
        (("aws-cloudhsm>", OFFICER), "deleteUser CU bob"),
        (("aws-cloudhsm>", OFFICER), "createU CU dave -env PW"),
        (("aws-cloudhsm>", OFFICER), "getToken 3 admin token"),
        (("aws-cloudhsm>", ALICE), "shareKey 6 bob 1"),
        (("Command: ", KEY_LOGIN), "genSymKey -t 31 -s 32 -l new -sess"),
        (("Command: ", KEY_LOGIN), "delToken -tf token"),
        (cli, "user --allow-unreachable delete --username bob --role crypto-user"),
    ] {
        let script = format!("{first}{change}\n");
        let session = with_prompts(prompt, &script);
        lasting.write("a.transcript", &session);
        lasting.write("a.md", &fenced(&session));
        lasting.write("b.md", &format!("<!-- #! run -->\n{}", fenced(&script)));
        for (command, place) in [
            (format!("{CHECK} a.transcript"), "a.transcript:2"),
            (format!("{CHECK} --update --accept-failures a.md"), "a.md:3"),
            (format!("{CHECK} b.md"), "b.md:4"),
            (format!("{CHECK} --update script"), "script:2"),
            (format!("cat script | {RECORD}"), "/dev/stdin:2"),
        ] {
            let line = format!("{CLI_LOGIN} {command} --yes --on-error continue");

            let refused = lasting.play(&line, &script).with_code(2);

            assert_logged(
                &refused,
                &format!("{place}: nothing was run, because this command makes a change"),
            );
            for way in ["--rehearse", "--disposable", "-f SCRIPT"] {
                assert_logged(&refused, way);
            }
        }
    }
    assert_eq!(state(&lasting), before);
}

#[test]
fn no_text_around_a_change_lets_it_run() {
    let lasting = Lasting::new();
    let deletion = fenced(&with_prompts("aws-cloudhsm>", DELETE_BOB));
    let continued = "aws-cloudhsm > user \\\n> <verb> --username bob --role crypto-user";
    for page in [
        format!("First try it with `--rehearse`:\n\n{deletion}"),
        fenced("$ cloudhsm_mgmt_util --dev 2") + &deletion,
        format!("<!-- #! cluster 2 -->\n{deletion}"),
        format!("<!-- #! options --on-error continue -->\n{deletion}"),
        format!("<!-- #! options --disposable -->\n{deletion}"),
        fenced(continued),
    ] {
        lasting.write("a.md", &page);
        let line = format!("{CLI_LOGIN} CLOUDHSM_CLUSTER_DIR=cluster {CHECK} --yes --var verb=delete a.md");
        assert_logged(&lasting.run(&line).with_code(2), "only read a lasting cluster");
        assert!(!lasting.has_deleted_bob(), "{page}");
    }
}

#[test]
fn a_file_that_only_reads_watches_the_cluster() {
    let lasting = Lasting::new();
    let script = format!("{ALICE}listUsers\ndeleteUser -h\ngetKeyInfo 99\nserver 0\ngetKeyInfo 6\n");
    lasting.play(&format!("{RECORD} --accept-failures script > a.transcript"), &script).with_code(0);
    let prose = "When cloudhsm_mgmt_util has finished, run certbot renew --dry-run\n\n";
    let skipped = format!("<!-- #! skip -->\n{}", fenced("aws-cloudhsm>deleteUser CU bob"));
    let start = "$ cloudhsm_mgmt_util cluster --rehearse\naws-cloudhsm>listUsers";
    lasting.write("b.md", &format!("{prose}{skipped}{}", fenced(start)));
    lasting.run(&format!("for i in 1 2; do {CHECK} a.transcript b.md; done")).with_code(0);

    // Neither a difference nor a refused file keeps the later files from running.
    lasting.play(FILE, DELETE_BOB).with_code(0);
    lasting.write("change.transcript", &with_prompts("aws-cloudhsm>", DELETE_BOB));
    let report = lasting.run(&format!("{CHECK} change.transcript a.transcript b.md")).with_code(2).stdout;
    assert!(report.ends_with("1 transcript passed, 1 differs, 1 invalid\n"), "{report}");
    lasting.run(&format!("{CHECK} --update a.transcript; {CHECK} a.transcript")).with_code(0);
}

#[test]
fn what_a_command_writes_goes_to_the_scratch_directory() {
    let lasting = Lasting::new();
    lasting.0.generate_key("alice", "wrapping");
    lasting.write("old.key", "precious");
    let script = format!(
        "{KEY_LOGIN}exSymKey -k 6 -w 7 -out old.key\ngetAttribute -o 6 -a 3 -out label\n#! file label\n"
    );

    for option in ["", "--disposable", "--rehearse"] {
        let line = format!("{RECORD} {option} script | tee a.transcript; {CHECK} {option} a.transcript");
        assert!(lasting.play(&line, &script).with_code(0).stdout.contains("\nfirst"));

        assert_eq!(fs::read_to_string(lasting.0.scratch_file("old.key")).unwrap(), "precious");
        assert!(!lasting.0.path("../label").exists());
    }
}

#[test]
fn a_file_that_shows_a_failed_login_runs_nothing() {
    let lasting = Lasting::new();
    let single = "<!-- #! run -->\n```\nCLOUDHSM_ROLE=admin CLOUDHSM_PIN=admin:wrong123 cloudhsm-cli key list\n```\n\
        <!-- #! output -->\n";
    let cli_failure = "{\n  \"error_code\": 1,\n  \"data\": \"Wrong password\"\n}";
    for page in [
        fenced("aws-cloudhsm>loginHSM CO admin wrong123\n...\nloginHSM failed[..]"),
        fenced(
            "Command: loginHSM -u CU -s alice -p wrong123\n...\nCfm3LoginHSM returned: [..] HSM Error: [..]\n...",
        ),
        fenced(&format!(
            "aws-cloudhsm > login --username admin --role admin --password wrong123\n{cli_failure}"
        )),
        single.to_owned() + &fenced(cli_failure),
    ] {
        lasting.write("a.md", &page);

        assert_logged(&lasting.run(&format!("{CHECK} a.md")).with_code(2), "this login is shown to fail");
        assert_eq!(failed_logins(&lasting), 0, "{page}");
        lasting.run(&format!("{CHECK} --rehearse a.md")).with_code(0);
    }
}

#[test]
fn an_unexpected_failure_of_a_login_ends_the_run() {
    let lasting = Lasting::new();
    let single = "CLOUDHSM_ROLE=admin CLOUDHSM_PIN=admin:wrong123 cloudhsm-cli key list\n";
    lasting.write("console.md", &fenced(&with_prompts("aws-cloudhsm>", &OFFICER.repeat(2))));
    lasting.write("singles.md", &format!("<!-- #! run -->\n{}", fenced(&single.repeat(2))));
    lasting.write("pin.transcript", &"#! tool cloudhsm-cli\naws-cloudhsm > key list\n".repeat(2));
    lasting.write("script", &OFFICER.repeat(2));

    for command in [
        format!("{CHECK} console.md console.md"),
        format!("{CHECK} singles.md singles.md"),
        format!("{CHECK} --update --accept-failures pin.transcript pin.transcript"),
        format!("{CHECK} --update --accept-failures script script"),
        format!("{RECORD} --accept-failures script"),
    ] {
        let ended =
            lasting.run(&format!("PW=wrong123; {CLI_LOGIN} {command} --on-error continue")).with_code(1);

        assert_logged(&ended, "stopped here, because a login has failed");
        assert_eq!(failed_logins(&lasting), 1, "{command}");
        assert_eq!(ended.stdout.is_empty(), command.starts_with(RECORD), "{}", ended.stdout);
        lasting.run("cloudhsm_mgmt_util cluster -c 'loginHSM CO admin -env PW'").with_code(0);
    }
    assert_eq!(lasting.run("cat script").stdout, OFFICER.repeat(2));
}

#[test]
fn below_a_failed_login_no_output_is_compared() {
    let lasting = Lasting::new();
    lasting.write("script", &format!("{OFFICER}listUsers\n#! tool key_mgmt_util\nlistUsers\n"));
    lasting.run(&format!("{RECORD} script > a.transcript")).with_code(0);

    let ended = lasting.run(&format!("PW=wrong123; {CHECK} a.transcript")).with_code(1);

    let changed = ended.stdout.lines().skip(2).filter(|line| line.starts_with(['-', '+']));
    assert!(ended.stdout.contains("+loginHSM failed"), "{}", ended.stdout);
    assert_eq!(changed.filter(|line| !line.contains("loginHSM")).count(), 0, "{}", ended.stdout);
}

#[test]
fn a_rehearsal_is_advised_only_for_the_directives_that_it_accepts() {
    let lasting = Lasting::new();
    for (directive, code) in [("next user 9", 0), ("sign --officer carol token", 2)] {
        lasting.write("a.txt", &format!("#! {directive}\nlistUsers\n"));
        let record = "cloudhsm_mgmt_util record --config cluster a.txt";

        let log = lasting.run(record).with_code(2).stderr;
        assert!(log.contains("needs a test cluster"), "{log}");
        assert_eq!(log.contains("--rehearse"), code == 0, "{log}");
        lasting.run(&format!("{record} --rehearse")).with_code(code);
    }
}

#[test]
fn directives_and_sample_values_are_for_test_clusters_even_if_the_variable_names_the_cluster() {
    let lasting = Lasting::new();
    let listing = fenced("aws-cloudhsm>listUsers");
    let values = "<!-- #! var password=password1 -->\n";
    for variable in ["", "CLOUDHSM_CLUSTER_DIR=cluster"] {
        for (page, reason) in [
            (format!("<!-- #! run listUsers -->\n{listing}"), "a hidden line needs a test cluster"),
            (format!("<!-- #! setup deleteUser CU bob -->\n{listing}"), "`#! setup` needs a test cluster"),
            (fenced("aws-cloudhsm>#! next user 9\naws-cloudhsm>listUsers"), "`#! next` needs a test cluster"),
            (format!("<!-- #! server all lacks CU bob -->\n{listing}"), "a fault needs a test cluster"),
            (format!("{values}{}", fenced("aws-cloudhsm>loginHSM CO admin <password>")), "has no value"),
            (
                format!("{values}{}", fenced("aws-cloudhsm>loginHSM CO admin -hpswd\nEnter password:")),
                "answers",
            ),
        ] {
            lasting.write("a.md", &page);
            assert_logged(&lasting.run(&format!("{variable} {CHECK} a.md")).with_code(2), reason);
        }
        let script = "#! server all lacks CU bob\nlistUsers\n";
        let log = lasting.play(&format!("{variable} {FILE}"), script).with_code(2).stderr;
        assert!(log.contains("needs a test cluster") && !log.contains("hsmd fault"), "{log}");
    }
    assert!(!lasting.has_deleted_bob());

    // A drill goes through `hsmd fault`, which says what it has removed.
    let drill = lasting.run("CLOUDHSM_CLUSTER_DIR=cluster hsmd fault server all lacks CU bob").with_code(0);
    assert_logged(&drill, "removed CU bob from server 0, server 1;");
}

#[test]
fn a_lasting_cluster_takes_the_spelling_of_a_placeholder_but_not_its_value() {
    let lasting = Lasting::new();
    let session = fenced("aws-cloudhsm>loginHSM CU ${WHO} -env PW");
    lasting.write("a.md", &format!("<!-- #! var $WHO=bob -->\n{session}"));

    assert_logged(&lasting.run(&format!("{CHECK} a.md")).with_code(2), "<WHO> has no value");
    lasting.run(&format!("{CHECK} --var WHO=bob a.md")).with_code(0);
}
