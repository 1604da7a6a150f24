//! Typing, signals and job control while the prompt has not yet appeared.

use std::fs;
use std::thread::sleep;
use std::time::{Duration, Instant};

use testutils::environment::clean_command;
use testutils::process::{PROMPT, program_path, quoted, succeed, wait_until};
use testutils::terminal::Session;

use super::{Home, assert_has, assert_lacks, enter, quit, wait_for_handover};

/// Both of these wait until the test writes a password into the named pipe `pipe`.
const WAITING: [&str; 2] =
    ["--dev 1 -c 'loginHSM PRECO admin -file pipe' --prompt", "check --prompt=2 a.transcript"];

fn home() -> Home {
    let transcript =
        "#! cluster 1\naws-cloudhsm>loginHSM PRECO admin -file pipe\nloginHSM success on server 0([..])\n";
    let home = Home::with(&[("a.transcript", transcript)]);
    succeed(clean_command("mkfifo").arg(home.path("pipe")));
    home
}

fn end_the_wait(home: &Home) {
    fs::write(home.path("pipe"), "password").unwrap();
}

/// Runs a script in `sh`, with job control. On Debian that is dash, which never restores the terminal's modes itself.
fn in_shell(home: &Home, script: &str) -> Session {
    let [directory, program] = [home.0.path(), &program_path("cloudhsm_mgmt_util")].map(quoted);
    let script = format!("cd {directory}; {}", script.replace("CONSOLE", &program));
    Session::start(&["env", "--default-signal", "sh", "-mc", &script].map(str::to_owned), "xterm")
}

#[test]
fn a_password_that_is_typed_ahead_is_not_shown() {
    for arguments in WAITING {
        let home = home();
        let mut session = home.start(arguments);
        wait_until(|| !session.echoes());

        session.send("loginHSM CU alice Horse1234\r");
        end_the_wait(&home);

        assert_has(&wait_for_handover(&mut session, PROMPT), "was discarded");
        assert_eq!(quit(&mut session), 0);
        assert_lacks(&session.everything(), "Horse");
    }
}

#[test]
fn echo_stays_off_after_the_scripts_own_password_prompt() {
    let home = home();
    let mut session = home.start(&format!("-c 'loginHSM PRECO admin -hpswd' {}", WAITING[0]));
    session.wait_for("Enter password: ");
    assert_has(&enter(&mut session, "password", "-file pipe"), "loginHSM success");
    assert!(!session.echoes());
}

#[test]
fn every_signal_that_ends_the_program_restores_the_terminal() {
    for arguments in WAITING {
        for signal in ["HUP", "INT", "QUIT", "TERM"] {
            let home = home();
            let mut session = home.start(arguments);
            wait_until(|| !session.echoes());

            session.signal(signal);

            assert!(session.wait_for_end().signal().is_some(), "{arguments}: {signal}");
            session.assert_modes_restored();
        }
    }
}

/// One signal may end both a wrapper script and the console. If the wrapper ends first, the shell takes the terminal
/// back before the console handles its signal.
#[test]
fn a_signal_restores_echo_after_the_end_of_a_wrapper_unless_the_shell_has_set_its_own_modes() {
    for (shell_command, echoes) in [("true", true), ("stty -icanon", false)] {
        let home = home();
        // The console holds the lock for as long as it runs.
        let wrapper = r#"sh -c 'echo $$ >job; exec 3>lock; flock 3; "$@"; exit' wrapper"#;
        let afterwards = format!("{shell_command}; kill -TERM -$(cat job); flock lock echo ended.; read _");
        let mut session = in_shell(&home, &format!("{wrapper} CONSOLE {}; {afterwards}", WAITING[0]));
        wait_until(|| !session.echoes());

        succeed(clean_command("sh").args(["-c", "kill $(cat job)"]).current_dir(home.0.path()));

        session.wait_for("ended.");
        assert_eq!(session.echoes(), echoes, "{shell_command}");
    }
}

#[test]
fn echo_is_on_only_while_ctrl_z_has_stopped_the_job() {
    for arguments in WAITING {
        let home = home();
        let mut session =
            in_shell(&home, &format!("CONSOLE {arguments}; for _ in 1 2; do echo paused.; read _; fg; done"));
        for _ in 0..2 {
            wait_until(|| !session.echoes());
            session.send("\x1a");
            session.wait_for("paused.");
            session.assert_modes_restored();
            session.send("\r");
        }

        wait_until(|| !session.echoes());
        end_the_wait(&home);
        wait_for_handover(&mut session, PROMPT);
        assert_eq!(quit(&mut session), 0);
    }
}

#[test]
fn a_background_job_runs_its_scripts_and_hides_typing_once_it_is_in_the_foreground() {
    let home = home();
    let mut session = in_shell(&home, &format!("CONSOLE -c listUsers {} & read _; fg", WAITING[0]));
    session.wait_for("-file pipe");
    session.assert_modes_restored();

    session.send("\r");
    wait_until(|| !session.echoes());

    end_the_wait(&home);
    wait_for_handover(&mut session, PROMPT);
    assert_eq!(quit(&mut session), 0);
}

#[test]
fn a_signal_at_the_handover_ends_the_program() {
    for awaited in ["aws-cloudhsm>info", "there is no server 7", "stopped at"].repeat(10) {
        let home = Home::with(&[]);
        let mut session = home.start("--dev 1 -c info -c 'server 7' --prompt");
        session.wait_for(awaited);

        session.signal("TERM");

        assert_eq!(session.wait_for_end().signal(), Some("Terminated"));
        session.assert_modes_restored();
    }
}

#[test]
fn sigcont_does_not_end_the_wait_for_a_pipe() {
    let home = home();
    let mut session = home.start(
        "--dev 1 -c '#! setup listUsers' -c 'loginHSM CO admin password1' -c 'approveToken pipe' --prompt",
    );
    // This returns once the console has opened the pipe. The console then waits until the pipe is closed.
    let writer = fs::File::options().write(true).open(home.path("pipe")).unwrap();
    for _ in 0..20 {
        session.signal("CONT");
        sleep(Duration::from_millis(5));
    }
    drop(writer);

    assert_has(&wait_for_handover(&mut session, PROMPT), "\"Multi Token File Path\" is missing");
}

/// A long paste arrives in parts, so the console must go on discarding until the input has paused.
#[test]
fn sigcont_is_no_pause_in_a_paste() {
    const PAUSE: Duration = Duration::from_millis(100);
    let home = home();
    let mut session = home.start("--dev 1 -c listUsers -f pipe --prompt");
    let script = fs::File::options().write(true).open(home.path("pipe")).unwrap();
    session.wait_for("app_user");
    session.send("deleteUser CU alice\r");

    let script_ended = Instant::now();
    drop(script);
    while script_ended.elapsed() < PAUSE / 2 {
        session.signal("CONT");
        sleep(Duration::from_millis(1));
    }

    session.wait_for("was discarded");
    assert!(script_ended.elapsed() >= PAUSE);
}

#[test]
fn the_modes_of_another_programs_password_prompt_are_not_restored() {
    let home = home();
    let other_prompt = "set +m; stty -echo; (stty echo </dev/tty; echo password) >pipe";
    let mut session = in_shell(&home, &format!("{other_prompt} & CONSOLE {}", WAITING[0]));
    wait_for_handover(&mut session, PROMPT);
    assert_eq!(quit(&mut session), 0);
}
