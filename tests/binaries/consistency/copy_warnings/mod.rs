//! Every copy says what it has achieved: what still differs, which HSMs it has left behind, and what it has replaced.
//!
//! These tests run the programs, because a transcript skips the requests that only serve a warning. Servers 0 and 1 are
//! the cluster `east`, and servers 2 and 3 are its clone `west`.

mod history;

use hsmd::storage::settings::HashCost;
use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::family::{Family, PASSWORDS};
use testutils::process::{Exited, Process, console, run};

use history::Event::{self, Alice, AliceSets, Locked, NewKey, Officer, RegisteredKey, SecondFactor};
use history::Role::{self, Admin, Owner};
use history::{BOTH, EAST, WEST, after, registration_files, run_cli};

const TRUST: &str = "setAttribute 6 134 1";
const NEW_PASSWORD: &str = "changePswd CU bob crypto456";
const REPLICATE_KEY: &str = "key replicate --filter key-reference=6";
const REPLICATE_BOB: &str = "user replicate --username bob --role crypto-user";

/// A copy that must warn after one history, and stay quiet after another.
struct Case {
    /// Lines for the console in the mode of server 0, or a command of `cloudhsm-cli` that copies from east to west.
    command: &'static str,
    role: Role,
    history: &'static [Event],
    warning: &'static str,
    /// The history after which the same command must not warn.
    control: &'static [Event],
}

#[test]
fn sync_key_says_what_still_differs() {
    check(&[
        Case {
            command: "syncKey 8 2",
            role: Owner,
            history: &[NewKey, Officer(EAST, "setAttribute 8 134 1")],
            warning: "Key 8 on server 2 still differs from server 0: trusted is false instead of true\n\
                An owner's copy neither changes trust nor lifts a restriction. If server 0 is right, repeat the copy as a CO.",
            control: &[NewKey],
        },
        Case {
            command: "syncKey 6 2",
            role: Owner,
            history: &[AliceSets(WEST, "extractable false"), Alice(WEST, "setAttribute 6 528 1")],
            warning: "Key 6 on server 2 still differs from server 0: extractable is false instead of true; \
                wrap-with-trusted is true instead of false\n\
                An owner's copy neither changes trust nor lifts a restriction. If server 0 is right, repeat the copy as a CO.",
            control: &[AliceSets(EAST, "extractable false"), Alice(EAST, "setAttribute 6 528 1")],
        },
        Case {
            command: "syncKey 6 2",
            role: Owner,
            history: &[AliceSets(WEST, "modifiable false")],
            warning: "Key 6 on server 2 still differs from server 0: modifiable is false instead of true\n\
                No copy makes a key modifiable again.",
            control: &[AliceSets(EAST, "modifiable false")],
        },
        Case {
            command: "syncKey 6 2",
            role: Admin,
            history: &[AliceSets(WEST, "modifiable false"), Officer(EAST, TRUST)],
            warning: "Key 6 on server 2 still differs from server 0: modifiable is false instead of true\n\
                No copy makes a key modifiable again.",
            control: &[AliceSets(WEST, "extractable false"), Officer(EAST, TRUST)],
        },
    ]);
}

#[test]
fn sync_user_names_a_lock_and_the_servers_left_behind() {
    check(&[
        Case {
            command: "syncUser bob 2",
            role: Admin,
            history: &[Locked(WEST)],
            warning: "bob(CU) is still locked on server 2, because an identical copy changes nothing; unlock the user \
                with changePswd",
            control: &[Locked(&[0, 1, 3])],
        },
        Case {
            command: "syncUser bob 2",
            role: Admin,
            history: &[Officer(EAST, NEW_PASSWORD), Locked(WEST)],
            warning: "bob(CU) still has other credentials on server 3; if those on server 0 are right: syncUser bob 3",
            control: &[Officer(EAST, NEW_PASSWORD), Officer(&[0], "syncUser bob 3")],
        },
        Case {
            command: "syncUser bob 2",
            role: Admin,
            history: &[RegisteredKey(EAST)],
            warning: "bob(CU) still has other credentials on server 3; if those on server 0 are right: syncUser bob 3",
            // Server 1 is not in the destination's cluster.
            control: &[Officer(&[1], NEW_PASSWORD)],
        },
        Case {
            command: "syncUser carol 2",
            role: Admin,
            history: &[Officer(EAST, "createUser CU carol crypto123")],
            warning: "carol(CU) is still missing on server 3: syncUser carol 3",
            // carol has another ID on server 3.
            control: &[
                Officer(&[3], "createUser CU dave crypto123"),
                Officer(&[0, 3], "createUser CU carol crypto123"),
            ],
        },
    ]);
}

