//! Hints are followed literally, and lead to the result that they promise.

use std::path::Path;
use std::process::Command;
use std::{env, fs};

use testutils::cluster::{Cluster, edit_servers};
use testutils::environment::clean_command;
use testutils::needs;
use testutils::process::{Exited, cli, console, hsmd, kmu, program_path, run, utf8};

const USERS: &str = "#! setup createUser CU alice crypto123\n";

/// Returns the part of a text between two others.
#[track_caller]
pub(crate) fn between<'t>(text: &'t str, before: &str, after: &str) -> &'t str {
    text.split_once(before).and_then(|(_, rest)| rest.split_once(after)).expect(text).0
}

/// Returns a shell that runs a line with the programs in its `PATH`.
pub(crate) fn shell(line: &str, directory: &Path) -> Command {
    let path = format!("{}:{}", program_path("hsmd").parent().unwrap().display(), env::var("PATH").unwrap());
    let mut command = clean_command("sh");
    command.args(["-ec", line]).env("PATH", path).current_dir(directory);
    command
}

pub(crate) fn play(script: &str) -> Exited {
    run(&mut console(&["--dev", "2", "--yes", "--on-refusal", "ignore"]), &format!("{USERS}{script}\n"))
}

const MISSED_CHANGE: &str =
    "loginHSM CO admin password1\n#! server 1 is down\nchangePswd CO admin password2\n#! server 1 is back\n";

#[test]
fn a_login_that_one_server_has_refused_is_not_offered_again_until_it_is_repaired() {
    let differs = "The secret of admin(CO) differs on server 1.\n";
    let commands = "findAllKeys 0 0\ncompareHSM\ncreateUser CU bob crypto123\nserver 1\nfindAllKeys 0 0\n\
        server 0\nsyncUser alice 1\nexit\n";
    for login in [
        "loginHSM CO admin password2",
        "server 1\nloginHSM CO admin password2\nexit",
        "loginHSM CU alice crypto123\nloginHSM CO admin password2",
    ] {
        let log = play(&format!("{MISSED_CHANGE}{login}\n{commands}")).stderr;
        assert!(log.contains("loginHSM needs the earlier secret"), "{log}");
        assert!(log.matches(differs).count() >= 5 && !log.contains("loginHSM CO admin"), "{log}");
    }
    let repair = "server 1\nloginHSM CO admin password1\nchangePswd CO admin password2\nlogoutHSM\nexit\n";
    let output = play(&format!(
        "{MISSED_CHANGE}loginHSM CO admin password2\n{repair}findAllKeys 0 0\nloginHSM CO admin password2\ncompareHSM"
    ));
    assert!(output.above_summary().ends_with("on server 1: loginHSM CO admin -hpswd\n"), "{}", output.stderr);
}

#[test]
fn a_mistyped_password_is_not_said_to_differ() {
    for login in ["loginHSM CO admin mistyped1", "server 1\nloginHSM CO admin mistyped1"] {
        let ended =
            play(&format!("loginHSM CO admin password1\n{login}\nserver 1\nlogoutHSM\nfindAllKeys 0 0"));
        let log = ended.above_summary();
        assert!(!log.contains("differs") && log.ends_with("loginHSM CO admin -hpswd\n"), "{log}");
    }
}

#[test]
fn a_password_change_in_doubt_names_a_command_that_shows_it_to_this_user() {
    let in_doubt = |login: &str, user: &str| {
        format!("loginHSM {login}\n#! server 1 loses an answer after 1\nchangePswd {user} crypto456\n")
    };
    let officer = play(&in_doubt("CO admin password1", "CU alice"));
    assert_eq!(between(&officer.stdout, "\nUse ", " to see"), "compareHSM");
    assert!(!officer.stderr.contains("earlier"), "{}", officer.stderr);
    let selected = play(
        &(in_doubt("CO admin password1\nserver 1", "CU alice")
            + "#! server 1 is back\nexit\nloginHSM CO admin password1\ncompareHSM"),
    )
    .stdout;
    assert_eq!(between(&selected, "\nUse ", " to see"), "exit, and then compareHSM,");
    assert!(selected.contains("User alice(CU): server 0: credentials A"), "{selected}");
    let user = play(&in_doubt("CU alice crypto123", "CU alice")).stdout;
    assert!(user.contains("may have been done") && !user.contains("to see what is there"), "{user}");
}

