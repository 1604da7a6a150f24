//! Under `hsmd exec`, a script for AWS's tools reaches the test cluster, if the machine has no other.

use std::{env, fs};

use testutils::cover::OPT;
use testutils::environment::clean_command;
use testutils::process::{Exited, hsmd, program_path, run};
use testutils::{needs, needs_cover};

/// Installs the programs and the templates in `/opt`, as a package does.
const INSTALL: &str = r#"
ETC=/opt/cloudhsm/etc
mkdir -p $ETC
ln -s "$PROGRAMS" /opt/cloudhsm/bin
cp "$SOURCE/config/cloudhsm_client.cfg" "$SOURCE/config/cloudhsm_mgmt_util.cfg" $ETC
export ETC PATH=/opt/cloudhsm/bin:$PATH
"#;

/// Runs shell commands on a machine with the package, in an empty directory that has this file `script`.
fn with_package(commands: &str, script: &str) -> Exited {
    let home = tempfile::tempdir().unwrap();
    fs::write(home.path().join("script"), script).unwrap();
    let mut shell = clean_command("unshare");
    shell.args(["--map-root-user", "--mount", "sh", "-ec", &format!("{}{INSTALL}{commands}", OPT.script())]);
    shell.env("PROGRAMS", program_path("hsmd").parent().unwrap()).env("SOURCE", env::current_dir().unwrap());
    run(shell.current_dir(&home), "")
}

