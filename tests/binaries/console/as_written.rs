//! On a lasting cluster, a script runs as it is written, or stops.

use testutils::cluster::PASSWORD;
use testutils::test_keys::rsa_key;

use super::lasting::{ALICE, DELETE_BOB, FILE, Lasting, OFFICER, PIPE, RECORD, assert_logged};

const CHECK: &str = "cloudhsm_mgmt_util check --config cluster --yes";
const DEMAND: &str = "#! options --rehearse\n";
const LISTING: &str = "aws-cloudhsm>listUsers\n…\n";
const SESSION: &str = "aws-cloudhsm>loginHSM CO admin -env PW\n…\naws-cloudhsm>deleteUser CU bob\n…\n";

#[test]
fn a_directive_that_cannot_be_applied_ends_the_script() {
    let lasting = Lasting::new();
    for (directive, named) in [
        ("server 1 is down", "--rehearse"),
        ("server 1 is dwon", "the form is"),
        ("Sever1 is down", "the form is"),
        ("clock +1 day", "--rehearse"),
        ("options --tiemout 2", "the form is"),
        ("options on error stop", "the form is"),
        ("option --yes", "the form is"),
        ("tool kmu", "the form is"),
        ("tol key_mgmt_util", "the form is"),
        ("sign --officer carol token", "needs a test cluster"),
    ] {
        for way in [PIPE.to_owned(), FILE.to_owned(), "key_mgmt_util cluster scriptfile script".to_owned()] {
            let ended =
                lasting.play(&way, &format!("#! {directive}\n#! tool cloudhsm_mgmt_util\n{DELETE_BOB}"));
            assert_logged(&ended.with_code(2), named);
        }
    }
    assert!(!lasting.has_deleted_bob());
}

#[test]
fn fixtures_and_comments_are_passed_over_and_a_fault_on_request() {
    let lasting = Lasting::new();
    let passed = "#!/bin/sh\n#! cluster 5\n#! setup createUser CU x password1\n#! clone 1\n#! clone it first\n\
        #! next key 9\n#! note well\n#! server names follow\n#! too slow\n#! sign off first\n#! rehearsed in May\n\
        #! release\n#! rerun\n";
    for way in [PIPE, FILE] {
        lasting.play(way, &format!("{passed}{DELETE_BOB}")).with_code(0);
        assert!(lasting.has_deleted_bob());
    }

    let fault = format!("#! server 1 is down\n{DELETE_BOB}");
    lasting.play(&format!("{FILE} --on-error continue"), &fault).with_code(0);
    assert!(lasting.has_deleted_bob());
    lasting.play(FILE, &format!("#! options --on-error continue\n{fault}")).with_code(0);
    assert!(lasting.has_deleted_bob());
    lasting.play(&format!("{PIPE} --on-error continue"), &format!("#! tool kmu\n{DELETE_BOB}")).with_code(2);
    assert_logged(&lasting.play(&format!("{FILE} --rehearse"), &fault), "No user and no key would change");
    assert!(!lasting.has_deleted_bob());
}

#[test]
fn a_script_signs_with_a_key_file_but_a_page_does_not_do_so_unseen() {
    let lasting = Lasting::new();
    lasting.write("admin.key", &rsa_key("admin"));
    lasting.write("token", "a registration");
    let sign = "#! sign --key admin.key --public-key admin.pub token";
    let register = "registerQuorumPubKey CO admin token token.sig admin.pub";

    for way in [FILE, RECORD] {
        let ended = lasting.play(way, &format!("{OFFICER}{sign}\n{register}\n")).with_code(0);
        assert!(ended.stdout.contains("registerQuorumPubKey success on server 1"), "{}", ended.stdout);
    }

    lasting.write("page.md", &format!("<!-- {sign} -->\n\n```\naws-cloudhsm>listUsers\n…\n```\n"));
    assert_logged(
        &lasting.run(&format!("{CHECK} page.md")).with_code(2),
        "a hidden line needs a test cluster",
    );
    lasting.write("page.md", &format!("<!-- #! run -->\n```\n{OFFICER}{sign}\nlistUsers\n```\n"));
    lasting.run(&format!("{CHECK} page.md")).with_code(0);
}

