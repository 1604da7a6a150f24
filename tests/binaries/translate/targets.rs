//! A translation addresses the user and the cluster that the old script did.

use cloudhsm::internal::programs::cloudhsm_mgmt_util;

use super::Case;

const SHARE: &str = "aws-cloudhsm>shareKey 6 4 1\nDo you want to continue(y/n)?y\n";

/// Returns the start of a saved session, whose `listUsers` shows that user 4 is `names[N]` on server N.
fn session(arguments: &str, names: &[&str]) -> String {
    let mut text = format!(
        "$ cloudhsm_mgmt_util {arguments}\naws-cloudhsm>loginHSM CU alice ********\naws-cloudhsm>listUsers\n"
    );
    for (server, name) in names.iter().enumerate() {
        text +=
            &format!("Users on server {server}(127.0.1.{server}):\n    4    CU    {name}    NO    0    NO\n");
    }
    text
}

#[test]
fn an_id_means_the_user_of_the_selected_server() {
    for (server, name) in [(0, "bob"), (1, "carol")] {
        let copy = format!("aws-cloudhsm>server {server}\nserver{server}>syncUser 4 2\n");
        let new = Case::new(&(session("", &["bob", "carol"]) + &copy)).translate(&[]).with_code(0);
        assert!(new.stdout.contains(&format!("user replicate --username {name} ")), "{}", new.stdout);
        assert_eq!(new.stderr, "");
    }
}

#[test]
fn a_trial_run_takes_the_users_of_the_selected_server() {
    let setup = "createUser CU alice crypto123\n#! clone 2\ndeleteUser CU alice\n";
    let case = Case::new("loginHSM CO admin password1\nserver 2\nsyncUser 3 0\n").file("setup", setup);
    let new = case.translate(&["--setup", "setup"]).with_code(0).stdout;
    assert!(new.contains("user replicate --username alice "), "{new}");
}

#[test]
fn an_id_means_the_user_of_the_sessions_configuration() {
    let old = session("'east.cfg'", &["bob"]) + &session("west.cfg", &["carol"]) + &session("east.cfg", &[]);
    let new = Case::new(&(old + SHARE)).translate(&[]).with_code(0);
    assert!(new.stdout.contains("--username bob "), "{}", new.stdout);
    assert_eq!(new.stderr, "");
}

#[test]
fn a_name_from_another_listing_is_used_with_a_warning() {
    let old = session("west.cfg", &["carol"]) + &session("east.cfg", &[]) + SHARE;
    let new = Case::new(&old).translate(&[]).with_code(0);
    assert!(new.stdout.contains("--username carol ") && !new.stdout.contains("TODO"), "{}", new.stdout);
    assert!(new.stderr.starts_with("old:9: warning: user 4 is taken to be CU carol"), "{}", new.stderr);
}

#[test]
fn a_deleted_user_is_not_taken_from_another_listing() {
    let west = session("west.cfg", &["bob"]);
    let deletion = session("east.cfg", &[]) + "aws-cloudhsm>deleteUser CU Bob\n";
    for old in [format!("{west}{deletion}"), format!("{deletion}{west}{}", session("east.cfg", &[]))] {
        let new = Case::new(&(old + SHARE)).translate(&[]).with_code(4);
        assert!(new.stderr.contains("the name of user 4 is not known"), "{}", new.stderr);
    }

    // The other cluster still has its own bob.
    let old = west + &deletion + &session("west.cfg", &[]) + SHARE;
    assert!(Case::new(&old).translate(&[]).with_code(0).stdout.contains("--username bob "));
}

#[test]
fn an_id_that_means_two_users_is_not_translated() {
    Case::new(&(session("", &["bob", "bob"]) + SHARE)).translate(&[]).with_code(0);
    let new = Case::new(&(session("", &["bob", "carol"]) + SHARE)).translate(&[]).with_code(4);
    assert!(new.stderr.contains("the servers list different users with the ID 4"), "{}", new.stderr);
}

#[test]
fn no_option_hides_the_configuration_of_a_saved_session() {
    let mut all = ["--timeout=5", "-yf users.txt", "< users.txt 2>&1", "--yes \\\n>  --timeout 5 \\\n"]
        .map(str::to_owned)
        .to_vec();
    for option in cloudhsm_mgmt_util::command().get_arguments() {
        let value = if option.get_action().takes_values() { "'a value'" } else { "" };
        all.extend(option.get_long().map(|name| format!("--{name} {value}")));
        all.extend(option.get_short().map(|name| format!("-{name} {value}")));
    }

    for options in all {
        let code = if options.starts_with("--rehearse") { 4 } else { 0 };
        let new = Case::new(&session(&format!("{options} staging.cfg"), &[])).translate(&[]).with_code(code);
        assert!(new.stdout.contains("--config \"$CLI_CONFIG_STAGING\""), "{options}: {}", new.stdout);
    }
}

