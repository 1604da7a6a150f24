//! `--quiet` omits all but results and failures, and changes nothing else.

use std::fs;

use proptest::collection::vec;
use proptest::sample::select;
use proptest::test_runner::Config;
use testutils::cluster::Cluster;
use testutils::process::{console, run, utf8};

const HEAD: &str = "#! setup createUser CU alice crypto123\nloginHSM CO admin password1\n";

const STEPS: [&str; 10] = [
    "createUser CU bob crypto123\ny\n",
    "createUser CU carol -hpswd\ncrypto123\ncrypto123\nn\n",
    "createUser CU dave crypto123\n",
    "createUser CU alice crypto123\ny\nR\nI\n",
    "deleteUser CU nobody\n",
    "server 1\nlistUsers\nexit\n",
    "lsitUsers\n\n",
    "list\0Users\n",
    "loginHSM CO admin -hpswd\nlistUsers\n",
    "logoutHSM\n",
];

const OPTIONS: [&[&str]; 3] = [&[], &["--yes", "--on-refusal", "ignore"], &["-f", "/dev/stdin"]];

/// The beginnings of the lines that the option omits, besides the caution banner.
const OMITTED: [&str; 11] = [
    "Ignoring E2E",
    "Connect",
    "depending on",
    "E2E enabled",
    "aws-cloudhsm>",
    "server1>",
    "Do you want",
    "Retry/",
    "Enter ",
    "Re-enter ",
    "disconnecting",
];

fn assert_only_omits(steps: &[&str], options: &[&str]) {
    let script = HEAD.to_owned() + &steps.concat();
    let [usual, quiet] =
        [&[][..], &["--quiet"]].map(|quiet| run(console(&["--dev", "2"]).args(options).args(quiet), &script));
    let mut is_in_banner = false;
    let results = usual.stdout.lines().filter(|line| {
        is_in_banner ^= line.starts_with("***");
        !(is_in_banner
            || line.starts_with("***")
            || line.is_empty()
            || OMITTED.iter().any(|it| line.starts_with(it)))
    });
    let printed: Vec<&str> = quiet.stdout.lines().filter(|line| !line.is_empty()).collect();
    assert_eq!(printed, results.collect::<Vec<_>>());
    assert_eq!((quiet.code, quiet.stderr), (usual.code, usual.stderr));
}

proptest::proptest! {
    #![proptest_config(Config { cases: 6, max_shrink_iters: 8, failure_persistence: None, ..Config::default() })]

    #[test]
    fn any_script_keeps_its_results(steps in vec(select(&STEPS), 1..6), options in select(&OPTIONS)) {
        assert_only_omits(&steps, options);
    }
}

#[test]
fn every_step_keeps_its_results() {
    for options in OPTIONS {
        assert_only_omits(&STEPS, options);
    }
    let output =
        run(&mut console(&["--dev", "1", "--quiet"]), &format!("{HEAD}{}", STEPS[..5].concat())).stdout;
    assert!(!output.lines().any(str::is_empty), "{output}");
}

#[test]
fn a_failed_or_limited_start_is_still_shown() {
    let cluster = Cluster::new(1);
    let start = || run(&mut console(&[utf8(&cluster.config()), "--quiet"]), "");
    let failed = start().with_code(3).stdout;
    assert!(failed.starts_with("Connection to server ") && failed.ends_with("exiting...\n"), "{failed}");
    let _daemon = cluster.run();
    assert_eq!(start().with_code(0).stdout, "");
    fs::remove_file(cluster.path("customerCA.crt")).unwrap();
    let limited = start().stdout;
    assert!(limited.contains("limited commands mode") && !limited.contains("Connect"), "{limited}");
}

#[test]
fn json_is_unchanged_and_only_a_session_takes_the_option() {
    let json = |quiet: &[&str]| {
        run(console(&["--dev", "1", "--output", "json"]).args(quiet), &STEPS.concat()).stdout
    };
    assert_eq!(json(&["--quiet"]), json(&[]));
    for arguments in [&["--dev", "-q"][..], &["check", "--quiet", "x"], &["record", "--quiet", "x"]] {
        assert!(run(&mut console(arguments), "").with_code(2).stderr.contains("unexpected argument"));
    }
}
