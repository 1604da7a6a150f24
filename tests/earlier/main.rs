//! Data from earlier releases opens completely. `tests/earlier/make` created each fixture with that release's programs.
//! Fixtures are never removed.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, clippy::panic, reason = "a test fails by panicking")]

mod clones;
mod damage;
mod kept_files;
mod replication;
mod trust;
mod upgraded;

use std::fs;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use hsmd::provisioning::backup::{Backup, key_file};
use hsmd::storage::store::Store;
use protocol::key::KeyHandle;
use serde_json::{Value, json};
use tempfile::TempDir;
use testutils::cluster::{listed_users, unused_net};
use testutils::environment::clean_command;
use testutils::openssl::renew;
use testutils::process::{Exited, Process, configure, console, hsmd, kmu, run, utf8};
use wire::anchor::Anchor;
use wire::certificate::TrustError;
use wire::pem_file::load_only;

/// The releases, by commit. The formats of the first two are recognized by their content, and later ones by a version
/// number.
const RELEASES: [&str; 56] = [
    // 0.1.0, at successive commits
    "590d861",
    "2e34779",
    "55f2ab8",
    "7ad5ab2",
    "c4e026a",
    "91ca691",
    "91ca691-killed",
    "91ca691-killed-busy",
    "cc0d525",
    "cc0d525-killed",
    "680d9d7",
    "680d9d7-killed",
    "70765bf",
    "70765bf-killed",
    // 1.0.0
    "c224223",
    "c224223-killed",
    // 1.1.0
    "9bece5c",
    "9bece5c-killed",
    // 1.2.0, whose certificates have P-384 keys.
    "b0d915c",
    "b0d915c-killed",
    // 1.3.0
    "f065bcb",
    "f065bcb-killed",
    // 1.4.0
    "5da890c",
    "5da890c-killed",
    // 1.5.0
    "4185990",
    "4185990-killed",
    // 1.6.0
    "5e38b30",
    "5e38b30-killed",
    // 1.7.0
    "30ef4b7",
    "30ef4b7-killed",
    // 1.8.0
    "c826233",
    "c826233-killed",
    // 1.9.0
    "1d37c5d",
    "1d37c5d-killed",
    // 1.10.0
    "264aecb",
    "264aecb-killed",
    // 1.11.0
    "dd75f99",
    "dd75f99-killed",
    // 1.12.0
    "65d0aaa",
    "65d0aaa-killed",
    // 1.13.0
    "100408b",
    "100408b-killed",
    // 1.14.0
    "4026803",
    "4026803-killed",
    // 1.14.3, whose histories name operations.
    "2fb7fbe",
    "2fb7fbe-killed",
    // 1.14.5
    "4069609",
    "4069609-killed",
    // 2.0.0, whose keys have records that are merged by a join.
    "20d6d67",
    "20d6d67-killed",
    // 2.0.0 as released
    "cfe7037",
    "cfe7037-killed",
    // 2.1.0
    "bdae4d9",
    "bdae4d9-killed",
    // 3.0.0
    "e0f40e4",
    "e0f40e4-killed",
];

const USERS: [&str; 5] = ["1 CO admin", "2 AU app_user", "3 CO olivia", "4 CU alice", "5 CU bob"];

const LOGINS: [&str; 4] =
    ["CO admin officer123", "CO olivia officer234", "CU alice crypto123", "CU bob crypto234"];

/// The handles of alice's keys.
const KEYS: [u32; 4] = [6, 7, 8, 10];

const ALICE: [&str; 7] = ["loginHSM", "-u", "CU", "-s", "alice", "-p", "crypto123"];

const ARCHIVED_NET: &str = "127.0.9.";

/// An unpacked release fixture: a cluster of one HSM, and the files that its users saved.
struct Fixture {
    home: TempDir,
    address: String,
    renewal: Renewal,
}

/// When a fixture's clusters get new certificates. Those of an archive are valid for ten years from its creation.
#[derive(Clone, Copy, PartialEq)]
enum Renewal {
    OutsideValidity,
    Always,
}

impl Fixture {
    fn of(release: &str) -> Self {
        Self::with_renewal(release, Renewal::OutsideValidity)
    }

    fn with_renewal(release: &str, renewal: Renewal) -> Self {
        let home = tempfile::tempdir().unwrap();
        let archive = format!("tests/earlier/{release}.tar.gz");
        let unpacked = clean_command("tar").args(["-xzpf", &archive, "-C", utf8(home.path())]).status();
        assert!(unpacked.unwrap().success(), "{archive}");

        let fixture = Self { home, address: format!("{}.1", unused_net().0), renewal };
        for directory in ["cluster", "clone"].into_iter().filter(|name| fixture.path(name).exists()) {
            fixture.renew_if_due(directory);
        }
        fixture
    }

