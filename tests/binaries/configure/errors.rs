//! The errors of `configure`, after which no file is changed.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use testutils::cluster::Cluster;
use testutils::privileges::bound_by_modes;
use testutils::process::{configure, run, utf8};

use super::Files;
use crate::console::lasting::Lasting;

#[test]
fn a_missing_file_is_named_with_the_command_that_creates_it() {
    for (name, template) in [(".client", "client"), (".cmu", "cmu")] {
        let files = Files::new();
        fs::remove_file(files.path(name)).unwrap();
        let path = files.path(name);
        let path = utf8(&path);
        let error = files.expect_error(&["-a", "10.7.7.7"]);
        let command = format!("configure --template {template} > {path}");
        assert_eq!(error, format!("configure: {path}: there is no such file\n`{command}` creates one\n"));
    }
}

#[test]
fn two_missing_files_and_their_directory_are_reported_together() {
    let home = tempfile::tempdir().unwrap();
    let dir = home.path().join("etc");
    let client = dir.join("client.cfg");
    let console = dir.join("cmu.cfg");
    let files = ["--client-config", utf8(&client), "--cmu-config", utf8(&console)];
    for options in [&["--cmu", "10.7.7.7"][..], &["-m"], &["-a", "10.7.7.7"]] {
        let error = run(&mut configure(&[options, &files].concat()), "").with_code(1).stderr;
        let line = |path: &Path, template: &str| {
            let dir = dir.display();
            let path = path.display();
            format!(
                "{path}: there is no such file\n\
                 `mkdir -p {dir} && configure --template {template} > {path}` creates one\n"
            )
        };
        assert_eq!(error, format!("configure: {}{}", line(&client, "client"), line(&console, "cmu")));
    }
}

#[test]
fn an_invalid_configuration_is_not_changed() {
    for (name, content, reason) in [
        (".cmu", "{", "EOF while parsing an object"),
        (".cmu", "{\"servers\": []}", "no server is enabled"),
        (".cmu", "{\"servers\": [{\"name\": \"a\"}]}", "servers[0]: missing field `hostname`"),
        (".cmu", "{\"servers\": [{\"hostname\": \"a\"}],,}", "line 1 column 33"),
        (".cmu", "{\"servers\": [{\"hostname\": \"a\"}]} /*", "trailing characters"),
        (".client", "[]", "invalid"),
        (".client", "\u{0}", "line 1: has NUL characters"),
    ] {
        let files = Files::new();
        fs::write(files.path(name), content).unwrap();
        let error = files.expect_error(&["-a", "10.7.7.7"]);
        let path = files.path(name);
        assert!(error.starts_with(&format!("configure: {}: ", path.display())), "{error}");
        assert!(error.contains(reason), "{error}");
    }
}

#[test]
fn a_directory_is_refused() {
    let files = Files::new();
    fs::remove_file(&files.console).unwrap();
    fs::create_dir(&files.console).unwrap();
    let error = files.expect_error(&["-a", "10.7.7.7"]);
    assert!(error.contains(&format!("{}: Is a directory", files.console.display())), "{error}");
}

#[test]
fn an_unwritable_directory_is_reported() {
    let files = Files::new();
    // A file that may be written would be overwritten in place.
    for (path, mode) in [(files.client.as_path(), 0o444), (&files.console, 0o444), (files.dir(), 0o555)] {
        fs::set_permissions(path, fs::Permissions::from_mode(mode)).unwrap();
    }
    let before = files.snapshot();
    let mut command = bound_by_modes("configure");
    command.args(["-a", "10.7.7.7", "--client-config", utf8(&files.client)]);
    command.args(["--cmu-config", utf8(&files.console)]);
    let error = run(&mut command, "");
    // Otherwise only root could remove the directory.
    fs::set_permissions(files.dir(), fs::Permissions::from_mode(0o755)).unwrap();
    let error = error.with_code(1);
    assert_eq!(error.stdout, "");
    let reason = format!("configure: {}: cannot be replaced: Permission denied", files.client.display());
    assert!(error.stderr.starts_with(&reason), "{}", error.stderr);
    assert_eq!(files.snapshot(), before);
}

#[test]
fn an_unreachable_hsm_is_reported() {
    let cluster = Cluster::new(2);
    let files = Files::of(&cluster);
    let address = cluster.address(0);
    let port = cluster.port.to_string();
    let error = files.expect_error(&["--cmu", &address, "--port", &port]);
    let reason = format!("configure: {address}:{port}: ");
    assert!(error.starts_with(&reason) && error.contains("Connection refused"), "{error}");
}

#[test]
fn an_unauthenticated_hsm_is_not_queried() {
    let cluster = Cluster::new(2);
    let other = Cluster::new(1);
    let _daemon = cluster.run();
    let address = cluster.address(0);
    let port = cluster.port.to_string();
    let files = Files::of(&other);
    let unauthenticated =
        format!("configure: {address}:{port}: the server has not proved that it belongs to the cluster");
    let error = files.expect_error(&["--cmu", &address, "--port", &port]);
    let ca = other.path("customerCA.crt");
    assert_eq!(
        error,
        format!("{unauthenticated} (Certificate ERROR: [unable to get local issuer certificate])\n")
    );
    fs::remove_file(&ca).unwrap();
    let error = files.expect_error(&["--cmu", &address, "--port", &port]);
    let missing = "partition owner certificate not exist at given path";
    let hint = format!("Copy the customerCA.crt of this HSM's cluster to {}", ca.display());
    assert_eq!(error, format!("{unauthenticated} ({missing}, {})\n{hint}\n", ca.display()));
}

#[test]
fn usage_errors_exit_with_2() {
    let files = Files::new();
    for wrong in [
        &[][..],
        &["-a"],
        &["-a", ""],
        &["-a", "10.7.7.7 "],
        &["-a", "10.7.7.7", "-m"],
        &["-a", "10.7.7.7", "--cmu", "10.7.7.7"],
        &["-a", "10.7.7.7", "--port", "0"],
        &["-i", "1"],
        &["--ssl", "--pkey", "a"],
        &["--pkey", "a", "--cert", "b"],
        &["--unknown"],
    ] {
        let before = files.snapshot();
        let output = files.configure(wrong).with_code(2);
        assert_eq!(output.stdout, "", "{wrong:?}");
        assert_eq!(files.snapshot(), before, "{wrong:?}");
    }
    run(&mut configure(&["--template", "hsmd"]), "").with_code(2);
}

#[test]
fn a_warning_has_a_path_with_the_word_password_unchanged() {
    let lasting = Lasting::new();
    let files = "--client-config password-vault/client.cfg --cmu-config password-vault/m.cfg";
    lasting.run(&format!("mkdir password-vault; configure {files} --cluster cluster")).with_code(0);
    lasting.run("sed -i 's/\"hostname\"/\"misspelt\": 1, \"hostname\"/' password-vault/m.cfg").with_code(0);

    let log = lasting.run(&format!("configure {files} -a 10.7.7.7 -i 1")).stderr
        + &lasting
            .run(&format!("hsmd cluster init other --net 127.9.9.0; configure {files} --cluster other"))
            .stderr;

    assert!(log.contains("password-vault/") && !log.contains('\\'), "{log}");
}

#[test]
fn the_error_for_a_packaged_file_says_how_to_get_a_cluster() {
    let lasting = Lasting::new();

    let log =
        lasting.run("configure --template cmu > new.cfg; cloudhsm_mgmt_util new.cfg").with_code(2).stderr;

    assert!(log.contains("`hsmd cluster init DIR`") && log.contains("--dev 3"), "{log}");
}
