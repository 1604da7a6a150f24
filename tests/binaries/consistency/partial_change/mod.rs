//! After a change has missed an HSM, the printed advice repairs it.
//!
//! Each row runs twice for each fault: up to the advice, and then on a new cluster with the lines that follow it.

mod operator;
mod table;

use std::collections::BTreeSet;
use std::fs;

use clap::CommandFactory;
use cloudhsm::internal::cmu::COMMANDS;
use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::process::{Exited, console, hsmd, run, utf8};
use testutils::test_keys::nth_pem_key;

use operator::{answered, following_advice};
use table::{EXEMPT, GROUPS, Row};

/// No command sends one HSM as many requests.
const MAX_REQUESTS: usize = 20;

#[test]
fn each_command_has_a_row_or_an_exemption() {
    let rows: Vec<_> = GROUPS.iter().copied().flatten().map(|row| row.change).collect();
    let exempt: BTreeSet<_> = EXEMPT.iter().flat_map(|(_, names)| names.split(", ")).collect();

    let mut commands = leaf_commands(&cloudhsm::internal::cli::Line::command());
    commands.extend(COMMANDS.iter().map(|command| command.name.to_owned()));
    for name in &commands {
        let has_row = rows.iter().any(|change| change.starts_with(&format!("{name} ")));
        let is_exempt = exempt.iter().any(|prefix| format!("{name} ").starts_with(&format!("{prefix} ")));
        assert!(has_row != is_exempt, "{name} needs either a row or an exemption in table.rs");
    }
    for prefix in exempt {
        assert!(commands.iter().any(|name| name.starts_with(prefix)), "{prefix} is no command");
    }
}

fn leaf_commands(parent: &clap::Command) -> Vec<String> {
    let names = |command: &clap::Command| match leaf_commands(command).as_slice() {
        [] => vec![command.get_name().to_owned()],
        leaves => leaves.iter().map(|leaf| format!("{} {leaf}", command.get_name())).collect(),
    };
    parent.get_subcommands().flat_map(names).collect()
}

#[test]
fn advice_repairs_the_consoles_users() {
    table::CONSOLE_USERS.iter().for_each(assert_repaired);
}

#[test]
fn advice_repairs_the_consoles_keys_and_copies() {
    table::CONSOLE_KEYS.iter().for_each(assert_repaired);
}

#[test]
fn advice_repairs_the_consoles_second_factors_and_quorums() {
    table::CONSOLE_SIGNED.iter().for_each(assert_repaired);
}

#[test]
fn advice_repairs_the_clis_users() {
    table::CLI_USERS.iter().for_each(assert_repaired);
}

#[test]
fn advice_repairs_the_clis_keys_and_copies() {
    table::CLI_KEYS.iter().for_each(assert_repaired);
}

#[test]
fn advice_repairs_the_clis_quorums_and_trust_anchors() {
    table::CLI_SETTINGS.iter().for_each(assert_repaired);
}

#[test]
fn advice_closes_the_session_that_close_sessions_has_missed() {
    let cluster = Cluster::activated(2);
    let _daemon = cluster.run();
    cluster.logged_in().command("createUser CU alice password1\ny");

    // The fault meets the dry run, and then the commit. It closes only the officer's connection.
    for requests in [0, 1] {
        let mut alice = cluster.at_prompt();
        alice.command("loginHSM CU alice password1");
        let mut ended_sessions = || alice.command("getMValue 3").matches("No user is logged in").count();

        let mut officer = cluster.logged_in();
        let fault = format!("server 1 hangs up on a call after {requests}");
        run(&mut hsmd(&["fault", "--dir", utf8(&cluster.path("")), &fault]), "").with_code(0);
        let output = officer.command("closeSessions CU alice\nI");
        assert_eq!(ended_sessions(), 1, "{output}");

        let (_, advice) = output.split_once("one at a time:\n").expect(&output);
        let answered = advice.replace("-hpswd", CO_PASSWORD);
        let output = officer.command(answered.trim_end());
        assert_eq!(ended_sessions(), 2, "{output}");
    }
}

/// Takes the HSM down before the change, and then at each of its requests.
fn assert_repaired(row: &Row) {
    let deaths = (0..MAX_REQUESTS).map(|count| format!("dies after {count}"));
    let mut repairs = 0;

    for fault in ["is down".to_owned()].into_iter().chain(deaths) {
        let accident = row.accident(&fault);
        let unrepaired = play(&format!("{accident}{}", row.inspection()));
        if unrepaired.stderr.contains("never fired") {
            break;
        }
        let Some(repair) = following_advice(row, &unrepaired.stdout) else {
            // A copy that has not begun leaves the HSMs as they were.
            assert!(row.is_copy() || hsms_agree(&unrepaired), "{accident}{}", unrepaired.stdout);
            continue;
        };

        let script = format!("{accident}{repair}{}", row.inspection());
        let repaired = play(&script);
        let report = format!("{script}\n{}{}", repaired.stdout, repaired.stderr);
        assert!(hsms_agree(&repaired) && row.has_effect(&repaired), "{report}");
        assert_eq!(failures(&repaired), failures(&unrepaired), "an advised line has failed:\n{report}");
        repairs += usize::from(!row.has_effect(&unrepaired));
    }
    assert!(repairs > 0, "no fault has left anything to repair: {}", row.change);
}

