//! `cloudhsm_client`, which start scripts wait for.

use std::fs;

use testutils::cluster::{Cluster, edit_servers};
use testutils::environment::clean_command;
use testutils::process::{Process, client, configure, kmu, run, utf8, wait_until};

const READY: &str = "libevmulti_init: Ready !\n";

/// A typical published start script. `$0` is the program, and `$1` its configuration.
const START_SCRIPT: &str = "\
\"$0\" $1 > $2 2>&1 &
daemon=$!
until grep -q 'libevmulti_init: Ready !' $2; do sleep 0.1; done
kill $daemon
wait $daemon
echo \"started, ended with $?\"
";

#[test]
fn a_start_script_waits_until_an_hsm_answers() {
    for is_early in [true, false] {
        let cluster = Cluster::new(2);
        let config = cluster.write_client_config(1, 1);
        let log = cluster.path("log");
        let mut daemon = is_early.then(|| cluster.run());
        let mut script = clean_command("bash");
        script.args(["-c", START_SCRIPT, env!("CARGO_BIN_EXE_cloudhsm_client"), utf8(&config), utf8(&log)]);
        let script = Process::start(&mut script);
        if !is_early {
            let failure = format!("cloudhsm_client: {}:{}: ", cluster.address(1), cluster.port);
            wait_until(|| fs::read_to_string(&log).is_ok_and(|log| log.starts_with(&failure)));
            daemon = Some(cluster.run());
        }
        assert_eq!(script.end().with_code(0).stdout, "started, ended with 0\n");
        let log = fs::read_to_string(&log).unwrap();
        // Either HSM may respond first, and the script may stop the program before the other one does.
        let is_first = |node| log.contains(&format!("({}) is connected\n{READY}", cluster.address(node)));
        assert!(is_first(0) || is_first(1), "{log}");
        assert_eq!(log.matches(READY).count(), 1, "{log}");
        drop(daemon);
    }
}

#[test]
fn connection_changes_are_reported_until_a_signal() {
    let cluster = Cluster::new(2);
    let daemons = [cluster.run_hsm(0), cluster.run_hsm(1)];
    for (config, signal) in [(cluster.config(), "-TERM"), (cluster.write_client_config(0, 1), "-INT")] {
        let mut client = Process::start(&mut client(&[utf8(&config)]));
        client.wait_for(READY);
        client.signal(signal);
        let output = client.wait().with_code(0);
        assert_eq!(output.stderr, "");
        assert_eq!(output.stdout.matches(READY).count(), 1, "{}", output.stdout);
    }
    let [first, second] = daemons;
    let mut client = Process::start(&mut client(&[utf8(&cluster.config())]));
    let name = format!("server 1({})", cluster.address(1));
    client.wait_for(&format!("cloudhsm_client: {name} is connected\n"));
    second.kill();
    client.wait_for(&format!("cloudhsm_client: {name} is not connected: "));
    let _second = cluster.run_hsm(1);
    client.wait_for(&format!("cloudhsm_client: {name} is connected\n"));
    first.kill();
    client.wait_for(&format!("cloudhsm_client: server 0({}) is not connected: ", cluster.address(0)));
    client.signal("-TERM");
    let output = client.wait().with_code(0);
    assert_eq!(output.stdout.matches(READY).count(), 1, "{}", output.stdout);
    assert_eq!(output.stdout.matches("is connected").count(), 3, "{}", output.stdout);
}

#[test]
fn one_hsm_is_enough_and_a_silent_one_delays_nothing() {
    let cluster = Cluster::new(2);
    // This listener accepts connections and never responds.
    let _silent = std::net::TcpListener::bind((cluster.address(0), cluster.port)).unwrap();
    let _second = cluster.run_hsm(1);
    let mut client = Process::start(&mut client(&[utf8(&cluster.config())]));
    let before = client.wait_for(READY);
    assert!(!before.contains("server 0"), "{before}");
    client.wait_for(&format!("server 0({}) is not connected: Connection timed out", cluster.address(0)));
}

