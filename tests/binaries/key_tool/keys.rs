//! `key_mgmt_util` with a development cluster, running or not, and with a cluster named in AWS's configuration file.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use tempfile::TempDir;
use testutils::cluster::{CO_PASSWORD, Cluster, use_fast_password_hash};
use testutils::environment::{clean_command, without_installation};
use testutils::process::{
    Exited, PROMPT, Process, assert_installed, console, kmu, program_path, run, utf8, wait_limit,
};

use crate::daemon::certificates::openssl;

const LOGIN: [&str; 7] = ["loginHSM", "-u", "CU", "-s", "alice", "-p", "crypto12"];

/// A development cluster in a directory, with the CU alice.
pub(crate) struct DevCluster {
    home: TempDir,
}

impl DevCluster {
    pub(crate) fn new(nodes: &str) -> Self {
        let dev = Self { home: tempfile::tempdir().unwrap() };
        let play = |commands| run(&mut console(&["--dev", nodes, "--dev-dir", &dev.dir()]), commands);
        play("").with_code(0);
        for node in 0..nodes.parse().unwrap() {
            use_fast_password_hash(&Path::new(&dev.dir()).join(format!("hsm{node}")));
        }
        let commands = "loginHSM PRECO admin password\nchangePswd PRECO admin officer123\ny\n\
                        createUser CU alice crypto12\ny\n";
        play(commands).with_code(0);
        dev
    }

    pub(crate) fn dir(&self) -> String {
        self.path("cluster")
    }

    pub(crate) fn path(&self, name: &str) -> String {
        utf8(&self.home.path().join(name)).to_owned()
    }

    /// Runs `singlecmd` as alice.
    pub(crate) fn singlecmd(&self, command: &str) -> Exited {
        let dir = self.dir();
        let words = ["--dev-dir", &dir, "singlecmd"].into_iter().chain(LOGIN).chain(command.split(' '));
        run(&mut kmu(&words.collect::<Vec<_>>()), "")
    }
}

#[test]
fn a_running_development_cluster_is_joined_and_a_stopped_one_is_started() {
    let dev = DevCluster::new("2");
    let state_file = dev.home.path().join("cluster/dev.json");
    assert!(!state_file.exists());
    let mut running = Process::start(&mut console(&["--dev", "--dev-dir", &dev.dir()]));
    running.wait_for(PROMPT);
    assert_eq!(fs::metadata(&state_file).unwrap().permissions().mode() & 0o777, 0o600);
    let started = run(&mut kmu(&["--dev-dir", &dev.dir()]), "exit\n").with_code(0);
    assert!(started.stdout.contains("\n\nHelp Commands Available:\n"), "{}", started.stdout);
    let created = dev.singlecmd("genSymKey -t 31 -s 32 -l aes").with_code(0);
    assert!(created.stdout.contains("Symmetric Key Created.  Key Handle: 6\n"), "{}", created.stdout);
    assert_eq!(created.stdout.matches("Node id 1 and err state 0x00000000").count(), 2, "{}", created.stdout);
    assert_eq!(created.stderr, "", "joined, not run");
    assert!(state_file.exists());
    running.end().with_code(0);
    assert!(!state_file.exists());
    let found = dev.singlecmd("findSingleKey -k 6").with_code(0);
    assert!(found.stderr.contains("2 HSMs in this program"), "{}", found.stderr);
    assert!(!state_file.exists());
}

#[test]
fn the_stale_state_of_a_killed_program_is_ignored() {
    let dev = DevCluster::new("1");
    let mut running = Process::start(&mut console(&["--dev", "--dev-dir", &dev.dir()]));
    running.wait_for(PROMPT);
    running.kill();
    assert!(dev.home.path().join("cluster/dev.json").exists());
    let found = dev.singlecmd("findKey").with_code(0);
    assert!(found.stderr.contains("1 HSM in this program"), "{}", found.stderr);
}

