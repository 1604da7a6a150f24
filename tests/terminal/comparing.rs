//! `compareHSM` with many differences, for a person and for a script.

use std::fmt::Write;
use std::process::Output;

use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::environment::clean_command;
use testutils::process::PROMPT;

use crate::interactive::person;

const USERS: usize = 70;

fn play(cluster: &Cluster, script: &str) -> Output {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("script");
    std::fs::write(&file, script).unwrap();
    let [program, config] = <[String; 2]>::try_from(cluster.console()).unwrap();
    clean_command(program).args([&config, "--yes", "-f"]).arg(file).output().unwrap()
}

#[test]
fn many_differences_fit_a_persons_screen_and_a_script_gets_them_all() {
    let cluster = Cluster::running(2);
    let mut script =
        "loginHSM PRECO admin password\nchangePswd PRECO admin officer123\nserver 0\n".to_owned();
    for user in 0..USERS {
        writeln!(script, "createUser CU somebody_with_a_name_{user} sesame0001").unwrap();
    }
    let created = play(&cluster, &script);
    assert!(created.status.success(), "{created:?}");

    let compared = play(&cluster, "loginHSM CO admin officer123\ncompareHSM\n");
    let text = String::from_utf8(compared.stdout).unwrap();
    assert!((0..USERS).all(|user| text.contains(&format!("somebody_with_a_name_{user}(CU)"))), "{text}");
    assert_eq!(compared.status.code(), Some(4));
    assert!(String::from_utf8(compared.stderr).unwrap().contains("You must choose the source"));

    let mut session = person(&cluster.console(), &[]);
    session.send("loginHSM CO admin officer123\r");
    session.wait_for("success on server 1(");
    session.wait_for_row(PROMPT);
    for (line, also, end) in [
        ("compareHSM", "choose the source", "<source-server>\r\n"),
        ("compareHSM 0", "syncHSM all\nexit", "syncHSM all\r\nexit\r\n"),
    ] {
        session.send(&format!("{line}\r"));
        session.wait_for(end);
        session.wait_for_row(PROMPT);
        let screen = session.screen();
        assert!(screen.contains(&format!("{PROMPT}{line}\n")), "{screen}");
        assert!(screen.contains("70 users: server 0: present; server 1: missing\n"), "{screen}");
        assert_eq!(screen.matches(also).count(), 1, "{screen}");
        assert!(!screen.contains("To make the others match"), "{screen}");
    }
    session.send("compareHSM full\r");
    session.wait_for("somebody_with_a_name_0(CU)");
}

#[test]
fn what_a_plan_leaves_is_wrapped_at_words() {
    let cluster = Cluster::activated(2).started();
    let login = format!("loginHSM CO admin {CO_PASSWORD}");
    let script = format!("{login}\ncreateUser CU leaver password1\nserver 0\ndeleteUser CU leaver\n");
    assert!(play(&cluster, &script).status.success());
    let mut session = person(&cluster.console(), &[]);
    session.send(&format!("{login}\r"));
    session.wait_for("success on server 1(");
    session.wait_for_row(PROMPT);

    session.send("compareHSM 0\r");

    session.wait_for("syncHSM -delete\r\nrepeats that deletion\r\n");
}
