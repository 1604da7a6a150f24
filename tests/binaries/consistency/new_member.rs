//! A change of users that misses a member of a lasting cluster is never reported as a success.

use std::fs::{self, File};
use std::io::Write;

use serde_json::{Value, json};
use testutils::cluster::{CO_PASSWORD, Cluster, edit_servers};
use testutils::commit_relay::CommitRelay;
use testutils::environment::clean_command;
use testutils::process::{Process, cli, console, hsmd, run, utf8};

fn with_officers() -> (Cluster, Process) {
    let cluster = Cluster::activated(2);
    let daemon = cluster.run();
    let officers = "createUser CO carol officer456\ny\ncreateUser CO dave officer456\ny\n";
    cluster.play(&format!("loginHSM CO admin {CO_PASSWORD}\n{officers}")).with_code(0);
    (cluster, daemon)
}

#[track_caller]
fn assert_has(text: &str, part: &str) {
    assert!(text.contains(part), "{part:?} is not in {text}");
}

fn add_member(cluster: &Cluster) {
    run(&mut hsmd(&["cluster", "add-member", "--dir", utf8(&cluster.path(""))]), "").with_code(0);
}

#[test]
fn the_console_names_a_member_that_has_joined_after_the_login() {
    let (cluster, _daemon) = with_officers();
    let before = fs::read(cluster.config()).unwrap();
    let mut session = cluster.logged_in();
    session.command("deleteUser CO dave");
    add_member(&cluster);
    let _member = cluster.run_hsm(2);
    assert_eq!(session.command("deleteUser CO carol").matches("deleteUser success").count(), 2);
    let report = format!(
        "deleteUser was not done on {}:{}, which is in the cluster of server 0 but not in the configuration; start the \
         console with --all-members, and repeat the command on that server\n",
        cluster.address(2),
        cluster.port
    );
    assert_has(&session.end().with_code(4).stderr, &report);

    fs::write(cluster.config(), before).unwrap();
    let repair =
        format!("loginHSM CO admin {CO_PASSWORD}\nserver 2\ndeleteUser CO carol\nexit\ncompareHSM\n");
    run(&mut console(&[utf8(&cluster.config()), "--all-members"]), &repair).with_code(0);
}

#[test]
fn an_unlisted_member_makes_the_change_partial_unless_it_is_left_out_on_purpose() {
    let (cluster, _daemon) = with_officers();
    let run_all = |commands: &[&str]| {
        let login = format!("loginHSM CO admin {CO_PASSWORD}");
        let options = commands.iter().flat_map(|command| ["-c", command]);
        run(console(&[utf8(&cluster.config()), "--yes", "-c", &login]).args(options), "")
    };
    edit_servers(&cluster, |servers| servers[1]["enable"] = "no".into());
    assert_eq!(run_all(&["deleteUser CO carol"]).with_code(0).stderr, "");

    edit_servers(&cluster, |servers| servers.truncate(1));
    run_all(&["server 0", "createUser CU erin password1"]).with_code(0);
    let exited = run_all(&["deleteUser CO dave", "changePswd CU erin password2"]).with_code(4);
    for command in ["deleteUser", "changePswd"] {
        assert_has(&exited.stdout, &format!("{command} success on server 0"));
        assert_has(&exited.stderr, &format!("{command} was not done on {}", cluster.address(1)));
    }
}

#[test]
fn a_member_that_joins_between_the_phases_is_named() {
    for is_console in [true, false] {
        let (cluster, _daemon) = with_officers();
        let relay = CommitRelay::start(&cluster);
        let session = if is_console {
            let mut session = Process::start(&mut console(&[utf8(&relay.config)]));
            session.send(&format!("loginHSM CO admin {CO_PASSWORD}\ndeleteUser CO carol\n"));
            session
        } else {
            let config: Value = serde_json::from_slice(&fs::read(&relay.config).unwrap()).unwrap();
            let relayed = &config["servers"][0];
            cluster.configure_applications(|cluster| {
                cluster["servers"][0] = json!({ "hostname": relayed["hostname"], "port": relayed["port"] });
            });
            let mut delete = cli(&["user", "delete", "--username", "carol", "--role", "admin", "--config"]);
            delete.arg(cluster.path("")).env("CLOUDHSM_ROLE", "admin");
            Process::start(delete.env("CLOUDHSM_PIN", format!("admin:{CO_PASSWORD}")))
        };

        relay.wait_for_commit();
        let donor = cluster.path("hsm0");
        run(&mut hsmd(&["cluster", "add-member", utf8(&cluster.path("")), "--member", utf8(&donor)]), "")
            .with_code(0);
        relay.release();
        let exited = session.end().with_code(if is_console { 4 } else { 1 });
        assert_has(&(exited.stdout + &exited.stderr), &cluster.address(2));
    }
}

