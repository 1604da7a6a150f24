//! `configure` changes the intended values in both files, and nothing else.

mod availability_check;
mod bundle;
mod errors;
mod files;
mod ignored_options;
mod installed;
mod pkcs11;
mod temporary;

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use crate::daemon::certificates::openssl;
use crate::user_files::numbered_copies::{ACL, acl_with_mask};
use files::Files;
use rustix::fs::{XattrFlags, getxattr, setxattr};
use rustix::io::Errno;
use testutils::cluster::{Cluster, listed_users};
use testutils::environment::clean_command;
use testutils::needs;
use testutils::privileges::bound_by_modes;
use testutils::process::{assert_installed, configure, console, hsmd, kmu, run, utf8};

#[test]
fn one_address_goes_into_both_files_and_every_other_byte_stays() {
    let files = Files::new();
    let client = files.client_text();
    let console = files.console_text();
    let exited = files.configure(&["-a", "10.7.7.7"]).with_code(0);
    assert_eq!(exited.stdout, files.announcement("server"));
    assert!(
        exited.stderr.contains("hsm-a.example:2225, hsm-b.example:2226; the previous"),
        "{}",
        exited.stderr
    );
    // The port of AWS's client daemon is kept.
    assert_eq!(files.client_text(), client.replace("10.10.4.20", "10.7.7.7"));
    let first = console.replace("hsm-a.example", "10.7.7.7").replace("\"east\"", "\"10.7.7.7\"");
    let (start, second) = first.split_once(" , {").unwrap();
    let (_, end) = second.split_once("} }").unwrap();
    assert_eq!(files.console_text(), format!("{start}{end}"));
}

#[test]
fn the_daemon_port_is_kept_and_any_other_is_replaced() {
    let files = Files::new();
    let client = files.client_text().replace("10.10.4.20", "10.7.7.7");
    for (arguments, port) in
        [(&["-a", "10.7.7.7", "--port", "3000"][..], "3000"), (&["-a", "10.7.7.7"], "2225")]
    {
        files.configure(arguments).with_code(0);
        assert_eq!(files.client_text(), client.replace("2223", port));
    }
}

#[test]
fn non_json_syntax_is_kept_and_reported() {
    let files = Files::new();
    let console = "# mine\n{\"servers\": [ // east\n  {\"hostname\": \"a\", \"port\": \"2225\", \"enable\": true,},\n\
                   # west\n  {\"hostname\": \"b\", },\n], }\n";
    let client = files.client_text().replacen('{', "{ // mine", 1).replace("2223", "\"2223\"");
    fs::write(&files.console, console).unwrap();
    fs::write(&files.client, &client).unwrap();
    let exited = files.configure(&["-a", "10.7.7.7"]).with_code(0);
    assert_eq!(exited.stdout, files.announcement("server"));
    let client_path = files.client.display();
    let console_path = files.console.display();
    let expected = format!(
        "configure: {client_path}: line 1, column 3: a comment is not JSON; it is ignored\n\
         configure: {client_path}: line 33, column 17: \"2223\" should be a number, without quotes\n\
         configure: {console_path}: line 1, column 1: a comment is not JSON; it is ignored (3 in all)\n\
         configure: {console_path}: line 3, column 29: \"2225\" should be a number, without quotes\n\
         configure: {console_path}: line 3, column 47: true should be \"yes\"\n\
         configure: {console_path}: line 3, column 51: \
         a comma before a closing bracket is not JSON; it is ignored (4 in all)\n"
    );
    assert_eq!(exited.stderr.split("configure: removed").next().unwrap(), expected);
    assert_eq!(files.client_text(), client.replace("10.10.4.20", "10.7.7.7"));
    let first = console.replace("\"a\"", "\"10.7.7.7\"").replace("true,", "true, \"name\": \"10.7.7.7\",");
    let (start, rest) = first.split_once(",\n# west").unwrap();
    let (_, end) = rest.split_once('}').unwrap();
    assert_eq!(files.console_text(), format!("{start}{end}"));
}

#[test]
fn jq_sees_no_change_but_the_intended_ones() {
    needs!("jq");
    let files = Files::new();
    let before = [sorted(&files.client), sorted(&files.console)];
    files.configure(&["-a", "10.7.7.7", "--port", "3000"]).with_code(0);
    let client = r#".server.hostname = "10.7.7.7" | .server.port = 3000"#;
    let console = r#".servers |= [.[0] + {hostname: "10.7.7.7", name: "10.7.7.7", port: 3000}]"#;
    for (before, path, change) in [(&before[0], &files.client, client), (&before[1], &files.console, console)]
    {
        let expected = files.path("expected");
        fs::write(&expected, before).unwrap();
        assert_eq!(sorted(path), jq(change, &expected), "{}", path.display());
    }
}

