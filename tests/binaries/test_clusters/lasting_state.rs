//! Test runs and maintenance beside an installation, or on a cluster that lasts.

use std::{env, fs};

use testutils::cluster::{Cluster, unused_net};
use testutils::cover::OPT;
use testutils::environment::clean_command;
use testutils::process::{Exited, console, program_path, quoted, run};
use testutils::{needs, needs_cover};

use super::exec_reach::REFUSAL;
use crate::hints::followed_hints::between;

/// Runs a script that must succeed, in an empty directory and with the programs in `PATH`.
#[track_caller]
pub(super) fn shell(wrapper: &[&str], script: &str) -> Exited {
    let home = tempfile::tempdir().unwrap();
    let path = format!("{}:{}", program_path("hsmd").parent().unwrap().display(), env::var("PATH").unwrap());
    run(
        clean_command("env").args(wrapper).args(["sh", "-ec", script]).env("PATH", path).current_dir(&home),
        "",
    )
    .with_code(0)
}

/// Runs a script with an empty `/opt/cloudhsm/etc` of its own, and a running cluster in `$DIR`.
#[track_caller]
fn with_installation(script: &str) -> Exited {
    let cluster = Cluster::activated(1);
    let _daemon = cluster.run();
    let directory = format!("DIR={}", cluster.path("").display());
    let script = format!("{}; mkdir -p /opt/cloudhsm/etc\n{script}", OPT.script());
    shell(&[&directory, "unshare", "--map-root-user", "--mount"], &script)
}

#[test]
fn under_exec_no_installed_file_leads_outside_the_test_cluster() {
    needs_cover!(OPT);
    let install_own = "configure --cluster \"$CLOUDHSM_CLUSTER_DIR\";";
    for (line, is_refused) in [
        ("key_mgmt_util singlecmd listUsers", true),
        ("key_mgmt_util /opt/cloudhsm/etc/cloudhsm_client.cfg singlecmd listUsers", true),
        ("cloudhsm_mgmt_util /opt/cloudhsm/etc/cloudhsm_mgmt_util.cfg -c listUsers", true),
        (
            "ln -s \"$DIR\"/*util.cfg /opt/cloudhsm/etc/link; cloudhsm_mgmt_util /opt/cloudhsm/etc/link -c listUsers",
            true,
        ),
        ("unset CLOUDHSM_CONFIG_FILENAME CLOUDHSM_PIN; cloudhsm-cli user list", true),
        (
            "CLOUDHSM_CONSOLE_CONFIG=/opt/cloudhsm/etc/cloudhsm_mgmt_util.cfg; \
             cloudhsm_mgmt_util $CLOUDHSM_CONSOLE_CONFIG -c listUsers",
            true,
        ),
        ("env -i PATH=\"$PATH\" key_mgmt_util singlecmd listUsers", true),
        ("env -i PATH=\"$PATH\" sh -c \"cloudhsm-cli user list; exit\"", true),
        ("CLOUDHSM_CLUSTER_DIR=$DIR key_mgmt_util singlecmd listUsers", true),
        ("env -i PATH=\"$PATH\" cloudhsm_mgmt_util \"$DIR\" -c listUsers", true),
        (&format!("{install_own} env -i PATH=\"$PATH\" key_mgmt_util singlecmd listUsers"), false),
        ("key_mgmt_util \"$CLOUDHSM_CONSOLE_CONFIG\" singlecmd listUsers", false),
        ("key_mgmt_util --dev 1 singlecmd listUsers", false),
        (&format!("{install_own} key_mgmt_util singlecmd listUsers"), false),
        (
            &format!("{install_own} unset CLOUDHSM_CONFIG_FILENAME CLOUDHSM_PIN; cloudhsm-cli user list"),
            false,
        ),
    ] {
        let Exited { stdout, stderr, .. } = with_installation(&format!(
            "configure --cluster \"$DIR\"; hsmd exec -- sh -ec '{line}' || echo has failed"
        ));
        assert_eq!(stdout.contains("has failed"), is_refused, "{line}: {stdout}{stderr}");
        assert_eq!((stdout + &stderr).contains(REFUSAL), is_refused, "{line}: {stderr}");
    }
}

#[test]
fn a_program_that_outlives_exec_reaches_the_installed_cluster() {
    needs_cover!(OPT);
    let script = r#"configure --cluster "$DIR"; mkfifo begin end
        echo 'read line < begin; key_mgmt_util singlecmd listUsers > end 2>&1' > daemon
        hsmd exec -- sh -c 'env -i PATH="$PATH" sh daemon > /dev/null 2>&1 &'
        echo > begin; cat end"#;
    assert!(with_installation(script).stdout.contains("Number Of Users found 2"));
}