#[test]
fn exit_codes_report_the_outcome() {
    let dev = DevCluster::new("1");
    dev.singlecmd("findKey -l x").with_code(0);
    let failed = dev.singlecmd("findSingleKey -k 77").with_code(1);
    let reason = "\nfindSingleKey failed on node 0: Invalid object handle is passed to this operation\n";
    assert!(failed.stderr.contains(reason), "{}", failed.stderr);
    dev.singlecmd("nonsense").with_code(1);
    let dir = dev.dir();
    let login = ["--dev-dir", &dir, "singlecmd", "loginHSM", "-u", "CU", "-s", "alice"];
    let error = run(&mut kmu(&[&login[..], &["-p", "wrong12", "findKey"]].concat()), "").with_code(255);
    assert!(error.stdout.contains("Cfm3LoginHSM returned: 0x40000049"), "{}", error.stdout);
    assert!(!error.stdout.contains("FindKey"), "{}", error.stdout);
    run(&mut kmu(&[&login[..], &["-hpswd", "findKey"]].concat()), "crypto12\n").with_code(0);
    let script = |lines: &str| run(&mut kmu(&["--dev-dir", &dir]), lines);
    let session =
        script("# a story\nloginHSM -u CU -s alice -p crypto12\nfindKey\nexit\nnever\n").with_code(0);
    assert!(
        session.stdout.contains("\nCommand:  loginHSM -u CU -s alice -p ********\n"),
        "{}",
        session.stdout
    );
    assert!(!session.stdout.contains("crypto12") && !session.stdout.contains("never"), "{}", session.stdout);
    script("findKey\n").with_code(1);
    for wrong in [&["--dev-dir", &dir, "singlecmd"][..], &["/no/such/file"], &["--dev-dir", &dir, "a.cfg"]] {
        run(&mut kmu(wrong), "").with_code(2);
    }
}

#[test]
fn a_script_file_runs_line_by_line_and_its_failures_have_line_numbers() {
    let dev = DevCluster::new("1");
    let dir = dev.dir();
    let file = dev.path("script");
    let script = |lines: &str| {
        fs::write(&file, lines).unwrap();
        run(&mut kmu(&["--dev-dir", &dir, "scriptfile", &file]), "")
    };
    let session =
        script("# a story\n login -u CU -s alice -hpswd\ncrypto12\n  # more\nfindKey\n").with_code(0);
    assert!(session.stdout.contains("\nCommand:  findKey\n"), "{}", session.stdout);
    assert!(
        !session.stdout.contains("Help Commands") && !session.stdout.contains("crypto12"),
        "{}",
        session.stdout
    );
    let failed = script("# a story\n\ngenKey -t 31 -p secret12\nquit\nnever\n").with_code(1);
    assert!(failed.stderr.contains(&format!("{file}:3: unknown command\n")), "{}", failed.stderr);
    assert!(failed.stdout.contains("Unknown command: genKey -t 31 -p ********\n"), "{}", failed.stdout);
    assert!(!failed.stdout.contains("never"), "{}", failed.stdout);
    for wrong in [&["scriptfile"][..], &["scriptfile", "/no/such/file"], &["scriptfile", &file, "more"]] {
        run(&mut kmu(&[&["--dev-dir", &dir], wrong].concat()), "").with_code(2);
    }
}

#[test]
fn a_cavium_program_name_may_precede_singlecmd() {
    let dev = DevCluster::new("1");
    let dir = dev.dir();
    for name in ["Cfm3Util", "Cfm2Util"] {
        let command = ["--dev-dir", &dir, name, "singlecmd"];
        let found = run(&mut kmu(&[&command[..], &LOGIN, &["findKey"]].concat()), "").with_code(0);
        assert!(found.stdout.contains("Cfm3FindKey returned: 0x00"), "{}", found.stdout);
        let Some(mut tool) = without_installation(program_path("key_mgmt_util")) else { return };
        let unreadable = run(tool.args([name, "singlecmd", "findKey"]), "").with_code(2);
        assert!(
            unreadable.stderr.contains("/opt/cloudhsm/etc/cloudhsm_client.cfg: No such file"),
            "{}",
            unreadable.stderr
        );
        // In any other position, the name is a file.
        let unreadable = run(&mut kmu(&[name]), "").with_code(2);
        assert!(unreadable.stderr.contains(&format!("{name}: No such file")), "{}", unreadable.stderr);
    }
}

