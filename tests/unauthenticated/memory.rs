//! Passwords do not stay in the memory of a running program.

use std::fs::{self, File};
use std::io::{Read, Write};
use std::net::TcpStream;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::os::unix::process::CommandExt;

use rustix::process::geteuid;
use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::privileges::{Capability, has_capability};
use testutils::process::{Process, hsmd, inspectable_hsmd, utf8, wait_until};
use testutils::tools::skip_for_privilege;

const PASSWORDS: [&str; 4] = [CO_PASSWORD, "canaryalice1", "canarybob2", "canarywrong3"];

/// Most of the memory consists of unused stacks.
const EMPTY_PAGE: &[u8] = &[0; 4096];

const UNREADABLE: &str = "this system does not allow reading a child's memory";

#[test]
fn the_daemon_keeps_no_password_after_a_session() {
    let cluster = Cluster::activated(1);
    let Some(mut command) = inspectable_hsmd(&["run", utf8(&cluster.path(""))]) else { return };
    let metrics = format!("{}:9225", cluster.address(0));
    let daemon = Process::start(command.args(["--metrics", &metrics]));
    daemon.wait_until_ready();
    cluster
        .play(&format!(
            "loginHSM CO admin {}\ncreateUser CU alice {}\ny\nchangePswd CU alice {}\ny\nlogoutHSM\nloginHSM CU alice {}\n",
            PASSWORDS[0], PASSWORDS[1], PASSWORDS[2], PASSWORDS[3]
        ))
        .with_code(1);
    wait_until(|| has_no_connections(&metrics));
    let Some(memory) = memory(&daemon) else { return skip_for_privilege(UNREADABLE) };
    assert!(!copies(&memory, b"argon2id").is_empty(), "it is not the memory of hsmd");
    let found = PASSWORDS.map(|password| copies(&memory, password.as_bytes())).concat();
    assert!(found.is_empty(), "{found:#?}");
}

/// Covers the console's copies of the frames, but not its copies of the typed lines.
#[test]
fn a_running_console_keeps_no_frame_with_a_password() {
    let cluster = Cluster::activated(1);
    let _daemon = cluster.run();
    let mut console = cluster.at_prompt();
    console.command(&format!("loginHSM CO admin {}", PASSWORDS[0]));
    console.command(&format!("createUser CU alice {}\ny", PASSWORDS[1]));
    console.command(&format!("changePswd CU alice {}\ny", PASSWORDS[2]));
    let Some(memory) = memory(&console) else { return skip_for_privilege(UNREADABLE) };
    // In a frame, a password follows the user's name and the password's length.
    assert!(!copies(&memory, b"alice").is_empty(), "it is not the memory of the console");
    for (name, password) in [("admin", PASSWORDS[0]), ("alice", PASSWORDS[1]), ("alice", PASSWORDS[2])] {
        let length = u8::try_from(password.len()).unwrap();
        let framed = [name.as_bytes(), &[length], password.as_bytes()].concat();
        let found = copies(&memory, &framed);
        assert!(found.is_empty(), "{found:#?}");
    }
}

#[test]
fn the_daemon_disables_core_dumps_and_is_not_dumpable() {
    let cluster = Cluster::new(1);
    let mut command = hsmd(&["run", utf8(&cluster.path(""))]);
    if geteuid().is_root() {
        // Without another group, the owner checked below would be root in any case.
        if !has_capability(Capability::SetGid) {
            return skip_for_privilege("root may not change its group");
        }
        command.gid(65534);
    }
    let daemon = Process::start(&mut command);
    daemon.wait_until_ready();

    let limits = fs::read_to_string(format!("/proc/{}/limits", daemon.id())).unwrap();
    let core_limit = limits.lines().find_map(|line| line.strip_prefix("Max core file size")).unwrap();
    assert_eq!(core_limit.split_whitespace().next(), Some("0"));
    // The kernel assigns the files of a process that is not dumpable to root.
    let memory = fs::metadata(format!("/proc/{}/mem", daemon.id())).unwrap();
    assert_eq!((memory.uid(), memory.gid()), (0, 0));
}

/// Returns whether the metrics at this address show that the HSM has finished with all of its connections.
fn has_no_connections(metrics: &str) -> bool {
    let mut stream = TcpStream::connect(metrics).unwrap();
    stream.write_all(b"GET /metrics HTTP/1.1\r\nHost: hsmd\r\n\r\n").unwrap();
    let mut page = String::new();
    stream.read_to_string(&mut page).unwrap();
    page.lines().any(|line| line.starts_with("hsmd_connections{") && line.ends_with(" 0"))
}

/// Returns the non-empty pages of each writable mapping of a process, or `None` if its memory cannot be read.
fn memory(process: &Process) -> Option<Vec<(String, Vec<u8>)>> {
    let maps = fs::read_to_string(format!("/proc/{}/maps", process.id())).ok()?;
    let memory = File::open(format!("/proc/{}/mem", process.id())).ok()?;
    let mut all = Vec::new();
    for map in maps.lines().filter(|map| map.contains(" rw")) {
        let (begin, end) = map.split_whitespace().next()?.split_once('-')?;
        let [begin, end] = [begin, end].map(|number| u64::from_str_radix(number, 16).unwrap());
        let mut bytes = vec![0; usize::try_from(end - begin).unwrap()];
        // Mappings that belong to the kernel cannot be read.
        if memory.read_exact_at(&mut bytes, begin).is_ok() {
            let pages = bytes.chunks(EMPTY_PAGE.len()).filter(|page| *page != EMPTY_PAGE);
            all.push((map.to_owned(), Vec::from_iter(pages).concat()));
        }
    }
    Some(all)
}

/// Describes each copy of a text by its mapping and the bytes around it, which tell whose copy it is.
fn copies(memory: &[(String, Vec<u8>)], text: &[u8]) -> Vec<String> {
    const MARGIN: usize = 64;
    let mut found = Vec::new();
    for (map, bytes) in memory {
        for (at, _) in bytes.windows(text.len()).enumerate().filter(|(_, window)| *window == text) {
            let around = &bytes[at.saturating_sub(MARGIN)..bytes.len().min(at + text.len() + MARGIN)];
            found.push(format!("{map}: {}", around.escape_ascii()));
        }
    }
    found
}
