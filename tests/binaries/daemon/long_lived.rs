//! What befalls a cluster over the years: expired certificates, a lost member, and too many clients.

use std::fs;

use testutils::cluster::Cluster;
use testutils::needs;
use testutils::openssl::{expired_dates, renew, renew_in, renew_script};
use testutils::process::{PROMPT, Process, console, hsmd, run, utf8, wait_until};
use testutils::terminal::Session;

use crate::consistency::replication::{REPLICATED, key_listings, keys_of, singlecmd, start_two_hsms};
use crate::hints::followed_hints::{between, shell};

#[test]
fn an_expired_cluster_and_its_backup_are_renewed_with_their_keys() {
    let sign_cluster = "-x509toreq -in hsm0/cluster.crt -signkey hsm0/cluster.key |
        openssl x509 -req -CA customerCA.crt -CAkey owner/customerCA.key -CAcreateserial";
    let sign_ca = "-x509toreq -in customerCA.crt -signkey owner/customerCA.key |
        openssl x509 -req -signkey owner/customerCA.key -extfile extensions";

    for (file, sign) in [("cluster.crt", sign_cluster), ("customerCA.crt", sign_ca)] {
        let (cluster, first, second) = start_two_hsms();
        drop(second);
        singlecmd(&cluster, "genSymKey -t 31 -s 32 -l key").with_code(1);
        drop(first);

        fs::write(cluster.path("extensions"), "basicConstraints=CA:TRUE").unwrap();
        let expire = format!("openssl x509 {sign} {} -out old; tee hsm?/{file} <old", expired_dates());
        run(&mut shell(&expire, &cluster.path("")), "").with_code(0);
        let restored = cluster.cloned(2);

        for expired in [&cluster, &restored] {
            let directory = expired.path("");
            let error = run(&mut hsmd(&["run", utf8(&directory)]), "").with_code(1).stderr;
            let heading = format!("\n## {}\n", between(&error, "has expired; see \"", "\""));
            assert!(include_str!("../../../docs/hsms/repairs.md").contains(&heading), "{error}");

            // A wrong key must not become the CA's.
            let before = fs::read(expired.path("hsm0/customerCA.crt")).unwrap();
            renew(&directory, &cluster.path("hsm0/cluster.key")).with_code(1);
            assert_eq!(fs::read(expired.path("hsm0/customerCA.crt")).unwrap(), before);
            renew(&directory, &cluster.path("owner/customerCA.key")).with_code(0);
        }

        // The members still recognize each other under mutual TLS.
        let set_client_ca = |file: Option<&str>| {
            (0..2).for_each(|node| cluster.set(node, |settings| settings["client_ca"] = file.into()));
        };
        set_client_ca(Some("manufacturerRoot.crt"));
        cluster.run().wait_for_log(REPLICATED);
        set_client_ca(None);

        let _daemons = (cluster.run(), restored.run());
        assert_eq!(keys_of(&key_listings(&cluster)), ["6(o)"; 2]);
        assert_eq!(key_listings(&restored), key_listings(&cluster));
    }
}

#[test]
fn a_renewal_hides_the_pass_phrase_and_restores_the_terminal() {
    let cluster = Cluster::new(1);
    let encrypt = "openssl pkey -in owner/customerCA.key -aes128 -passout pass:sesame42 -out ca.key";
    run(&mut shell(encrypt, &cluster.path("")), "").with_code(0);

    let [directory, key] = ["", "ca.key"].map(|name| cluster.path(name));
    let arguments = ["sh", "-c", renew_script(), "renew", utf8(&directory), utf8(&key)];
    let mut session = Session::start(&arguments.map(str::to_owned), "xterm");
    for _ in 0..4 {
        session.wait_for("Enter pass phrase");
        // OpenSSL prints the prompt before it turns echo off.
        wait_until(|| !session.echoes());
        session.send("sesame42\n");
    }

    assert!(session.wait_for_end().success(), "{}", session.everything());
    assert!(!session.everything().contains("sesame42"));
    session.assert_modes_restored();
}