/// `add-member` reads its source's users twice, and its master key after each reading. A pipe in place of that file
/// holds the command there.
#[test]
fn a_change_during_add_member_reaches_the_new_member_or_is_partial() {
    let (cluster, _daemon) = with_officers();
    let [master, saved] = ["hsm1/master.key", "saved.key"].map(|name| cluster.path(name));
    let key = fs::read(&master).unwrap();
    let make_pipe = || run(clean_command("mkfifo").arg(&master), "").with_code(0);
    let delete = |name| cluster.play(&format!("loginHSM CO admin {CO_PASSWORD}\ndeleteUser CO {name}\n"));
    fs::rename(&master, &saved).unwrap();
    make_pipe();
    let mut add = hsmd(&["cluster", "add-member", utf8(&cluster.path("")), "--member"]);
    let adding = Process::start(add.arg(cluster.path("hsm1")));

    let mut first_reading = File::create(&master).unwrap();
    delete("carol").with_code(0);
    fs::remove_file(&master).unwrap();
    make_pipe();
    first_reading.write_all(&key).unwrap();
    drop(first_reading);

    let mut second_reading = File::create(&master).unwrap();
    let late = delete("dave");
    fs::rename(&saved, &master).unwrap();
    second_reading.write_all(&key).unwrap();
    drop(second_reading);
    adding.end().with_code(0);

    assert_has(&late.with_code(4).stderr, &cluster.address(2));
    let _member = cluster.run_hsm(2);
    let users = cluster.play("listUsers\n").with_code(0).stdout;
    assert_eq!([users.matches("carol").count(), users.matches("dave").count()], [0, 1], "{users}");
}

#[test]
fn the_cli_reaches_a_new_member_or_fails() {
    let (cluster, _daemon) = with_officers();
    let mut session =
        Process::start(&mut cli(&["interactive", "--config", utf8(&cluster.path("cloudhsm-pkcs11.cfg"))]));
    let mut succeeds = |line: &str| {
        session.send(&format!("{line}\n"));
        session.wait_for("\n}\n").contains("\"error_code\": 0")
    };
    assert!(succeeds(&format!("login --username admin --role admin --password {CO_PASSWORD}")));
    add_member(&cluster);
    assert!(!succeeds("user delete --username carol --role admin"), "the new member is not running");
    let _member = cluster.run_hsm(2);
    assert!(succeeds("user delete --username carol --role admin"));
    let users = cluster.play("listUsers\n").with_code(0).stdout;
    assert_eq!([users.matches("carol").count(), users.matches("dave").count()], [0, 3], "{users}");
}

/// Each script makes requests for its diagnostics. The fault must strike the request that it would without them.
#[test]
fn requests_for_warnings_do_not_count_toward_a_fault() {
    let start = "loginHSM PRECO admin password\nchangePswd PRECO admin officer123\ncreateUser CU alice crypto123\n\
        #! tool key_mgmt_util\nloginHSM -u CU -s alice -p crypto123\ngenSymKey -t 31 -s 32 -l first\n\
        #! tool cloudhsm_mgmt_util\n#! clone 1\nloginHSM CO admin officer123\nserver 0\nchangePswd CU alice crypto456\n";
    for (line, requests) in [("createUser CU bob crypto123", 2), ("syncKey 6 1", 1)] {
        let script =
            format!("{start}#! server 0 dies after {}\n{line}\nlistUsers\nlistUsers\n", requests + 1);
        let output = run(&mut console(&["--dev", "1", "--yes"]), &script).stdout;
        let counts =
            [output.matches("Users on server 0").count(), output.matches("listUsers failed:").count()];
        assert_eq!(counts, [1, 1], "{output}");
    }
}
