//! `cloudhsm_mgmt_util translate`: old scripts in the commands of `cloudhsm-cli`.

use std::collections::BTreeSet;
use std::fs;
use std::process::Command;

use cloudhsm::{cmu, kmu};

use crate::cluster::Cluster;
use crate::process::{Ended, cli, console, run};

/// Each old command stands in one of them.
const ALL: [&str; 4] = ["users.txt", "keys.txt", "sharing.txt", "lost.txt"];

/// The whole path of a script, as the programs run elsewhere.
fn path(name: &str) -> String {
    format!("{}/tests/binaries/translate/{name}", env!("CARGO_MANIFEST_DIR"))
}

fn check(scripts: &[&str]) -> Ended {
    let home = tempfile::tempdir().unwrap();
    let scripts: Vec<String> = scripts.iter().copied().map(path).collect();
    let mut translate = console(&["translate", "--check"]);
    run(translate.args(scripts).current_dir(home.path()), "")
}

/// What is not carried over: the file, the line and the reason.
fn lost(ended: &Ended) -> Vec<&str> {
    ended.stderr.lines().filter_map(|line| line.rsplit_once("/translate/").map(|(_, lost)| lost)).collect()
}

#[test]
fn old_and_new_do_the_same() {
    let ended = check(&ALL[..3]);
    assert_eq!(ended.stdout, "", "{}", ended.stderr);
    assert_eq!(ended.code, Some(4), "{}", ended.stderr);
    assert!(
        ended.stderr.ends_with("The users, their rights and their keys are the same on both clusters.\n")
    );
    // Everything else does the same; the rest is for one server, for a person or for a file.
    let expected = "keys.txt:4 keys.txt:18 keys.txt:19 sharing.txt:10 sharing.txt:14 sharing.txt:15 sharing.txt:16 \
        sharing.txt:18 sharing.txt:19 sharing.txt:20 sharing.txt:21 sharing.txt:22 sharing.txt:23 sharing.txt:24 \
        sharing.txt:25 sharing.txt:26 sharing.txt:27";
    let numbers: Vec<_> = lost(&ended).into_iter().map(|lost| lost.split(": ").next().unwrap()).collect();
    assert_eq!(numbers.join(" "), expected);
}

#[test]
fn what_differs_is_shown() {
    let ended = check(&["users.txt", "keys.txt", "lost.txt"]);
    assert_eq!(ended.code, Some(1), "{}", ended.stderr);
    assert!(ended.stdout.contains("-          \"key-type\": \"des3\""), "{}", ended.stdout);
    let des =
        "lost.txt:2: there are only AES keys and generic secrets. The keys after it get other references";
    assert!(lost(&ended).contains(&des), "{}", ended.stderr);
}

#[test]
fn every_old_command_is_tried() {
    let scripts = ALL.map(|name| fs::read_to_string(path(name)).unwrap()).concat();
    let tried: BTreeSet<&str> = scripts.lines().filter_map(|line| line.split(' ').next()).collect();
    let old = cmu::COMMANDS.iter().map(|command| command.name);
    let untried: Vec<_> = old
        .chain(kmu::COMMANDS.iter().map(|command| command.name))
        .filter(|name| !tried.contains(name))
        .collect();
    assert!(untried.is_empty(), "{untried:?}");
}

/// `examples/from_old_to_new` is a runbook and its translation.
#[test]
fn a_translation_is_a_script_that_runs() {
    let translated =
        run(&mut console(&["translate", "examples/from_old_to_new/runbook.txt"]), "").with_code(0);
    assert_eq!(translated.stdout, fs::read_to_string("examples/from_old_to_new/runbook.sh").unwrap());
    let cluster = Cluster::new(2);
    let _daemon = cluster.run();
    let program = cli(&[]).get_program().to_owned();
    let folder = std::path::Path::new(&program).parent().unwrap().display().to_string();
    let mut shell = Command::new("sh");
    shell.arg("examples/from_old_to_new/runbook.sh");
    shell.env("PATH", format!("{folder}:{}", std::env::var("PATH").unwrap()));
    shell.env("CLOUDHSM_CONFIG_FILENAME", cluster.path("cloudhsm-pkcs11.cfg"));
    let refused = run(&mut shell, "");
    assert!(refused.code != Some(0) && refused.stderr.contains("must be the password of CO admin"));
    shell.env("CO_ADMIN_PASSWORD", "officer $1").env("CU_ALICE_PASSWORD", "crypto'123");
    let ran = run(&mut shell, "").with_code(0);
    assert!(ran.stdout.contains("\"username\": \"alice\""), "{}", ran.stdout);
    let mut login = cli(&["key", "list"]);
    login.env("CLOUDHSM_CONFIG_FILENAME", cluster.path("cloudhsm-pkcs11.cfg"));
    login.env("CLOUDHSM_ROLE", "crypto-user").env("CLOUDHSM_PIN", "alice:crypto'123");
    run(&mut login, "").with_code(0);
}