#[test]
fn only_changed_files_are_backed_up() {
    let files = Files::new();
    fs::set_permissions(&files.console, fs::Permissions::from_mode(0o640)).unwrap();
    let before = [files.client_text(), files.console_text()];
    let announced = files.announcement("server");
    for (address, backups) in [("10.7.7.7", 1), ("10.7.7.7", 1), ("10.8.8.8", 2), ("10.8.8.8", 2)] {
        assert_eq!(files.configure(&["-a", address]).with_code(0).stdout, announced);
        assert_eq!(files.names().len(), 2 + 2 * backups, "{:?}", files.names());
    }
    assert_eq!(before, [".client.bak", ".cmu.bak"].map(|name| files.read(name)));
    assert!(files.read(".cmu.bak2").contains("\"10.7.7.7\""), "{}", files.read(".cmu.bak2"));
    for name in [".cmu", ".cmu.bak", ".cmu.bak2"] {
        assert_eq!(fs::metadata(files.path(name)).unwrap().permissions().mode() & 0o777, 0o640, "{name}");
    }
}

#[test]
fn a_read_only_file_keeps_its_acl_and_its_mode() {
    let files = Files::new();
    match setxattr(&files.console, ACL, &acl_with_mask(4), XattrFlags::empty()) {
        // This file system has no ACLs.
        Err(Errno::NOTSUP) => return,
        result => result.unwrap(),
    }
    fs::set_permissions(&files.console, fs::Permissions::from_mode(0o440)).unwrap();

    for address in ["10.7.7.7", "10.8.8.8"] {
        let mut command = bound_by_modes("configure");
        run(command.args(["-a", address, "--cmu-config", utf8(&files.console)]), "").with_code(0);

        assert!(fs::read_to_string(&files.console).unwrap().contains(address));
        assert_eq!(fs::metadata(&files.console).unwrap().permissions().mode() & 0o777, 0o440);
        assert_eq!(getxattr(&files.console, ACL, &mut [0; 64]), Ok(acl_with_mask(4).len()));
    }
}

#[test]
fn a_symbolic_link_is_preserved() {
    let files = Files::new();
    fs::create_dir(files.path("real")).unwrap();
    fs::rename(&files.console, files.path("real/file")).unwrap();
    std::os::unix::fs::symlink("real/file", &files.console).unwrap();
    files.configure(&["-a", "10.7.7.7"]).with_code(0);
    assert!(fs::symlink_metadata(&files.console).unwrap().is_symlink());
    assert!(files.read("real/file").contains("10.7.7.7"));
    assert!(!files.read("real/file.bak").contains("10.7.7.7"));
}

#[test]
fn naming_one_file_leaves_the_other_unchanged() {
    let files = Files::new();
    let client = files.client_text();
    let only =
        run(&mut configure(&["-a", "10.7.7.7", "--cmu-config", utf8(&files.console)]), "").with_code(0);
    assert_eq!(only.stdout, format!("Updating server config in {}\n", files.console.display()));
    assert_eq!(files.client_text(), client);
    let console = files.console_text();
    let only =
        run(&mut configure(&["-a", "10.8.8.8", "--client-config", utf8(&files.client)]), "").with_code(0);
    assert_eq!(only.stdout, format!("Updating server config in {}\n", files.client.display()));
    assert_eq!(files.console_text(), console);
}

#[test]
fn all_members_are_found_and_the_console_reaches_them() {
    let cluster = Cluster::new(3);
    let _daemon = cluster.run();
    let files = Files::of(&cluster);
    let known = files.servers().remove(1);
    let exited = files.configure(&["--cmu", &cluster.address(2), "--port", &cluster.port.to_string()]);
    assert_eq!(exited.with_code(0).stdout, files.announcement("server"));
    assert!(files.client_text().contains(&format!("\"hostname\": \"{}\"", cluster.address(2))));

    let servers = files.servers();
    assert_eq!(servers.len(), 3);
    assert_eq!(servers[1], known, "it stays as it was");
    for node in [0, 2] {
        let mut expected = files.model.clone();
        expected["hostname"] = cluster.address(node).into();
        expected["name"] = expected["hostname"].clone();
        expected["port"] = cluster.port.into();
        assert_eq!(servers[node as usize], expected);
    }
    let session = run(&mut console(&[utf8(&files.console)]), "listUsers\n").with_code(0);
    assert_eq!(listed_users(&session.stdout).len(), 3);
    assert_eq!(session.stderr, "");
    files.configure(&["--cmu", &cluster.address(0), "--port", &cluster.port.to_string()]).with_code(0);
    assert_eq!(files.servers(), servers);
    assert_eq!(files.names(), [".client", ".client.bak", ".client.bak2", ".cmu", ".cmu.bak"]);
}

