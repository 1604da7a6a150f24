//! Advice about a cluster and its clone keeps the direction that the operator has chosen, and never undoes a revocation.

use std::assert_matches;
use std::fs;

use proptest::prelude::*;
use testutils::cluster::{CO_PASSWORD, Cluster, edit_servers};
use testutils::family::{Family, PASSWORDS, histories, key_tool};
use testutils::process::{Process, console, run, wait_until};

/// Returns whether a hint gives the source what it has missed in its own cluster.
fn repairs_source(hint: &str, source: usize) -> bool {
    ["To repair", "To bring", "To give", "If"].iter().any(|start| {
        hint.strip_prefix(&format!("{start} server {source}")).is_some_and(|rest| !rest.contains("creation"))
    })
}

/// Follows every hint of `compareHSM` that keeps the source, and returns whether there was any.
fn follow_advice(family: &Family, source: usize) -> bool {
    follow_hints(family, source, |line| {
        let marks = [" missed a deletion", " missed a creation: ", "If you mean to "];
        (line.starts_with("To ") || marks.iter().any(|mark| line.contains(mark)))
            && !repairs_source(line, source)
    })
}

fn follow_hints(family: &Family, source: usize, is_step: impl Fn(&str) -> bool) -> bool {
    let advice = family.play(&format!("compareHSM {source}")).stderr;
    let hints: Vec<_> = advice.lines().filter(|line| is_step(line)).collect();
    for hint in &hints {
        if hint.contains("key_mgmt_util") {
            family.delete_keys(hint);
            continue;
        }
        let played = family.play(&steps(hint).replace("-hpswd", PASSWORDS[0]));
        // `syncHSM` exits with 4 while a later hint is still to be followed.
        assert_matches!(played.code, Some(0 | 4), "{advice}\n{}", played.stdout);
    }
    !hints.is_empty()
}

fn steps(hint: &str) -> String {
    hint.rsplit_once(": ").unwrap().1.replace(", then ", "\n")
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 6, max_shrink_iters: 0, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn following_the_advice_changes_the_source_only_by_what_it_has_missed(history in histories(), source in 0..4_usize) {
        let family = Family::start();
        history.iter().for_each(|step| step.apply(&family));
        let repair = || follow_hints(&family, source, |hint| repairs_source(hint, source));
        prop_assert!((0..4).any(|_| !repair()), "the repair of the source goes in a circle");
        let before = family.state(source);
        prop_assert!((0..6).any(|_| !follow_advice(&family, source)), "the advice goes in a circle");
        prop_assert_eq!(&family.state(source), &before);
        family.play("compareHSM").with_code(0);
        for server in 0..4 {
            prop_assert_eq!(&family.contents(server), &before.0);
        }
    }
}

#[test]
fn a_leaver_is_removed_from_the_clone_by_a_hint_and_never_by_the_plan() {
    let family = Family::start();
    key_tool(&family.clusters[0].config(), "bob", "deleteKey -k 7").with_code(0);
    family.administer(0, "deleteUser CU bob").with_code(0);
    let plan = family.clusters[0].path("plan.txt");
    let compared = family.play(&format!("compareHSM 0 {}", plan.display())).with_code(4);
    for hint in [
        "The servers form 2 clusters: servers 0,1; servers 2,3\n",
        "Labels: Keys 6 \"payments\", 7 \"notes\"\n",
        "To repeat the deletion of User bob(CU) and Key 7 \"notes\" everywhere: server 0, then syncHSM all -delete, \
         then exit\n",
    ] {
        assert!(compared.stderr.contains(hint), "{hint}{}", compared.stderr);
    }
    let json =
        family.play_with(&["--output", "json"], &format!("loginHSM CO admin {CO_PASSWORD}\ncompareHSM 0\n"));
    for unattended in [compared.stdout, fs::read_to_string(plan).unwrap(), json.stdout] {
        assert!(!unattended.contains("deleteUser") && !unattended.contains("deleteKey"), "{unattended}");
    }
    let undirected = family.play("compareHSM").stderr;
    assert!(
        undirected.contains("You must choose the source") && !undirected.contains("sync"),
        "{undirected}"
    );

    // The leaver can still log in on the clone, and must not be copied back for the sake of a command.
    for line in ["compareHSM 0", "server 0\nsyncHSM all"] {
        let login = "server 2\nloginHSM CU bob crypto123\nexit";
        let advice = family.play_with(&[], &format!("{login}\n{line}\n")).stderr;
        assert!(advice.contains("Server 0 has no bob(CU)") && !advice.contains("syncUser"), "{advice}");
    }
    let advice = family.play_with(&[], "loginHSM CU bob crypto123\n").stderr;
    assert!(advice.contains("a copy would undo it\nbob(CU) is missing on servers 0,1"), "{advice}");

    assert!(follow_advice(&family, 0));
    family.play("compareHSM 0").with_code(0);
}

