//! Nothing harmful runs below a failure that nobody has seen, whichever tool runs the lines, and wherever they come
//! from.

use super::on_lasting_cluster;

/// `pipe` runs the file `script` in the console, or in the tool that the file names.
const PRELUDE: &str = r#"export PW=crypto12 CO_PW=officer123
pipe() { cloudhsm_mgmt_util prod --yes "$@" < script; }
write() { printf '%s\n' "$@" > script; }
CO='loginHSM CO admin -env CO_PW'
copies() { [ "$(cloudhsm_mgmt_util prod -c listUsers | grep -cw $1)" = $2 ]; }"#;

#[test]
fn a_failed_export_keeps_its_key_in_every_tool_and_source() {
    let script = r#"kmu genSymKey -t 31 -s 32 -l wrapping; kmu genSymKey -t 31 -s 32 -l key
        write '#! tool key_mgmt_util' 'loginHSM -u CU -s alice -env PW' 'exSymKey -k 7 -w 6 -out missing/k' \
            'deleteKey -k 7' findKey
        scriptfile() { key_mgmt_util prod scriptfile script; }
        for way in pipe scriptfile; do ends 1 'not run, because [a-z]*:3 has failed' $way; done
        grep 'Total number of keys present 2' output

        printf '%s\n' 'login --username alice --role crypto-user --password crypto12' \
            'key generate-file --encoding pem --path missing/k --filter attr.label=key' \
            'key delete --filter attr.label=key' > lines
        ends 1 'not run, because stdin:2 has failed' cloudhsm-cli --config prod interactive < lines

        # A later login does not settle an unknown command.
        login='loginHSM -u CU -s alice -env PW'
        printf '%s\n' "$login" 'exSymKy -k 7 -w 6 -out login.key' "$login" 'deleteKey -k 7' > lines
        ends 1 'not run, because stdin:2 was not understood' key_mgmt_util prod < lines
        kmu getKeyInfo -k 7

        ends 1 'Cfm3DeleteKey returned: 0x00' pipe --on-error continue"#;
    on_lasting_cluster(2, &format!("{PRELUDE}\n{script}"));
}

#[test]
fn nothing_changes_below_a_failed_login_or_selection_until_it_is_settled() {
    let script = r#"for failed in 'server 7' server1 'use-server 1' 'sevrer 1' $'server 0\nexti' \
            $'server 0\nexit now' 'loginHSM CO nobody -env PW' 'lognHSM'; do
            write "$CO" "$failed" 'createUser CU dave -env PW' listUsers
            ends 1 'createUser failed: not run, because' pipe
            copies dave 0
        done
        for settled in $'server 7\nexit' $'server 7\nserver 0\nexit' $'loginHSM CO nobody -env PW\n'"$CO"; do
            write "$CO" "$settled" 'createUser CU dave -env PW' 'deleteUser CU bob'
            pipe || :
            copies dave 2; copies bob 0
            co 'deleteUser CU dave' 'createUser CU bob crypto12'
        done

        printf '%s\n' 'loginHSM -u CU -s alice -env PW' 'loginHSM -u CU -s nobody -env PW' \
            'genSymKey -t 31 -s 32 -l key' findKey > lines
        ends 1 'Total number of keys present 0' key_mgmt_util prod < lines
        printf '%s\n' 'loginHSM -u CU -s alice -env PW' 'getKeyInfo -k 99' 'genSymKey -t 31 -s 32 -l key' > lines
        ends 1 'Symmetric Key Created' key_mgmt_util prod < lines
        for head in '' 'cloudhsm-cli ' 'aws-cloudhsm >'; do
            printf '%s\n' "${head}login --username nobody --role admin --password officer123" \
                'user create --username dave --role crypto-user --password crypto12' > lines
            ends 1 'not run, because stdin:1' cloudhsm-cli --config prod interactive < lines
        done

        for copied in 'server0>syncUser bob 1' 'server0> syncUser bob 1'; do
            write "$CO" 'server 0' "$copied" exit 'deleteUser CU bob'
            ends 1 'deleteUser failed: not run, because stdin:3' pipe
        done"#;
    on_lasting_cluster(2, &format!("{PRELUDE}\n{script}"));
}

