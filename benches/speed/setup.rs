//! Times long set-ups, such as the one that examples/stand_in.py writes.

use std::fs::{self, File};

use super::hsms::directory;
use super::process::run;
use super::rounds::{Comparison, Row, time_each};
use super::subject;

const KEYS: u32 = 3000;

pub(crate) fn compare() -> Vec<Row> {
    vec![with_chosen_handles(), in_a_directory()]
}

/// Each run creates its cluster on disk, where a login hashes the password at full cost.
fn in_a_directory() -> Row {
    let user = "createUser CU alice alicepw1\n";
    let keys =
        format!("loginHSM -u CU -s alice -p alicepw1\n{}", "genSymKey -t 31 -s 32 -l key\n".repeat(100));
    let time = |setup: &str, script: &str| {
        let home = directory();
        let [setup_path, script_path] = ["setup.txt", "script.txt"].map(|name| home.path().join(name));
        fs::write(&setup_path, setup).unwrap();
        fs::write(&script_path, script).unwrap();
        let mut tool = subject::program("key_mgmt_util");
        tool.args(["--dev", "2", "--dev-dir"])
            .arg(home.path().join("cluster"))
            .arg("--setup")
            .arg(setup_path);
        time_each(1, || run(tool.stdin(File::open(&script_path).unwrap())))
    };
    let what = "a setup of 100 `genSymKey` lines under `--dev-dir`, start to exit";
    Comparison { what, peer: "the same lines in one session", budget: Some(1.3), rounds: 9 }
        .run(|| time(&format!("{user}{keys}"), ""), || time(user, &keys))
}

fn with_chosen_handles() -> Row {
    let user = "createUser CU alice alicepw1";
    let login = "login --username alice --role crypto-user --password alicepw1";
    let key = |number| {
        format!(
            "#! next key {}\nkey generate-symmetric aes --label {number} --key-length-bytes 32\n",
            100 + number
        )
    };
    let keys: String = (0..KEYS).map(key).collect();
    let home = directory();
    let setup = home.path().join("setup.txt");
    let script = home.path().join("script.txt");
    fs::write(&setup, format!("{user}\n{login}\n{keys}")).unwrap();
    fs::write(&script, format!("#! setup {user}\n{login}\n{keys}")).unwrap();
    let cli = || subject::program("cloudhsm-cli");
    let ours = || run(cli().args(["--dev", "2", "--setup"]).arg(&setup).args(["user", "list"]));
    let theirs = || run(cli().args(["--dev", "2", "interactive"]).stdin(File::open(&script).unwrap()));
    let what = "a setup of 3,000 AES keys with chosen handles, start to exit";
    let comparison = Comparison { what, peer: "the same lines in one session", budget: Some(1.5), rounds: 5 };
    comparison.run(|| time_each(1, ours), || time_each(1, theirs))
}
