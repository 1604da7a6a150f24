//! Through tunnels, the two older tools know an HSM by what it is, and not by its address.

use std::fs;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::thread;

use serde_json::json;
use testutils::cluster::Cluster;
use testutils::environment::clean_command;
use testutils::family::Family;
use testutils::process::{Exited, PROMPT, Process, cli, console, hsmd, kmu, run, utf8, wait_limit};
use testutils::raw_client::socket_address;
use testutils::socket::listen;
use testutils::tunnel::Tunnel;

const LOGIN: &str = "loginHSM CO admin officer123";
const KMU_LOGIN: &str = "loginHSM -u CU -s alice -p crypto123";
const KMU_PROMPT: &str = "Command:";
const REFUSED: &str = "is at this address; correct the tunnel";

/// HSMs 0 and 1 are a cluster, and 2 and 3 its clone. Each row has the HSMs of two servers at startup, and for each
/// server the HSMs that the console then accepts.
const ACCEPTED: [([usize; 2], [&[usize]; 2]); 2] = [([0, 2], [&[0, 1], &[2, 3]]), ([0, 1], [&[0], &[1]])];

#[test]
fn the_console_refuses_every_mix_up_until_the_tunnels_are_corrected() {
    let family = Family::start();
    for (first, accepted) in ACCEPTED {
        for later in pairs() {
            let mut tunnels = Tunnels::to(&family, &first);
            let mut session = tunnels.console(&[]);
            tunnels.reopen(&later);

            let works = [0, 1].map(|server| accepted[server].contains(&later[server]));
            let output = session.command(LOGIN);
            let logged_in = [0, 1].map(|server| output.contains(&format!("success on server {server}")));
            assert_eq!(logged_in, works, "{first:?}, then {later:?}: {output}");
            assert_eq!(output.contains(REFUSED), works.contains(&false), "{output}");

            tunnels.reopen(&first);
            assert_eq!(session.command(LOGIN).matches("loginHSM success").count(), 2, "{first:?}, {later:?}");
        }
    }
}

#[test]
fn the_key_tool_refuses_every_mix_up_and_names_the_cause() {
    let family = Family::start();
    for later in pairs() {
        let mut tunnels = Tunnels::to(&family, &[0, 1]);
        let mut session = Process::start(&mut kmu(&[utf8(&tunnels.config)]));
        session.wait_for(KMU_PROMPT);

        for hsms in [later, [0, 1]] {
            tunnels.reopen(&hsms);
            let timeout = if hsms == [0, 1] { wait_limit().as_secs() } else { 1 };
            session
                .send(&format!("{KMU_LOGIN}\ngenSymKey -t 31 -s 32 -l both -min_srv 2 -timeout {timeout}\n"));
            let output = session.wait_for(KMU_PROMPT) + &session.wait_for(KMU_PROMPT);
            assert_eq!(output.contains("Symmetric Key Created"), hsms == [0, 1], "{hsms:?}: {output}");
        }

        let log = session.end().stderr;
        for (server, hsm) in later.into_iter().enumerate() {
            let is_cause =
                |line: &str| line.starts_with(&format!("Node id {server}(")) && line.contains(REFUSED);
            assert_eq!(log.lines().any(is_cause), hsm != server, "{later:?}: {log}");
        }
    }
}

/// Under `cargo test`, other tests start processes all the time, and each has a copy of the listener until its `exec`.
#[test]
fn a_tunnel_reopens_while_another_thread_starts_processes() {
    let target = listen("127.0.0.1:0");
    let address = target.local_addr().unwrap();
    let mut tunnel = Tunnel::to(address);
    let reopening = thread::spawn(move || (0..2000).for_each(|_| tunnel.reopen(address)));
    while !reopening.is_finished() {
        clean_command("true").status().unwrap();
    }
    reopening.join().unwrap();
}

#[test]
fn retry_and_enable_e2e_refuse_the_hsm_of_a_server_that_is_down() {
    let family = Family::start();
    let mut tunnels = Tunnels::to(&family, &[0, 1]);
    let mut session = tunnels.console(&["--yes"]);
    session.send(&format!("{LOGIN}\nserver 0\n"));
    session.wait_for("server0>");
    tunnels.all.iter_mut().for_each(Tunnel::close);
    session.send("createUser CU carol crypto123\n");
    session.wait_for("(R/I/A):");

    tunnels.reopen(&[1]);
    session.send("R\n");
    assert!(session.wait_for("(R/I/A):").contains(REFUSED));
    tunnels.reopen(&[0]);
    session.send("R\n");
    assert!(session.wait_for("server0>").contains("createUser success"));
    assert_eq!([0, 1].map(|hsm| family.contents(hsm).contains("CU carol")), [true, false]);

    tunnels.reopen(&[1]);
    session.command("exit");
    assert!(session.command("enable_e2e").contains(REFUSED));
}

