//! A reader that closes the pipe once it has the last result, as `grep -q` does, causes no failure.

use std::fs::File;
use std::io::{BufRead, BufReader, Read, Write};
use std::process::{Command, Stdio};

use testutils::cluster::Cluster;
use testutils::environment::clean_command;
use testutils::process::{PROMPT, close_output, console, kmu, utf8};

/// Closes the pipe after the list of users, and then sends the rest of the script. Returns the exit code.
fn close_after_list(mut tool: Command, first: &str, rest: &str) -> i32 {
    let mut child = tool.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
    let mut input = child.stdin.take().unwrap();
    input.write_all(format!("{first}listUsers\n").as_bytes()).unwrap();
    let mut output = BufReader::new(child.stdout.take().unwrap());
    assert!((&mut output).lines().any(|line| line.unwrap().contains("app_user")));
    // With the next prompt, the tool has begun to wait for the rest.
    let mut rest_of_output = Vec::new();
    while !rest_of_output.ends_with(PROMPT.as_bytes()) && !rest_of_output.ends_with(b"Command:  ") {
        rest_of_output.push((&mut output).bytes().next().unwrap().unwrap());
    }
    close_output(output.into_inner());
    input.write_all(rest.as_bytes()).unwrap();
    drop(input);
    child.wait().unwrap().code().unwrap()
}

#[test]
fn the_exit_code_is_that_of_the_commands_unless_one_remains() {
    let cluster = Cluster::activated(1);
    let _daemon = cluster.run();
    let config = cluster.config();
    for (first, rest, code) in
        [("", "", 0), ("", "# The end\nquit\n", 0), ("nonsense\n", "", 1), ("", "info\n", 1)]
    {
        assert_eq!(close_after_list(console(&[utf8(&config)]), first, rest), code, "{first}{rest}");
    }
    assert_eq!(close_after_list(kmu(&[utf8(&config)]), "", "exit\n"), 0);
}

#[test]
fn grep_passes_under_pipefail_but_a_full_disk_fails() {
    let cluster = Cluster::activated(2);
    let _daemon = cluster.run();
    let mut tool = console(&[utf8(&cluster.config()), "-c", "listUsers"]);
    let script =
        r#"set -eo pipefail; for _ in {1..20}; do "$@" | grep -q admin; "$@" -c quit | grep -q admin; done"#;
    let mut shell = clean_command("bash");
    shell.args(["-c", script, "bash"]).arg(tool.get_program()).args(tool.get_args());
    assert!(shell.status().unwrap().success());
    assert_eq!(tool.stdout(File::create("/dev/full").unwrap()).output().unwrap().status.code(), Some(1));
}
