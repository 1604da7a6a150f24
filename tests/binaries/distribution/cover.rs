//! The tests of installed programs cover system directories. That must work wherever the checkout and the build lie.

use std::os::unix::fs::symlink;
use std::{env, fs};

use testutils::cover::Cover;
use testutils::environment::clean_command;
use testutils::needs;
use testutils::process::{Exited, program_path, quoted, run, utf8};

fn in_namespace(script: &str) -> Exited {
    run(clean_command("unshare").args(["--map-root-user", "--mount", "sh", "-c", script]), "")
}

#[test]
fn a_cover_keeps_the_needed_directories_and_protects_the_installation() {
    needs!("unshare");
    let root = tempfile::tempdir().unwrap();
    let path = |name: &str| root.path().join(name);
    for name in ["opt/cloudhsm", "opt/jobs/my checkout", "opt/build", "scratch"] {
        fs::create_dir_all(path(name)).unwrap();
        fs::write(path(name).join("name"), format!("{name}\n")).unwrap();
    }
    symlink(path("opt/build"), path("opt/jobs/my checkout/target")).unwrap();
    symlink(path("scratch"), path("opt/tmp")).unwrap();
    let kept = ["opt/jobs/my checkout", "opt/jobs/my checkout/target", "opt/tmp"].map(path);
    let [opt, substitute] = ["opt", "opt/tmp/substitute"].map(path);
    fs::create_dir(&substitute).unwrap();
    let cover = Cover { directory: utf8(&opt), private: &["cloudhsm"] };

    for substitute in [None, Some(substitute.as_path())] {
        let ran = in_namespace(&format!(
            "{}; cd {} && mkdir cloudhsm && echo test > cloudhsm/name && cat jobs/*/name jobs/*/target/name tmp/name",
            cover.script_keeping(&kept, substitute).unwrap(),
            quoted(&opt)
        ));

        assert_eq!(ran.with_code(0).stdout, "opt/jobs/my checkout\nopt/build\nscratch\n");
        assert_eq!(fs::read_to_string(path("opt/cloudhsm/name")).unwrap(), "opt/cloudhsm\n");
    }
    assert_eq!(fs::read_to_string(substitute.join("cloudhsm/name")).unwrap(), "test\n");

    let script = cover.script_keeping(&kept, None).unwrap();
    in_namespace(&format!(r#"cd {}; {script}; ln name "$PWD/link""#, quoted(&kept[0]))).with_code(0);

    let failing = cover.script_keeping(&kept, Some(&path("missing"))).unwrap();
    assert_eq!(in_namespace(&format!("{failing}; echo unprotected")).stdout, "");
}

#[test]
fn the_checkout_the_build_and_the_scratch_directory_are_needed() {
    let build = program_path("hsmd").parent().unwrap().to_owned();
    for needed in [env::current_dir().unwrap(), build, env::temp_dir()] {
        let script = Cover { directory: "/", private: &[] }.script();
        assert!(script.contains(&format!("mkdir -p {} ", quoted(&needed))), "{script}");
    }
}

#[test]
fn there_is_no_cover_if_a_needed_directory_overlaps_a_private_one() {
    let root = tempfile::tempdir().unwrap();
    let cover = Cover { directory: utf8(root.path()), private: &["private/hsmd"] };
    symlink("private/hsmd", root.path().join("link")).unwrap();

    for (name, overlaps) in [
        ("", true),
        ("private", true),
        ("private/hsmd", true),
        ("private/hsmd/checkout", true),
        ("link", true),
        ("private/hsmd-checkout", false),
    ] {
        let kept = root.path().join(name);
        fs::create_dir_all(&kept).unwrap();
        assert_eq!(cover.script_keeping(&[kept], None).is_err(), overlaps, "{name}");
    }
}

/// These are the directories in which people and CI servers keep checkouts, builds or temporary files.
#[test]
fn no_test_mounts_over_a_common_location_without_a_cover() {
    let mount =
        r"\bmount +-[^;&]* /(home|media|mnt|opt|opt/cloudhsm|root|run|srv|tmp|var|var/lib)/?([^/a-z]|$)";
    let mut grep = clean_command("grep");
    grep.args(["-rnE", "--include=*.rs", "--include=*.sh", mount, "tests"]);

    let found = run(&mut grep, "");

    assert_eq!(found.stderr, "");
    let hiding: Vec<_> = found.stdout.lines().filter(|line| !line.contains("remount")).collect();
    assert!(hiding.is_empty(), "use testutils::cover: {hiding:#?}");
}
