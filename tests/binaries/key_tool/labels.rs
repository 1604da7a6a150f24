//! A label stands for a handle in the console and `key_mgmt_util`, and a name for a user's ID.

use testutils::cluster::Cluster;
use testutils::process::Exited;

use crate::daemon::clone::{beside, change_keys_on};

fn keys(cluster: &Cluster, user: &str, command: &str) -> Exited {
    beside(
        cluster,
        &format!("key_mgmt_util cluster singlecmd loginHSM -u CU -s {user} -p password1 {command}"),
    )
}

fn console(cluster: &Cluster, user: &str, command: &str) -> Exited {
    beside(
        cluster,
        &format!("cloudhsm_mgmt_util cluster --yes -c 'loginHSM {user} password1' -c '{command}'"),
    )
}

/// Returns what a command prints below its own line.
fn result(exited: Exited, command: &str) -> String {
    exited.with_code(0).stdout.rsplit_once(command).unwrap().1.to_owned()
}

#[test]
fn a_label_gives_the_output_of_its_handle() {
    let cluster = Cluster::populated(2);
    for (user, command) in [
        ("CU alice", "shareKey KEY bob 1"),
        ("CU bob", "getKeyInfo KEY"),
        ("CU alice", "getAttribute KEY 3"),
        ("CO admin", "setAttribute KEY 134 1"),
    ] {
        let [by_label, by_handle] = ["first", "6"]
            .map(|key| command.replace("KEY", key))
            .map(|it| result(console(&cluster, user, &it), &it));
        assert_eq!(by_label, by_handle);
    }
}

#[test]
fn only_the_keys_that_a_user_owns_or_shares_count() {
    let cluster = Cluster::populated(1);
    assert!(keys(&cluster, "bob", "getKeyInfo -k first").with_code(1).stderr.contains("none of your keys"));

    cluster.generate_key("bob", "first");
    keys(&cluster, "bob", "deleteKey -k first").with_code(0);
    cluster.generate_key("bob", "first");

    keys(&cluster, "alice", "getKeyInfo -k first").with_code(0);
    let log = console(&cluster, "CO admin", "setAttribute first 134 1").with_code(1).stderr;
    assert!(log.contains("\"first\" is the label of 2 keys: 6, 8; give the handle"), "{log}");
}

#[test]
fn a_mistyped_label_suggests_a_near_one_and_a_number_is_a_handle() {
    let cluster = Cluster::populated(1);
    cluster.generate_key("alice", "6");

    assert!(
        keys(&cluster, "alice", "deleteKey -k frist").with_code(1).stderr.contains("did you mean \"first\"?")
    );
    keys(&cluster, "alice", "deleteKey -k 6").with_code(0);

    keys(&cluster, "alice", "getKeyInfo -k 7").with_code(0);
}

#[test]
fn a_command_takes_its_half_of_a_pair_but_a_deletion_does_not_guess() {
    let cluster = Cluster::populated(1);
    keys(&cluster, "alice", "genECCKeyPair -i 2 -l pair").with_code(0);
    beside(&cluster, "echo text > message").with_code(0);

    keys(&cluster, "alice", "sign -f message -k pair -m 17 -out signature").with_code(0);
    keys(&cluster, "alice", "verify -f message -s signature -k pair -m 17").with_code(0);
    keys(&cluster, "alice", "exportPubKey -k pair -out public.pem").with_code(0);
    console(&cluster, "CU alice", "shareKey pair bob 1").with_code(0);
    assert!(keys(&cluster, "alice", "getKeyInfo -k 8").stdout.contains("shared to following 1 user"));

    let log = keys(&cluster, "alice", "deleteKey -k pair").with_code(1).stderr;
    assert!(log.contains("the public key 7 and the private key 8; give the handle"), "{log}");
}

