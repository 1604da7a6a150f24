//! AWS's procedure for cloned clusters, whose configuration lists one HSM of each.

use testutils::cluster::Cluster;

use crate::operator::{Operator, PASSWORD};

#[test]
fn the_members_that_the_procedure_misses_are_named_and_can_be_reached() {
    let east = Cluster::populated(2);
    let west = east.cloned(2).started();
    let [_, east_1] = east.names();
    let [west_0, west_1] = west.names();
    east.apply(&[format!("loginHSM CO admin {PASSWORD}"), format!("createUser CU dave {PASSWORD}")]);
    east.generate_key("dave", "later");
    let console = east.console_with(&[&east.servers()[0], &west.servers()[0]]);
    let mut operator = Operator::logged_in(&console, "CO admin");
    let banner = operator.session.everything();
    for member in [&east_1, &west_1] {
        assert!(
            banner.contains(&format!("lacks: {member}; add them to its servers, or pass --all-members")),
            "{banner}"
        );
    }

    operator.run("server 0");
    let copied = operator.run("syncUser dave 1");
    assert!(
        copied.contains(&format!("syncUser success\ndave(CU) is still missing on {west_1}, ")),
        "{copied}"
    );
    assert!(copied.contains("--all-members") && !copied.contains(&east_1), "{copied}");
    assert!(!operator.run("syncUser bob 1").contains("missing"), "every member has bob");
    operator.run("changePswd CU bob another12");
    assert!(
        operator.run("syncUser bob 1").contains(&format!("bob(CU) may have other credentials on {west_1}"))
    );
    operator.run("syncKey 7 1");
    assert!(operator.run("syncHSM all").contains(&format!("syncHSM was not done on {west_1}, ")));
    operator.run("exit");
    let compared = operator.run("compareHSM");
    assert!(compared.contains("are the same on servers 0,1"), "{compared}");
    assert!(compared.contains(&format!("Not compared: {east_1}, ")), "{compared}");
    assert!(compared.contains(&format!("Not compared: {west_1}, in the cluster of {west_0} ")), "{compared}");

    let mut operator = Operator::logged_in(&[console, vec!["--all-members".to_owned()]].concat(), "CO admin");
    assert!(!operator.session.everything().contains("lacks"));
    assert!(
        operator.attempt("compareHSM").contains("User dave(CU): servers 0-2: present; server 3: missing")
    );
    operator.run("server 0");
    operator.run("createUser CU erin -hpswd");
    assert!(
        operator.run("syncUser erin 1").contains("erin(CU) is still missing on server 3: syncUser erin 3\n")
    );
    assert!(!operator.run("syncUser erin 3").contains("missing"));
    operator.run("syncHSM all");
    operator.run("exit");
    let compared = operator.run("compareHSM");
    assert!(compared.ends_with("are the same on servers 0-3\n"), "{compared}");
}

#[test]
fn a_member_that_is_disabled_or_down_is_named_too() {
    let mut cluster = Cluster::populated(3);
    let mut servers = cluster.servers();
    servers[2]["enable"] = "no".into();
    let [_, _, disabled] = cluster.names();
    cluster.stop(2);
    let mut operator = Operator::logged_in(&cluster.console_with(&Vec::from_iter(&servers)), "CO admin");
    assert!(operator.run("compareHSM").contains(&format!("Not compared: {disabled}, ")));
    operator.run("server 0");
    assert!(operator.run("syncUser bob 1").contains(&format!("bob(CU) may be missing on {disabled}, ")));
}

#[test]
fn two_entries_with_one_name_are_reported() {
    let cluster = Cluster::running(2);
    let mut servers = cluster.servers();
    assert!(!Operator::start(&cluster.console()).session.everything().contains("same name"));
    servers[1]["name"] = servers[0]["name"].clone();
    let banner = Operator::start(&cluster.console_with(&Vec::from_iter(&servers))).session.everything();
    assert!(banner.contains("servers 0 and 1 of ") && banner.contains(" have the same name, "), "{banner}");
}