#[test]
fn no_other_word_is_taken_for_a_configuration() {
    for arguments in [
        "--dev 2",
        "--dev --setup s.txt",
        "--dev < in | tee out",
        "-y \"$CLOUDHSM_CONSOLE_CONFIG\" # test",
        "-y ${CLOUDHSM_CONSOLE_CONFIG}",
        "-y '/opt/cloudhsm/etc/cloudhsm_mgmt_util.cfg'",
        "--dev 2; echo done",
        "--dev 2| tee out",
    ] {
        let new = Case::new(&session(arguments, &[])).translate(&[]).with_code(0).stdout;
        assert!(new.contains("\ncloudhsm-cli interactive"), "{arguments}: {new}");
    }
}

#[test]
fn a_script_file_is_not_taken_for_a_configuration() {
    let old = "$ key_mgmt_util --on-error stop scriptfile keys.txt\nCommand: listUsers\n";
    let new = Case::new(old).translate(&[]).with_code(0).stdout;
    assert!(new.contains("\ncloudhsm-cli interactive"), "{new}");
}

#[test]
fn a_change_of_tool_keeps_the_cluster() {
    let old = session("staging.cfg", &[]) + "#! tool key_mgmt_util\nCommand: listUsers\n";
    let new = Case::new(&old).translate(&[]).with_code(0).stdout;
    assert_eq!(new.matches("--config \"$CLI_CONFIG_STAGING\"").count(), 2, "{new}");
}

#[test]
fn the_name_in_a_command_log_overrides_an_earlier_listing() {
    let old = session("", &["bob", "bob"]) + SHARE + "# user 4 is CU carol\n";
    let new = Case::new(&old).translate(&[]).with_code(0).stdout;
    assert!(new.contains("--username carol "), "{new}");
}

#[test]
fn a_rehearsal_is_not_translated_into_a_real_run() {
    let saved = "aws-cloudhsm>loginHSM CO admin ********\naws-cloudhsm>deleteUser CU bob\n";
    let sent = "send \"loginHSM CO admin password1\\r\"\nsend \"deleteUser CU bob\\r\"\n";
    for old in [
        format!("$ cloudhsm_mgmt_util prod --rehearse\n{saved}"),
        format!("$ cloudhsm_mgmt_util --dry-run prod\n{saved}"),
        format!("First try it with `--rehearse`:\n```\n{saved}```\n"),
        format!("# cloudhsm_mgmt_util prod --rehearse\n{saved}"),
        format!("$ hsmd exec --rehearse prod -- bash\n$ cloudhsm_mgmt_util prod\n{saved}"),
        format!("REHEARSAL on throw-away copies of 2 HSMs. The real HSMs do not change.\n{saved}"),
        format!("spawn cloudhsm_mgmt_util --rehearse\n{sent}"),
        format!("<!-- #! options --rehearse -->\n```\n{saved}```\n"),
        format!("Start `cloudhsm_mgmt_util prod --rehearse`, and enter:\n```\n{saved}```\n"),
    ] {
        let new = Case::new(&old).translate(&[]).with_code(4).stdout;
        assert!(new.contains("# TODO line 1: this was a rehearsal"), "{new}");
    }
    let reported = format!("{saved}End of the rehearsal. The real run would make 1 change:\n");
    let new = Case::new(&reported).translate(&[]).with_code(4).stdout;
    assert!(new.contains("# TODO line 3: this was a rehearsal"), "{new}");
    let new =
        Case::new(&format!("$ cloudhsm_mgmt_util prod \\\n> --dry-run\n{saved}")).translate(&[]).with_code(4);
    assert!(new.stdout.contains("# TODO line 2: this was a rehearsal"), "{}", new.stdout);
    Case::new(&format!("$ rsync --dry-run a b\n$ cloudhsm_mgmt_util prod\n{saved}"))
        .translate(&[])
        .with_code(0);

    let piped = "#!/bin/sh\nprintf '%s\\n' '#! options --rehearse' 'loginHSM CO admin password1' 'deleteUser CU bob' \
                 | cloudhsm_mgmt_util\n";
    let new = Case::new(piped).translate(&[]).with_code(0).stdout;
    assert!(new.contains("printf '%s\\n' \\\n    \"#! options --rehearse\" \\\n"), "{new}");
    let late =
        "#!/bin/sh\ncloudhsm_mgmt_util <<END\nloginHSM CO admin password1\n#! options --rehearse\nEND\n";
    let new = Case::new(late).translate(&[]).with_code(0).stdout;
    assert!(new.contains("<<END\n#! options --rehearse\nlogin "), "{new}");
}
