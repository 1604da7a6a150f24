//! `examples/recovery/with-aws.sh` loses no CA that it finds in its directory.

use std::path::Path;
use std::{env, fs};

use testutils::environment::clean_command;
use testutils::process::{run, utf8};

use crate::daemon::certificates::openssl;

/// A stand-in for the AWS CLI, whose answers take the example as far as its CA. The CSR is invalid, so the example
/// stops there. `tests/aws` runs the whole example.
const AWS: &str = "case $* in *Hsms*) echo ACTIVE ;; *) echo UNINITIALIZED ;; esac\n";

/// Runs the example in `home`, and returns its standard error.
fn run_example(home: &Path) -> String {
    let programs = tempfile::tempdir().unwrap();
    let create = "cat >aws; echo true >hsmd; chmod +x aws hsmd";
    run(clean_command("sh").args(["-c", create]).current_dir(&programs), AWS).with_code(0);
    let path = format!("{}:{}", utf8(programs.path()), env::var("PATH").unwrap());
    run(clean_command("examples/recovery/with-aws.sh").arg(home).env("PATH", path), "").stderr
}

#[test]
fn the_recovery_example_reuses_its_own_ca_and_keeps_any_other() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let ca = |suffix: &str| {
        ["key", "crt"].map(|kind| fs::read(home.join(format!("customerCA.{kind}{suffix}"))).ok())
    };

    for (encryption, suffix) in [("-passout pass:real-one", ".bak"), ("-nodes", ".bak2")] {
        let create = format!(
            "req -x509 -newkey ed25519 -subj /CN=real -keyout customerCA.key -out customerCA.crt {encryption}"
        );
        openssl(home, &Vec::from_iter(create.split(' ')));
        let real = ca("");
        let notes = run_example(home);
        assert!(notes.contains(&format!("customerCA.key{suffix}\n")), "{notes}");
        assert_eq!(ca(suffix), real);
    }

    let own = ca("");
    assert!(own.iter().all(Option::is_some));
    assert!(!run_example(home).contains("is kept"));
    assert_eq!(ca(""), own);

    fs::remove_file(home.join("customerCA.crt")).unwrap();
    run_example(home);
    assert_eq!(ca(".bak3")[0], own[0]);
}