impl Row {
    /// Returns the script in which the change misses an HSM, and that HSM comes back.
    fn accident(&self, fault: &str) -> String {
        let Self { preparation, missed, .. } = self;
        let outage = format!("#! server {missed} {fault}\n{}\n#! server {missed} is back", self.change);
        answered(&format!("{}{}{outage}", preparation.concat(), self.session()))
    }

    /// Returns the lines that look for the change on the HSM that missed it, and then compare all HSMs.
    fn inspection(&self) -> String {
        let officer = if self.preparation.is_empty() { "admin password2" } else { "carol password1" };
        let session = format!("#! tool cloudhsm_mgmt_util\nloginHSM CO {officer}");
        answered(&format!(
            "{INSPECTION}\n{session}\nserver {}\n{}\n{session}\ncompareHSM",
            self.missed, self.probe
        ))
    }

    fn has_effect(&self, ended: &Exited) -> bool {
        let inspected = split_at_inspection(ended).1;
        let (_, probed) = inspected.split_once(&format!("server{}>", self.missed)).unwrap();
        probed.split("aws-cloudhsm>loginHSM").next().unwrap().contains(self.effect)
    }
}

/// The lines that mark the start of the inspection in the output.
const INSPECTION: &str = "#! tool cloudhsm_mgmt_util\ninfo";

fn split_at_inspection(ended: &Exited) -> (&str, &str) {
    ended.stdout.split_once(">info\n").expect(&ended.stderr)
}

fn hsms_agree(ended: &Exited) -> bool {
    let (_, compared) = ended.stdout.rsplit_once(">compareHSM\n").expect(&ended.stderr);
    compared.contains(" the same on servers ")
        && !compared.contains("differ")
        && !compared.contains("Not compared")
}

/// Counts the reports of failures before the inspection.
fn failures(ended: &Exited) -> [usize; 2] {
    [" failed: ", "\"error_code\": 1"].map(|report| split_at_inspection(ended).0.matches(report).count())
}

/// Runs a script on two HSMs that do not replicate, beside the files that the rows name.
fn play(script: &str) -> Exited {
    let home = tempfile::tempdir().unwrap();
    for (number, name) in ["admin", "carol", "mia"].into_iter().enumerate() {
        fs::write(home.path().join(format!("{name}.key")), nth_pem_key("rsa-2048", number)).unwrap();
    }
    fs::write(home.path().join("token"), "registration").unwrap();
    fs::copy("tests/keys/version_1/ca.crt", home.path().join("ca.crt")).unwrap();

    run(console(&["--dev", "2", "--yes", "--on-refusal", "ignore"]).current_dir(&home), script)
}

#[test]
fn a_suggested_login_has_a_second_factor_only_if_that_user_needs_one() {
    for (lines, login) in [
        ("", "loginHSM CO mia -hpswd -2fa auth"),
        ("loginHSM CO MIA -hpswd -2fa other", "loginHSM CO MIA -hpswd -2fa other"),
        ("server 0\nchangePswd CO mia -hpswd\nexit", "loginHSM CO mia -hpswd -2fa auth"),
        ("changePswd CO mia -hpswd", "loginHSM CO mia -hpswd"),
        ("loginHSM CO admin -hpswd", "loginHSM CO admin -hpswd"),
    ] {
        let script =
            [table::USERS, table::MIA, table::AS_MIA, lines, "\nserver 1\nlogoutHSM\nfindAllKeys 0 0"];
        let ended = play(&answered(&script.concat()));
        let log = ended.above_summary();
        assert!(log.ends_with(&format!("Log in first: {login}\n")), "{lines}: {log}");
    }
}

#[test]
fn the_list_of_quorum_values_warns_if_it_may_not_hold_for_every_hsm() {
    let list = |lines: &str| {
        let start = "#! options --allow-unreachable\n#! tool cloudhsm-cli\n";
        let list = "\nquorum token-sign list-quorum-values";
        play(&answered(&[table::USERS, table::APPROVERS, start, table::ADMIN, lines, list].concat()))
    };
    assert!(!list("").with_code(0).stderr.contains("warning"));

    for fault in ["is down", "dies after 1"] {
        let log = list(&format!("#! server 1 {fault}")).with_code(0).stderr;
        assert!(log.contains("server 1(127.0.1.2) has not answered"), "{fault}: {log}");
    }
    for service in ["user", "quorum", "cluster"] {
        let set = format!("quorum token-sign set-quorum-value --service {service} --value 2");
        let partial = list(&format!("#! server 1 is down\n{set}\n#! server 1 is back\n#! tool cloudhsm-cli"));
        let warning =
            format!("service {service} differs: 2 on server 0(127.0.1.1), 1 on server 1(127.0.1.2)");
        assert!(partial.stderr.contains(&warning), "{}", partial.stderr);
        assert!(partial.stdout.contains(&format!("\"{service}\": 2")), "{}", partial.stdout);

        let twice = list(&format!("{set}\n{set}")).with_code(1);
        assert!(!twice.stderr.contains("warning"), "{}", twice.stderr);
    }
}