#[test]
fn a_variable_selects_the_wording_of_a_build() {
    let dev = DevCluster::new("1");
    let dir = dev.dir();
    let words: Vec<&str> =
        ["--dev-dir", &dir, "singlecmd"].into_iter().chain(LOGIN).chain(["findKey"]).collect();
    let find = |build: &str| run(kmu(&words).env("CLOUDHSM_KMU_BUILD", build), "");
    for build in ["", "A"] {
        let found = find(build).with_code(0).stdout;
        assert!(found.contains("\nTotal number of keys present 0\n"), "{found}");
    }
    let found = find("B").with_code(0).stdout;
    assert!(found.contains("\n\tTotal number of keys present: 0\n"), "{found}");
    let error = find("C").with_code(2);
    assert_eq!(error.stderr, "key_mgmt_util: CLOUDHSM_KMU_BUILD: C is not A or B\n");
    let help = run(&mut kmu(&["--help"]), "").with_code(0).stdout;
    assert!(help.contains("  CLOUDHSM_KMU_BUILD  "), "{help}");
}

#[test]
fn a_masked_key_moves_within_its_clone_family_only_and_an_officer_may_move_it() {
    let dev = DevCluster::new("2");
    let other = DevCluster::new("1");
    let file = dev.path("masked");
    dev.singlecmd("genSymKey -t 31 -s 32 -l aes -nex").with_code(0);
    dev.singlecmd(&format!("extractMaskedObject -o 6 -out {file}")).with_code(0);
    let foreign = other.singlecmd(&format!("insertMaskedObject -f {file}")).with_code(1);
    assert!(
        foreign.stdout.contains("The masked object belongs to another clone family"),
        "{}",
        foreign.stdout
    );
    let dir = dev.dir();
    let officer = ["--dev-dir", &dir, "singlecmd", "loginHSM", "-u", "CO", "-s", "admin", "-p", "officer123"];
    let insert = ["insertMaskedObject", "-f", &file];
    let inserted = run(&mut kmu(&[&officer[..], &insert].concat()), "").with_code(0);
    assert!(inserted.stdout.contains("\tNew Key Handle: 7\n"), "{}", inserted.stdout);
    dev.singlecmd("findSingleKey -k 7").with_code(0);
    run(&mut kmu(&[&officer[..], &["findKey"]].concat()), "").with_code(255);
}

#[test]
fn all_hsms_are_found_from_the_one_in_the_clients_file() {
    let cluster = Cluster::activated(3);
    let config = cluster.write_client_config(1, 3);
    let words = [utf8(&config), "singlecmd"].into_iter().chain(LOGIN);
    let mut words: Vec<&str> = words.chain("genSymKey -t 31 -s 32 -l aes".split(' ')).collect();
    let unreached = run(&mut kmu(&words), "").with_code(255);
    assert!(unreached.stderr.contains(&cluster.address(1)), "{}", unreached.stderr);
    let mut daemons: Vec<Process> = (0..3).map(|node| cluster.run_hsm(node)).collect();
    cluster.play("loginHSM CO admin officer123\ncreateUser CU alice crypto12\ny\n").with_code(0);
    let created = run(&mut kmu(&words), "").with_code(0);
    assert_eq!(created.stdout.matches("err state 0x00000000").count(), 6, "{}", created.stdout);
    drop(daemons.remove(0));
    let rolled_back = run(&mut kmu(&words), "").with_code(1);
    assert!(
        rolled_back.stdout.contains("\tCouldn't verify key sync on 3 servers\n"),
        "{}",
        rolled_back.stdout
    );
    let consoles = cluster.config();
    words[0] = utf8(&consoles);
    let dev = run(&mut kmu(&words), "").with_code(1);
    assert!(dev.stdout.contains("Symmetric Key Created.") && !dev.stdout.contains("Rolling back"));
    assert_eq!(dev.stdout.matches("err state 0x30000085").count(), 2, "{}", dev.stdout);
}