    fn renew_if_due(&self, directory: &str) {
        let cluster = self.path(directory);
        let anchor = Anchor::load(&cluster.join("hsm0/customerCA.crt")).unwrap();
        let certificate = load_only(&cluster.join("hsm0/cluster.crt")).unwrap();

        // The certificates have to outlast the test.
        let now = time::OffsetDateTime::now_utc().unix_timestamp();
        let is_outdated = [now, now + 3600].into_iter().any(|time| {
            matches!(anchor.check(&certificate, time), Err(TrustError::Expired | TrustError::NotYetValid))
        });
        if is_outdated || self.renewal == Renewal::Always {
            renew(&cluster, &self.path("cluster/owner/customerCA.key")).with_code(0);
        }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.home.path().join(name)
    }

    fn address(&self) -> SocketAddr {
        format!("{}:2225", self.address).parse().unwrap()
    }

    /// Moves the members of `cluster` from the network in which they were archived to this fixture's own.
    fn move_members(&self, files: &[&str]) {
        for name in files {
            let path = self.path("cluster").join(name);
            fs::write(&path, fs::read_to_string(&path).unwrap().replace(ARCHIVED_NET, self.net())).unwrap();
        }
    }

    /// Returns the first three octets of the fixture's network, with a final dot.
    fn net(&self) -> &str {
        self.address.strip_suffix('1').unwrap()
    }

    /// Updates the HSM's address and the certificate's path in the configuration, and returns the configuration's path.
    fn configure(&self, directory: &str) -> PathBuf {
        let config = self.path(directory).join("cloudhsm_mgmt_util.cfg");
        let mut servers: Value = serde_json::from_slice(&fs::read(&config).unwrap()).unwrap();
        let server = &mut servers["servers"][0];
        server["hostname"] = self.address.as_str().into();
        server["e2e_encryption"]["owner_cert_path"] =
            utf8(&self.path(directory).join("customerCA.crt")).into();
        fs::write(&config, servers.to_string()).unwrap();
        config
    }

    fn run(&self, directory: &str) -> Process {
        self.configure(directory);
        let hsm = self.path(directory).join("hsm0");
        let listen = self.address().to_string();
        let daemon = Process::start(&mut hsmd(&["run", utf8(&hsm), "--listen", &listen]));
        daemon.wait_until_ready();
        daemon
    }

    fn play(&self, directory: &str, commands: &str) -> Exited {
        run(&mut console(&[utf8(&self.path(directory).join("cloudhsm_mgmt_util.cfg"))]), commands)
    }

    /// Runs KMU commands as alice. They share one login, because these passwords were hashed at the full cost.
    fn keys(&self, directory: &str, commands: &[String]) -> String {
        let config = self.path(directory).join("cloudhsm_mgmt_util.cfg");
        let lines = [&[ALICE.join(" ")], commands].concat();
        run(&mut kmu(&[utf8(&config)]), &(lines.join("\n") + "\n")).with_code(0).stdout
    }

    /// Checks the users with their passwords and keys, the M values, and the keys with their values and attributes.
    fn assert_complete(&self, directory: &str) {
        let logins = LOGINS.map(|login| format!("loginHSM {login}\nlogoutHSM\n")).concat();
        let commands = format!("listUsers\n{logins}loginHSM CO admin officer123\ngetMValue 4\n");
        let seen = self.play(directory, &commands).with_code(0).stdout;
        assert_eq!(listed_users(&seen), [USERS]);
        let with_keys = seen.lines().filter(|line| line.contains("\tYES ")).count();
        assert_eq!(with_keys, 2, "{seen}");
        assert!(seen.contains("MValue of service 4[MISC_CO] on server 0 : [2]"), "{seen}");
        let now = |key: u32| self.path(&format!("now{key}"));
        let print = KEYS.map(|key| format!("getAttribute -o {key} -a 512 -out {}", utf8(&now(key))));
        let message = self.path("data/message");
        let signature = self.path("data/signature");
        let message = utf8(&message);
        let signature = utf8(&signature);
        let new = self.path("new");
        let use_pair = [
            format!("verify -f {message} -s {signature} -k 7 -m 17"),
            format!("sign -f {message} -k 8 -m 17 -out {}", utf8(&new)),
            format!("verify -f {message} -s {} -k 7 -m 17", utf8(&new)),
        ];
        self.keys(directory, &[print.as_slice(), &use_pair].concat());
        for key in KEYS {
            let recorded = fs::read_to_string(self.path(&format!("data/key{key}"))).unwrap();
            // Earlier releases printed an EC key's size here, but AWS prints the curve's number.
            let recorded = recorded
                .replace("OBJ_ATTR_MODULUS_BITS\n0x00000100\n", "OBJ_ATTR_MODULUS_BITS\n0x0000019f\n");
            assert_eq!(fs::read_to_string(now(key)).unwrap(), recorded, "key {key}");
        }
    }

