//! Keys that were trusted under a release without marks. `tests/earlier/make-trust` created them.

use client::cluster::{Cluster, Dial, PreparedRequest};
use client::interrupt::Interrupt;
use files::config::Config;
use protocol::Secret;
use protocol::masked::{HandleChoice, InsertKey, MaskedObject, OnConflict};
use protocol::session::Login;
use protocol::user::UserType;
use serde_json::{Value, json};
use testutils::process::{Exited, console, kmu, run, utf8};
use wire::Limits;

use crate::{ALICE, Fixture, restore, stop};

const RELEASE: &str = "c224223-trust";

/// A trusted key, one whose trust was withdrawn, and the pair of a trusted key.
const WRAPPING_KEYS: [u32; 3] = [6, 7, 10];

const DATA_KEY: u32 = 8;

#[test]
fn only_the_data_key_of_an_earlier_release_decrypts() {
    let fixture = Fixture::of(RELEASE);
    restore(&fixture, &fixture.path("data/full.backup"), "restored");
    for directory in ["cluster", "restored"] {
        let daemon = fixture.run(directory);
        for key in WRAPPING_KEYS {
            let copy = created(&fixture, directory, &format!("insertMaskedObject -f masked{key}"));
            for handle in [key, copy] {
                assert_protects_keys(&fixture, directory, key, handle);
            }
        }
        let inserted = created(&fixture, directory, "insertMaskedObject -f masked8");
        let unwrapped =
            created(&fixture, directory, "unWrapKey -f wrapped7 -w 7 -noheader -l copy -kc 4 -kt 31");
        for key in [DATA_KEY, inserted, unwrapped] {
            assert!(decrypts(&fixture, directory, key), "{directory}: key {key}");
        }
        stop(daemon);
    }
}

#[test]
fn new_copies_of_keys_that_an_earlier_release_trusted_are_marked() {
    let fixture = Fixture::of(RELEASE);
    let daemon = fixture.run("cluster");
    for key in WRAPPING_KEYS {
        execute(&fixture, "cluster", &format!("extractMaskedObject -o {key} -out new{key}"));
    }
    stop(daemon);
    restore(&fixture, &fixture.path("data/empty.backup"), "clone");
    let daemon = fixture.run("clone");
    for (key, file) in [(6, "masked6"), (6, "new6"), (7, "new7"), (10, "new10")] {
        let copy = created(&fixture, "clone", &format!("insertMaskedObject -f {file}"));
        assert_protects_keys(&fixture, "clone", key, copy);
    }
    stop(daemon);
}

/// The changelog's upgrade steps from 1.0.0.
#[test]
fn compare_hsm_shows_a_copy_without_its_mark_and_sync_key_marks_it() {
    let [east, west] = [RELEASE; 2].map(Fixture::of);
    restore(&west, &west.path("data/empty.backup"), "clone");
    let daemons = [east.run("cluster"), west.run("clone")];
    // The trust in key 7 was withdrawn, and the earlier release copied it without a mark.
    tokio::runtime::Runtime::new().unwrap().block_on(insert_as_sync_key(&west, "masked7"));
    let decrypt = || execute(&west, "clone", "aesWrapUnwrap -m 0 -f wrapped7 -w 7 -out plain");
    assert!(decrypt().contains("result written to file"));

    let server = |fixture: &Fixture, directory| {
        let config = std::fs::read(fixture.configure(directory)).unwrap();
        serde_json::from_slice::<Value>(&config).unwrap()["servers"][0].clone()
    };
    let both = east.path("both.cfg");
    let servers = json!({ "servers": [server(&east, "cluster"), server(&west, "clone")] });
    std::fs::write(&both, servers.to_string()).unwrap();
    let play =
        |lines: &str| run(&mut console(&[utf8(&both)]), &format!("loginHSM CO admin officer123\n{lines}"));
    let differs = |played: Exited| played.stdout.lines().any(|line| line.starts_with("Key 7"));
    assert!(differs(play("compareHSM\n")));
    // The copy may have encrypted data, which the mark would make unreadable.
    assert!(play("server 0\nsyncKey 7 1\ny\n").with_code(1).stderr.contains("turns off decrypt"));
    play("server 1\nloginHSM CU alice crypto123\nsetAttribute 7 261 0\ny\n").with_code(0);
    play("server 0\nsyncKey 7 1\ny\n").with_code(0);
    assert!(!differs(play("compareHSM\n")));
    assert!(decrypt().contains("does not decrypt data"));
    daemons.into_iter().for_each(stop);
}

/// Inserts a saved masked object into the clone under its own handle, as a CO.
async fn insert_as_sync_key(fixture: &Fixture, file: &str) {
    let config = Config::load(&fixture.configure("clone")).unwrap();
    let dials = vec![Dial::new(&config.entries()[0]).unwrap()];
    let mut cluster = Cluster::new(dials, Limits::default(), Interrupt::default());
    cluster.open(&[0], |_| (), |_, _| ()).await;
    assert!(cluster.execute(&[0], &PreparedRequest::new(login()).unwrap()).await[0].is_ok());
    let object = MaskedObject(std::fs::read(fixture.path("data").join(file)).unwrap());
    let insert = InsertKey { object, place: HandleChoice::SameHandle, existing: OnConflict::Compare };
    assert!(cluster.execute(&[0], &PreparedRequest::new(insert).unwrap()).await[0].is_ok());
    cluster.close().await;
}

/// Asserts that `copy` does not reveal the data key that `key` has wrapped.
fn assert_protects_keys(fixture: &Fixture, directory: &str, key: u32, copy: u32) {
    let mut aes_key = copy;
    if key == 10 {
        let wrapped = std::fs::read(fixture.path("data/wrapped9")).unwrap();
        std::fs::write(fixture.path("data/temporary"), &wrapped[..256]).unwrap();
        let unwrap = format!("unWrapKey -f temporary -w {copy} -m 8 -noheader -l temporary -kc 4 -kt 31");
        aes_key = created(fixture, directory, &unwrap);
    }
    let output =
        execute(fixture, directory, &format!("aesWrapUnwrap -m 0 -f wrapped6 -w {aes_key} -out plain"));
    assert!(output.contains("does not decrypt data"), "{directory}: key {key} as {copy}: {output}");
}

fn decrypts(fixture: &Fixture, directory: &str, key: u32) -> bool {
    let plain = format!("{directory}{key}");
    execute(fixture, directory, &format!("aesWrapUnwrap -m 0 -f wrapped8 -w {key} -out {plain}"));
    std::fs::read(fixture.path("data").join(plain)).is_ok_and(|plain| plain == b"application data\n")
}

/// Runs a command that creates a key, and returns the key's handle.
fn created(fixture: &Fixture, directory: &str, command: &str) -> u32 {
    let output = execute(fixture, directory, command);
    let (_, rest) = output.split_once("Key Handle: ").unwrap_or_else(|| panic!("{command}: {output}"));
    rest.split_whitespace().next().unwrap().parse().unwrap()
}

/// Runs a command as alice, in the directory of the saved files.
fn execute(fixture: &Fixture, directory: &str, command: &str) -> String {
    let config = fixture.path(directory).join("cloudhsm_mgmt_util.cfg");
    let mut tool = kmu(&[utf8(&config), "singlecmd"]);
    run(tool.args(ALICE).args(command.split(' ')).current_dir(fixture.path("data")), "").stdout
}

fn login() -> Login {
    let password = Secret::new("officer123".to_owned());
    Login { user_type: UserType::Co, name: "admin".to_owned(), password, second_factor: None }
}