#[test]
fn a_script_that_demands_a_rehearsal_runs_only_where_nothing_lasts() {
    let lasting = Lasting::new();
    let continuing = format!("{PIPE} --on-error continue");
    let named = format!("CLOUDHSM_CLUSTER_DIR=cluster {PIPE}");
    for demand in [
        "#! options --rehearse",
        "#! options --yes --dry-run",
        "#! rehearse",
        "#!Dry-run",
        "#! options rehearse",
        "#! rehearsal",
        "#! reherse",
        "#! dry run",
        "#! opts --rehearse --timeout 5",
        "#! options=--rehearse",
        "#! dry run only",
        "#! cluster 2 --rehearse",
        "#! cloudhsm_mgmt_util prod --rehearse",
    ] {
        for way in [FILE, PIPE, RECORD, &continuing, &named] {
            lasting.play(way, &format!("{demand}\n{DELETE_BOB}")).with_code(2);
        }
    }
    lasting
        .play("cloudhsm_mgmt_util --dev 1 --dev-dir kept -f script", &format!("{DEMAND}listUsers\n"))
        .with_code(2);

    // The directive starts no new session, so the login above it stays.
    let script = format!("{OFFICER}{DEMAND}deleteUser CU bob\n");
    for _ in 0..2 {
        assert_logged(&lasting.play(&format!("{FILE} --rehearse"), &script).with_code(0), "DELETE  user bob");
    }
    let setup = "#! setup createUser CU bob password1\n";
    lasting
        .play("PW=password1 cloudhsm_mgmt_util --dev 1 -f script", &format!("{setup}{script}"))
        .with_code(0);
    assert!(!lasting.has_deleted_bob());
}

#[test]
fn no_line_above_a_demand_runs_for_real() {
    let lasting = Lasting::new();
    let delete_key = format!("loginHSM -u CU -s alice -p {PASSWORD}\ndeleteKey -k 6\n");
    let delete_by_cli = format!(
        "login --username admin --role admin --password {PASSWORD}\nuser delete --username bob --role crypto-user\n"
    );
    let cases = [
        (PIPE.to_owned(), DELETE_BOB.to_owned()),
        (RECORD.to_owned(), DELETE_BOB.to_owned()),
        (format!("{FILE} --on-error continue"), DELETE_BOB.to_owned()),
        (FILE.to_owned(), format!("{DELETE_BOB}quit\n")),
        ("cloudhsm_mgmt_util cluster --yes -f - < script".to_owned(), DELETE_BOB.to_owned()),
        (FILE.to_owned(), format!("#! tool key_mgmt_util\n{delete_key}")),
        ("key_mgmt_util cluster scriptfile script".to_owned(), delete_key.clone()),
        ("key_mgmt_util cluster < script".to_owned(), delete_key),
        ("cloudhsm-cli --config cluster interactive < script".to_owned(), delete_by_cli),
    ];
    for (way, lines) in &cases {
        assert_logged(&lasting.play(way, &format!("{lines}{DEMAND}")).with_code(2), "pass --rehearse");
        assert!(!lasting.has_deleted_bob(), "{way}");
        lasting.play(FILE, &format!("{ALICE}getKeyInfo 6\n")).with_code(0);
    }

    let latin1 = "(printf '#! options --rehearse # Pr\\374fung\\n'; cat script) > latin1";
    lasting.play(&format!("{latin1}; cloudhsm_mgmt_util cluster --yes < latin1"), DELETE_BOB).with_code(2);
    assert!(!lasting.has_deleted_bob());

    // Reading ahead neither consumes the file, nor looks at the part that an earlier program has consumed.
    for _ in 0..2 {
        let way = "{ read -r first; cloudhsm_mgmt_util cluster --yes; } < script";
        lasting.play(way, &format!("{DEMAND}{DELETE_BOB}")).with_code(0);
        assert!(lasting.has_deleted_bob());
    }
}

#[test]
fn the_recording_of_a_rehearsal_is_replayed_only_as_one() {
    let lasting = Lasting::new();
    lasting.play(&format!("{RECORD} --rehearse > a.transcript"), DELETE_BOB).with_code(0);

    for options in ["", "--update", "--on-error continue"] {
        let refused = lasting.run(&format!("{CHECK} {options} a.transcript")).with_code(2);
        assert_logged(&refused, "pass --rehearse");
    }
    for _ in 0..2 {
        lasting.run(&format!("{CHECK} --rehearse a.transcript")).with_code(0);
    }
    assert!(!lasting.has_deleted_bob());
}