#[test]
fn a_failure_on_which_nothing_depends_holds_back_no_deletion() {
    let script = r#"kmu genSymKey -t 31 -s 32 -l key
        co 'server 1' 'createUser CU half crypto12'
        deletes() { write "$@" "$CO" 'deleteUser CU bob'; pipe $OPTIONS || :; copies bob 0; }
        OPTIONS=
        for harmless in 'deleteUser CU nobody' 'createUser CU alice -env PW' exit $'logoutHSM\nlogoutHSM' compareHSM \
            $'loginHSM PRECO admin password\nchangePswd PRECO admin -env CO_PW' \
            $'loginHSM CU alice -env PW\nshareKey 6 carol 0' \
            $'#! tool key_mgmt_util\nloginHSM -u CU -s alice -env PW\ndeleteKey -k 99\ny\n#! tool cloudhsm_mgmt_util' \
            $'#! tool cloudhsm-cli\ncluster activate --password officer123\nlogout
login --username admin --role admin --password officer123
user create --username alice --role crypto-user --password crypto12\n#! tool cloudhsm_mgmt_util'; do
            deletes "$CO" "$harmless"
            co 'createUser CU bob crypto12'
        done

        # Server 0 does not get the user, unless the script answers Ignore.
        write "$CO" 'createUser CU half -env PW' A 'deleteUser CU bob'
        ends 1 'not run, because stdin:2' pipe
        deletes "$CO" 'createUser CU half -env PW' I
        co 'createUser CU bob crypto12'

        hsmd stop prod/hsm1
        write "$CO" listUsers 'deleteUser CU bob'
        ends 4 'deleteUser success on server 0' pipe --allow-unreachable"#;
    on_lasting_cluster(2, &format!("{PRELUDE}\n{script}"));
}

#[test]
fn the_rule_holds_wherever_the_data_outlives_the_run() {
    let script = r#"echo 'createUser CU dave crypto12' > setup
        write 'loginHSM CO admin password1' xyzzy 'deleteUser CU dave'
        ends 1 'not run, because stdin:2' cloudhsm_mgmt_util --dev 1 --dev-dir kept --setup setup < script
        ends 1 'deleteUser success' cloudhsm_mgmt_util --dev 1 --setup setup < script
        for config in '$CLOUDHSM_CONSOLE_CONFIG' copy.cfg; do
            ends 1 'deleteUser success' hsmd exec --setup setup -- \
                sh -c "cp \$CLOUDHSM_CONSOLE_CONFIG copy.cfg; cloudhsm_mgmt_util $config < script"
        done

        write xyzzy '#! server all lacks CU dave' listUsers
        ends 1 'stdin:2: #! server all lacks CU dave: not run' cloudhsm_mgmt_util --dev-dir kept < script
        grep -w dave output | grep CU"#;
    on_lasting_cluster(1, &format!("{PRELUDE}\n{script}"));
}

#[test]
fn a_recording_or_a_check_names_a_member_that_a_change_has_missed() {
    let script = r#"write "$CO" 'changePswd CU bob -env PW'
        cloudhsm_mgmt_util record --disposable --config prod --yes script > saved
        hsmd cluster add-member prod; hsmd start prod
        jq '.servers |= .[:2]' prod/cloudhsm_mgmt_util.cfg > prod/two.cfg
        ends 1 'saved:.*changePswd' cloudhsm_mgmt_util check --disposable --config prod/two.cfg saved
        fails cloudhsm_mgmt_util record --disposable --config prod/two.cfg --yes --accept-failures script > printed
        [ ! -s printed ]"#;
    on_lasting_cluster(2, &format!("{PRELUDE}\n{script}"));
}

#[test]
fn a_files_quit_ends_the_server_mode_that_it_has_entered() {
    let script = r#"write 'server 1' quit
        cloudhsm_mgmt_util prod --yes -c "$CO" -f script -c 'createUser CU dave -env PW'
        copies dave 2
        write quit
        cloudhsm_mgmt_util prod --yes -c "$CO" -c 'server 1' -f script -c 'createUser CU erin -env PW'
        copies erin 1"#;
    on_lasting_cluster(2, &format!("{PRELUDE}\n{script}"));
}