#[test]
fn a_server_that_was_down_at_startup_accepts_any_unclaimed_hsm() {
    let family = Family::start();
    for hsm in 0..4 {
        let mut tunnels = Tunnels::to(&family, &[0, 1]);
        tunnels.all[1].close();
        let mut session = tunnels.console(&["--allow-unreachable"]);

        tunnels.reopen(&[0, hsm]);
        assert_eq!(session.command(LOGIN).contains("success on server 1"), hsm != 0);
    }
}

#[test]
fn an_earlier_hsm_stays_claimed_but_not_that_of_a_limited_connection() {
    let family = Family::start();
    let mut tunnels = Tunnels::to(&family, &[1, 0]);
    let certificate = family.clusters[0].path("customerCA.crt");
    let hidden = certificate.with_extension("hidden");
    fs::rename(&certificate, &hidden).unwrap();
    let mut session = tunnels.console(&[]);
    fs::rename(hidden, certificate).unwrap();

    for (hsms, trusted) in [([0, 1], 2), ([2, 1], 1), ([2, 0], 0)] {
        tunnels.reopen(&hsms);
        assert_eq!(session.command("enable_e2e").matches("E2E enabled").count(), trusted, "{hsms:?}");
    }
}

#[test]
fn only_members_without_a_tunnel_are_called_missing() {
    let family = Family::start();
    let lines = "createUser CU carol crypto123\ndeleteUser CU carol\ncompareHSM\nserver 0\nsyncHSM all\nsyncUser bob 1";
    for (hsms, missing) in
        [(&[1, 0][..], &[][..]), (&[0, 1, 2, 3], &[]), (&[0, 1, 3], &[2]), (&[1, 2], &[0, 3])]
    {
        let tunnels = Tunnels::to(&family, hsms);
        // A deleted user's name is not reused while a member is missing.
        let lines = &lines.replace("carol", &format!("carol{}", hsms.iter().sum::<usize>()));
        let log = tunnels.play(&[], lines).with_code(if missing.is_empty() { 0 } else { 4 }).stderr;
        assert_eq!(named_in(&family, &log), missing, "{log}");
        assert!(!log.contains("configure --cmu"), "{log}");

        let all = tunnels.play(&["--all-members"], lines).with_code(0);
        assert_eq!(all.stdout.matches("E2E enabled").count(), hsms.len() + missing.len());
        assert!(named_in(&family, &all.stderr).is_empty(), "{}", all.stderr);
    }

    for (hsms, missing) in [(&[1, 0][..], &[][..]), (&[1], &[0])] {
        let tunnels = Tunnels::to(&family, hsms);
        let log = run(&mut kmu(&[utf8(&tunnels.config)]), "").with_code(0).stderr;
        assert_eq!(named_in(&family, &log), missing, "{log}");
    }
}

#[test]
fn each_disabled_tunnel_excuses_one_missed_member() {
    let family = Family::start();
    let lines = "createUser CU carol crypto123\ndeleteUser CU carol";
    let entry = |address: SocketAddr, enable: &str| {
        let trust = json!({ "owner_cert_path": family.clusters[0].path("customerCA.crt") });
        json!({ "hostname": address.ip(), "port": address.port(), "enable": enable, "e2e_encryption": trust })
    };
    let tunnels = Tunnels::to(&family, &[0, 1, 2, 3]);
    let tunnel = |hsm: usize, enable| entry(([127, 0, 0, 1], tunnels.all[hsm].port).into(), enable);
    let direct = |hsm, enable| entry(address(&family, hsm), enable);

    let cases = [
        (vec![tunnel(0, "yes"), tunnel(1, "no")], &[1][..], 0),
        (vec![tunnel(0, "yes"), tunnel(1, "no"), tunnel(2, "yes"), tunnel(3, "no")], &[1, 3], 0),
        (vec![tunnel(0, "yes"), tunnel(1, "no"), direct(2, "yes"), direct(3, "no")], &[1], 0),
        (vec![tunnel(0, "yes"), tunnel(1, "no"), tunnel(2, "yes")], &[1, 3], 4),
        // These disabled entries are known to stand for no missed member.
        (vec![tunnel(0, "yes"), tunnel(0, "no")], &[1], 4),
        (vec![tunnel(0, "yes"), direct(2, "yes"), direct(3, "no")], &[1], 4),
        (vec![direct(0, "yes"), tunnel(3, "no")], &[1], 4),
    ];
    for (number, (servers, missed, code)) in cases.into_iter().enumerate() {
        // A deleted user's name is not reused while a member is missing.
        let lines = &lines.replace("carol", &format!("carol{number}"));
        fs::write(&tunnels.config, json!({ "servers": servers }).to_string()).unwrap();
        let log = tunnels.play(&[], lines).with_code(code).stderr;
        let of_deletion: String =
            log.lines().filter(|line| line.contains("deleteUser was not done")).collect();
        assert_eq!(named_in(&family, &of_deletion), missed, "{log}");
    }
}