#[test]
fn all_members_are_found_by_the_clients_file() {
    let cluster = Cluster::new(3);
    let _daemon = cluster.run();
    let files = Files::of(&cluster);
    let client = files.client_text().replace("10.10.4.20", &cluster.address(1));
    fs::write(&files.client, &client).unwrap();
    files.configure(&["-m"]).with_code(1);
    for (arguments, port) in [(&["-m", "-i", "7", "--port"][..], Some(cluster.port)), (&["-m"], None)] {
        let port = port.map(|port| port.to_string());
        let arguments: Vec<&str> = arguments.iter().copied().chain(port.as_deref()).collect();
        let exited = files.configure(&arguments).with_code(0);
        assert_eq!(exited.stdout, format!("Updating '{}' from cluster state\n", files.console.display()));
        let found: Vec<_> = files.servers().iter().map(|server| server["hostname"].clone()).collect();
        assert_eq!(found, [0, 1, 2].map(|node| cluster.address(node)));
        fs::write(&files.client, client.replace("2223", &cluster.port.to_string())).unwrap();
        fs::copy(files.path(".cmu.bak"), &files.console).unwrap();
    }
    assert!(!files.names().contains(&".client.bak".to_owned()), "{:?}", files.names());
}

#[test]
fn a_clusters_configuration_is_installed_at_the_default_paths() {
    let cluster = Cluster::new(2);
    let _daemon = cluster.run();
    let etc = cluster.path("opt/cloudhsm/etc");
    let client = etc.join("cloudhsm_client.cfg");
    let cmu = etc.join("cloudhsm_mgmt_util.cfg");
    let files = ["--client-config", utf8(&client), "--cmu-config", utf8(&cmu)];
    let copy = || run(configure(&["--cluster", utf8(&cluster.path("."))]).args(files), "").with_code(0);
    let owner = etc.join("customerCA.crt");
    let owner = owner.display();
    let client_name = client.display();
    let cmu_name = cmu.display();
    let announced = format!(
        "Updating {owner}\nUpdating server config in {client_name}\nUpdating server config in {cmu_name}\n\
         Updating {0}/cloudhsm-pkcs11.cfg\nUpdating {0}/cloudhsm-cli.cfg\nUpdating {0}/cloudhsm-jce.cfg\n\
         Updating {0}/cloudhsm-dyn.cfg\nUpdating {0}/cloudhsm-openssl-provider.cfg\n",
        etc.display()
    );
    assert_eq!(copy().stdout, announced);
    // The files do not refer to the cluster's directory.
    for path in [&client, &cmu] {
        let written = fs::read_to_string(path).unwrap();
        assert!(written.contains(&owner.to_string()), "{written}");
        assert_eq!(fs::metadata(path).unwrap().permissions().mode() & 0o777, 0o644);
    }
    assert_eq!(listed_users(&run(&mut console(&[utf8(&cmu)]), "listUsers\n").with_code(0).stdout).len(), 2);
    let listed_by_keys = run(kmu(&[utf8(&client)]).args(["singlecmd", "listUsers"]), "").with_code(0);
    assert!(listed_by_keys.stdout.contains("admin"), "{}", listed_by_keys.stdout);

    copy();
    let names = || fs::read_dir(&etc).unwrap().count();
    assert_eq!(names(), 8, "nothing was replaced by itself");
    fs::write(&cmu, "not a configuration").unwrap();
    copy();
    assert_eq!(fs::read_to_string(etc.join("cloudhsm_mgmt_util.cfg.bak")).unwrap(), "not a configuration");
    assert_eq!(names(), 9);
    let error = run(configure(&["--cluster", utf8(&etc.join("absent"))]).args(files), "").with_code(1);
    assert!(error.stderr.contains("not a cluster directory"), "{}", error.stderr);
}

#[test]
fn a_client_certificate_goes_to_every_server() {
    assert_installed("openssl");
    let files = Files::new();
    files.create_certificate("mine");
    let exited = files.configure_here(&["--ssl", "--pkey", "mine.key", "--cert", "mine.crt"]).with_code(0);
    assert_eq!(exited.stdout, files.announcement("ssl"));
    let [certificate, pkey] = ["mine.crt", "mine.key"].map(|name| utf8(&files.path(name)).to_owned());
    for server in files.servers() {
        assert_eq!(
            (&server["certificate"], &server["pkey"]),
            (&certificate.as_str().into(), &pkey.as_str().into())
        );
    }
    let client = files.read(".client.bak").replace("/opt/cloudhsm/etc/client.crt", &certificate);
    assert_eq!(files.client_text(), client.replace("/opt/cloudhsm/etc/client.key", &pkey));
}