    /// Checks the certificate that an application stored, if the release supported that.
    fn assert_has_certificate(&self, directory: &str) {
        if !self.path("data/certificate").exists() || !testutils::tools::is_installed("pkcs11-tool") {
            return;
        }
        assert_eq!(self.certificate(directory, "kept"), fs::read(self.path("data/certificate")).ok());
    }

    /// Returns the stored certificate with this label, as `pkcs11-tool` reads it.
    fn certificate(&self, directory: &str, label: &str) -> Option<Vec<u8>> {
        let server = json!({ "hostname": self.address, "port": 2225, "enable": true });
        let ca = utf8(&self.path(directory).join("customerCA.crt")).to_owned();
        let options = json!({ "enable_certificate_storage": true });
        let cluster = json!({ "hsm_ca_file": ca, "servers": [server], "options": options });
        let config = json!({ "clusters": [{ "type": "hsm1", "cluster": cluster }] });
        fs::write(self.path("pkcs11.cfg"), config.to_string()).unwrap();
        let library = testutils::built::pkcs11_library();
        let mut tool = clean_command("pkcs11-tool");
        tool.args(["--module", utf8(&library), "--read-object", "--type", "cert", "--label", label]);
        tool.env("CLOUDHSM_CONFIG_FILENAME", self.path("pkcs11.cfg")).arg("--output-file");
        let is_found = run(tool.arg(self.path("read")), "").code == Some(0);
        is_found.then(|| fs::read(self.path("read")).unwrap())
    }

    fn check_audit_log(&self) -> usize {
        let log = run(&mut hsmd(&["audit", utf8(&self.path("cluster/hsm0"))]), "").with_code(0).stdout;
        let recorded = fs::read_to_string(self.path("data/audit")).unwrap();
        // AWS's log does not name the key that is shared.
        let recorded = recorded.replace("UNKNOWN_LOG_TYPE (5)\nKey Handle : 6\n", "UNKNOWN_LOG_TYPE (5)\n");
        assert!(log.starts_with(&recorded), "{log}");
        log.matches("Sequence No").count()
    }
}

/// Each half is a test of its own, so that none is near its time limit.
const HALVES: (&[&str], &[&str]) = RELEASES.split_at(RELEASES.len() / 2);

#[test]
fn stores_of_older_releases_open_whole_and_go_on() {
    assert_stores_open(HALVES.0);
}

#[test]
fn stores_of_newer_releases_open_whole_and_go_on() {
    assert_stores_open(HALVES.1);
}

fn assert_stores_open(releases: &[&str]) {
    for release in releases {
        let fixture = Fixture::of(release);
        let before = fixture.check_audit_log();
        let daemon = fixture.run("cluster");
        fixture.assert_complete("cluster");
        let insert = format!("insertMaskedObject -f {}", utf8(&fixture.path("data/masked")));
        let copied = fixture.keys("cluster", &[insert]);
        assert!(copied.contains("New Key Handle: 11"), "{copied}");
        let create = "loginHSM CO olivia officer234\ncreateUser CU dave crypto456\ny\n";
        fixture.play("cluster", create).with_code(0);
        stop(daemon);
        let daemon = fixture.run("cluster");
        fixture.play("cluster", "loginHSM CU dave crypto456\n").with_code(0);
        fixture.play("cluster", "loginHSM CO admin officer123\ndeleteUser CU dave\n").with_code(0);
        fixture.assert_complete("cluster");
        fixture.assert_has_certificate("cluster");
        let now = fixture.path("now.backup");
        run(&mut hsmd(&["backup", utf8(&fixture.path("cluster/hsm0")), "--out", utf8(&now)]), "")
            .with_code(0);
        stop(daemon);
        restore(&fixture, &now, "now-restored");
        let daemon = fixture.run("now-restored");
        fixture.assert_has_certificate("now-restored");
        stop(daemon);
        assert!(fixture.check_audit_log() > before + 20, "{release}");
        let daemon = fixture.run("clone");
        fixture.assert_complete("clone");
        stop(daemon);
    }
}

#[test]
fn backups_of_older_releases_are_restored_whole() {
    assert_backups_are_restored(HALVES.0);
}

#[test]
fn backups_of_newer_releases_are_restored_whole() {
    assert_backups_are_restored(HALVES.1);
}

fn assert_backups_are_restored(releases: &[&str]) {
    for release in releases {
        let fixture = Fixture::of(release);
        for backup in ["running", "stopped"] {
            let file = fixture.path(&format!("data/{backup}.backup"));
            run(&mut hsmd(&["check-backup", utf8(&file)]), "").with_code(0);
            restore(&fixture, &file, backup);
            let daemon = fixture.run(backup);
            fixture.assert_complete(backup);
            // The first release with certificates omitted them from the backup of a running HSM.
            if backup == "stopped" {
                fixture.assert_has_certificate(backup);
            }
            stop(daemon);
        }
    }
}

