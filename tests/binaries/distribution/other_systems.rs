//! The conditions of macOS and WSL that a Linux test can create.

use std::fs;
use std::path::Path;

use testutils::needs;
use testutils::process::{Exited, quoted, run};

use crate::hints::followed_hints::shell;

fn in_new_directory(script: &str) -> Exited {
    run(&mut shell(script, tempfile::tempdir().unwrap().path()), "")
}

#[test]
fn a_test_cluster_raises_a_low_limit_on_open_files() {
    for command in [
        "cloudhsm_mgmt_util --dev 16 --clone 16 -c listUsers",
        "hsmd exec --nodes 16 -- cloudhsm-cli user list",
    ] {
        in_new_directory(&format!("ulimit -Sn 48; {command}")).with_code(0);
    }
}

#[test]
fn the_program_of_exec_gets_no_more_than_the_usual_limit_of_linux() {
    for limit in [256, 1024] {
        let script = format!("ulimit -Sn {limit}; hsmd exec --nodes 1 -- sh -c 'ulimit -Sn'");
        assert_eq!(in_new_directory(&script).with_code(0).stdout, "1024\n");
    }
}

#[test]
fn a_fault_reaches_a_clone_whose_socket_has_too_long_a_path() {
    // With the first length, the socket is reached through a link in TMPDIR. With the second, that link is too long,
    // too.
    for length in [16, 100] {
        let script = format!(
            "export TMPDIR=$PWD/{}; mkdir \"$TMPDIR\"
             hsmd exec --nodes 1 --clone 1 -- hsmd fault server 1 is down; rmdir \"$TMPDIR\"",
            "t".repeat(length)
        );
        in_new_directory(&script).with_code(0);
    }
}

#[test]
fn dev_dir_names_the_path_of_a_defect_once() {
    let script = "cloudhsm_mgmt_util --dev 1 --dev-dir kept -c listUsers; rm kept/hsm0/master.key
        cloudhsm_mgmt_util --dev-dir kept -c listUsers";
    let log = in_new_directory(script).with_code(2).stderr;
    assert_eq!(log.matches("kept/hsm0").count(), 1, "{log}");
}

#[test]
fn git_for_windows_converts_no_line_end() {
    needs!("git");
    let home = tempfile::tempdir().unwrap();
    let files = [("script", "#!/bin/sh\ntrue\n"), ("fixture", "saved on\r\nWindows\r\n")];
    for (name, text) in files {
        fs::write(home.path().join(name), text).unwrap();
    }
    let script = format!(
        "cp {} .; git init --quiet; git config core.autocrlf true; git add .; git checkout-index --all --prefix=out/",
        quoted(Path::new(env!("CARGO_MANIFEST_DIR")).join(".gitattributes"))
    );

    run(&mut shell(&script, home.path()), "").with_code(0);

    for (name, text) in files {
        assert_eq!(fs::read_to_string(home.path().join("out").join(name)).unwrap(), text);
    }
}