#[test]
fn check_runs_nothing_of_a_file_that_starts_a_rehearsal() {
    let lasting = Lasting::new();
    let block = |lines: &str| format!("```console\n{lines}```\n\n");
    let skip = "<!-- #! skip -->\n";
    let start = "$ cloudhsm_mgmt_util cluster --rehearse\n";
    let transcript = lasting.play(&format!("{RECORD} --rehearse"), DELETE_BOB).stdout.replace(DEMAND, "");

    let shell = block("$ hsmd exec --rehearse cluster -- bash -l # a shell\n");
    let real = block(&format!("$ cloudhsm_mgmt_util cluster\n{SESSION}"));
    for (name, text) in [
        ("a.md", block(&format!("{start}{SESSION}"))),
        ("a.md", block("$ sudo /opt/bin/cloudhsm_mgmt_util \\\n  --dry-run cluster\n") + &block(SESSION)),
        ("a.md", shell.clone() + &block(SESSION)),
        ("a.md", format!("{skip}{}{}", block(start), block(SESSION))),
        ("a.md", format!("{skip}{}{}", block(&format!("{start}{LISTING}")), block(SESSION))),
        ("a.md", block(&format!("$ $CMU cluster --rehearse\n{SESSION}"))),
        ("a.md", block(&format!("$ cloudhsm_mgmt_util cluster\u{a0}\"--rehearse\">log\n{SESSION}"))),
        ("a.md", block(&format!("$ ssh host \"cloudhsm_mgmt_util cluster --dry-run\"\n{SESSION}"))),
        ("a.transcript", format!("# $ cargo console cluster --rehearse\n{transcript}")),
        ("a.md", format!("{}<!-- #! options --rehearse -->\n\n{}", block(SESSION), block(LISTING))),
        ("a.transcript", format!("{start}{transcript}")),
        ("a.transcript", format!("# $ cloudhsm_mgmt_util cluster \\\n#     --rehearse\n{transcript}")),
        ("a.md", format!("{skip}{shell}{real}")),
        ("a.md", format!("{skip}{shell}{skip}{}{real}", block("$ ssh signer\n$ exit\n"))),
        ("a.md", block(start) + &real),
        ("a.md", format!("{skip}{shell}{skip}{}{real}", block(&format!("{start}aws-cloudhsm>quit\n")))),
        ("a.transcript", format!("# {start}{transcript}")),
        ("a.transcript", format!("{transcript}#! rehearse\naws-cloudhsm>quit\n")),
    ] {
        lasting.write(name, &text);
        let refused = lasting.run(&format!("{CHECK} {name}")).with_code(2);
        assert_logged(&refused, "pass --rehearse");
        assert_logged(&refused, "#! skip");
        assert!(!lasting.has_deleted_bob(), "{text}");
    }

    let rehearsal = block(&format!("{start}{SESSION}"));
    lasting.write("a.md", &rehearsal);
    lasting.run(&format!("{CHECK} --rehearse a.md")).with_code(0);
    let mention = "First try `cloudhsm_mgmt_util cluster --rehearse`.\n\n";
    lasting.write("a.md", &format!("{skip}{rehearsal}{}", block(LISTING)));
    lasting.run(&format!("{CHECK} a.md")).with_code(0);
    let ended = block(&format!("$ rsync --dry-run a b\n{start}{SESSION}aws-cloudhsm>quit\n"));
    let left_shell = format!("{skip}{shell}{skip}{}<!-- #! real -->\n{real}", block("$ exit\n"));
    let ended_tool = format!("{mention}{skip}{ended}{}", block(SESSION));
    for page in [&ended_tool, &ended_tool, &left_shell] {
        lasting.write("a.md", page);
        lasting.run(&format!("{CHECK} a.md")).with_code(0);
        assert!(lasting.has_deleted_bob());
    }
}