#[test]
fn shell_scripts_keep_what_is_around_the_commands() {
    let home = tempfile::tempdir().unwrap();
    let old = "\
#!/bin/bash
date
/opt/cloudhsm/bin/cloudhsm_mgmt_util /opt/cloudhsm/etc/cloudhsm_mgmt_util.cfg <<'EOF' | tee log
loginHSM CO admin $ADMIN_PASSWORD
createUser CU alice 'crypto123'
shareKey 6 4 1
EOF
ls
";
    fs::write(home.path().join("old.sh"), old).unwrap();
    let ended = run(console(&["translate", "old.sh"]).current_dir(home.path()), "").with_code(4);
    assert_eq!(ended.stderr, "old.sh:6: the name of user 4 is not known; --config FILE has the HSMs asked\n");
    let new = "\
#!/bin/bash
date
: \"${CU_ALICE_PASSWORD:?must be the password of CU alice}\"
cloudhsm-cli interactive <<EOF | tee log
login --username admin --role admin --password \"$ADMIN_PASSWORD\"
user create --username alice --role crypto-user --password \"$CU_ALICE_PASSWORD\"
# TODO shareKey 6 4 1: the name of user 4 is not known; --config FILE has the HSMs asked
EOF
ls
";
    assert_eq!(ended.stdout, new);
}

#[test]
fn commands_on_a_line_of_the_shell_become_a_session() {
    let home = tempfile::tempdir().unwrap();
    let old = "\
#!/bin/sh
key_mgmt_util singlecmd loginHSM -u CU -s alice -p crypto123 genSymKey -t 31 -s 32 -l aes
key_mgmt_util singlecmd loginHSM -u CU -s alice -p $PIN deleteKey -k 6
echo done
";
    fs::write(home.path().join("old.sh"), old).unwrap();
    let ended = run(console(&["translate", "old.sh"]).current_dir(home.path()), "").with_code(0);
    let new = "\
#!/bin/sh
: \"${CU_ALICE_PASSWORD:?must be the password of CU alice}\"
cloudhsm-cli interactive <<END
login --username alice --role crypto-user --password \"$CU_ALICE_PASSWORD\"
key generate-symmetric aes --label aes --key-length-bytes 32 --attributes encrypt=true decrypt=true wrap=true unwrap=true sign=false verify=false
END
cloudhsm-cli interactive <<END
login --username alice --role crypto-user --password \"$PIN\"
key delete --filter key-reference=0x6
END
echo done
";
    assert_eq!(ended.stdout, new);
}

#[test]
fn no_password_behind_a_tools_name_is_copied() {
    let home = tempfile::tempdir().unwrap();
    let single = "/opt/cloudhsm/bin/key_mgmt_util singlecmd loginHSM -u CU -s alice -p hunter2secret findKey";
    let console = "cloudhsm_mgmt_util a.cfg <<EOF\nlistUsers\nEOF";
    for old in [format!("#!/bin/sh\n{single}\n"), format!("#!/bin/sh\n{single} | wc\n{console}\n")] {
        fs::write(home.path().join("old.sh"), &old).unwrap();
        let ended = run(crate::process::console(&["translate", "old.sh"]).current_dir(home.path()), "");
        assert!(!(ended.stdout + &ended.stderr).contains("hunter2secret"), "{old}");
    }
}

#[test]
fn a_check_writes_none_of_the_users_files() {
    let home = tempfile::tempdir().unwrap();
    let escrow = home.path().join("escrow.pem");
    let absolute = escrow.display();
    let users = "loginHSM PRECO admin password\nchangePswd PRECO admin officer123\ny\ncreateUser CU alice crypto12\ny\n";
    let keys = format!(
        "loginHSM -u CU -s alice -p crypto12\ngenSymKey -t 31 -s 32 -l aes\ngenECCKeyPair -i 2 -l ec\n\
         exportPrivateKey -k 8 -w 6 -out escrow.pem\ngetCaviumPrivKey -k 8 -out {absolute}\n\
         wrapKey -k 8 -w 6 -out wrapped\nsign -f users -k 8 -m 17 -out signature\naesWrapUnwrap -f users -w 6 -m 1\n\
         exportPubKey -k 7 -out {absolute}\nimportPubKey -l again -f escrow.pem\n"
    );
    for (name, content) in [("users", users), ("keys", &keys), ("escrow.pem", "the only copy")] {
        fs::write(home.path().join(name), content).unwrap();
    }
    let ended = run(console(&["translate", "--check", "users", "keys"]).current_dir(home.path()), "");
    assert!(ended.stderr.contains("the same on both clusters"), "{}{}", ended.stdout, ended.stderr);
    assert_eq!(fs::read_to_string(&escrow).unwrap(), "the only copy");
    assert_eq!(home.path().read_dir().unwrap().count(), 3);
}