#[test]
fn an_unauthenticated_hsm_does_not_count_as_ready() {
    let cluster = Cluster::new(1);
    let _daemon = cluster.run();
    fs::rename(cluster.path("customerCA.crt"), cluster.path("aside")).unwrap();
    let mut client = Process::start(&mut client(&[utf8(&cluster.config())]));
    let name = format!("server 0({})", cluster.address(0));
    let before = client.wait_for(&format!("{name} has not proved that it belongs to the cluster: "));
    assert!(!before.contains("Ready"), "{before}");
    fs::rename(cluster.path("aside"), cluster.path("customerCA.crt")).unwrap();
    let before = client.wait_for(READY);
    assert!(before.ends_with(&format!("cloudhsm_client: {name} is connected\n")), "{before}");
}

/// As at AWS, `configure -a` changes only the host name, and keeps 2223, the port of AWS's client daemon.
#[test]
fn the_hsm_is_found_where_the_file_has_the_daemons_port() {
    let cluster = Cluster::on_default_port(2);
    let _daemon = cluster.run();
    let file = cluster.path("cloudhsm_client.cfg");
    let template = run(&mut configure(&["--template", "client"]), "").with_code(0).stdout;
    let ca = cluster.path("customerCA.crt");
    fs::write(&file, template.replace("/opt/cloudhsm/etc/customerCA.crt", utf8(&ca))).unwrap();
    run(&mut configure(&["-a", &cluster.address(1), "--client-config", utf8(&file)]), "").with_code(0);
    assert!(fs::read_to_string(&file).unwrap().contains("\"port\": 2223"));
    let listed = run(&mut kmu(&[utf8(&file), "singlecmd", "listUsers"]), "").with_code(0);
    assert!(listed.stdout.contains("app_user"), "{}", listed.stdout);
    let mut client = Process::start(&mut client(&[utf8(&file)]));
    client.wait_for(READY);
    let config = utf8(&file);
    let console = cluster.config();
    let members = ["-m", "--client-config", config, "--cmu-config", utf8(&console)];
    run(&mut configure(&members), "").with_code(0);
}

#[test]
fn an_invalid_configuration_is_an_immediate_error() {
    let cluster = Cluster::new(1);
    for wrong in [&["/no/such/file"][..], &["--unknown"], &["a", "b"]] {
        let output = run(&mut client(wrong), "").with_code(2);
        assert!(!output.stderr.is_empty() && output.stdout.is_empty(), "{}", output.stdout);
    }
    edit_servers(&cluster, Vec::clear);
    let output = run(&mut client(&[utf8(&cluster.config())]), "").with_code(2);
    let error = format!("cloudhsm_client: {}: no server is enabled\n", cluster.config().display());
    assert_eq!((output.stdout.as_str(), output.stderr), ("", error));
    fs::write(cluster.config(), "{ # mine\n}").unwrap();
    let output = run(&mut client(&[utf8(&cluster.config())]), "").with_code(2);
    assert!(output.stderr.contains("missing field"), "{}", output.stderr);
}

#[test]
fn an_hsm_on_the_default_port_serves_on_2223_too_unless_that_is_taken() {
    let cluster = Cluster::on_default_port(2);
    let _taken = std::net::TcpListener::bind((cluster.address(1), 2223)).unwrap();
    let daemon = cluster.run();
    daemon.wait_for_log(&format!("cannot listen on {}:2223", cluster.address(1)));
    edit_servers(&cluster, |servers| servers[0]["port"] = 2223.into());
    assert_eq!(cluster.play("listUsers\n").with_code(0).stdout.matches("app_user").count(), 2);
    drop(daemon);
    let elsewhere = Cluster::new(1);
    let _daemon = elsewhere.run();
    std::net::TcpListener::bind((elsewhere.address(0), 2223)).unwrap();
}