#[test]
fn a_rehearsal_in_a_page_lasts_until_the_page_shows_or_states_its_end() {
    let lasting = Lasting::new();
    let block = |lines: &str| format!("```console\n{lines}\n```\n\n");
    let skipped = |lines: &str| format!("<!-- #! skip -->\n{}", block(lines));
    let start = "$ cloudhsm_mgmt_util cluster --rehearse";
    let real = block(&format!("$ cloudhsm_mgmt_util cluster\n{SESSION}"));
    let shells = ["-- bash --rcfile rc", "-- env PS1=x bash", "-- tmux", "-- bash | tee log", "bash"];
    let in_shell =
        shells.map(|shell| (skipped(&format!("$ hsmd exec --rehearse cluster {shell}")), real.clone()));
    let in_tool = [
        format!("<!-- #! skip -->\n=== \"Linux\"\n\n    ```console\n    {start}\n    ```\n\nThen:\n\n"),
        format!("<!-- #! skip -->\n<pre>\n{start}\n</pre>\n\n"),
        skipped(start) + &skipped("$ key_mgmt_util cluster\nCommand: exit"),
        skipped("$ cmu cluster --rehearse  # check first"),
        skipped("cmu cluster --rehearse"),
        skipped("$ ./console.sh --dry-run --rehearse"),
        skipped(&format!("{start}\n$ ls\ncloudhsm_mgmt_util")),
        skipped(start) + &skipped("$ cloudhsm_mgmt_util cluster\naws-cloudhsm>quit"),
        "Start ``cloudhsm_mgmt_util cluster\n--rehearse``, and enter:\n\n".to_owned(),
        "Start `cloudhsm_mgmt_util cluster --rehearse`, and enter:\n\n".to_owned(),
        "Start `cloudhsm_mgmt_util --rehearse`, and enter:\n\n".to_owned(),
        "Start `cloudhsm_mgmt_util cluster --rehearse 2>&1 | tee log`, and enter:\n\n".to_owned(),
        "Start `cd /srv && cloudhsm_mgmt_util cluster --rehearse`, and enter:\n\n".to_owned(),
        "Start `ssh -t host 'cloudhsm_mgmt_util cluster --rehearse'`, and enter:\n\n".to_owned(),
        "Start <code>cloudhsm_mgmt_util cluster --rehearse</code>, and enter:\n\n".to_owned(),
        "Start cloudhsm_mgmt_util cluster --rehearse, and enter:\n\n".to_owned(),
        "cloudhsm-cli cannot do that, so start **cloudhsm_mgmt_util cluster --rehearse**:\n\n".to_owned(),
        "Start cloudhsm_mgmt_util cluster --rehearse now, or\ncloudhsm_mgmt_util -f a later.\n\n".to_owned(),
        "| Step | Command |\n| --- | --- |\n| 1 | cloudhsm_mgmt_util cluster --rehearse |\n\n".to_owned(),
        skipped("$ cloudhsm_mgmt_util $(cat name) --rehearse"),
        skipped("$ cloudhsm_mgmt_util check a.md && cloudhsm_mgmt_util cluster --rehearse"),
    ];
    let without_prompts = (skipped(start), format!("<!-- #! run -->\n{}", block(DELETE_BOB)));

    let in_tool = in_tool.map(|rehearsal| (rehearsal, block(SESSION)));
    for (rehearsal, steps) in in_shell.into_iter().chain(in_tool).chain([without_prompts]) {
        lasting.write("a.md", &format!("{rehearsal}{steps}"));
        assert_logged(&lasting.run(&format!("{CHECK} a.md")).with_code(2), "<!-- #! real -->");
        assert!(!lasting.has_deleted_bob(), "{rehearsal}");

        lasting.write("a.md", &format!("{rehearsal}<!-- #! real -->\n{steps}"));
        lasting.run(&format!("{CHECK} a.md")).with_code(0);
        assert!(lasting.has_deleted_bob(), "{rehearsal}");
    }

    for without_session in [
        skipped("$ cloudhsm_mgmt_util check --rehearse a.md"),
        skipped("$ hsmd exec --rehearse cluster -- cloudhsm-cli interactive\naws-cloudhsm > quit"),
        skipped("      --rehearse   Run on throw-away copies"),
        "First try `cloudhsm_mgmt_util cluster --rehearse -f leaver.txt`.\n\n".to_owned(),
        "First try `ssh host cloudhsm_mgmt_util cluster --rehearse < leaver.txt`.\n\n".to_owned(),
        "First try `cat leaver.txt | cloudhsm_mgmt_util cluster --rehearse`.\n\n".to_owned(),
        "The option `--rehearse` and `hsmd exec --rehearse` only show the changes.\n\n".to_owned(),
    ] {
        lasting.write("a.md", &(without_session + &block(SESSION)));
        lasting.run(&format!("{CHECK} a.md")).with_code(0);
        assert!(lasting.has_deleted_bob());
    }
}

