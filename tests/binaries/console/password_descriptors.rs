//! With `-fd`, each command gets the line that was meant for it.

use std::fs;

use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::environment::clean_command;
use testutils::process::{Exited, program_path, run};

/// Runs a line of bash in the cluster's directory, where `console` starts the console with `--yes`.
fn bash(cluster: &Cluster, line: &str) -> Exited {
    let mut shell = clean_command("bash");
    shell.args(["-c", &format!("console() {{ \"$0\" \"$CONFIG\" --yes \"$@\"; }}; {line}")]);
    shell.arg(program_path("cloudhsm_mgmt_util")).env("CONFIG", cluster.config());
    run(shell.current_dir(cluster.path("")), "")
}

/// Writes the file `script`, in which the CO logs in and runs these lines, and returns its text.
fn write_script(cluster: &Cluster, lines: &str) -> String {
    let script = format!("loginHSM CO admin {CO_PASSWORD}\n{lines}\n");
    fs::write(cluster.path("script"), &script).unwrap();
    script
}

#[test]
fn a_descriptor_that_was_not_passed_to_the_program_is_missing() {
    let cluster = Cluster::activated(1);
    let _daemon = cluster.run();
    bash(&cluster, "ln -s /dev/fd/3 link").with_code(0);

    let paths = ["/dev/fd/3", "/proc/self/fd/3", "link"].map(|path| format!("-file {path}"));
    for source in (3..10).map(|number| format!("-fd {number}")).chain(paths) {
        write_script(&cluster, &format!("createUser CO carol {source}"));
        let printed =
            bash(&cluster, "console -f script 3<&- 4<&- 5<&- 6<&- 7<&- 8<&- 9<&-").with_code(1).stdout;
        assert!(printed.contains(": No such file or directory\n"), "{source}: {printed}");
    }

    let script = write_script(&cluster, "findAllKeys 0 0 /dev/fd/3");
    bash(&cluster, "console -f script 3<&-").with_code(1);
    assert_eq!(fs::read_to_string(cluster.path("script")).unwrap(), script);
    bash(&cluster, "console -f script 3> keys").with_code(0);
}

#[test]
fn a_refused_command_of_a_script_consumes_exactly_one_line() {
    let cluster = Cluster::activated(1);
    let _daemon = cluster.run();
    fs::write(cluster.path("passwords"), "first123\nsecond123\n").unwrap();

    for (refused, notes) in [
        ("createUser CU jean-luc -fd 3", 1),
        ("createUser CU jean luc -fd 3", 1),
        ("createUser CU -fd 3", 1),
        ("changePswd cu jean -fd 3", 1),
        ("craeteUser CU jean -fd 3", 1),
        ("createUser CO jean -fd 3 -2fa passwords", 1),
        // This command reads its line before the HSM refuses it.
        ("createUser CO admin -fd 3", 0),
    ] {
        for redirection in ["3< passwords", "3< <(cat passwords)"] {
            write_script(&cluster, &format!("{refused}\ncreateUser CU bob -fd 3"));
            let log = bash(&cluster, &format!("console --on-error continue -f script {redirection}"))
                .with_code(1)
                .stderr;
            assert_eq!(log.matches("One line of -fd 3 was skipped").count(), notes, "{refused}: {log}");
            cluster
                .play(&format!(
                    "loginHSM CU bob second123\nloginHSM CO admin {CO_PASSWORD}\ndeleteUser CU bob\n"
                ))
                .with_code(0);
        }
    }
}

#[test]
fn a_command_that_is_not_valid_text_consumes_its_line() {
    let cluster = Cluster::activated(1);
    let _daemon = cluster.run();
    fs::write(cluster.path("passwords"), "first123\nsecond123\nthird123\n").unwrap();
    let mut script = write_script(&cluster, "createUser CU alice -fd 3").into_bytes();
    script.extend(b"createUser CU ren\xe9 -fd 3\n# ren\xe9 -fd 3\ncreateUser CU bob -fd 3\n");
    fs::write(cluster.path("script"), script).unwrap();

    let log = bash(&cluster, "console --on-error continue -f script 3< passwords").with_code(1).stderr;
    assert_eq!(log.matches("One line of -fd 3 was skipped").count(), 1, "{log}");
    cluster.play("loginHSM CU bob third123\n").with_code(0);
}

#[test]
fn a_non_blocking_pipe_is_awaited() {
    let cluster = Cluster::activated(1);
    let _daemon = cluster.run();
    write_script(&cluster, "findAllKeys 0 0 started\ncreateUser CU bob -fd 3");

    // `dd` leaves the pipe non-blocking. The line comes in parts, once the script has reached the command before it.
    let writer = "until [ -e started ]; do sleep 0.1; done; printf first; sleep 0.1; echo 123";
    bash(&cluster, &format!("{{ dd iflag=nonblock count=0 <&3 && console -f script; }} 3< <({writer})"))
        .with_code(0);
    cluster.play("loginHSM CU bob first123\n").with_code(0);
}