#[test]
fn the_example_runs_with_the_command_of_the_manual_on_a_read_only_installation() {
    needs_cover!(OPT);
    let command = "/opt/cloudhsm/bin/hsmd exec --setup setup.txt -- ./script.sh";
    for page in ["README.md", "docs/aws-scripts.md"] {
        assert!(fs::read_to_string(page).unwrap().contains(command), "{page}");
    }
    let ran = with_package(
        &format!(r#"mount -o remount,bind,ro /opt; cd "$SOURCE/examples/aws_script"; {command}"#),
        "",
    );
    let ran = ran.with_code(0);
    assert_eq!(ran.stdout.matches("createUser success").count(), 2, "{}", ran.stdout);
    assert!(ran.stdout.contains("Key Handle: 6"), "{}", ran.stdout);
    assert_eq!(ran.stderr, "");
}

#[test]
fn every_name_of_an_installed_file_gives_the_session_of_the_variable() {
    needs_cover!(OPT);
    let script = r#"
        console() { cloudhsm_mgmt_util "$@" -c listUsers 2>&1; }
        keys() { key_mgmt_util "$@" singlecmd listUsers 2>&1; }
        same() { printed=$("$@"); [ "$printed" = "$($1 "$CLOUDHSM_CONSOLE_CONFIG")" ]; echo same; }
        for tool in console keys; do
            same $tool
            same $tool $ETC/cloudhsm_mgmt_util.cfg
            same $tool /opt/cloudhsm//etc/cloudhsm_mgmt_config.cfg
        done
        same keys $ETC/cloudhsm_client.cfg
        [ ! -d $ETC ] || { cd $ETC; same console cloudhsm_mgmt_util.cfg; same console ../etc/cloudhsm_mgmt_config.cfg; }
    "#;
    for (preparation, count) in [(":", 9), ("rm $ETC/*", 9), ("rm -r $ETC", 7)] {
        let ran = with_package(&format!("{preparation}; hsmd exec -- sh -e script"), script).with_code(0);
        assert_eq!(ran.stdout, "same\n".repeat(count), "{preparation}");
    }
}

#[test]
fn the_session_has_directives_and_protects_key_files_but_lacks_the_clone() {
    needs_cover!(OPT);
    let script = r#"
        cloudhsm_mgmt_util $ETC/cloudhsm_mgmt_util.cfg -c listUsers | grep -c '^Users on server'
        key_mgmt_util singlecmd loginHSM -u CU -s app -p password1 genSymKey -t 31 -s 32 -l a | grep -c 'Node id'
        key_mgmt_util singlecmd loginHSM -u CU -s app -p password1 genSymKey -t 31 -s 32 -l b > /dev/null
        key_mgmt_util singlecmd loginHSM -u CU -s app -p password1 exSymKey -k 6 -w 7 -out my.key > /dev/null
        cat my-old.key
        RUST_LOG=debug cloudhsm_mgmt_util -c quit 2>&1 | grep -c "hsmd exec is used.*$CLOUDHSM_CONSOLE_CONFIG"
        cloudhsm_mgmt_util -c '#! server 1 is down' -c listUsers > /dev/null || echo "code $?"
    "#;
    let commands = "echo precious > my.key; touch -d yesterday my.key; hsmd exec --clone 1 -- sh -e script";
    // `key_mgmt_util` lists its nodes for the login, and again for the new key.
    assert_eq!(with_package(commands, script).with_code(0).stdout, "2\n4\nprecious\n1\ncode 4\n");
}

#[test]
fn everything_else_keeps_its_error() {
    needs_cover!(OPT);
    let console = "cloudhsm_mgmt_util -c listUsers";
    let installed = &format!("{console} $ETC/cloudhsm_mgmt_util.cfg");
    let placeholder = "%%HSM_IP_ADDRESS%%";
    let other_copy = r#"cp "$CLOUDHSM_CONSOLE_CONFIG" copy.cfg; export CLOUDHSM_CONSOLE_CONFIG=copy.cfg"#;
    let cases = [
        (format!("sed -i s/{placeholder}/127.0.0.9/ $ETC/cloudhsm_client.cfg; {installed}"), placeholder),
        (format!("echo damaged > $ETC/cloudhsm_mgmt_config.cfg; {installed}"), placeholder),
        (format!("sed -i '$d' $ETC/cloudhsm_mgmt_util.cfg; {installed}"), "cloudhsm_mgmt_util.cfg: "),
        (format!("ln -s missing $ETC/cloudhsm_mgmt_config.cfg; {console}"), "required arguments"),
        (format!("{other_copy}; {installed}"), placeholder),
        (format!("{installed} $ETC/cloudhsm_mgmt_config.cfg"), placeholder),
        (format!("{console} $ETC/cloudhsm_mgmt_utl.cfg"), "No such file"),
        (format!("{console} $ETC/cloudhsm_client.cfg"), "cloudhsm_client.cfg: "),
        (format!("{console} --clone 1"), "required arguments"),
        ("key_mgmt_util --clone 1 singlecmd listUsers".to_owned(), "--clone"),
        (
            "echo listUsers | cloudhsm_mgmt_util record --config $ETC/cloudhsm_mgmt_util.cfg -".to_owned(),
            placeholder,
        ),
        ("cloudhsm_mgmt_util sign".to_owned(), "required arguments"),
    ];
    for (script, error) in cases {
        let failed = with_package("hsmd exec --nodes 1 -- sh -e script", &script).with_code(2);
        assert!(failed.stderr.contains(error) && failed.stdout.is_empty(), "{script}: {}", failed.stderr);
    }
    assert!(with_package(installed, "").with_code(2).stderr.contains(placeholder));
}

const ACTIVATION: &str = r#"
set timeout $env(TEST_WAIT_SECONDS)
spawn /opt/cloudhsm/bin/cloudhsm_mgmt_util /opt/cloudhsm/etc/cloudhsm_mgmt_util.cfg
foreach {prompt line} {
    aws-cloudhsm> enable_e2e
    aws-cloudhsm> {loginHSM PRECO admin password}
    aws-cloudhsm> {changePswd PRECO admin co12345}
    (y/n)? y
    aws-cloudhsm> logoutHSM
    aws-cloudhsm> {loginHSM CO admin co12345}
    aws-cloudhsm> quit
} {
    expect -exact $prompt { send "$line\r" } default { exit 1 }
}
expect eof
"#;

#[test]
fn without_a_setup_an_expect_script_activates_the_cluster() {
    needs!("expect");
    needs_cover!(OPT);
    let shown = with_package("hsmd exec --no-setup -- expect script", ACTIVATION).with_code(0).stdout;
    assert_eq!(shown.matches("changePswd success").count(), 2, "{shown}");
    assert_eq!(shown.matches("loginHSM success").count(), 4, "{shown}");
    let (banner, _) = shown.split_once("aws-cloudhsm>").unwrap();
    assert!(!banner.contains("hsmd") && !banner.contains("warning"), "{banner}");
}

#[test]
fn without_a_setup_there_is_no_crypto_user_and_no_clone() {
    let mut exec =
        hsmd(&["exec", "--no-setup", "--", "sh", "-c", "echo ${CLOUDHSM_PIN-no} ${CLOUDHSM_ROLE-no}"]);
    exec.env("CLOUDHSM_PIN", "outer:password1").env("CLOUDHSM_ROLE", "admin");
    assert_eq!(run(&mut exec, "").with_code(0).stdout, "no no\n");

    for option in ["--setup=/dev/null", "--clone=1"] {
        let refused = run(&mut hsmd(&["exec", "--no-setup", option, "--", "true"]), "").with_code(2);
        assert!(refused.stderr.contains("cannot be used with"), "{}", refused.stderr);
    }
}