/// `tests/earlier/make-p224` created the fixture. Signatures on this curve are deterministic.
#[test]
fn a_stored_p224_key_signs_as_it_did() {
    let fixture = Fixture::of("4069609-p224");
    let _daemon = fixture.run("cluster");
    let [message, signature, public, new_signature, new_public] =
        ["data/message", "data/signature", "data/public.pem", "signature", "public.pem"]
            .map(|name| fixture.path(name));

    fixture.keys(
        "cluster",
        &[
            format!("verify -f {} -s {} -k 6 -m 17", utf8(&message), utf8(&signature)),
            format!("sign -f {} -k 7 -m 17 -out {}", utf8(&message), utf8(&new_signature)),
            format!("exportPubKey -k 6 -out {}", utf8(&new_public)),
        ],
    );

    assert_eq!(fs::read(new_signature).unwrap(), fs::read(signature).unwrap());
    assert_eq!(fs::read_to_string(new_public).unwrap().trim(), fs::read_to_string(public).unwrap().trim());
}

/// The backup has the history as that release encoded it, and the store has the events from which this release derives
/// it. If the two differed, a member that was behind at the upgrade would be taken for one that had diverged.
#[test]
fn a_snapshot_and_the_events_before_it_convert_to_the_same_records() {
    for release in ["c224223", "9bece5c", "2fb7fbe", "4069609"] {
        let fixture = Fixture::of(release);
        let backup = fixture.path("data/stopped.backup");
        let of_snapshot = Backup::read(&backup, &key_file(&backup)).unwrap().hsm;
        let (_, of_events) = Store::open_to_read(&fixture.path("cluster/hsm0/hsm.redb")).unwrap();

        let key = of_events.key_ref(KeyHandle(6)).unwrap();
        assert_eq!(of_events.record(key).unwrap(), of_snapshot.record(key).unwrap(), "{release}");
    }
}

#[test]
fn renewed_clusters_clones_and_backups_are_whole() {
    for release in [RELEASES[0], "b0d915c", RELEASES[RELEASES.len() - 1]] {
        let fixture = Fixture::with_renewal(release, Renewal::Always);
        restore(&fixture, &fixture.path("data/stopped.backup"), "restored");

        for directory in ["cluster", "clone", "restored"] {
            let daemon = fixture.run(directory);
            fixture.assert_complete(directory);
            fixture
                .keys(directory, &[format!("insertMaskedObject -f {}", utf8(&fixture.path("data/masked")))]);
            stop(daemon);
        }
    }
}

/// Creates a cluster from a backup.
fn restore(fixture: &Fixture, backup: &Path, name: &str) {
    let dir = fixture.path(name);
    let mut init = hsmd(&["cluster", "init", "--nodes", "1", "--dir", utf8(&dir)]);
    run(init.args(["--from-backup", utf8(backup)]), "").with_code(0);
    fixture.renew_if_due(name);
}

/// Earlier releases wrote the HSMs' own port into the client's file.
#[test]
fn an_hsm_on_port_2223_is_reached_through_the_clients_file() {
    let fixture = Fixture::of(RELEASES[0]);
    let hsm = fixture.path("cluster/hsm0");
    let ca = fixture.path("cluster/customerCA.crt");
    let mut settings: Value = serde_json::from_slice(&fs::read(hsm.join("hsmd.json")).unwrap()).unwrap();
    settings["listen"] = format!("{}:2223", fixture.address).into();
    settings["members"][0] = json!({ "node_id": 0, "hostname": fixture.address, "port": 2223 });
    fs::write(hsm.join("hsmd.json"), settings.to_string()).unwrap();
    let client = json!({
        "client": { "e2e_owner_crt_path": ca },
        "server": { "hostname": fixture.address, "port": 2223 },
    });
    fs::write(fixture.path("client.cfg"), client.to_string()).unwrap();
    let daemon = Process::start(&mut hsmd(&["run", utf8(&hsm)]));
    daemon.wait_until_ready();
    let found = run(kmu(&[utf8(&fixture.path("client.cfg")), "singlecmd"]).args(ALICE).arg("findKey"), "");
    assert!(found.with_code(0).stdout.contains("6, 7, 8, 10"));
    let client = fixture.path("client.cfg");
    let console = fixture.configure("cluster");
    let options = ["-m", "--client-config", utf8(&client), "--cmu-config", utf8(&console)];
    run(&mut configure(&options), "").with_code(0);
    assert!(fs::read_to_string(console).unwrap().contains("2223"));
    stop(daemon);
}

fn stop(daemon: Process) {
    daemon.signal("-TERM");
    daemon.end().with_code(0);
}
