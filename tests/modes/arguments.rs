//! Errors about a program's arguments show no password, and name the next step.

use std::fs;
use std::process::Command;

use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::process::{Exited, cli, console, kmu, run, utf8};

/// Arguments, separated by `|`, with `{}` for a password. `CONFIG` is the configuration file.
const CONSOLE: &[&str] = &[
    "CONFIG|loginHSM CO admin {}",
    "CONFIG|login CO admin {}",
    "CONFIG|loginhsm CO admin {}",
    "CONFIG|loginHSM|CO|admin|{}",
    "CONFIG|-c|loginHSM|CO|admin|{}",
    "CONFIG|-c|loginHSM CO admin|{}",
    "CONFIG|-c|loginHSM CO admin -hpswd|{}",
    "CONFIG|-c|createUser CU bob -hpswd|-c|{}|{}",
    "CONFIG|-c|info|createUser CU bob {}",
    "CONFIG|-f|loginHSM CO admin {}",
    "loginHSM CO admin {}",
    "--dev|1|loginHSM CO admin {}",
    "--dev|1|--setup|loginHSM CO admin {}",
];

const KEYS: &[&str] = &[
    "CONFIG|singlecmd|loginHSM|-u|CU|-s|alice|-p|{} |findKey",
    "CONFIG|singlecmd|loginHSM|-p| {}|-u|CU|-s|alice",
    "CONFIG|singlecmd|loginHSM|-u|CU|-s|alice|-p {}|findKey",
    "CONFIG|singlecmd|loginHSM|-u|CU|-s|alice|-p|{}|{}|findKey",
    "CONFIG|singlecmd|loginHSM -u CU -s alice -p {} findKey",
    "CONFIG|singlecmd loginHSM -u CU -s alice -p {} findKey",
    "CONFIG|scriptfile|loginHSM -u CU -s alice -p {}",
    "CONFIG|loginHSM -u CU -s alice -p {}",
    "loginHSM -u CU -s alice -p {}",
    "-p|{}",
];

const CLI: &[&str] = &[
    "user|create|--username|bob|--role|admin|{}",
    "user|create|--username|bob|--role|{}",
    "user|create|--username|bob|--role|admin|--password{}",
    "user|create|--username|bob|--role|admin|--password|two|{}",
    "user|create|--username|bob|--role|admin|--password|--{}",
    "user|create --username bob --role admin {}",
    "user create --username bob --role admin --password {}",
    "login|--username|bob|--role|admin|{}",
    "cluster|activate|{}",
];

#[test]
fn no_error_about_the_arguments_shows_a_password() {
    let config = Cluster::new(1);
    let config = config.config();
    for (program, table) in [(console as fn(&[&str]) -> Command, CONSOLE), (kmu, KEYS), (cli, CLI)] {
        for password in ["Sesame-seed", "Sesame1234", "--Sesame"] {
            for line in table {
                let line = line.replace("CONFIG", utf8(&config)).replace("{}", password);
                let Exited { stdout, stderr, .. } =
                    run(&mut program(&line.split('|').collect::<Vec<_>>()), "").with_code(2);
                assert!(!stdout.contains("esame") && !stderr.contains("esame"), "{line}: {stderr}");
            }
        }
    }
}

#[test]
fn an_error_still_quotes_what_is_no_password() {
    let config = Cluster::new(1);
    for (mut program, quoted) in [
        (cli(&["user", "create", "--usernme", "bob"]), "'--usernme'"),
        (cli(&["user", "create", "--role", "crypto_user"]), "'crypto_user'"),
        (cli(&["user", "create", "--role", "CU"]), "'CU'"),
        (cli(&["user", "create", "--name", "bob"]), "'--name'"),
        (console(&["-c", "loginHSM CO admin -hpswd", "missing.cfg"]), "missing.cfg"),
        (cli(&["user", "list", "everybody"]), "'everybody'"),
        (kmu(&[utf8(&config.config()), "singlecmd", "findKey", "-l", "my key"]), "\"my key\""),
        (console(&[utf8(&config.config()), "login2.cfg"]), "login2.cfg"),
    ] {
        let stderr = run(&mut program, "").with_code(2).stderr;
        assert!(stderr.contains(quoted), "{stderr}");
    }
}

#[test]
fn the_flag_that_prompts_is_not_sent_as_a_password() {
    let script = "loginHSM -u CU -s alice -p -hpswd\n";
    let ended = run(&mut kmu(&["--dev", "1"]), script).with_code(1);
    assert!(ended.stdout.contains("omit -p") && !ended.stdout.contains("Cfm3LoginHSM"), "{}", ended.stdout);
}

/// Runs the console with these arguments, and returns the words that follow this text in its error.
fn advice(arguments: &[&str], before: &str) -> Vec<String> {
    let stderr = run(&mut console(arguments), "").stderr;
    assert!(!stderr.contains(CO_PASSWORD) && !stderr.contains("To run a command"), "{stderr}");
    let (_, advice) = stderr.split_once(before).unwrap_or_else(|| panic!("{stderr}"));
    advice.lines().next().unwrap().split(' ').map(str::to_owned).collect()
}

#[test]
fn the_advice_about_the_arguments_can_be_followed() {
    let cluster = Cluster::activated(1);
    let _daemon = cluster.run();
    let [config, script] = [cluster.config(), cluster.path("script.txt")];
    let login = format!("loginHSM CO admin {CO_PASSWORD}");
    fs::write(&script, format!("# Users\n{login}\nlistUsers\n")).unwrap();
    let follow = |arguments: &[&str], advice| run(console(arguments).args(advice), "").with_code(0).stdout;

    let creation = [utf8(&config), "-c", &login, "-c", "createUser CU alice password1"];
    assert!(follow(&creation, advice(&creation, "or pass ")).contains("createUser success"));

    let option = advice(&[utf8(&config), utf8(&script)], "put -f before it: ");
    assert_eq!(advice(&["--dev", "1", utf8(&script)], "put -f before it: "), option);
    assert!(follow(&[utf8(&config)], option).contains("alice"));

    let option = advice(&[utf8(&config), "-c", "listUsers", "--json"], "For JSON, use ");
    assert!(follow(&[utf8(&config), "-c", "listUsers"], option).starts_with('{'));
}