#[test]
fn sync_hsm_names_the_servers_left_behind() {
    const NEW_USERS: &str = "createUser CU carol crypto123\ncreateUser CU dave crypto123";
    check(&[
        Case {
            command: "syncHSM 2",
            role: Admin,
            history: &[Officer(EAST, NEW_PASSWORD), Officer(EAST, NEW_USERS)],
            warning: "carol(CU), dave(CU) are still missing on server 3: syncHSM 3\n\
                bob(CU) still has other credentials on server 3; if those on server 0 are right: syncHSM 3",
            control: &[NewKey, Locked(&[3]), Officer(&[3], NEW_USERS)],
        },
        Case {
            command: "syncHSM 2 users",
            role: Admin,
            // There is nothing to copy to server 2.
            history: &[Officer(&[0, 1, 2], NEW_PASSWORD)],
            warning: "bob(CU) still has other credentials on server 3; if those on server 0 are right: syncHSM 3 users",
            control: &[Officer(&[0, 1, 3], NEW_PASSWORD)],
        },
    ]);

    let history = [Officer(EAST, NEW_USERS)];
    for (command, role) in [("syncHSM 2 keys", Admin), ("syncHSM 2", Owner), ("syncHSM all", Admin)] {
        assert_eq!(warnings(&after(&history), role, command), "", "{command}");
    }
}

#[test]
fn sync_hsm_advises_no_further_copy_of_a_user_whom_it_skips() {
    let lines = format!("changePswd CO admin officer456\n{NEW_PASSWORD}\nsyncHSM 2");
    let log = copy(&Family::start(), Admin, &lines).with_code(4).stderr;
    let advice: Vec<_> = log.lines().filter(|line| line.ends_with("syncHSM 3")).collect();
    assert_eq!(
        advice,
        ["bob(CU) still has other credentials on server 3; if those on server 0 are right: syncHSM 3"]
    );
}

#[test]
fn user_replicate_names_what_it_has_replaced() {
    check(&[
        Case {
            command: REPLICATE_BOB,
            role: Admin,
            history: &[Officer(WEST, NEW_PASSWORD)],
            warning: "The copy has replaced crypto-user bob on west, which changes the credentials",
            control: &[Officer(BOTH, NEW_PASSWORD)],
        },
        Case {
            command: REPLICATE_BOB,
            role: Admin,
            history: &[RegisteredKey(&[3])],
            warning: "The copy has replaced crypto-user bob on server 1(10.0.0.2) of west, which removes the registered key",
            control: &[],
        },
        Case {
            command: "user replicate --username olivia --role admin",
            role: Admin,
            history: &[Officer(EAST, "createUser CO olivia officer234"), SecondFactor(WEST)],
            warning: "The copy has replaced admin olivia on west, which removes the registered key; turns 2FA off",
            control: &[SecondFactor(EAST)],
        },
        Case {
            command: REPLICATE_BOB,
            role: Admin,
            history: &[Locked(WEST)],
            warning: "crypto-user bob is still locked on west, because an identical copy changes nothing; new credentials \
                unlock the user",
            control: &[Locked(BOTH)],
        },
    ]);
}

#[test]
fn an_owners_key_replicate_names_what_it_has_replaced_and_what_still_differs() {
    check(&[
        Case {
            command: "key replicate --filter key-reference=8",
            role: Owner,
            history: &[NewKey, Officer(EAST, "setAttribute 8 134 1")],
            warning: "Key 0x0000000000000008 on west still differs from east: trusted is false instead of true\n\
                An owner's copy neither changes trust nor lifts a restriction. If east is right, repeat the copy as a CO.",
            control: &[NewKey],
        },
        Case {
            command: REPLICATE_KEY,
            role: Owner,
            history: &[Alice(WEST, "shareKey 6 bob 0"), AliceSets(WEST, "extractable false")],
            warning: "The copy has replaced key 0x0000000000000006 on west, which shares with bob\n\
                Key 0x0000000000000006 on west still differs from east: extractable is false instead of true\n\
                An owner's copy neither changes trust nor lifts a restriction. If east is right, repeat the copy as a CO.",
            control: &[Alice(BOTH, "shareKey 6 bob 0")],
        },
    ]);
}