#[test]
fn without_its_variables_check_may_still_change_the_installed_or_named_test_cluster() {
    needs_cover!(OPT);
    for config in ["/opt/cloudhsm/etc/*util.cfg", "\"$CLOUDHSM_CONSOLE_CONFIG\""] {
        let script = format!(
            r#"printf 'aws-cloudhsm>%s\n' 'loginHSM CO admin password1' 'deleteUser CU app' > a.transcript
            hsmd exec -- sh -ec 'configure --cluster "$CLOUDHSM_CLUSTER_DIR"
                env -i PATH="$PATH" cloudhsm_mgmt_util check --update --config {config} a.transcript'"#
        );
        assert!(with_installation(&script).stdout.contains("deleteUser success"), "{config}");
    }
}

#[test]
fn the_hint_of_a_tool_under_exec_works_in_the_outer_shell() {
    needs_cover!(OPT);
    let template = quoted(fs::canonicalize("config/cloudhsm_client.cfg").unwrap());
    let configured = r#"cd /opt/cloudhsm/etc; cp "$DIR/cloudhsm_mgmt_util.cfg" ."#;
    let with_template = &format!("{configured}; cp {template} .");
    for (installation, tool, arguments) in [
        (configured, "cloudhsm_mgmt_util", "-c listUsers"),
        (configured, "key_mgmt_util", "singlecmd listUsers"),
        (with_template, "key_mgmt_util", "singlecmd listUsers"),
    ] {
        let log = with_installation(&format!("{installation}; ! hsmd exec -- {tool} {arguments}")).stderr;
        assert_eq!(log.contains("%%HSM_IP_ADDRESS%%"), installation == with_template, "{log}");

        let advised = between(&log, "has that variable: ", "\n").replace('…', arguments);
        assert!(with_installation(&format!("{installation}; {advised}")).stdout.contains("app_user"));
    }
}

#[test]
fn configure_suggests_a_cluster_only_where_that_loses_nothing() {
    needs_cover!(OPT);
    let (net, _) = unused_net();
    for (preparation, options, suggests) in [
        (":", "", true),
        ("configure --template > cloudhsm_mgmt_util.cfg", "", true),
        (":", "--cmu-config other.cfg", false),
        ("echo > customerCA.crt", "", false),
        ("echo > cloudhsm-jce.cfg", "", false),
    ] {
        let log = with_installation(&format!(
            "cd /opt/cloudhsm/etc; {preparation}; ! configure --cmu {net}.1 {options}"
        ))
        .stderr;
        assert_eq!(log.contains("of hsmd: `configure --cluster DIR`"), suggests, "{preparation}: {log}");
    }
}

/// A source build has no `/opt/cloudhsm`. The script has a network of its own, because it uses the default addresses.
#[test]
fn the_first_configure_of_a_source_build_leads_to_a_working_console() {
    needs!("ip");
    needs_cover!(OPT);
    let isolated = |script: &str| {
        let script = format!("{}; ip link set lo up\n{script}", OPT.script());
        shell(&["unshare", "--map-root-user", "--mount", "--net"], &script)
    };
    let log = isolated("! configure --cmu 127.0.1.1").stderr;
    let quoted: Vec<&str> = log.split('`').skip(1).step_by(2).collect();
    let [install, create, start, client_file, console_file] = quoted[..] else { panic!("{log}") };
    assert_eq!(install, "configure --cluster DIR");
    for options in ["-a 127.0.1.1", "-m"] {
        assert_eq!(isolated(&format!("! configure {options}")).stderr, log, "{options}");
    }

    let ca_directory = between(&log, "copy its customerCA.crt to ", ".\n");
    let by_hand = format!("{client_file}; {console_file}; cp DIR/customerCA.crt {ca_directory}");
    for advised in [install, &by_hand] {
        let output = isolated(&format!(
            "{create}; trap 'hsmd stop DIR' EXIT; {start}\n{advised}\nconfigure --cmu 127.0.1.1\n\
             cloudhsm_mgmt_util /opt/cloudhsm/etc/cloudhsm_mgmt_util.cfg -c 'loginHSM PRECO admin password'"
        ));
        assert_eq!(output.stdout.matches("loginHSM success").count(), 3, "{}", output.stdout);
    }
}