#[test]
fn what_only_the_clone_has_is_removed_by_hand() {
    let family = Family::start();
    family.administer(1, "createUser CU carol crypto123").with_code(0);
    key_tool(&family.clusters[1].config(), "carol", "genSymKey -t 31 -s 32 -l drill").with_code(0);
    let advice = family.play("compareHSM 0").with_code(4).stderr;
    for hint in [
        "\"drill\" from servers 2,3, the owner carol runs key_mgmt_util on that cluster: loginHSM -u CU -s carol -hpswd, then",
        "To remove User carol(CU) from servers 2,3: server 2, then deleteUser CU carol, then server 3, then deleteUser CU \
         carol, then exit\n",
    ] {
        assert!(advice.contains(hint), "{hint}{advice}");
    }
    assert!(follow_advice(&family, 0));
    family.play("compareHSM 0").with_code(0);
}

#[test]
fn a_surplus_in_the_sources_own_cluster_is_named_with_both_ways_out() {
    let family = Family::start();
    family.play("server 1\ncreateUser CU carol crypto123").with_code(0);
    key_tool(&family.config_of(1), "bob", "genSymKey -t 31 -s 32 -l later").with_code(0);
    let advice = family.play("compareHSM 0").with_code(4).stderr;
    let hints = "\
        Unlike server 0, server 1 has User carol(CU) and Key 131078 \"later\".\n\
        If server 0 missed a creation, choose another source: compareHSM 1\n\
        If server 1 missed a deletion, the owner bob removes Key 131078 \"later\" with deleteKey in key_mgmt_util, on that cluster.\n\
        If server 1 missed a deletion: server 1, then deleteUser CU carol, then exit\n";
    assert!(advice.contains(hints), "{advice}");
    assert!(!advice.contains("To remove") && !advice.contains("syncHSM"), "{advice}");

    key_tool(&family.config_of(0), "bob", "deleteKey -k 7").with_code(1);
    family.play("server 0\ndeleteUser CU bob").with_code(0);
    let advice = family.play("compareHSM 0").stderr;
    assert!(advice.contains("key_mgmt_util, with a configuration that lists only server 1.\n"), "{advice}");
    let before = family.state(0);
    assert!(follow_advice(&family, 0) && (0..3).any(|_| !follow_advice(&family, 0)));
    family.play("compareHSM").with_code(0);
    assert_eq!(family.state(0), before);
}

/// Server 1 has missed a share, and then a deletion. If its version of the key changed too, replication would drop the share.
#[test]
fn a_repeated_deletion_does_not_replicate_to_the_source() {
    let mut family = Family::start();
    family.play("createUser CU carol crypto123").with_code(0);
    key_tool(&family.config_of(0), "bob", "deleteKey -k 7").with_code(1);
    key_tool(&family.config_of(1), "bob", "deleteKey -k 7").with_code(1);
    family.play("server 0\nloginHSM CU alice crypto123\nshareKey 6 carol 1").with_code(0);
    family.play("server 0\ndeleteUser CU bob").with_code(0);
    let before = family.contents(0);
    let advice = family.play("compareHSM 0").stderr;
    let hint = advice.lines().find(|line| line.contains("To repeat the deletion")).expect(&advice);
    family.play(&steps(hint)).with_code(0);

    // A key that reaches the source shows that it has replicated.
    key_tool(&family.config_of(1), "alice", "genSymKey -t 31 -s 32 -l later").with_code(0);
    family.clusters[0].set_replication_interval(Some(1));
    family.restart(1);
    family.restart(0);
    wait_until(|| family.contents(0).len() > before.len());
    assert!(family.contents(0).is_superset(&before), "{before:?}\n{:?}", family.contents(0));
}

