//! The library and the tools against AWS's documented behaviour and PKCS #11 2.40.

use testutils::needs;

use crate::shell::{exec, shell};

const SCRIPT: &str = r#"python3 -B "$PROJECT/tests/applications/conformance.py""#;

#[test]
fn the_library_follows_the_tables_and_logs_each_failure() {
    needs!("pkcs11-tool", "python");
    let log = exec("", &format!("{SCRIPT} lenient")).stderr;
    for expected in [
        "C_Logout failed, returning 0x00000190 (CKR_CRYPTOKI_NOT_INITIALIZED): call C_Initialize",
        "C_CreateObject failed, returning 0x00000013 (CKR_ATTRIBUTE_VALUE_INVALID): CKA_SENSITIVE: must be true; \
         pkcs11-tool needs --sensitive",
        "(CKR_ATTRIBUTE_TYPE_INVALID): attribute 0x7654: ",
        "(CKR_MECHANISM_INVALID): CKM_AES_KEY_WRAP: needs configure-pkcs11 --aes-key-wrap-mapping",
    ] {
        let line =
            log.lines().find(|line| line.contains(expected)).unwrap_or_else(|| panic!("{expected}\n{log}"));
        let form: String = line.chars().filter(|letter| !letter.is_ascii_digit()).collect();
        assert!(form.starts_with("--T::.Z WARN [] ThreadId() [cloudhsm_pkcs::"), "{line}");
    }
    assert!(!log.contains("a session key stays"), "{log}");
}

#[test]
fn a_cluster_with_a_type_checks_arguments_strictly() {
    needs!("python");
    exec("--hsm-type hsm2m.medium --mode NON_FIPS", &format!("{SCRIPT} strict"));
}

#[test]
fn every_mechanism_does_what_its_flags_say_and_only_a_digest_ignores_a_parameter() {
    needs!("python");
    let output = exec(
        "--nodes 1",
        r#"configure-pkcs11 --config "$CLOUDHSM_CONFIG_FILENAME" --aes-key-wrap-mapping no-pad --log-level error >&2
        python3 -B "$PROJECT/tests/applications/parameters.py""#,
    );
    assert!(output.stdout.starts_with("58 mechanisms, "), "{}", output.stdout);
}

#[test]
fn the_library_works_in_exit_handlers_and_destructors_and_on_small_stacks() {
    let output = exec(
        "--nodes 1",
        r#"cc -pthread -Wall -Werror -o call_sites "$PROJECT/tests/applications/call_sites.c" -ldl
        ./call_sites "$PKCS11_MODULE_PATH" "$CLOUDHSM_PIN""#,
    );
    let places = "main coroutine thread thread_local pthread_key stack stack stack stack atexit destructor";
    assert_eq!(output.stdout, places.replace(' ', " 0\n") + " 0\n", "{}", output.stderr);
    let is_logged = |line: &str| line.contains("C_DestroyObject failed");
    assert!(output.stderr.lines().all(is_logged) && output.stderr.lines().count() == 10, "{}", output.stderr);
}

#[test]
fn options_give_the_token_of_sdk_3_and_a_log_file() {
    needs!("python");
    let output = exec(
        "",
        &format!(
            r#"configure-pkcs11 --config "$CLOUDHSM_CONFIG_FILENAME" --enable-sdk3-token --log-file "$PWD/log"
            {SCRIPT} sdk3
            grep -q CKA_SENSITIVE log"#
        ),
    );
    assert!(!output.stderr.contains("CKA_SENSITIVE"), "{}", output.stderr);
}