#[test]
fn an_attribute_of_a_pair_is_read_from_the_key_on_which_it_is_set() {
    let cluster = Cluster::populated(1);
    keys(&cluster, "alice", "genRSAKeyPair -m 2048 -e 65537 -l pair").with_code(0);
    let value = |key: &str, attribute: &str| {
        let command = format!("getAttribute {key} {attribute}");
        result(console(&cluster, "CU alice", &command), &command).contains("0x00000001")
    };

    // The public key is 7, and the private key is 8.
    for (user, attribute, number, handle) in [
        ("CO admin", "134", 134, "7"),
        ("CU alice", "wrap", 262, "7"),
        ("CU alice", "OBJ_ATTR_ENCRYPT", 260, "7"),
        ("CU alice", "Verify", 266, "7"),
        ("CU alice", "sign", 264, "8"),
    ] {
        for is_set in [false, true] {
            console(&cluster, user, &format!("setAttribute pair {attribute} {}", u8::from(is_set)))
                .with_code(0);
            assert_eq!([value("pair", attribute), value(handle, attribute)], [is_set; 2], "{attribute}");
        }
        keys(&cluster, "alice", &format!("getAttribute -o pair -a {number} -out dump")).with_code(0);
        assert!(beside(&cluster, "cat dump").stdout.contains("0x00000001"), "{attribute}");
    }
}

#[test]
fn a_date_is_a_label_unless_it_is_a_range_in_a_list() {
    let cluster = Cluster::populated(1);
    for label in ["2027-01-05", "6-7"] {
        cluster.generate_key("alice", label);
        assert!(
            result(console(&cluster, "CU alice", &format!("getAttribute {label} 3")), " 3\n").contains(label)
        );
    }

    for (list, handles) in [("6-7", "\n6,7\n"), ("6,2027-01-05", "\n6,7\n"), ("2027-01-05", "\n7\n")] {
        let listed = console(&cluster, "CO admin", &format!("findAllKeys 0 0 -k {list}")).with_code(0).stdout;
        assert!(listed.contains(handles), "{list}: {listed}");
    }
    let log = console(&cluster, "CO admin", "findAllKeys 0 0 -k first,-7").with_code(1).stderr;
    assert!(log.contains("is not key handles"), "{log}");

    keys(&cluster, "alice", "deleteKey -k 6-7").with_code(0);
    keys(&cluster, "alice", "getKeyInfo -k 8").with_code(1);
    keys(&cluster, "alice", "getKeyInfo -k 2027-01-05").with_code(0);
}

#[test]
fn only_a_label_that_would_work_is_suggested() {
    let cluster = Cluster::populated(1);
    keys(&cluster, "bob", "genECCKeyPair -i 2 -l release").with_code(0);
    let error =
        |label| keys(&cluster, "alice", &format!("exportPubKey -k {label} -out key.pem")).with_code(1).stderr;

    let exact = error("release");
    assert!(exact.contains("public key, give its handle, 7") && !exact.contains("did you mean"), "{exact}");
    keys(&cluster, "alice", "exportPubKey -k 7 -out key.pem").with_code(0);
    assert!(!error("releas").contains("did you mean"));

    cluster.generate_key("alice", "releases");
    assert!(error("releas").contains("did you mean \"releases\"?"));
}

#[test]
fn the_halves_of_two_pairs_are_no_pair() {
    let cluster = Cluster::populated(1);
    for command in
        ["genECCKeyPair -i 2 -l pair", "genECCKeyPair -i 2 -l pair", "deleteKey -k 7", "deleteKey -k 10"]
    {
        keys(&cluster, "alice", command).with_code(0);
    }

    let log = keys(&cluster, "alice", "exportPubKey -k pair -out public.pem").with_code(1).stderr;

    assert!(log.contains("\"pair\" is the label of 2 keys: 8, 9"), "{log}");
    let listed = console(&cluster, "CO admin", "findAllKeys 0 0 -k pair,6").with_code(0).stdout;
    assert!(listed.contains("Number of keys found 3"), "{listed}");
}

#[test]
fn a_label_does_not_lead_to_another_key_on_a_server_that_lacks_it() {
    let [one, other] = [1, 1].map(Cluster::populated);
    console(&other, "CU alice", "setAttribute 6 3 salaries").with_code(0);
    let line = format!(
        "cloudhsm_mgmt_util cluster '{}' -c 'loginHSM CU alice password1' -c 'getAttribute first 3'",
        other.config().display()
    );

    let exited = beside(&one, &line).with_code(1);

    assert!(
        exited.stderr.contains("is key 6, but that is another key") && !exited.stdout.contains("salaries")
    );
}