/// Only root can give files away. For other users, this shows that nothing is attempted, so the hosted workflow
/// repeats this test by its name under `sudo`.
#[test]
fn what_is_added_to_a_cluster_belongs_to_the_owner_of_its_hsms() {
    let script = r#"hsmd cluster init --dir c --nodes 2 >&2
        cloudhsm-cli --dev-dir c cluster activate --password password1 >&2
        chown -R 1234:5678 c/* 2>/dev/null || true
        hsmd cluster add-member --dir c >&2
        hsmd cluster remove-member --dir c hsm0 >&2
        id=$(hsmd zeroize c/hsm1 | grep -o 'hsm-[a-z0-9]*')
        echo "$id" | hsmd zeroize c/hsm1 >&2
        hsmd cluster initialize --dir c/hsm1 --member c/hsm2 >&2
        test -e c/removed.json -a -e c/hsm2/hsmd.json -a -e c/hsm0.removed/cluster.name
        find c/* ! -uid "$(stat -c %u c/hsm1)" -o ! -gid "$(stat -c %g c/hsm1)""#;
    let ended = shell(&[], script);
    assert_eq!(ended.stdout, "");
    assert!(!ended.stderr.contains("chown"), "{}", ended.stderr);
}

#[test]
fn a_file_that_is_both_named_and_found_runs_once() {
    let home = tempfile::tempdir().unwrap();
    fs::create_dir(home.path().join("steps")).unwrap();
    let transcript = "#! cluster 1\naws-cloudhsm>server 0\nServer is in 'E2' mode...\n";
    fs::write(home.path().join("steps/a.transcript"), transcript).unwrap();

    for (arguments, summary) in [
        ("steps/a.transcript steps", "1 transcript passed\n"),
        ("steps/ ./steps/a.transcript", "1 transcript passed\n"),
        (". steps/a.transcript steps", "1 transcript passed\n"),
        ("steps steps", "2 transcripts passed\n"),
        ("steps/a.transcript steps steps/a.transcript", "2 transcripts passed\n"),
    ] {
        let checked = run(console(&["check"]).args(arguments.split(' ')).current_dir(&home), "");
        assert_eq!(checked.with_code(0).stdout, summary, "{arguments}");
    }
}

#[test]
fn an_export_under_exec_keeps_an_older_key_file_whichever_configuration_is_read() {
    let prepare = r#"
        printf 'createUser CU app password1\nloginHSM CU app password1\ngenSymKey -t 31 -s 32 -l k\n' > setup.txt
        printf '#! tool key_mgmt_util\nloginHSM -u CU -s app -env APP\nexSymKey -k 6 -w 7 -out old.key\n' > export.txt
        echo genSymKey -t 31 -s 32 -l wrapping >> setup.txt
        export APP=password1
        echo precious > old.key
        touch -d yesterday old.key"#;
    for export in [
        "tail -n 2 export.txt | key_mgmt_util copy.cfg",
        "cloudhsm_mgmt_util copy.cfg copy.cfg -f export.txt",
        "cloudhsm_mgmt_util record --config copy.cfg export.txt",
    ] {
        let printed = shell(
            &[],
            &format!(
                r#"{prepare}
                hsmd exec --nodes 1 --setup setup.txt -- sh -ec 'cp "$CLOUDHSM_CONSOLE_CONFIG" copy.cfg; {export}' >&2
                wc -c < old.key; cat old-old.key"#
            ),
        );
        assert_eq!(printed.stdout, "32\nprecious\n", "{export}");
    }
}

/// Writes a wrapped key, an IV or a masked object with each command that can, and then a file of another
/// kind. The arguments are the configurations of the two tools. Alice must have the keys 6 and 7.
const WRAP: &str = r#"
    kmu() { key_mgmt_util "$1" singlecmd loginHSM -u CU -s alice -p password1 $2; }
    kmu "$1" 'wrapKey -k 7 -w 6 -out wrapped'
    kmu "$1" 'wrapKey -k 7 -w 6 -m 10 -tag_size 16 -noheader -out bare -iv_file iv'
    kmu "$1" 'aesWrapUnwrap -w 6 -m 1 -f plain -out encrypted'
    kmu "$1" 'extractMaskedObject -o 7 -out masked'
    CLOUDHSM_ROLE=crypto-user CLOUDHSM_PIN=alice:password1 cloudhsm-cli --config "$2" key wrap aes-no-pad \
        --payload-filter attr.label=payload --wrapping-filter attr.label=first --path by-cli
    kmu "$1" 'getAttribute -o 7 -a 3 -out label'"#;

#[test]
fn only_a_throw_away_cluster_keeps_an_older_wrapped_key_iv_or_masked_object() {
    let lasting = Cluster::populated(1);
    lasting.generate_key("alice", "payload");
    let script = format!(
        r#"cat > wrap.sh <<'END'{WRAP}
END
        printf '%s\n' 'createUser CU alice password1' 'loginHSM CU alice password1' 'genSymKey -t 31 -s 32 -l first' \
            'genSymKey -t 31 -s 32 -l payload' > setup.txt
        printf 0123456789abcdef > plain
        FILES='wrapped bare iv encrypted masked by-cli'
        for file in $FILES label; do echo precious > $file; touch -d yesterday $file; done

        hsmd exec --nodes 1 --setup setup.txt -- sh -ec \
            'for run in 1 2; do sh -e wrap.sh "$CLOUDHSM_CONSOLE_CONFIG" "$CLOUDHSM_CONFIG_FILENAME"; done' >&2
        for file in $FILES; do grep -q precious $file-old; rm $file-old; done

        for run in 1 2; do sh -e wrap.sh "$LASTING" "$LASTING" >&2; done
        find . -name '*-old*'"#
    );
    assert_eq!(shell(&[&format!("LASTING={}", lasting.path("").display())], &script).stdout, "");
}
