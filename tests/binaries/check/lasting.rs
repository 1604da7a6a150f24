//! `check` on a cluster that keeps its changes.

use std::fs;

use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::process::{console, run, utf8};

use super::Kept;
use super::page::{Page, assert_has, fenced};

fn login() -> String {
    format!("aws-cloudhsm>loginHSM CO admin {CO_PASSWORD}")
}

#[test]
fn the_first_divergence_stops_all_later_commands_and_files() {
    let cluster = Cluster::activated(1);
    let _daemon = cluster.run();
    let config = cluster.config();
    let has = |name: &str| cluster.play("listUsers\n").stdout.contains(name);
    let failing = "aws-cloudhsm>deleteUser CU nobody";
    let differing = "aws-cloudhsm>listUsers\n…\nNumber of users found:99\n…";
    for (number, (step, options, goes_on)) in [
        (failing, &[][..], false),
        (differing, &[], false),
        ("server0>listUsers", &[], false),
        (failing, &["--update"], false),
        (differing, &["--update"], true),
        (failing, &["--on-error", "continue"], true),
        (failing, &["--update", "--accept-failures"], true),
    ]
    .into_iter()
    .enumerate()
    {
        let create = |name| format!("aws-cloudhsm>createUser CU {name}{number} crypto456");
        let other_tool = "Command: listUsers";
        let page = Page::new(fenced(&format!("{}\n{step}\n{other_tool}\n{}", login(), create("here"))));
        fs::write(page.0.path().join("later.md"), fenced(&format!("{}\n{}", login(), create("later"))))
            .unwrap();
        let ended = page.check(&[&["later.md", "--yes", "--config", utf8(&config)], options].concat());
        let created = ["here", "later"].map(|name| has(&format!("{name}{number}")));
        assert_eq!(created, [goes_on; 2], "{step} {options:?}\n{}{}", ended.stdout, ended.stderr);
        if !goes_on {
            assert_has(&ended.stderr, "page.md:3: stopped here");
            assert_has(&ended.stderr, ": not played: aws-cloudhsm>createUser CU here");
            assert_has(&ended.stderr, "later.md: not run, because page.md has stopped the check");
            assert!(ended.with_code(1).stdout.ends_with(", 1 not run\n"));
        }
    }
    let transcript = Kept::new(&format!("{}\nother\naws-cloudhsm>deleteUser CU here4\n", login()));
    run(&mut console(&["check", "--config", utf8(&config), transcript.path()]), "").with_code(1);
    assert!(has("here4"));
}

#[test]
fn what_only_a_test_cluster_may_do_is_refused_before_the_first_command() {
    let cluster = Cluster::activated(1);
    let _daemon = cluster.run();
    let config = cluster.config();
    let options = ["--config", utf8(&config), "--yes"];
    let create = fenced(&format!("{}\naws-cloudhsm>createUser CU bob crypto456", login()));
    for directive in ["run listUsers", "setup listUsers", "next user 9"] {
        let page = Page::new(format!("{create}<!-- #! {directive} -->\n{create}"));
        assert_has(&page.report(&options, 2), "needs a test cluster, so nothing was run");
    }
    for text in ["<!-- #! next user <id> -->".to_owned(), fenced("aws-cloudhsm>#! setup listUsers")] {
        let report = Page::new(format!("{create}{text}\n{create}"))
            .report(&[&options[..], &["--var", "id=9"]].concat(), 2);
        assert_has(&report, "needs a test cluster, so nothing was run");
    }
    let values = format!("<!-- #! var password={CO_PASSWORD} -->\n");
    for login in ["<password>", "-hpswd\nEnter password:"] {
        Page::new(values.clone() + &fenced(&format!("aws-cloudhsm>loginHSM CO admin {login}")))
            .report(&options, 2);
    }
    let script = "loginHSM CO admin -env ADMIN\n#! setup listUsers\ncreateUser CU bob -env ADMIN\n";
    run(console(&["record", "-"]).args(options).env("ADMIN", CO_PASSWORD), script).with_code(2);
    let open = Page::new(create.replace("456\n", "456\n[caution]\nDo you want to continue(y/n)?\n"));
    assert_has(&open.report(&options[..2], 1), "page.md:3: the confirmation was not answered");
    assert!(!cluster.play("listUsers\n").stdout.contains("bob"));
    open.report(&options, 0);
    assert!(cluster.play("listUsers\n").stdout.contains("bob"));
}