#[test]
fn no_hint_names_a_user_or_a_login_that_cannot_help() {
    let script = "logoutHSM\nloginHSM CO admin password1\ndeleteUser CU alice1\ndeleteUser CO admin\n\
        #! tool key_mgmt_util\nlogoutHSM\nloginHSM -u CU -s admin -p password1";
    let log = play(script).stderr;
    assert!(["Log in first", "Did you mean", "Another CO"].iter().all(|hint| !log.contains(hint)), "{log}");
    assert!(log.contains("The only CO") && log.contains("A CO creates users"), "{log}");
}

#[test]
fn the_ca_certificate_of_another_server_is_not_to_be_overwritten() {
    let own = Cluster::new(1);
    let other = Cluster::new(1);
    let _daemons = (own.run(), other.run());
    let foreign = other.servers().remove(0);
    edit_servers(&own, |servers| {
        servers.push(servers[0].clone());
        for key in ["name", "hostname", "port"] {
            servers[1][key] = foreign[key].clone();
        }
    });
    for program in [console, kmu] {
        let log = run(&mut program(&[utf8(&own.config())]), "").stderr;
        assert!(log.contains("belongs to another cluster") && !log.contains("customerCA.crt"), "{log}");
    }
    run(&mut console(&[utf8(&own.config()), "-c", "enable_e2e"]), "").with_code(1);
}

#[test]
fn a_missing_or_wrong_ca_certificate_is_copied_to_its_absolute_path() {
    let cluster = Cluster::new(1);
    let other = Cluster::new(1);
    let _daemon = cluster.run();
    edit_servers(&cluster, |servers| servers[0]["e2e_encryption"]["owner_cert_path"] = "ca.crt".into());
    let path = cluster.path("ca.crt");
    let update = format!("configure --cmu {} --port {} --cmu-config", cluster.address(0), cluster.port);
    for (program, is_wrong) in [
        ("cloudhsm_mgmt_util", false),
        ("cloudhsm_mgmt_util", true),
        ("key_mgmt_util", false),
        ("key_mgmt_util", true),
        (&update, false),
    ] {
        if is_wrong {
            fs::copy(other.path("customerCA.crt"), &path).unwrap();
        }
        let start = || run(&mut shell(&format!("{program} cloudhsm_mgmt_util.cfg"), &cluster.path("")), "");
        let output = start();
        assert!(output.stderr.contains(&format!(" to {}", path.display())), "{}", output.stderr);
        assert!(!output.stdout.contains(utf8(&path)) && !output.stderr.contains("--cluster"));
        fs::copy(cluster.path("customerCA.crt"), &path).unwrap();
        assert!(!start().with_code(0).stderr.contains("customerCA.crt"));
        fs::remove_file(&path).unwrap();
    }
}

#[test]
fn stopped_hsms_are_started_by_the_first_advice_of_every_tool() {
    let cluster = Cluster::new(1);
    let config = cluster.config();
    let client = cluster.write_client_config(0, 1);
    let applications = cluster.path("cloudhsm-pkcs11.cfg");
    let mut advice = String::new();
    for mut tool in [
        kmu(&[utf8(&config)]),
        kmu(&[utf8(&config), "singlecmd", "listUsers"]),
        kmu(&[utf8(&client)]),
        cli(&["--config", utf8(&applications), "user", "list"]),
        console(&[utf8(&config)]),
    ] {
        advice = run(&mut tool, "").stderr;
        run(&mut shell(between(&advice, "`", "`"), Path::new("/")), "").with_code(0);
        assert_eq!(run(&mut tool, "").with_code(0).stderr, "");
        run(&mut hsmd(&["stop", utf8(&cluster.path(""))]), "").with_code(0);
    }
    let _daemon = cluster.run();
    let update = between(&advice, "out of date, `", "`").replace("<address of an HSM>", &cluster.address(0));
    assert!(update.contains(" --cmu-config "), "{update}");
    run(&mut shell(&update, &cluster.path("")), "").with_code(0);
}