#[test]
fn the_refusal_of_a_rehearsal_names_the_sentence_that_starts_it() {
    let lasting = Lasting::new();
    for sentence in [
        "Start `cloudhsm_mgmt_util cluster --rehearse`:",
        "Start cloudhsm_mgmt_util cluster --rehearse.\nIt takes < 5 s, and needs no -f here.",
        "Try cloudhsm_mgmt_util cluster --rehearse -f a, or start cloudhsm_mgmt_util cluster --rehearse:",
        "`hsmd status cluster | head && cloudhsm_mgmt_util cluster --rehearse`",
        "`cloudhsm_mgmt_util $(ls | head -1) --rehearse`",
        "`cloudhsm_mgmt_util < cluster > --rehearse`",
        "Try | cloudhsm_mgmt_util cluster --rehearse",
        "Start _cloudhsm_mgmt_util cluster --rehearse_:",
        "Start [cloudhsm_mgmt_util cluster --rehearse](rehearsal.md):",
        "Start “cloudhsm_mgmt_util cluster --rehearse”—it is safe:",
    ] {
        lasting.write("a.md", &format!("# Title\n\n{sentence}\n\n```console\n{SESSION}```\n"));
        assert_logged(&lasting.run(&format!("{CHECK} a.md")).with_code(2), "a.md:3: this is a rehearsal");
        assert!(!lasting.has_deleted_bob(), "{sentence}");
    }
}

#[test]
fn an_update_does_not_change_the_older_key_that_has_the_recorded_handle() {
    let lasting = Lasting::new();
    let script = |key: &str| {
        format!(
            "#! tool key_mgmt_util\nloginHSM -u CU -s alice -env PW\ngenSymKey -t 31 -s 32 -l new\n\
             #! tool cloudhsm_mgmt_util\n{ALICE}shareKey {key} bob 1\n"
        )
    };
    let recorded = lasting.play(RECORD, &script("7")).with_code(0).stdout;
    lasting.write("a.transcript", &recorded);
    lasting.play(FILE, &format!("{ALICE}shareKey 7 bob 0\n")).with_code(0);

    for _ in 0..2 {
        let refused = lasting.run(&format!("{CHECK} --update a.transcript")).with_code(1);
        assert_logged(&refused, "the new key's handle is not 7");
        assert!(!lasting.play(FILE, &format!("{ALICE}listKeys\n")).stdout.contains("bob"));
        assert_eq!(lasting.run("cat a.transcript").stdout, recorded);
    }

    let (creation, share) = recorded.split_at(recorded.find("#! tool cloudhsm_mgmt_util").unwrap());
    lasting.write("1.transcript", creation);
    lasting.write("2.transcript", share);
    lasting.write("2.txt", &format!("{ALICE}shareKey 7 bob 1\n"));
    for later in ["2.transcript", "2.txt"] {
        let refused = lasting.run(&format!("{CHECK} --update 1.transcript {later}")).with_code(1);
        assert_logged(&refused, "the new key's handle is not 7");
        assert!(!lasting.play(FILE, &format!("{ALICE}listKeys\n")).stdout.contains("bob"));
        assert_eq!(lasting.run("cat 1.transcript").stdout, creation);
        assert!(!refused.stderr.contains("update this file alone"), "{}", refused.stderr);
    }
    // If no later file names the handle, it may differ.
    lasting.write("2.transcript", LISTING);
    for _ in 0..2 {
        lasting.run(&format!("{CHECK} --update 1.transcript 2.transcript")).with_code(0);
    }
}