#[test]
fn a_member_stays_known_while_its_tunnel_is_down() {
    let family = Family::start();
    let mut tunnels = Tunnels::to(&family, &[0, 1]);
    let mut session = tunnels.console(&["--yes", "--allow-unreachable"]);
    tunnels.all[1].close();

    session.command(LOGIN);
    assert!(session.command("createUser CU carol crypto123").contains("success on server 0"));
    let log = session.end().stderr;
    assert!(named_in(&family, &log).is_empty(), "{log}");
}

#[test]
fn a_forwarded_member_that_lacks_a_copied_user_is_named_by_its_number() {
    let family = Family::start();
    let lines = "server 0\ncreateUser CU carol crypto123\nsyncUser carol 2";
    let log = Tunnels::to(&family, &[0, 1, 2, 3]).play(&[], lines).with_code(0).stderr;
    assert!(log.contains("is still missing on server 3: syncUser carol 3"), "{log}");
}

#[test]
fn the_request_for_a_node_id_does_not_count_toward_a_fault() {
    let family = Family::start();
    let tunnels = Tunnels::to(&family, &[0, 1]);
    let directory = family.clusters[0].path("");
    // The two requests are the list of members and the login.
    run(&mut hsmd(&["fault", "--dir", utf8(&directory), "server 1 dies after 2"]), "").with_code(0);

    let output = tunnels.play(&[], "listUsers").stdout;
    assert!(
        output.contains("loginHSM success on server 1") && output.contains("listUsers failed"),
        "{output}"
    );
}

#[test]
fn the_cli_names_the_port_that_it_has_tried() {
    let cluster = Cluster::new(1);
    for (configured, tried) in [(2223, 2225), (2225, 2225), (cluster.port, cluster.port)] {
        cluster.configure_applications(|config| config["servers"][0]["port"] = json!(configured));
        let mut list = cli(&["user", "list"]);
        let exited =
            run(list.env("CLOUDHSM_CONFIG_FILENAME", cluster.path("cloudhsm-pkcs11.cfg")), "").with_code(1);

        assert!(exited.stderr.contains(&format!("{} port {tried}", cluster.address(0))), "{}", exited.stderr);
        assert_eq!(exited.stderr.contains("configure-cli -a HOST --port PORT"), configured != tried);
        assert_eq!(exited.stderr.contains("port 2223"), configured != tried);
        assert!(!exited.stdout.contains("port"), "{}", exited.stdout);
    }
}

/// Tunnels to HSMs of a family, and a configuration that lists them.
struct Tunnels<'f> {
    family: &'f Family,
    all: Vec<Tunnel>,
    config: PathBuf,
}

impl<'f> Tunnels<'f> {
    fn to(family: &'f Family, hsms: &[usize]) -> Self {
        let all: Vec<_> = hsms.iter().map(|hsm| Tunnel::to(address(family, *hsm))).collect();
        let trust = json!({ "owner_cert_path": family.clusters[0].path("customerCA.crt") });
        let server = |tunnel: &Tunnel| json!({ "hostname": "localhost", "port": tunnel.port, "e2e_encryption": trust });

        let config = family.clusters[0].path("tunnels.cfg");
        fs::write(&config, json!({ "servers": all.iter().map(server).collect::<Vec<_>>() }).to_string())
            .unwrap();
        Self { family, all, config }
    }

    /// Reopens the first tunnels to these HSMs.
    fn reopen(&mut self, hsms: &[usize]) {
        for (tunnel, hsm) in self.all.iter_mut().zip(hsms) {
            tunnel.reopen(address(self.family, *hsm));
        }
    }

    fn console(&self, options: &[&str]) -> Process {
        let mut session = Process::start(console(options).arg(&self.config));
        session.wait_for(PROMPT);
        session
    }

    fn play(&self, options: &[&str], lines: &str) -> Exited {
        run(console(options).arg("--yes").arg(&self.config), &format!("{LOGIN}\n{lines}\n"))
    }
}

/// Returns every way to lead two tunnels to the four HSMs.
fn pairs() -> impl Iterator<Item = [usize; 2]> {
    (0..4).flat_map(|one| (0..4).map(move |other| [one, other]))
}

/// Returns the HSMs whose own address and port a log has.
fn named_in(family: &Family, log: &str) -> Vec<usize> {
    (0..4).filter(|hsm| log.contains(&address(family, *hsm).to_string())).collect()
}

fn address(family: &Family, hsm: usize) -> SocketAddr {
    socket_address(&family.clusters[hsm / 2], (hsm % 2).try_into().unwrap())
}