#[test]
fn each_surplus_is_named_once_and_keys_come_before_their_owner() {
    let cluster = Cluster::activated(3);
    let _daemon = cluster.run();
    let servers = cluster.servers();
    let login = format!("loginHSM CO admin {CO_PASSWORD}\n");
    cluster.write_servers(&servers[1..]);
    cluster.play(&format!("{login}createUser CU carol crypto123\ny\n")).with_code(4);
    cluster.write_servers(&servers[2..]);
    key_tool(&cluster.config(), "carol", "genSymKey -t 31 -s 32 -l later").with_code(0);
    cluster.write_servers(&servers);
    let advice = cluster.play(&format!("{login}compareHSM 0\n")).stderr;
    let named: Vec<_> = advice.lines().filter_map(|line| line.strip_prefix("Unlike server 0, ")).collect();
    assert_matches!(named[..], [key, "servers 1,2 have User carol(CU)."] if key.starts_with("server 2 has Key "),
        "{advice}");
    assert!(advice.contains("Keys must go before their owner"), "{advice}");
}

#[test]
fn an_owner_whom_one_hsm_of_the_clone_lacks_is_copied_there_before_the_removal() {
    let family = Family::start();
    family.play("server 2\ncreateUser CU carol crypto123").with_code(0);
    key_tool(&family.config_of(2), "carol", "genSymKey -t 31 -s 32 -l later").with_code(0);
    let advice = family.play("compareHSM 0").stderr;
    assert!(advice.contains("on server 3 too: server 2, then syncUser carol(CU) 3, then exit\n"), "{advice}");
    assert!(follow_advice(&family, 0));
    family.play("compareHSM").with_code(0);
}

#[test]
fn the_plan_names_each_replacement_before_the_prompt() {
    let family = Family::start();
    family.play_on(0, "CU alice crypto123", "shareKey 6 bob 0\nsetAttribute 6 3 invoices").with_code(0);
    family.administer(1, "changePswd CU alice crypto456").with_code(0);
    family.administer(1, "createUser CU carol crypto123").with_code(0);
    let mut session = Process::start(console(&[]).args(family.clusters.each_ref().map(Cluster::config)));
    session.send(&format!("loginHSM CO admin {CO_PASSWORD}\nserver 2\nsyncHSM all -restore\n"));
    let aws = session.wait_for("(y/n)?");
    assert!(aws.contains("2 users and 1 key to copy") && !aws.contains("replace"), "{aws}");
    session.wait_for_log(
        "Plan for servers 0,1, from server 2: 1 to add, 2 to replace\n  \
         add      User carol(CU)\n  \
         replace  User alice(CU): changes the credentials\n  \
         replace  Key 6 \"invoices\" or \"payments\": shares with bob; changes attributes, including the label from \
         \"invoices\" to \"payments\"\n",
    );
}

#[test]
fn a_key_copy_warns_if_a_user_of_the_key_has_other_credentials() {
    let family = Family::start();
    key_tool(&family.clusters[0].config(), "alice", "genSymKey -t 31 -s 32 -l later").with_code(0);
    family.administer(0, "changePswd CU bob crypto456").with_code(0);
    let warnings = |line: &str| {
        let log = family.play(&format!("server 0\n{line}")).with_code(0).stderr;
        log.lines()
            .filter(|line| line.contains("different credentials"))
            .map(str::to_owned)
            .collect::<Vec<_>>()
    };
    assert_eq!(warnings("syncKey 8 2"), [""; 0], "bob cannot use this key");
    family.administer(0, "changePswd CU alice crypto456").with_code(0);
    let warning = "alice(CU), who can use key 8, has different credentials on server 2; if those on server 0 are right: \
        syncUser alice(CU) 2";
    assert_eq!(warnings("syncKey 8 2"), [warning]);
    assert_eq!(warnings("syncHSM 3 keys").len(), 1);
    assert_eq!(warnings("syncUser alice(CU) 2\nsyncKey 8 2"), [""; 0]);
}