#[test]
fn installing_a_cluster_again_names_the_file_that_has_the_client_certificate() {
    assert_installed("openssl");
    let cluster = Cluster::new(2);
    let files = Files::new();
    let install = || files.configure(&["--cluster", utf8(&cluster.path(""))]).with_code(0).stderr;
    fs::copy("config/cloudhsm_mgmt_util.cfg", &files.console).unwrap();
    assert_eq!(install(), "");
    files.create_certificate("mine");
    files.configure_here(&["--ssl", "--pkey", "mine.key", "--cert", "mine.crt"]).with_code(0);

    let warning = install();

    let (_, kept) =
        warning.split_once("the client certificate; the previous file is kept as ").expect(&warning);
    assert!(fs::read_to_string(kept.trim_end()).unwrap().contains("mine.key"));
    assert_eq!(install(), "");
}

#[test]
fn an_unusable_client_certificate_is_refused() {
    assert_installed("openssl");
    let files = Files::new();
    files.create_certificate("mine");
    files.create_certificate("other");
    openssl(files.dir(), &["pkey", "-in", "mine.key", "-aes256", "-passout", "pass:x", "-out", "locked.key"]);
    fs::write(files.path("empty"), "").unwrap();
    for (cert, pkey, reason) in [
        ("mine.crt", "other.key", "the private key is not the certificate's"),
        ("mine.crt", "locked.key", "locked.key: the private key is encrypted"),
        ("mine.crt", "absent.key", "absent.key: No such file"),
        ("mine.crt", "mine.crt", "mine.crt: no PEM private key in the file"),
        ("empty", "mine.key", "empty: no PEM certificate in the file"),
    ] {
        let error = files.expect_error(&["--ssl", "--pkey", pkey, "--cert", cert]);
        assert!(error.contains(reason), "{error}");
    }
}

#[test]
fn templates_match_the_packaged_files() {
    for (arguments, file) in [
        (&["--template"][..], "cloudhsm_mgmt_util.cfg"),
        (&["--template", "cmu"], "cloudhsm_mgmt_util.cfg"),
        (&["--template", "client"], "cloudhsm_client.cfg"),
    ] {
        let printed = run(&mut configure(arguments), "").with_code(0).stdout;
        assert_eq!(printed, fs::read_to_string(Path::new("config").join(file)).unwrap());
    }
}

fn sorted(path: &Path) -> String {
    jq(".", path)
}

fn jq(filter: &str, path: &Path) -> String {
    let output = clean_command("jq").args(["-S", filter, utf8(path)]).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn dropping_a_clone_or_reusing_its_sources_address_is_reported() {
    let east = Cluster::activated(1);
    let _daemon = east.run();
    let backup = east.path("east.backup");
    let config = east.config();
    run(&mut hsmd(&["backup", utf8(&east.path("hsm0")), "--out", utf8(&backup)]), "").with_code(0);
    let address = east.address(0);
    let port = east.port.to_string();
    for (net, warns) in
        [(format!("{}0", address.strip_suffix('1').unwrap()), true), ("127.0.8.0".to_owned(), false)]
    {
        let mut init = hsmd(&[
            "cluster",
            "init",
            "--nodes",
            "1",
            "--net",
            &net,
            "--port",
            &port,
            "--from-backup",
            utf8(&backup),
        ]);
        let warning = run(init.arg("--dir").arg(east.path(&net)), "").with_code(0).stderr;
        assert_eq!(
            warning.contains("the source cluster also has") && warning.contains("--net"),
            warns,
            "{warning}"
        );
    }
    let west = Cluster::clone_of(&backup, 1);
    east.write_servers(&[east.servers(), west.servers()].concat());
    let before = fs::read(&config).unwrap();
    let config = utf8(&config);
    let exited =
        run(&mut configure(&["--cmu", &address, "--port", &port, "--cmu-config", config]), "").with_code(0);
    let removed = format!("{}:{}", west.address(0), west.port);
    assert_eq!(
        exited.stderr,
        format!("configure: removed from {config}: {removed}; the previous file is kept as {config}.bak\n")
    );
    assert_eq!(fs::read(format!("{config}.bak")).unwrap(), before);
}
