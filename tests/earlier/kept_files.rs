//! A file of every kind that `docs/installation.md` promises to keep, and the JSON that scripts may rely on.
//!
//! `tests/earlier/make-files` created the fixtures. Each has a script that uses all of its files, and in `printed` the
//! results that the script had with the fixture's release. A later release may add fields, but may rename none.

use std::{env, fs};

use files::config::{Config, KeyConfig, Pkcs11Config};
use serde_json::{Deserializer, Value};
use testutils::environment::clean_command;
use testutils::needs;
use testutils::process::{program_path, run};
use testutils::slot::unused_port;

use crate::{ARCHIVED_NET, Fixture};

const RELEASES: [&str; 4] = ["4069609-files", "cfe7037-files", "bdae4d9-files", "e0f40e4-files"];

/// The fields whose values may change: this project's own sentences, measurements, and the release's version.
const VARYING: [&str; 13] = [
    "text",
    "message",
    "question",
    "reason",
    "bytes",
    "validity_seconds",
    "build",
    "firmware_major",
    "firmware_minor",
    "firmware-build-number",
    "firmware-id",
    "firmware-version-major",
    "firmware-version-minor",
];

/// The fields that are printed under another name by now. The changelog names each.
const RENAMED: [(&str, &str); 1] = [("strangers", "unauthenticated")];

#[test]
fn every_file_is_used_with_the_same_results() {
    needs!("curl", "jq");
    for release in RELEASES {
        let fixture = Fixture::of(release);
        let configurations = ["cloudhsm_mgmt_util.cfg", "cloudhsm_client.cfg", "cloudhsm-pkcs11.cfg"];
        fixture.move_members(&configurations);
        fixture.move_members(&["hsm0/hsmd.json", "hsm2/hsmd.json", "removed.json"]);
        let account = read_json(&fixture, "account/account.json");

        let programs = program_path("hsmd").with_file_name("");
        let mut script = clean_command("bash");
        script.env("PATH", format!("{}:{}", programs.display(), env::var("PATH").unwrap()));
        script.env("NET", fixture.net().trim_end_matches('.')).env("PORT", unused_port().to_string());
        run(script.arg("use-files").current_dir(fixture.path("")), "").with_code(0);

        assert_contains(&read_json(&fixture, "account/account.json"), &account, "account.json");
        for entry in fs::read_dir(fixture.path("printed")).unwrap() {
            let name = entry.unwrap().file_name().into_string().unwrap();
            let [earlier, now] = ["printed", "now"].map(|directory| format!("{directory}/{name}"));
            let place = format!("{release}: {name}");
            if fixture.path(&earlier).extension().is_some_and(|extension| extension == "json") {
                assert_contains(&read_json(&fixture, &now), &read_json(&fixture, &earlier), &place);
            } else {
                assert_eq!(
                    fs::read(fixture.path(&now)).unwrap(),
                    fs::read(fixture.path(&earlier)).unwrap(),
                    "{place}"
                );
            }
        }
    }
}

/// A client ignores a setting that it does not know, so the use of a file does not show that all of it was read.
#[test]
fn every_setting_of_the_configuration_files_is_read() {
    for release in RELEASES {
        let fixture = Fixture::of(release);
        let console = Config::load(&fixture.path("cluster/cloudhsm_mgmt_util.cfg")).unwrap();
        let library = Pkcs11Config::load(&fixture.path("cluster/cloudhsm-pkcs11.cfg")).unwrap();
        let client = KeyConfig::load(&fixture.path("cluster/cloudhsm_client.cfg")).unwrap();
        assert_eq!([console.warnings(), library.warnings(), client.warnings()].concat(), []);
        assert_eq!(client.minimum_nodes(), 2);

        let loaded = [serde_json::to_string(&console), serde_json::to_string(&library)].map(Result::unwrap);
        for (name, loaded) in ["cloudhsm_mgmt_util.cfg", "cloudhsm-pkcs11.cfg"].into_iter().zip(loaded) {
            let stored = read_json(&fixture, &format!("cluster/{name}"));
            // The path of the CA certificate has followed the directory to its new place.
            let created_in = stored[0]["created_in"].as_str().unwrap();
            let loaded = loaded.replace(fixture.path("cluster").to_str().unwrap(), created_in);
            assert_contains(
                &[serde_json::from_str(&loaded).unwrap()],
                &stored,
                &format!("{release}: {name}"),
            );
        }
    }
}

/// Returns the JSON values that follow one another in a file, with the addresses that the HSMs had in the archive.
fn read_json(fixture: &Fixture, name: &str) -> Vec<Value> {
    let text = fs::read_to_string(fixture.path(name)).unwrap().replace(fixture.net(), ARCHIVED_NET);
    Deserializer::from_str(&text).into_iter().map(Result::unwrap).collect()
}

fn assert_contains(now: &[Value], earlier: &[Value], place: &str) {
    assert!(!earlier.is_empty() && now.len() == earlier.len(), "{place}: {now:?}");
    for (now, earlier) in now.iter().zip(earlier) {
        assert!(contains(now, earlier), "{place}:\nearlier: {earlier}\nnow:     {now}");
    }
}

/// Returns whether `now` has every field and element of `earlier`, with the same value. A `null` may have become a
/// value, as when a backup has expired.
fn contains(now: &Value, earlier: &Value) -> bool {
    match (now, earlier) {
        (Value::Object(now), Value::Object(earlier)) => earlier.iter().all(|(name, earlier)| {
            let name = RENAMED.iter().find(|(from, _)| from == name).map_or(name.as_str(), |(_, to)| to);
            now.get(name).is_some_and(|now| VARYING.contains(&name) || contains(now, earlier))
        }),
        (Value::Array(now), Value::Array(earlier)) => {
            earlier.iter().all(|earlier| now.iter().any(|now| contains(now, earlier)))
        }
        _ => earlier.is_null() || now == earlier,
    }
}