#[test]
fn a_renewal_covers_all_members_whatever_their_names_and_no_removed_one() {
    needs!("zsh");
    // On Debian, `sh` is dash. Unlike the other two shells, zsh fails on a pattern that matches no file.
    let shells: [&[&str]; 3] = [&["bash"], &["sh"], &["zsh", "-f"]];

    for names in [["hsm0", "hsm10", "hsm2.removed"], ["hsm-abcdefghijk", "hsm-abcdefghij2", "hsm2.removed"]] {
        let cluster = Cluster::new(3);
        for (node, name) in names.iter().enumerate() {
            fs::rename(cluster.path(&format!("hsm{node}")), cluster.path(name)).unwrap();
        }

        let ca_key = cluster.path("owner/customerCA.key");
        let certificates = || names.map(|name| fs::read(cluster.path(name).join("cluster.crt")).unwrap());
        // The function takes the directory of the whole cluster, or that of a single HSM.
        let cases = [("", [true, true, false]), (names[0], [true, false, false])];
        for program in shells {
            for (directory, expected) in cases {
                let before = certificates();
                renew_in(program, &cluster.path(directory), &ca_key).with_code(0);
                let after = certificates();
                let is_renewed = [0, 1, 2].map(|node: usize| after[node] != before[node]);
                assert_eq!(is_renewed, expected, "{program:?} in {directory:?} of {names:?}");
            }
        }
    }
}

#[test]
fn a_lost_member_is_removed_by_the_command_that_the_error_names() {
    for (lost, line) in
        [("hsm0", "hsmd run"), ("hsm1", "hsmd cluster add-member --dir"), ("hsm2", "hsmd run")]
    {
        let cluster = Cluster::new(3);
        let in_parent = |line: &str| run(&mut shell(line, cluster.path("").parent().unwrap()), "");
        fs::remove_dir_all(cluster.path(lost)).unwrap();

        let error = in_parent(&format!("ln -s cluster 'my hsms'; {line} 'my hsms'")).with_code(1).stderr;
        in_parent(between(&error, "gone for good, run `", "`")).with_code(0);
        in_parent("hsmd cluster add-member --dir cluster").with_code(0);
        drop(cluster.run());

        let error = in_parent("rm cluster/hsm3/hsm.redb; hsmd run cluster/hsm3").with_code(1).stderr;
        assert!(error.contains("copy it back") && !error.contains("remove-member"), "{error}");
    }
}

#[test]
fn an_hsm_warns_only_if_no_connection_can_make_room() {
    const WARNING: &str = "raise max_connections";
    let cluster = Cluster::activated(1);
    cluster.set(0, |settings| settings["max_connections"] = 2.into());
    let daemon = cluster.run();

    let _evicted = cluster.at_prompt();
    let [first, _second] = [cluster.logged_in(), cluster.logged_in()];
    assert!(!daemon.log().contains(WARNING), "{}", daemon.log());

    let mut third = Process::start(&mut console(&[utf8(&cluster.config())]));
    daemon.wait_for_log(WARNING);
    first.end();
    third.wait_for(PROMPT);
    assert_eq!(daemon.log().matches(WARNING).count(), 1);
}

#[test]
fn an_unfinished_setup_is_repeated_in_a_new_directory() {
    let home = tempfile::tempdir().unwrap();
    let start = |directory, command| {
        let setup = format!("createUser CU alice crypto123\n{command} CU bob crypto123\n");
        fs::write(home.path().join("setup"), setup).unwrap();
        run(
            console(&["--dev", "1", "--dev-dir", directory, "--setup", "setup"]).current_dir(&home),
            "listUsers\n",
        )
    };

    start("first", "craeteUser").with_code(2);
    assert!(start("first", "createUser").with_code(2).stderr.contains("needs a new directory"));
    assert!(start("second", "createUser").with_code(0).stdout.contains("bob"));
}