#[test]
fn a_label_of_different_keys_on_two_servers_is_refused() {
    let cluster = Cluster::populated(2);
    (0..2).for_each(|node| change_keys_on(&cluster, node, "genSymKey -t 31 -s 32 -l twin"));

    let log = console(&cluster, "CU alice", "shareKey twin bob 1").with_code(1).stderr;

    assert!(log.contains("\"twin\" is the label of 2 keys: 7, 131078"), "{log}");
    cluster.apply(&["loginHSM CU alice password1", "server 1", "shareKey twin bob 1"]);
}

#[test]
fn a_changed_label_is_found_also_after_a_restart() {
    let mut cluster = Cluster::populated(1);
    console(&cluster, "CU alice", "setAttribute first 3 second").with_code(0);
    for _ in 0..2 {
        keys(&cluster, "alice", "getKeyInfo -k first").with_code(1);
        keys(&cluster, "alice", "getKeyInfo -k second").with_code(0);
        cluster.stop(0);
        cluster.start(0);
    }
}

#[test]
fn a_new_key_is_shared_with_users_by_name() {
    let cluster = Cluster::populated(2);

    keys(&cluster, "alice", "genSymKey -t 31 -s 32 -l shared -u bob").with_code(0);
    let log = keys(&cluster, "alice", "genSymKey -t 31 -s 32 -l none -u bob,carol").with_code(1).stderr;

    keys(&cluster, "bob", "getKeyInfo -k shared").with_code(0);
    assert!(log.contains("there is no CU carol"), "{log}");
    keys(&cluster, "alice", "getKeyInfo -k none").with_code(1);
}

#[test]
fn a_new_key_is_not_shared_with_an_id_of_different_users() {
    let cluster = Cluster::populated(2);
    for (server, user) in [(0, "erin"), (1, "dave")] {
        let lines = format!("server {server}' -c 'createUser CU {user} password1");
        console(&cluster, "CO admin", &lines).with_code(0);
    }

    for command in
        ["genSymKey -t 31 -s 32 -u 6", "genSymKey -t 31 -s 32 -u 4,erin", "genECCKeyPair -i 2 -u bob,6"]
    {
        let log = keys(&cluster, "alice", &format!("{command} -l refused")).with_code(1).stderr;
        assert!(log.contains("user 6 is erin on one HSM and dave on another"), "{command}: {log}");
    }
    keys(&cluster, "alice", "getKeyInfo -k refused").with_code(1);

    for _ in 0..2 {
        keys(&cluster, "alice", "genSymKey -t 31 -s 32 -l shared -u 4").with_code(0);
        keys(&cluster, "alice", "findKey -u 6").with_code(0);
    }
}

#[test]
fn the_id_that_stops_an_unwrap_is_named_with_the_way_out() {
    let cluster = Cluster::populated(1);
    keys(&cluster, "alice", "genSymKey -t 31 -s 32 -l payload -id taken").with_code(0);
    keys(&cluster, "alice", "wrapKey -k payload -w first -out wrapped").with_code(0);

    let log = keys(&cluster, "alice", "unWrapKey -f wrapped -w first").with_code(1).stderr;

    assert!(log.contains("Key 7 has the ID \"taken\" already") && log.contains("-id <key ID>"), "{log}");
    keys(&cluster, "alice", "unWrapKey -f wrapped -w first -id free").with_code(0);
}

#[test]
fn the_syntax_check_accepts_labels_and_a_translation_makes_them_filters() {
    let cluster = Cluster::populated(1);
    std::fs::write(cluster.path("../script"), "loginHSM CU alice password1\nshareKey first bob 1\ny\n")
        .unwrap();

    beside(&cluster, "cloudhsm_mgmt_util --syntax-check script").with_code(0);
    let translated = beside(&cluster, "cloudhsm_mgmt_util translate script").with_code(0).stdout;

    assert!(translated.contains("key share --filter attr.label=first --username bob"), "{translated}");
}
