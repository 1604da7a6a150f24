//! The `hsmd` executable under the names of the other programs, as the packages install it.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;

use testutils::environment::clean_command;
use testutils::process::run;

#[test]
fn hsmd_is_each_program_under_its_name_and_through_a_link_to_that() {
    let hsmd = Path::new(env!("CARGO_BIN_EXE_hsmd"));
    let home = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let help = |program: &Path| run(clean_command(program).arg("--help"), "").with_code(0).stdout;
    let version = |program: &Path| run(clean_command(program).arg("--version"), "").with_code(0).stdout;
    for source in fs::read_dir("src/bin").unwrap() {
        let name = source.unwrap().path().file_stem().unwrap().to_owned();
        let installed = home.path().join(&name);
        fs::hard_link(hsmd, &installed).unwrap();
        let own = hsmd.with_file_name(&name);
        assert_eq!(help(&installed), help(&own));
        let page = help(&own).split_once("Manual: ").unwrap().1.split(',').next().unwrap().to_owned();
        assert!(Path::new(&page).is_file(), "{page}");
        let alias = home.path().join(format!("my-{}", name.display()));
        symlink(&installed, &alias).unwrap();
        assert_eq!(version(&alias), version(&own));
        for suffix in [".real", "-1.0", "_orig"] {
            let renamed = home.path().join(format!("{}{suffix}", name.display()));
            fs::hard_link(hsmd, &renamed).unwrap();
            assert_eq!(version(&renamed), version(&own));
        }
    }
}

#[test]
fn any_other_name_is_hsmd_whose_usage_error_says_so() {
    let hsmd = Path::new(env!("CARGO_BIN_EXE_hsmd"));
    let home = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let renamed = home.path().join("real_cloudhsm_mgmt_util");
    fs::hard_link(hsmd, &renamed).unwrap();
    assert!(run(clean_command(&renamed).arg("--version"), "").with_code(0).stdout.starts_with("hsmd "));
    for arguments in [&[][..], &["console.cfg"], &["--dev", "2"]] {
        let error = |program: &Path| run(clean_command(program).args(arguments), "").with_code(2).stderr;
        assert!(error(&renamed).contains("real_cloudhsm_mgmt_util runs as hsmd"), "{arguments:?}");
        assert!(!error(hsmd).contains("runs as hsmd"), "{arguments:?}");
    }
}