#[test]
fn quit_ends_a_script_that_is_being_recorded() {
    let lasting = Lasting::new();
    let second = format!("#! tool cloudhsm_mgmt_util\n{DELETE_BOB}");

    let ended = lasting.play(RECORD, &format!("listUsers\nquit\n{second}")).with_code(1);
    assert_logged(&ended, "line 3: warning: the session that begins here does not run");
    assert!(!lasting.has_deleted_bob());

    lasting.play(RECORD, &format!("listUsers\n{second}")).with_code(0);
    assert!(lasting.has_deleted_bob());
}

#[test]
fn a_recording_runs_none_of_the_directives_that_end_its_script() {
    let lasting = Lasting::new();
    let script = format!("{OFFICER}#! next user 500\n#! setup createUser CU erin password1\n");

    let ended = lasting.play(&format!("CLOUDHSM_CLUSTER_DIR=cluster {RECORD}"), &script).with_code(1);

    assert_logged(&ended, "script:3: not played");
    assert_eq!(ended.stdout.matches("#! setup").count(), 1, "{}", ended.stdout);
    assert_eq!(lasting.copies_of("erin"), 0);
}

#[test]
fn a_command_below_exit_holds_back_the_deletions_of_later_files() {
    let lasting = Lasting::new();
    let export = "#! tool key_mgmt_util\nloginHSM -u CU -s alice -env PW\nexit\n";
    lasting.write("later", "deleteKey -k 6\n");
    let files = format!("{FILE} -f later");

    let ended = lasting.play(&files, &format!("{export}extractMaskedObject -o 6 -out saved\n")).with_code(1);
    assert_logged(&ended, "later:1: deleteKey failed: not run, because script:4 was not run");

    assert_logged(&lasting.play(&files, &format!("{export}{DEMAND}")).with_code(2), "script:4: #! options");

    lasting.write("script", export);
    let slowly = "mkfifo slow; (cat script; sleep 0.3; echo findKey) > slow & cloudhsm_mgmt_util cluster -f slow -f later";
    assert_logged(&lasting.run(slowly).with_code(1), "slow:4 was not run");

    let piped = "(cat script; sleep 0.3; echo findKey) | cloudhsm_mgmt_util cluster -f - -f later";
    assert_logged(&lasting.run(piped).with_code(1), "stdin:4 was not run");

    lasting.play(&files, &format!("{export}\n# The end.\n")).with_code(0);
}

#[test]
fn a_later_option_excuses_no_earlier_failure() {
    let lasting = Lasting::new();
    let failure = format!("{ALICE}getKeyInfo 99\n");
    let tolerant = "#! options --on-error continue\n";
    for way in [PIPE.to_owned(), format!("{RECORD} --accept-failures")] {
        lasting.play(&way, &format!("{failure}{tolerant}{DELETE_BOB}")).with_code(1);
        assert!(!lasting.has_deleted_bob());

        lasting.play(&way, &format!("{tolerant}{failure}{DELETE_BOB}"));
        assert!(lasting.has_deleted_bob());
    }
}

#[test]
fn a_replay_does_not_delete_the_key_that_its_recording_has_made() {
    let lasting = Lasting::new();
    let generate = "#! tool key_mgmt_util\nloginHSM -u CU -s alice -env PW\ngenSymKey -t 31 -s 32 -l new\n";
    let has_key = |handle| lasting.play(FILE, &format!("{ALICE}getKeyInfo {handle}\n")).code == Some(0);

    // No line names the key 7, although `-l 7` has its number, so the replay may get another handle.
    lasting.play(&format!("{RECORD} > a.transcript"), &format!("{generate}findKey -l 7\n")).with_code(0);
    lasting.run(&format!("{CHECK} a.transcript")).with_code(0);

    // The rehearsal's new key is 9. So is the key that is made before the replay.
    let recorded =
        lasting.play(&format!("{RECORD} --rehearse"), &format!("{generate}deleteKey -k 9\n")).with_code(0);
    lasting.write("b.transcript", &recorded.stdout.replace(DEMAND, ""));
    lasting.0.generate_key("alice", "older");
    lasting.run(&format!("{CHECK} b.transcript")).with_code(1);
    assert!(has_key(9));
}