#[test]
fn an_admins_key_replicate_names_what_it_has_replaced_and_other_credentials() {
    check(&[
        Case {
            command: REPLICATE_KEY,
            role: Admin,
            history: &[Alice(WEST, "shareKey 6 bob 0"), AliceSets(WEST, "extractable false")],
            warning: "The copy has replaced key 0x0000000000000006 on west, which shares with bob; changes extractable \
                from false to true",
            control: &[Officer(BOTH, TRUST)],
        },
        Case {
            command: REPLICATE_KEY,
            role: Admin,
            history: &[AliceSets(WEST, "modifiable false")],
            warning: "Key 0x0000000000000006 on west still differs from east: modifiable is false instead of true\n\
                No copy makes a key modifiable again.",
            control: &[],
        },
        Case {
            command: "key replicate --filter key-reference=8",
            role: Admin,
            history: &[NewKey, Officer(EAST, "changePswd CU alice crypto456")],
            warning: "crypto-user alice, who can use key 0x0000000000000008, has different credentials on west; if those \
                on east are right: user replicate --username alice --role crypto-user --source-cluster-id east \
                --destination-cluster-id west --replace",
            // bob cannot use key 8.
            control: &[NewKey, Officer(EAST, NEW_PASSWORD)],
        },
    ]);
}

#[test]
fn a_repeated_copy_warns_again_and_the_advised_copy_by_a_co_ends_the_difference() {
    let family = after(&[Officer(EAST, TRUST)]);
    let repeated = copy(&family, Owner, "syncKey 6 2\nsyncKey 6 2").with_code(4);
    assert!(repeated.stdout.contains("and identical"), "{}", repeated.stdout);
    assert_eq!(repeated.stderr.matches("trusted is false").count(), 2, "{}", repeated.stderr);

    assert_eq!(warnings(&family, Admin, "syncKey 6 2"), "");
    assert_eq!(warnings(&family, Owner, "syncKey 6 2"), "");
}

#[test]
fn a_hash_with_other_parameters_may_be_of_the_same_password() {
    let mut family = Family::start();
    family.stop(3);
    family.clusters[1].set(1, |settings| {
        settings["password_hash"] = serde_json::to_value(HashCost::default()).unwrap();
    });
    family.restart(3);
    family.play(NEW_PASSWORD).with_code(0);

    let warning =
        "bob(CU) may have other credentials on server 3; if those on server 0 are right: syncUser bob 3";
    assert_eq!(warnings(&family, Admin, "syncUser bob 2"), warning);
    assert_eq!(warnings(&family, Admin, "syncUser bob 3"), "");
}

#[test]
fn a_server_that_hangs_or_has_no_login_is_not_asked_for_credentials() {
    let family = after(&[Officer(EAST, NEW_PASSWORD)]);
    let without_login = "exit\nserver 3\nlogoutHSM\nexit\nserver 0\nsyncUser bob 2\nsyncHSM 2";
    assert_eq!(warnings(&family, Admin, without_login), "");

    let mut session =
        Process::start(console(&["--yes"]).args(family.clusters.each_ref().map(Cluster::config)));
    session.command(&format!("loginHSM CO admin {CO_PASSWORD}"));
    session.wait_for("loginHSM success on server 3");
    family.signal(3, "-STOP");
    session.send("server 0\nsyncUser bob 2\nsyncHSM 2\ninfo server 3\n");
    session.wait_for("LoginState");
    family.signal(3, "-CONT");

    // A request that had timed out would have cost the connection, and with it the login.
    session.send("exit\nserver 3\nfindAllKeys 3 0\n");
    let ended = session.end().with_code(0);
    assert!(!ended.stdout.contains("Reconnected"), "{}", ended.stdout);
}

#[test]
fn the_requests_for_a_warning_do_not_count_toward_a_fault() {
    let setup = "#! setup createUser CU alice crypto12\n#! setup loginHSM CU alice crypto12\n\
        #! setup genSymKey -t 31 -s 32 -l aes\n";
    // In each script, the fault is due exactly after the requests that the commands send without any warning.
    for script in [
        "loginHSM CU alice crypto12\nserver 0\n#! server 1 dies after 2\nsyncKey 6 1\nsyncKey 6 1\n",
        "loginHSM CO admin password1\nserver 0\n#! server 2 dies after 1\nsyncHSM 1\nserver 2\nlistUsers\n",
    ] {
        let play = |more: &str| run(&mut console(&["--dev", "3"]), &format!("{setup}{script}{more}"));
        play("").with_code(0);
        assert_ne!(play("exit\nlistUsers\n").code, Some(0), "{script}");
    }
}

