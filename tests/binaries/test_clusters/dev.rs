//! The console with a development cluster (`--dev`).

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use tempfile::TempDir;
use testutils::cluster::listed_users;
use testutils::process::{Exited, PROMPT, Process, console, run, utf8};

const ACTIVATE: &str = "loginHSM PRECO admin password\nchangePswd PRECO admin officer123\ny\n";

const COMMANDS: &str = "\
loginHSM PRECO admin password
changePswd PRECO admin officer123
y
createUser CU alice crypto12
y
listUsers
getHSMInfo
getClusterInfo
info server 1
server 1
listUsers
exit
deleteUser CU nobody
A
quit
";

#[test]
fn two_runs_of_the_same_commands_print_the_same_bytes() {
    let [first, second] = [(); 2].map(|()| run(&mut console(&["--dev", "3"]), COMMANDS).with_code(1));
    assert_eq!(listed_users(&first.stdout).len(), 4);
    assert_eq!(first.stdout, second.stdout);
    assert_eq!(first.stderr, second.stderr);
}

#[test]
fn three_hsms_are_the_default_and_the_config_needs_no_file() {
    let output = run(&mut console(&["--dev"]), "listUsers\n").with_code(0);
    assert_eq!(listed_users(&output.stdout), [["1 PRECO admin", "2 AU app_user"]; 3]);
}

#[test]
fn a_dev_directory_keeps_users_across_runs() {
    let home = tempfile::tempdir().unwrap();
    let dev_dir = home.path().join("kept");
    let play = |nodes: &[&str], commands: &str| -> Exited {
        run(&mut console(&[&["--dev-dir", utf8(&dev_dir), "--dev"], nodes].concat()), commands)
    };
    play(&["2"], COMMANDS).with_code(1);
    for nodes in [&["2"][..], &[]] {
        let again = play(nodes, "loginHSM CO admin officer123\nlistUsers\n").with_code(0);
        assert_eq!(listed_users(&again.stdout), [["1 CO admin", "2 AU app_user", "3 CU alice"]; 2]);
    }
    let other = play(&["3"], "").with_code(2);
    assert!(other.stderr.contains(utf8(&dev_dir)), "{}", other.stderr);
    assert_eq!(other.stdout, "");
}

fn start_on(dir: &Path) -> Process {
    Process::start(&mut console(&["--dev", "2", "--dev-dir", utf8(dir)]))
}

#[test]
fn two_consoles_share_a_cluster_and_its_host_exits_last() {
    let home = tempfile::tempdir().unwrap();
    let dev_dir = home.path().join("kept");
    // Both start at once, before the cluster exists.
    let mut officers = [(); 2].map(|()| start_on(&dev_dir));
    officers.iter_mut().for_each(|officer| drop(officer.wait_for(PROMPT)));
    let joins = |officer: &Process| officer.log().contains("2 HSMs in another program");
    assert_eq!(officers.iter().filter(|officer| joins(officer)).count(), 1);
    let [first, second] = officers;
    let (mut host, mut guest) = if joins(&second) { (first, second) } else { (second, first) };
    host.send(ACTIVATE);
    host.wait_for("changePswd success on server 1");
    let response = guest.command("loginHSM CO admin officer123");
    assert_eq!(response.matches("loginHSM success").count(), 2, "{response}");
    host.send("quit\n");
    host.wait_for_log("Another program uses the HSMs");
    guest.send("createUser CU alice crypto12\ny\n");
    guest.wait_for("createUser success on server 1");
    guest.end().with_code(0);
    host.wait().with_code(0);
    assert!(!dev_dir.join("dev.json").exists());
    let again = run(&mut console(&["--dev", "--dev-dir", utf8(&dev_dir)]), "listUsers\n").with_code(0);
    assert_eq!(listed_users(&again.stdout), [["1 CO admin", "2 AU app_user", "3 CU alice"]; 2]);
}

#[test]
fn after_a_killed_console_the_next_one_runs_the_hsms_for_all() {
    let home = tempfile::tempdir().unwrap();
    let dev_dir = home.path().join("kept");
    let [host, mut guest, mut next] = [(); 3].map(|()| {
        let mut officer = start_on(&dev_dir);
        officer.wait_for(PROMPT);
        officer
    });
    // The first console to start runs the HSMs.
    host.kill();
    assert_eq!(listed_users(&guest.command("listUsers")).len(), 0);
    let mut last = start_on(&dev_dir);
    last.wait_for(PROMPT);
    for officer in [&mut guest, &mut next, &mut last] {
        assert_eq!(listed_users(&officer.command("listUsers")).len(), 2);
    }
}

#[test]
fn an_unrelated_dev_directory_is_left_unchanged() {
    let home = tempfile::tempdir().unwrap();
    fs::write(home.path().join("notes.txt"), "mine").unwrap();
    let error = run(&mut console(&["--dev", "1", "--dev-dir", utf8(home.path())]), "").with_code(2);
    assert!(error.stderr.contains(utf8(home.path())), "{}", error.stderr);
    assert_eq!(files(home.path()), [home.path().join("notes.txt")]);
}

#[test]
fn quit_leaves_no_temporary_files() {
    let temporary = tempfile::tempdir().unwrap();
    run(&mut temporary_console(&temporary), COMMANDS).with_code(1);
    assert_eq!(files(temporary.path()), Vec::<PathBuf>::new());
}

#[test]
fn a_killed_console_leaves_no_secrets_in_temporary_files() {
    let temporary = tempfile::tempdir().unwrap();
    let mut console = Process::start(&mut temporary_console(&temporary));
    console.wait_for(PROMPT);
    console.command("loginHSM PRECO admin password");
    console.kill();
    for file in files(temporary.path()) {
        let written = fs::read_to_string(&file).unwrap();
        assert!(!written.contains("PRIVATE KEY"), "{}", file.display());
        assert!(file.extension().is_some_and(|kind| kind == "crt" || kind == "cfg"), "{}", file.display());
    }
}

fn temporary_console(temporary: &TempDir) -> Command {
    let mut console = console(&["--dev", "2"]);
    console.env("TMPDIR", temporary.path());
    console
}

/// Returns all files in a directory tree.
fn files(dir: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    entries.flat_map(|path| if path.is_dir() { files(&path) } else { vec![path] }).collect()
}

#[test]
fn a_set_up_line_after_an_activation_by_hand_is_told_to_log_in() {
    let play = |lines: &[&str]| {
        let activation = "loginHSM PRECO admin password\nchangePswd PRECO admin secret123\ny\n";
        run(&mut console(&["--dev", "1"]), &format!("{activation}#! setup {}\n", lines.join("\n#! setup ")))
    };
    let login = "loginHSM CO admin secret123";
    let create = "createUser CU bob secret456";
    play(&[login, create]).with_code(0);

    for (lines, has_hint) in
        [(&[create][..], true), (&[login, create, create], false), (&["loginHSM CO admin mistyped"], false)]
    {
        let log = play(lines).with_code(2).stderr;
        assert_eq!(log.contains("begin with `#! setup loginHSM`"), has_hint, "{log}");
    }
}
