//! The options of `key_mgmt_util` mean the same on either side of its configuration file.

use std::fs;

use testutils::cluster::Cluster;
use testutils::process::{kmu, run, utf8};

const COMMANDS: &str = "findKey\nlistUsers\n";

/// Options with different results, and their exit code for [`COMMANDS`].
const OPTIONS: [(&str, i32); 7] = [
    ("--on-error stop", 1),
    ("--kmu-build=B --terminal plain", 1),
    ("--no-history --on-error stop --timeout 20", 1),
    ("--terminal loud", 2),
    ("--dev", 2),
    ("--version", 0),
    ("--help", 0),
];

#[test]
fn options_may_follow_the_configuration() {
    let cluster = Cluster::new(1);
    let _daemon = cluster.run();
    let config = cluster.config();
    let config = utf8(&config);
    let script = cluster.path("script");
    fs::write(&script, COMMANDS).unwrap();
    for source in [&[][..], &["scriptfile", utf8(&script)], &["Cfm3Util", "singlecmd", "findKey"]] {
        for (options, code) in OPTIONS {
            let options: Vec<&str> = options.split(' ').collect();
            let [before, after] = [[&options[..], &[config]], [&[config], &options[..]]]
                .map(|words| run(&mut kmu(&[&words.concat(), source].concat()), COMMANDS).with_code(code));
            assert_eq!(
                (after.stdout, after.stderr),
                (before.stdout, before.stderr),
                "{options:?} {source:?}"
            );
        }
    }
}

#[test]
fn other_words_are_not_taken_for_options() {
    let cluster = Cluster::new(1);
    let _daemon = cluster.run();
    let config = cluster.config();
    let config = utf8(&config);
    for (words, unknown) in [("--bogus", "--bogus"), ("--timeout 20 --bogus", "--bogus"), ("--yes x", "x")] {
        let words: Vec<&str> = [config].into_iter().chain(words.split(' ')).collect();
        let error = run(&mut kmu(&words), "").with_code(2).stderr;
        assert_eq!(error, format!("key_mgmt_util: Error: Unknown commandline arguments: {unknown}\n"));
    }
    let command = run(&mut kmu(&[config, "--timeout", "20", "singlecmd", "listUsers", "--version"]), "");
    assert!(command.with_code(1).stdout.contains("\tError: Unknown option --version\n"));
}