#[test]
fn openssl_reads_the_public_keys_and_agrees_on_their_check_values() {
    assert_installed("openssl");
    let dev = DevCluster::new("1");
    for (make, kind) in [
        ("genRSAKeyPair -m 2048 -e 65537 -l rsa", Kind::Rsa),
        ("genECCKeyPair -i 2 -l p256", Kind::Ec("prime256v1")),
        ("genECCKeyPair -i 14 -l p384", Kind::Ec("secp384r1")),
        ("genECCKeyPair -i 15 -l p521", Kind::Ec("secp521r1")),
        ("genECCKeyPair -i 16 -l k256", Kind::Ec("secp256k1")),
    ] {
        let created = dev.singlecmd(make).with_code(0);
        let handle = created.stdout.split("public key handle: ").nth(1).unwrap().split(' ').next().unwrap();
        let attribute = |number| {
            let file = dev.path("attribute");
            dev.singlecmd(&format!("getAttribute -o {handle} -a {number} -out {file}")).with_code(0);
            fs::read_to_string(file).unwrap().lines().nth(1).unwrap().to_owned()
        };
        let hash = public_key_hash(dev.home.path(), &kind, &attribute("288"));
        assert_eq!(attribute("371"), format!("0x{}", &hash[..6]), "{make}");
    }
}