#[test]
fn user_replicate_refuses_a_user_on_whom_the_sources_hsms_disagree() {
    let olivia = "user replicate --username olivia --role admin";
    let without_second_factor = Officer(&[1], "createUser CO olivia officer234");
    for (history, command) in [
        (vec![RegisteredKey(&[0])], REPLICATE_BOB),
        (vec![SecondFactor(&[0]), without_second_factor], olivia),
    ] {
        let family = after(&history);
        let before = family.state(2);
        let refused = copy(&family, Admin, command).with_code(1).stdout;
        assert!(refused.contains("Specified user is inconsistent across the cluster"), "{refused}");
        assert_eq!(family.state(2), before);

        // A copy within the source's cluster repairs the user.
        replicate(&family, Admin, command, "east").with_code(0);
        copy(&family, Admin, command).with_code(0);
    }
}

#[test]
fn sync_hsm_refuses_a_cu_the_keys_of_another_user() {
    let family = after(&[NewKey]);
    let as_bob =
        |line: &str| family.play_with(&[], &format!("loginHSM CU bob crypto123\nserver 0\n{line}\n"));
    let code_of_sync_key = as_bob("syncKey 8 2").code.unwrap();
    for line in ["syncHSM 2 alice", "syncHSM 2 3", "syncHSM all alice(CU)"] {
        let refused = as_bob(line).with_code(code_of_sync_key).stdout;
        assert!(refused.contains("syncHSM failed: HSM Error: Key Access is denied"), "{refused}");
    }
    for line in ["syncHSM 2 bob", "syncHSM 2 BOB", "syncHSM 2 4"] {
        assert!(as_bob(line).with_code(0).stdout.contains("has the keys of bob(CU)"));
    }
}

#[test]
fn sync_hsm_copies_a_cu_whose_registered_key_a_co_has_too() {
    let family = after(&[RegisteredKey(EAST)]);
    family.play(&format!("registerQuorumPubKey CO admin {}", registration_files(&family))).with_code(0);
    family.play("server 0\nsyncHSM all").with_code(0);
    family.play("compareHSM").with_code(0);
}

fn check(cases: &[Case]) {
    let mut wrong = Vec::new();
    for Case { command, role, history, warning, control } in cases {
        for (history, expected) in [(history, *warning), (control, "")] {
            let printed = warnings(&after(history), *role, command);
            if printed != expected {
                wrong.push(format!(
                    "{role:?} runs {command:?} after {history:?}:\n{printed}\ninstead of\n{expected}"
                ));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n\n"));
}

/// Makes a copy that is accepted, and returns its standard error, without what `syncHSM` shows before its prompt.
/// The note on replication is left out, too, because `kept_shares` tests it, and so is the summary of failed lines.
fn warnings(family: &Family, role: Role, command: &str) -> String {
    let copied = copy(family, role, command);
    // The console fails if the named server itself still differs.
    let is_left = |text| copied.stderr.contains(text) && !command.contains(" replicate ");
    let code = if is_left("still differs") || is_left("is still locked") { 4 } else { 0 };
    let log = family.clusters[1].as_documented(&copied.with_code(code).stderr);
    let is_preview =
        |line: &str| ["The servers form", "Plan for", "  "].iter().any(|start| line.starts_with(start));
    let is_note = |line: &str| {
        ["The copy reaches", "To copy there now", "To give every HSM", "stdin:"]
            .iter()
            .any(|start| line.starts_with(start))
    };
    log.lines().filter(|line| !is_preview(line) && !is_note(line)).collect::<Vec<_>>().join("\n")
}

fn copy(family: &Family, role: Role, command: &str) -> Exited {
    if command.contains(" replicate ") {
        return replicate(family, role, &format!("{command} --replace"), "west");
    }
    let login = match role {
        Admin => format!("CO admin {CO_PASSWORD}"),
        Owner => format!("CU alice {}", PASSWORDS[0]),
    };
    family.play_with(&[], &format!("loginHSM {login}\nserver 0\n{command}\n"))
}

fn replicate(family: &Family, role: Role, command: &str, destination: &str) -> Exited {
    run_cli(
        family,
        role,
        &format!("{command} --source-cluster-id east --destination-cluster-id {destination}"),
    )
}
