//! After a common mistake, the message names the cause and the next step.

use crate::shell::{exec, shell};

#[track_caller]
fn assert_contains_all(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "no {part:?} in:\n{text}");
    }
}

#[test]
fn share_key_names_the_obstacle() {
    let output = exec(
        "--nodes 1",
        r#"key_mgmt_util "$CLOUDHSM_CONSOLE_CONFIG" singlecmd loginHSM -u CU -s app -p password1 genECCKeyPair -i 2 -l pair
        printf '%s\n' 'loginHSM CU app password1' 'shareKey 6 1 1' 'shareKey 7 3 1' 'shareKey 7 1 1' |
            fails cloudhsm_mgmt_util "$CLOUDHSM_CONSOLE_CONFIG" --yes --on-refusal abort"#,
    );
    assert_contains_all(
        &output.stderr,
        &["Key 6 is a public key", "User 3 owns key 7", "User 1 is not a CU"],
    );
}

#[test]
fn missing_files_are_named_with_a_next_step() {
    for program in
        ["cloudhsm_mgmt_util no.cfg", "key_mgmt_util no.cfg", "cloudhsm-cli --config no.cfg user list"]
    {
        assert_contains_all(
            &shell(&format!("fails {program}")).stderr,
            &["no.cfg: No such file", "hsmd cluster init"],
        );
    }
    for program in ["cloudhsm_mgmt_util", "fails key_mgmt_util", "fails cloudhsm-cli user list #"] {
        let output = exec(
            "--nodes 1",
            &format!(r#"rm "$CLOUDHSM_CLUSTER_DIR/customerCA.crt"; {program} "$CLOUDHSM_CONSOLE_CONFIG""#),
        );
        assert_contains_all(
            &(output.stdout + &output.stderr),
            &["opy the cluster's customerCA.crt to /", "/cluster/customerCA.crt"],
        );
    }
}

#[test]
fn the_missing_ca_certificate_of_a_dev_directory_is_named() {
    shell(
        r#"cloudhsm_mgmt_util --dev 1 --dev-dir kept -c quit; rm kept/customerCA.crt
        fails cloudhsm_mgmt_util --dev-dir kept -c quit 2> log
        cp kept/hsm0/customerCA.crt "$(sed -n 's/.*not exist at given path; copy .*customerCA.crt to //p' log)"
        cloudhsm_mgmt_util --dev-dir kept -c quit"#,
    );
}

#[test]
fn the_tools_name_each_others_commands() {
    let output = shell(
        "fails cloudhsm-cli listUsers
        echo createUser CU a b | fails cloudhsm-cli --dev 1 interactive
        fails cloudhsm_mgmt_util --dev 1 -c 'user list'
        fails cloudhsm_mgmt_util --dev 1 -c 'key delete --filter attr.label=a'",
    );
    assert_contains_all(
        &output.stderr,
        &[
            "here, use: user list",
            "use: user create",
            "here, use listUsers",
            "in key_mgmt_util, use deleteKey",
        ],
    );
}

#[test]
fn the_debug_log_of_the_library_has_each_request() {
    testutils::needs!("jq", "pkcs11-tool");
    let script = r#"debug=$CLOUDHSM_CLUSTER_DIR/debug.cfg
        jq '.logging = {log_type: "term", log_level: "debug"}' "$CLOUDHSM_CONFIG_FILENAME" > "$debug"
        CLOUDHSM_CONFIG_FILENAME=$debug pkcs11-tool --module "$LIBRARY" --login --pin "$CLOUDHSM_PIN" -O"#;
    let log = exec("--nodes 2", script).stderr;
    assert!(log.contains("operation=Login outcome=ok") && !log.contains("reconnecting"), "{log}");
}

#[test]
fn the_log_level_off_silences_the_library() {
    testutils::needs!("jq", "pkcs11-tool");
    for (level, is_logged) in [("warn", true), ("off", false)] {
        // The misspelled key causes a warning.
        let script = format!(
            r#"config=$CLOUDHSM_CLUSTER_DIR/level.cfg
            jq '.logging = {{log_level: "{level}", log_intervall: "daily"}}' "$CLOUDHSM_CONFIG_FILENAME" > "$config"
            CLOUDHSM_CONFIG_FILENAME=$config pkcs11-tool --module "$LIBRARY" -L"#
        );
        let log = exec("--nodes 1", &script).stderr;
        assert_eq!(log.contains("ThreadId("), is_logged, "{log}");
    }
}

#[test]
fn a_refused_import_names_what_is_wrong_with_the_key() {
    testutils::needs!("python");
    let output = exec("--nodes 1", r#"python3 -B "$PROJECT/tests/applications/refused_imports.py""#);
    let errors: Vec<_> =
        output.stderr.lines().filter(|line| line.contains("C_CreateObject failed")).collect();

    assert_eq!(errors.len(), output.stdout.lines().count(), "{}", output.stderr);
    for (error, cause) in errors.into_iter().zip(output.stdout.lines()) {
        assert_contains_all(error, &[cause]);
    }
}

/// Depending on the number of spare files, a new connection gets no runtime, no link, or too few links for a key.
#[test]
fn the_limit_on_open_files_is_named_instead_of_an_outage() {
    testutils::needs!("python");
    let script = r#"for spare in 0 1 2 3 4 5 6 7 8 9; do
            SPARE_FILES=$spare python3 -B "$PROJECT/tests/applications/file_limit.py"
        done"#;
    let output = exec("--nodes 2", script);
    let is_error = |line: &&str| line.contains("(CKR_DEVICE_ERROR)");
    let errors: Vec<_> = output.stderr.lines().filter(is_error).collect();

    let failures: usize = output.stdout.lines().map(|count| count.parse::<usize>().unwrap()).sum();
    assert!(failures > 0 && errors.len() == failures, "{}", output.stdout);
    for error in errors {
        assert_contains_all(error, &["limit on open files", "ulimit -n"]);
        assert!(!error.contains("check that the HSMs"), "{error}");
    }
}
