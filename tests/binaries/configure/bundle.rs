//! `hsmd cluster bundle` over a bundle that `configure` has changed.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use testutils::cluster::Cluster;
use testutils::environment::clean_command;
use testutils::needs;
use testutils::process::{configure, hsmd, program_path, run};

use super::files::Files;

const CONFIG: &str = "out/cloudhsm_mgmt_util.cfg";
const DROPPED: &str = "out/cloudhsm_mgmt_util.cfg: dropped settings: servers.certificate, servers.pkey\n";

/// Writes the bundle with this command for `hsmd`, and returns the standard error.
fn write_bundle(hsmd: &mut Command, cluster: &Cluster, files: &Files) -> String {
    hsmd.args(["cluster", "bundle", "--out", "out", "--dir"]).arg(cluster.path(""));
    run(hsmd.current_dir(files.dir()), "").with_code(0).stderr
}

fn bundle_with_client_certificate() -> (Cluster, Files) {
    let cluster = Cluster::new(2);
    let files = Files::new();
    assert_eq!(write_bundle(&mut hsmd(&[]), &cluster, &files), "");
    files.create_certificate("admin");
    let mut ssl = configure(&["--ssl", "--pkey", "admin.key", "--cert", "admin.crt", "--cmu-config", CONFIG]);
    run(ssl.current_dir(files.dir()), "").with_code(0);
    (cluster, files)
}

#[test]
fn a_second_bundle_keeps_each_changed_file_and_names_the_dropped_settings() {
    let (cluster, files) = bundle_with_client_certificate();
    let configured = files.read(CONFIG);

    // `configure` has already used the name `.bak`.
    let expected = format!("hsmd: warning: {DROPPED}hsmd: the previous file is kept as {CONFIG}.bak2\n");
    assert_eq!(write_bundle(&mut hsmd(&[]), &cluster, &files), expected);
    assert_eq!(files.read(&format!("{CONFIG}.bak2")), configured);

    assert_eq!(write_bundle(&mut hsmd(&[]), &cluster, &files), "");
    assert!(!files.path("out/customerCA.crt.bak").exists());
}

#[test]
fn a_forced_bundle_keeps_only_the_files_that_lose_something() {
    let (first, files) = bundle_with_client_certificate();
    let second = Cluster::new(2);
    fs::write(files.path("out/cloudhsm-cli.cfg"), "{ edited by hand").unwrap();
    let force = |cluster: &Cluster| {
        let mut bundle = hsmd(&["cluster", "bundle", "--force", "--out", "out", "--dir"]);
        run(bundle.arg(cluster.path("")).current_dir(files.dir()), "").with_code(0).stderr
    };
    let count = || fs::read_dir(files.path("out")).unwrap().count();
    let before = count();

    let log = force(&second);
    assert!(log.contains(DROPPED) && log.contains("kept as out/cloudhsm-cli.cfg.bak\n"), "{log}");
    assert!(files.read(&format!("{CONFIG}.bak2")).contains("admin.key"));
    assert_eq!(force(&first), "");
    assert_eq!(count(), before + 2);

    // Without `--force`, all eight files of the other cluster are kept.
    write_bundle(&mut hsmd(&[]), &second, &files);
    assert_eq!(count(), before + 10);
}

#[test]
fn a_bundle_is_written_again_although_its_directory_takes_no_copy() {
    needs!("unshare");
    let (cluster, files) = bundle_with_client_certificate();
    let set_mode = |mode| fs::set_permissions(files.path("out"), Permissions::from_mode(mode)).unwrap();

    // In a user namespace without a mapping, the mode applies to root, too.
    set_mode(0o555);
    let warnings =
        write_bundle(clean_command("unshare").arg("--user").arg(program_path("hsmd")), &cluster, &files);
    set_mode(0o755);

    assert!(warnings.contains(DROPPED) && warnings.contains("no copy can be made"), "{warnings}");
    assert!(!files.read(CONFIG).contains("admin.key"));
}
