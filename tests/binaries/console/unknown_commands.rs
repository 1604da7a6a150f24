//! Where the data outlives the run, an unknown command or a failed `quit` holds back every later change.

use testutils::process::Exited;

use super::lasting::{Lasting, OFFICER, PIPE, assert_logged};

const KEY_TOOL: &str = "key_mgmt_util cluster < script";
const CLI: &str = "cloudhsm-cli --config cluster interactive < script";
const KEY_LOGIN: &str = "loginHSM -u CU -s alice -env PW\n";
const CLI_LOGIN: &str = "login --username admin --role admin --password password1\n";

/// For each tool: its command line, lines that settle any other failure, and a change that makes something named `new`.
const TOOLS: [(&str, &str, &str); 3] = [
    (PIPE, "loginHSM CO admin -env PW\nserver 0\nexit\n", "createUser CU new -env PW\n"),
    (KEY_TOOL, KEY_LOGIN, "genSymKey -t 31 -s 32 -l new\n"),
    (CLI, CLI_LOGIN, "user create --username new --role crypto-user --password password1\n"),
];

/// `cloudhsm-cli` prints a refusal in its response, and the old tools on standard error.
#[track_caller]
fn assert_shown(ended: &Exited, part: &str) {
    assert!(ended.stdout.contains(part) || ended.stderr.contains(part), "{}{}", ended.stdout, ended.stderr);
}

fn count_new(lasting: &Lasting) -> usize {
    let listed = lasting.0.play("loginHSM CU alice password1\nlistUsers\nlistKeys\n").with_code(0).stdout;
    listed.split_whitespace().filter(|word| word.starts_with("new")).count()
}

#[test]
fn no_later_login_or_selection_settles_it() {
    let lasting = Lasting::new();
    let long = "x".repeat(65_537);
    for (way, settling, change) in TOOLS {
        let failed_quit = if way == KEY_TOOL { "exit 0" } else { "quit now" };
        for line in
            ["lgoin -u CU -s bob", "node 1", "quit;", "server1> listUsers", "user lst", failed_quit, &long]
        {
            let ended = lasting.play(way, &format!("{line}\n{settling}{change}")).with_code(1);

            assert_shown(
                &ended,
                "not run, because stdin:1 was not understood; --on-error continue overrides",
            );
        }
    }
    assert_eq!(count_new(&lasting), 0);

    let misspelt = lasting.play(PIPE, "lsitUsers\nlistUsers\n").with_code(1);
    assert_logged(&misspelt, "did you mean listUsers?");
    assert!(misspelt.stdout.contains("Number of users found"), "{}", misspelt.stdout);
}

#[test]
fn a_line_of_cloudhsm_cli_that_begins_with_a_command_may_hold_back_changes_too() {
    let lasting = Lasting::new();
    let (way, login, change) = TOOLS.into_iter().find(|(way, ..)| *way == CLI).unwrap();
    for line in ["user crate --password it's", "logout login --username bob"] {
        assert_shown(
            &lasting.play(way, &format!("{login}{line}\n{change}")).with_code(1),
            "not run, because",
        );
    }
    assert_eq!(count_new(&lasting), 0);
}

#[test]
fn stray_answers_comments_and_invalid_arguments_hold_back_no_change() {
    let lasting = Lasting::new();
    let harmless = "y\nYes\nn\nA\nR\nI\nB\n1\n\n   \n# lgoin\n";
    let latin_1 = "printf '# Pr\\374fung\\n' | cat - script > both; mv both script;";
    for (number, (way, login, change)) in TOOLS.into_iter().enumerate() {
        let invalid = if way == CLI { "key list --wrong" } else { "getKeyInfo" };
        for round in 0..2 {
            let change = change.replace("new", &format!("new{number}{round}"));
            let before = count_new(&lasting);

            let log = lasting
                .play(&format!("{latin_1} {way}"), &format!("{login}{harmless}{invalid}\n{change}"))
                .stderr;

            assert!(count_new(&lasting) > before && !log.contains("not run"), "{way}: {log}");
        }
    }
}

#[test]
fn an_invalid_login_of_the_cli_is_settled_by_the_next_login() {
    let lasting = Lasting::new();
    let [.., (_, _, change)] = TOOLS;
    let invalid = format!("{CLI_LOGIN}--allow-unreachable login --username 'bob\n");

    assert_shown(&lasting.play(CLI, &format!("{invalid}{change}")), "stdin:2 has failed to log in");
    assert_eq!(count_new(&lasting), 0);

    lasting.play(CLI, &format!("{invalid}{CLI_LOGIN}{change}"));
    assert_eq!(count_new(&lasting), 2);
}

#[test]
fn the_option_lifts_it_and_a_test_cluster_does_not_have_it() {
    let lasting = Lasting::new();
    let script = format!("{OFFICER}node 1\ncreateUser CU new -env PW\n");

    let on_test_cluster =
        lasting.play("cloudhsm_mgmt_util --dev 1 --setup /dev/null --yes < script", &script);
    assert!(on_test_cluster.stdout.contains("createUser success"), "{}", on_test_cluster.stdout);

    lasting.play(&format!("{PIPE} --on-error continue"), &script).with_code(1);
    assert_eq!(count_new(&lasting), 2);
}