enum Kind {
    Rsa,
    Ec(&'static str),
}

/// Builds the public key with this modulus or point, has openssl check it, and returns its SHA-1 hash.
fn public_key_hash(dir: &Path, kind: &Kind, modulus: &str) -> String {
    let key = match kind {
        Kind::Rsa => format!(
            "algorithm=SEQUENCE:rsa\nkey=BITWRAP,SEQUENCE:numbers\n[rsa]\noid=OID:rsaEncryption\nnone=NULL\n\
             [numbers]\nn=INTEGER:0x{modulus}\ne=INTEGER:65537\n"
        ),
        Kind::Ec(curve) => format!(
            "algorithm=SEQUENCE:ec\nkey=FORMAT:HEX,BITSTRING:{modulus}\n[ec]\noid=OID:id-ecPublicKey\n\
             curve=OID:{curve}\n"
        ),
    };
    fs::write(dir.join("key.cnf"), format!("asn1=SEQUENCE:key\n[key]\n{key}")).unwrap();
    openssl(dir, &["asn1parse", "-genconf", "key.cnf", "-noout", "-out", "key.der"]);
    openssl(dir, &["pkey", "-pubin", "-inform", "DER", "-in", "key.der", "-pubcheck", "-noout"]);
    let hashed = openssl(dir, &["dgst", "-sha1", "-r", "key.der"]);
    hashed.split(' ').next().unwrap().to_owned()
}

#[test]
fn a_timeout_bounds_the_wait_for_a_server_that_is_stopped() {
    let cluster = Cluster::activated(2);
    let first = cluster.run_hsm(0);
    let second = cluster.run_hsm(1);
    cluster.play(&format!("loginHSM CO admin {CO_PASSWORD}\ncreateUser CU alice crypto12\ny\n")).with_code(0);
    // If the command's `-timeout` had no effect, the request would outlast the test's wait.
    let request_timeout = (2 * wait_limit().as_secs()).to_string();
    let mut tool = Process::start(&mut kmu(&[utf8(&cluster.config()), "--timeout", &request_timeout]));
    tool.send("loginHSM -u CU -s alice -p crypto12\n");
    tool.wait_for("Node id 1 and err state 0x00000000");
    second.signal("-STOP");
    tool.send("genSymKey -t 31 -s 32 -l some -min_srv 2 -timeout 2\n");
    tool.wait_for("Rolling back");
    second.signal("-CONT");
    let output = tool.end().with_code(1);
    assert!(output.stdout.contains("Couldn't verify key sync on 2 servers"), "{}", output.stdout);
    drop(first);
}

/// If the password were treated as a command, it would end up in a CI log.
#[test]
fn an_unexpected_password_line_is_neither_shown_nor_run() {
    let dev = DevCluster::new("1");
    let dir = dev.dir();
    for line in [
        "loginHSM -u CU -hpswd",
        "loginHSM -u XX -s alice -hpswd",
        "loginHSM -u CU -s alice -hpswd -h",
        "genPBEKey -c 1000 -hpswd -s 1 -l x",
    ] {
        let script = format!("{line}\nhidden12\n# more\nloginStatus\n");
        let output = run(&mut kmu(&["--dev-dir", &dir]), &script);
        assert!(
            !output.stdout.contains("hidden12") && !output.stderr.contains("hidden12"),
            "{}",
            output.stdout
        );
        assert!(output.stdout.contains("Command:  loginStatus\n"), "{}", output.stdout);
        assert!(!output.stdout.contains("Unknown command"), "{}", output.stdout);
    }
    // A new password is entered twice.
    let script = "createUser CU -hpswd\nhidden12\nhidden12\nlistUsers\n";
    let output = run(&mut console(&["--dev", "1", "--dev-dir", &dir]), script);
    assert!(!output.stdout.contains("hidden12"), "{}", output.stdout);
    assert!(output.stdout.contains("listUsers\nUsers on server 0"), "{}", output.stdout);
}

#[test]
fn an_interrupt_during_copy_retries_deletes_the_key() {
    let cluster = Cluster::activated(2);
    let first = cluster.run_hsm(0);
    let second = cluster.run_hsm(1);
    cluster.play(&format!("loginHSM CO admin {CO_PASSWORD}\ncreateUser CU alice crypto12\ny\n")).with_code(0);
    // Restore the default handler, because the test runner may ignore SIGINT and its children would inherit that.
    let mut command = clean_command("env");
    command.args(["--default-signal=INT", env!("CARGO_BIN_EXE_key_mgmt_util")]);
    let mut tool = Process::start(command.arg(cluster.config()));
    tool.send("loginHSM -u CU -s alice -p crypto12\n");
    tool.wait_for("Node id 1 and err state 0x00000000");
    second.kill();
    tool.send("genSymKey -t 31 -s 32 -l some -min_srv 2 -timeout 600\n");
    tool.wait_for("Checking key status (1 seconds)..");
    tool.signal("-INT");
    tool.wait_for("Rolling back");
    let output = tool.wait();
    assert!(!output.stdout.contains("may be left on node id 0"), "{}", output.stdout);
    assert!(output.stdout.contains("Cfm3DeleteKey returned: 0x00"), "{}", output.stdout);
    drop(first);
}

#[test]
fn no_command_overwrites_a_file_that_it_reads() {
    let dev = DevCluster::new("1");
    dev.singlecmd("genSymKey -t 31 -s 32 -l wrapping").with_code(0);
    dev.singlecmd("genSymKey -t 31 -s 32 -l value").with_code(0);
    let data = dev.path("data");
    let out = dev.path("out");
    fs::write(&data, "0123456789abcdef").unwrap();
    for command in [
        format!("aesWrapUnwrap -f {data} -w 6 -m 1 -out {data}"),
        format!("aesWrapUnwrap -f {data} -w 99 -m 1 -out {data}"),
        format!("exSymKey -k 7 -w 6 -wk {data} -out {data}"),
        format!("wrapKey -k 7 -w 6 -m 10 -noheader -out {out} -iv_file {out}"),
        "exSymKey -k 7 -w 6 -out -wk".to_owned(),
    ] {
        dev.singlecmd(&command).with_code(1);
        assert_eq!(fs::read_to_string(&data).unwrap(), "0123456789abcdef", "{command}");
        assert!(!fs::exists(&out).unwrap(), "{command}");
    }
    // A failure leaves an existing file unchanged, and only the owner can read a secret.
    fs::write(&out, "earlier").unwrap();
    dev.singlecmd(&format!("aesWrapUnwrap -f {data} -w 6 -m 0 -out {out}")).with_code(1);
    assert_eq!(fs::read_to_string(&out).unwrap(), "earlier");
    dev.singlecmd(&format!("exSymKey -k 7 -w 6 -out {out}")).with_code(0);
    assert_eq!(fs::metadata(&out).unwrap().permissions().mode() & 0o777, 0o600);
}

#[test]
fn each_of_three_hsms_describes_itself() {
    let dev = DevCluster::new("3");
    for (command, what) in [("getHSMInfo", "HSM"), ("getPartitionInfo", "Partition")] {
        let printed = dev.singlecmd(command).with_code(0).stdout;
        for node in 0..3 {
            let title = format!("*** Node {node} {what} Info ***");
            assert_eq!(printed.matches(&title).count(), 1, "{printed}");
        }
    }
}