#[test]
fn one_hsm_fails_the_availability_check() {
    needs!("pkcs11-tool");
    let output = exec(
        "--nodes 1",
        r#"tool() { pkcs11-tool --module "$PKCS11_MODULE_PATH" --login --pin "$CLOUDHSM_PIN" "$@"; }
        pair="--keypairgen --key-type EC:secp256r1 --private --usage-sign --id 01"
        tool $pair
        configure-pkcs11 --config "$CLOUDHSM_CONFIG_FILENAME" --enable-key-availability-check
        fails tool $pair
        echo data | fails tool --sign --mechanism ECDSA-SHA256 --id 01"#,
    );
    for function in ["C_GenerateKeyPair", "C_SignInit"] {
        let start = format!("{function} failed, returning 0x00000006 (CKR_FUNCTION_FAILED)");
        let matches = |line: &str| {
            line.contains(&start) && line.contains("does not meet the availability requirements")
        };
        assert!(output.stderr.lines().any(matches), "{}", output.stderr);
    }
}

#[test]
fn configure_cli_is_silent_and_knows_aws_options() {
    needs!("jq");
    let output = shell(
        r#"configure --template cli >cli.cfg
        configure-cli --config cli.cfg -a 192.0.2.1 2001:db8::1 --enable-ecdsa-with-weak-hash-function \
            --server-client-cert-file /c.crt --server-client-key-file /c.key
        jq -e '.clusters[0].cluster | .client_key_path == "/c.key" and .options.enable_ecdsa_with_weak_hash_function' cli.cfg >&2
        fails configure-cli --config cli.cfg -a 192.0.2.1:2225
        cc -fsyntax-only -Wall -Werror -I "$PROJECT/crates/pkcs11/include" "$PROJECT/tests/applications/vendor_names.c""#,
    );
    assert_eq!(output.stdout, "");
    assert!(output.stderr.contains("pass the port with --port"), "{}", output.stderr);
}

/// Each `--dev-dir` restarts the HSMs, so every step reads what the previous one stored.
#[test]
fn restrictions_of_a_key_survive_restart_and_backup() {
    needs!("jq");
    let output = shell(
        r#"hsmd cluster init --dir a --nodes 2
        dir=a
        cli() { cloudhsm-cli --dev-dir $dir "$@"; }
        change() { cli key set-attribute --filter attr.label=$1 --name $2 --value $3; }
        cli cluster activate --password password1
        CLOUDHSM_ROLE=admin CLOUDHSM_PIN=admin:password1 cli user create --username app --role crypto-user --password password1
        export CLOUDHSM_ROLE=crypto-user CLOUDHSM_PIN=app:password1
        cli key generate-symmetric aes --key-length-bytes 32 --label later
        cli key generate-symmetric aes --key-length-bytes 32 --label born --attributes modifiable=false
        change later id 0x0102
        change later extractable false
        change later modifiable false
        fails change born encrypt true
        hsmd backup a/hsm1 --out backup
        hsmd cluster init --dir b --nodes 2 --from-backup backup
        dir=b
        fails change later id 0x03
        cli key list --verbose --filter attr.modifiable=false >keys
        jq -e '.data.matched_keys | map(.attributes | [.label, .id, .extractable]) | sort
            == [["born", "0x", true], ["later", "0x0102", false]]' keys"#,
    );
    assert_eq!(output.stdout.matches("not modifiable").count(), 2, "{}", output.stdout);
}

#[test]
fn an_hsm_replicates_that_a_key_became_unmodifiable() {
    needs!("jq");
    exec(
        "--nodes 3",
        r#"cloudhsm-cli key generate-symmetric aes --key-length-bytes 32 --label k
        hsmd fault server 2 is down
        fails cloudhsm-cli key set-attribute --filter attr.label=k --name modifiable --value false
        hsmd fault server 2 is back
        until cloudhsm-cli key list --verbose | jq -e '.data.matched_keys[0]
            | .attributes.modifiable == false and ."key-info"."cluster-coverage" == "full"'; do sleep 0.2; done"#,
    );
}

#[test]
fn the_cli_logs_a_failed_command_to_its_log_file() {
    let output = exec(
        "--nodes 1",
        r#"configure-cli --config "$CLOUDHSM_CONFIG_FILENAME" --log-file "$PWD/log"
        fails cloudhsm-cli key delete --filter attr.label=none >/dev/null
        cat log"#,
    );
    assert!(output.stdout.contains("command failed: No key matches the filter"), "{}", output.stdout);
}