#[test]
fn both_tools_share_a_development_cluster_by_the_option_that_they_name() {
    let home = tempfile::tempdir().unwrap();
    let advice = run(&mut console(&["--dev", "1"]), "genSymKey\n").stderr;
    assert!(run(&mut kmu(&["--dev", "1"]), "createUser\n").stderr.contains("the same --dev-dir DIR"));
    let option = between(&advice, "start both tools with the same ", "\n");
    let users = "loginHSM PRECO admin password\nchangePswd PRECO admin password1\ny\ncreateUser CU alice crypto123\ny\n";
    run(&mut shell(&format!("cloudhsm_mgmt_util {option}"), home.path()), users).with_code(0);
    let keys = "loginHSM -u CU -s alice -p crypto123\ngenSymKey -t 31 -s 32 -l payments\n";
    run(&mut shell(&format!("key_mgmt_util {option}"), home.path()), keys).with_code(0);

    let cluster = Cluster::new(1);
    let _daemon = cluster.run();
    assert!(cluster.play("genSymKey\n").stderr.ends_with("is a command of key_mgmt_util\n"));
}

#[test]
fn a_clusters_directory_in_a_variable_leads_to_its_configuration() {
    let cluster = Cluster::new(1);
    let _daemon = cluster.run();
    for program in [console, kmu] {
        let advice = run(&mut program(&[utf8(&cluster.path("own.cfg"))]), "").with_code(2).stderr;
        assert!(!advice.contains("configure --cluster"), "{advice}");
    }

    let list = |config: &str| run(cli(&["user", "list"]).env("CLOUDHSM_CONFIG_FILENAME", config), "");
    let advice = list(utf8(&cluster.path(""))).with_code(2).stderr;
    list(between(&advice, "for cloudhsm-cli ", "\n")).with_code(0);
}

#[test]
fn a_kept_cluster_starts_again_without_its_setup() {
    let home = tempfile::tempdir().unwrap();
    fs::write(home.path().join("setup"), "createUser CU alice crypto123\n").unwrap();
    fs::write(home.path().join("wrong"), "deleteUser CU alice\n").unwrap();
    let start = |options: &str| {
        run(&mut shell(&format!("cloudhsm_mgmt_util --dev 1 {options}"), home.path()), "listUsers\n")
    };
    start("--dev-dir kept --setup setup").with_code(0);
    assert!(start("--dev-dir kept --setup setup").with_code(2).stderr.ends_with("leave out --setup.\n"));
    assert!(start("--dev-dir kept").with_code(0).stdout.contains("alice"));
    assert!(!start("--dev-dir new --setup wrong").with_code(2).stderr.contains("leave out"));
}

#[test]
fn a_backups_key_that_is_elsewhere_is_named_by_its_option() {
    let cluster = Cluster::new(1);
    let in_cluster = |line: &str| run(&mut shell(line, &cluster.path("")), "");
    in_cluster("hsmd backup hsm0 --out backup --key-file apart --new-key").with_code(0);
    for line in ["hsmd check-backup backup", "hsmd cluster init --dir ../restored --from-backup backup"] {
        let advice = in_cluster(line).with_code(1).stderr;
        in_cluster(&format!("{line} {} apart", between(&advice, "name it with ", "\n"))).with_code(0);
    }
    assert!(!in_cluster("hsmd check-backup absent").stderr.contains("--key-file"));
}

#[test]
fn the_export_after_init_holds_in_any_directory() {
    let home = tempfile::tempdir().unwrap();
    let steps = run(hsmd(&["cluster", "init", "--dir", "my cluster"]).current_dir(home.path()), "").stdout;
    let line =
        format!("{}; test -f \"$CLOUDHSM_CONFIG_FILENAME\"", between(&steps, "Applications need:", "\n"));
    run(&mut shell(&line, Path::new("/")), "").with_code(0);
}

#[test]
fn a_host_with_one_loopback_address_runs_the_cluster_that_the_error_names() {
    needs!("ip", "unshare");
    let home = tempfile::tempdir().unwrap();
    let isolated = |script: &str| {
        let network =
            "ip link set lo up; ip address del 127.0.0.1/8 dev lo; ip address add 127.0.0.1/32 dev lo";
        fs::write(home.path().join("script"), format!("{network}\n{script}")).unwrap();
        run(&mut shell("unshare --map-root-user --net timeout 60 sh -e script", home.path()), "")
    };
    let advice = isolated("hsmd cluster init --dir first; hsmd run first").with_code(1).stderr;
    let output = isolated(&format!(
        "{}; hsmd run NEW_DIR & trap \"kill $!\" EXIT\n\
         until cloudhsm_mgmt_util NEW_DIR/cloudhsm_mgmt_util.cfg -c 'loginHSM PRECO admin password'; do sleep 0.2; done",
        between(&advice, "create the cluster with `", "`")
    ));
    assert_eq!(output.with_code(0).stdout.matches("loginHSM success").count(), 3);
    assert_eq!(between(&advice, "`", "`"), "sudo ifconfig lo0 alias 127.0.1.1");
}

