//! `createUser` warns if Ignore leaves a user with an old password on some servers, and a new one on the others.

use testutils::cluster::Cluster;
use testutils::process::{console, run, utf8};

const LOGIN: &str = "loginHSM CO admin password1";

/// Creates a CU with the password `oldpass12` on server 1 only.
fn create_on_one_server(cluster: &Cluster, name: &str) {
    cluster.apply(&[LOGIN, "server 1", &format!("createUser CU {name} oldpass12")]);
}

#[test]
fn ignoring_a_server_that_has_the_user_warns_and_the_advice_repairs() {
    let cluster = Cluster::populated(3);
    for (name, options, answer, code) in [
        ("typed", &[][..], "I\n", 4),
        ("option", &["--on-refusal", "ignore"], "", 0),
        ("json", &["--on-refusal", "ignore", "--output", "json"], "", 0),
    ] {
        create_on_one_server(&cluster, name);
        let script = format!("{LOGIN}\ncreateUser CU {name} newpass12\ny\n{answer}");
        let created = run(console(&[utf8(&cluster.config())]).args(options), &script).with_code(code);

        let warning = format!("{name}(CU) already existed on server 1, so the secret may differ");
        assert!(created.stderr.contains(&warning), "{}", created.stderr);
        assert!(!created.stderr.contains("password") && !created.stdout.contains("secret"));

        let login = format!("loginHSM CU {name} newpass12\n");
        assert_ne!(cluster.play(&login).code, Some(0));
        let advice = created.stderr.lines().find_map(|line| line.split_once("on all servers: ")).unwrap().1;
        cluster.play(&format!("{LOGIN}\n{advice}\nnewpass12\nnewpass12\ny\n")).with_code(0);
        cluster.play(&login).with_code(0);
    }
}

#[test]
fn no_warning_is_given_if_the_command_has_caused_no_difference() {
    let cluster = Cluster::populated(2);
    for name in ["same", "aborted", "deleted"] {
        create_on_one_server(&cluster, name);
    }

    for commands in [
        "createUser CU same oldpass12\ny\nI",
        "createUser CU aborted newpass12\ny\nA",
        "createUser CU alice newpass12\ny\nI",
        "deleteUser CU deleted\nI",
    ] {
        let ended = cluster.play(&format!("{LOGIN}\n{commands}\n"));
        assert!(ended.stdout.contains("Retry/"), "{}", ended.stdout);
        assert!(!ended.stderr.contains("may differ"), "{commands}: {}", ended.stderr);
    }
    cluster.play("loginHSM CU same oldpass12\n").with_code(0);
}