#[test]
fn a_cluster_is_named_by_number_if_two_entries_share_a_name() {
    let family = Family::start();
    let [east, west] = &family.clusters;
    let mut other = west.servers().remove(0);
    edit_servers(east, |servers| {
        other["name"] = servers[0]["name"].clone();
        servers[1] = other;
    });
    let log = family.administer(0, "compareHSM").stderr;
    let own = format!("cluster of server 1({}:{})", west.address(0), west.port);
    let about_west: Vec<_> =
        log.lines().filter(|line| line.contains(&format!("{}:", west.address(1)))).collect();
    assert!(about_west.len() == 2 && about_west.iter().all(|line| line.contains(&own)), "{log}");
}

#[test]
fn a_clone_that_has_kept_a_name_of_the_original_is_also_named_by_number_and_address() {
    let family = Family::start();
    let [east, west] = &family.clusters;
    let mut other = west.servers().remove(0);
    other["name"] = east.address(1).into();
    edit_servers(east, |servers| servers[1] = other);

    let log = family.administer(0, "compareHSM").stderr;
    let clone = format!("cluster of server 1({}:{}) named {} ", west.address(0), west.port, east.address(1));
    assert_eq!(log.matches(&clone).count(), 2, "{log}");
}

#[test]
fn full_after_the_source_names_a_file_and_gets_a_hint() {
    for (arguments, has_hint) in [("1 full", true), ("1 ./full", false), ("full 1 full", false)] {
        let home = tempfile::tempdir().unwrap();
        let script = format!(
            "#! setup createUser CU bob password1\nloginHSM CO admin password1\ncompareHSM {arguments}\n"
        );
        let log = run(console(&["--dev", "2"]).current_dir(&home), &script).with_code(0).stderr;
        assert_eq!(log.contains(": compareHSM full 1\n"), has_hint, "{arguments}: {log}");
        assert!(home.path().join("full").exists());
    }
}

#[test]
fn a_server_after_the_source_names_a_file_and_gets_a_hint() {
    for (arguments, file, has_hint) in
        [("0 1", "1", true), ("full 0 all", "all", true), ("0 ./1", "1", false), ("0 1.txt", "1.txt", false)]
    {
        let home = tempfile::tempdir().unwrap();
        let script = format!(
            "#! setup createUser CU bob password1\nloginHSM CO admin password1\ncompareHSM {arguments}\n"
        );
        let log = run(console(&["--dev", "2"]).current_dir(&home), &script).with_code(0).stderr;
        assert_eq!(log.contains(&format!("{file} names a file")), has_hint, "{arguments}: {log}");
        assert!(home.path().join(file).exists());
    }
}

#[test]
fn a_second_destination_names_a_user_and_gets_a_warning() {
    for (user, has_warning) in [("2", true), ("admin", true), ("3", false)] {
        let script = format!(
            "#! setup createUser CU bob password1\nloginHSM CO admin password1\nserver 0\nsyncHSM 1 {user}\n"
        );
        let log = run(&mut console(&["--dev", "3"]), &script).with_code(0).stderr;
        assert_eq!(log.contains("only a CU owns keys"), has_warning, "{user}: {log}");
    }
}

#[test]
fn a_source_is_repaired_although_the_user_whose_deletion_it_has_missed_has_made_a_key() {
    let family = Family::start();
    family.administer(0, "createUser CU carol crypto123\nserver 1\ndeleteUser CU carol").with_code(0);
    key_tool(&family.config_of(0), "carol", "genSymKey -t 31 -s 32 -l late");

    assert!(follow_hints(&family, 0, |hint| repairs_source(hint, 0)));

    family.play("compareHSM").with_code(0);
}