#[test]
fn a_filter_without_a_value_changes_no_key() {
    let script = "#! setup createUser CU bob crypto123\n#! tool cloudhsm-cli\n\
        login --username alice --role crypto-user --password crypto123\n\
        key generate-symmetric aes --key-length-bytes 32 --label only\n\
        key share --filter --username bob --role crypto-user\nkey unshare --filter --username bob --role crypto-user\n\
        key set-attribute --filter --name label --value other\nkey delete --filter\n\
        key list --filter";
    let output = play(script).with_code(1).stdout;
    assert_eq!(output.matches("--filter needs a value").count(), 4, "{output}");
    assert!(output.rsplit_once("key list").unwrap().1.contains("\"label\": \"only\""), "{output}");
}

/// `console::exit` recognizes that error by its sentence.
#[test]
fn a_failed_write_is_reported_once() {
    let ended = run(&mut shell("cloudhsm_mgmt_util commands >/dev/full", Path::new(".")), "").with_code(2);
    assert_eq!(ended.stderr.lines().count(), 1, "{}", ended.stderr);
}

#[test]
fn a_missing_path_with_a_tilde_gets_a_hint_in_every_tool() {
    let home = tempfile::tempdir().unwrap();
    fs::write(home.path().join("pw"), "password\n").unwrap();
    fs::write(home.path().join("script"), "listUsers\n").unwrap();
    let key = "#! setup createUser CU a password1\nlogin --username a --role crypto-user --password password1\n\
        key generate-asymmetric-pair ec --curve secp256r1 --public-label p --private-label q";
    for line in [
        "cloudhsm_mgmt_util --dev 1 -c 'loginHSM PRECO admin -file ~/pw'",
        "cloudhsm_mgmt_util --dev 1 --file=~/script",
        "echo 'getCert -f ~/cert -s 4' | key_mgmt_util --dev 1",
        &format!(
            "echo '{key}\nkey generate-file --encoding pem --path ~/p --filter attr.label=p' | cloudhsm-cli --dev 1 interactive"
        ),
    ] {
        let log = run(&mut shell(line, home.path()), "").stderr;
        assert_eq!(log.matches("~ is not expanded").count(), 1, "{line}: {log}");
        run(&mut shell(&line.replace('~', home.path().to_str().unwrap()), home.path()), "").with_code(0);
    }

    let password = run(&mut console(&["--dev", "1"]), "loginHSM PRECO admin ~/secret\n").stderr;
    assert!(!password.contains('~'), "{password}");
}

#[test]
fn the_tips_for_quiet_and_verbose_options_work() {
    let tip = |option| {
        let error = run(&mut console(&["--dev", "1", option]), "").with_code(2).stderr;
        assert_eq!(error.matches("tip: ").count(), 1, "{error}");
        between(&error, "tip: ", "\n").rsplit(' ').next().unwrap().to_owned()
    };
    assert_eq!(run(&mut console(&["--dev", "1", &tip("-q")]), "").with_code(0).stdout, "");
    for option in ["-v", "--verbose"] {
        let logged = run(console(&["--dev", "1"]).envs(tip(option).split_once('=')), "");
        assert!(logged.with_code(0).stderr.contains("DEBUG"));
    }
}

#[test]
fn the_login_that_a_new_cluster_suggests_works() {
    let play = |script: &str| {
        run(&mut console(&["--dev", "2", "--yes"]), &format!("{script}createUser CU x password1\n"))
    };
    let log = play("").with_code(1).stderr;
    let steps = between(&log, "not activated yet: ", "\n").replace(", then ", "\n");
    play(&format!("{steps}\nofficer123\nofficer123\n")).with_code(0);

    let during_outage = play("#! server 1 is down\ngetKeyInfo 6\nquit\n").stderr;
    assert!(during_outage.contains("not activated yet: loginHSM PRECO"), "{during_outage}");
}
