//! The directives that only the project's own transcripts use.

use std::fs;
use std::io::Cursor;
use std::process::Command;
use std::rc::Rc;

use client::cluster::Cluster;
use client::interrupt::Interrupt;
use cloudhsm::cmu::Session;
use cloudhsm::console::{EchoedBy, Script};
use cloudhsm::kmu::Build;
use cloudhsm::shell::{self, Unreachable};
use hsmd::storage::directory::CA;
use protocol::key::Lifetime;
use protocol::user::UserType;
use testutils::in_process::{SHORT_TIMEOUTS, TestCluster};
use tokio::runtime::Runtime;
use tokio::task::block_in_place;

use crate::{keys, officers};

pub(crate) struct Stage {
    runtime: Rc<Runtime>,
    interrupt: Interrupt,
    cluster: Option<TestCluster>,
    /// Another console, which stays connected.
    elsewhere: Option<Cluster>,
    /// Whether the transcript includes the banner.
    pub(crate) shows_start: bool,
    /// Whether the operator is a person, who gets advice.
    pub(crate) is_person: bool,
    pub(crate) unreachable: Unreachable,
    pub(crate) tool: Tool,
    /// `create_object_minimum_nodes`
    pub(crate) minimum_nodes: usize,
    /// `CLOUDHSM_KMU_BUILD`
    pub(crate) build: Build,
    /// The login command that runs before the transcript begins.
    pub(crate) login: Option<String>,
}

/// The tool that a transcript runs.
#[derive(Clone, PartialEq)]
pub(crate) enum Tool {
    Console,
    Keys,
    /// The arguments of `singlecmd`.
    Single(Vec<String>),
}

impl Stage {
    pub(crate) fn new(runtime: Rc<Runtime>, interrupt: Interrupt) -> Self {
        Self {
            runtime,
            interrupt,
            cluster: None,
            elsewhere: None,
            shows_start: false,
            is_person: false,
            unreachable: Unreachable::GiveUp,
            tool: Tool::Console,
            minimum_nodes: 1,
            build: Build::default(),
            login: None,
        }
    }

    pub(crate) fn console(&self) -> Cluster {
        self.cluster.as_ref().unwrap().console(&self.interrupt)
    }

    /// Runs one of these directives:
    ///
    /// * `key_mgmt_util`: the transcript is that tool's; `singlecmd <words>`: it is run so; `minimum nodes 3`: its
    ///   `create_object_minimum_nodes`; `build B`: its `CLOUDHSM_KMU_BUILD`; `cat <file>` shows a file that it wrote
    /// * `openssl genrsa -out [DIR]/x`: the real one
    /// * `a CU alice`: there is one, with the password crypto12; `alice is logged in`: in the transcript's session;
    ///   `alice has logged in`: with the password alicepassword
    /// * `servers 3`: a new cluster; `activated`: its CO is admin with the password newpassword1
    /// * `limits are short`: for a transcript in which one is reached
    /// * `clone of server 0`: a cloned cluster of one HSM, which follows the others in the configuration;
    ///   `stranger`: an HSM of another family
    /// * `a person types`: who gets advice, which programs do not see
    /// * `shows the start`: the banner is part of the transcript; `--allow-unreachable`: as the option
    /// * `server 1 dies after 2`: answers two more calls, hangs up on the next, and nobody listens from then on; and what
    ///   else is a [`FaultSpec`](hsmd::faults::FaultSpec), but `server 1 restarts` is a real restart
    /// * `customerCA.crt is missing`, `is garbage`, `is back`
    /// * `PO.crt is customerCA.crt`: two files of the cluster's directory are equal, byte for byte
    /// * `CUs alice bob`: users 3 and 4, with the passwords alicepassword and bobpassword
    /// * `alice makes an AES key labelled x`, and what else [`keys`](crate::keys) knows; at the end `on server 0`,
    ///   or it is made on all; `shows the file [DIR]/x`
    /// * `COs officer1 officer2`: with the passwords officer1password and so on; `registered officer1 officer2`: they
    ///   have keys, `[DIR]/officer1.key` and `.pub`, for approvals; `equipped officer1`: a key that nobody registered;
    ///   `admin has a second factor`: that key
    /// * `officer1 signs [DIR]/x`; `officer1 approves [DIR]/x in [DIR]/approval.txt`; so do CUs: `alice, a CU, approves …`
    /// * `[DIR]/x is cut`, `grows`, `is [DIR]/y`, `is gone`, `says <text>`: what happens to a file; `/` ends a line
    /// * `elsewhere <command>`: what another console does that stays connected; `elsewhere is gone`
    fn run_directive(&mut self, directive: &str) -> String {
        let runtime = self.runtime.clone();
        let words: Vec<&str> = directive.split(' ').collect();
        match words[..] {
            ["servers", nodes] => {
                let nodes = nodes.parse().unwrap();
                self.cluster = Some(runtime.block_on(TestCluster::start(nodes)));
            }
            ["activated"] => {
                self.play_elsewhere(
                    "loginHSM PRECO admin password\nchangePswd PRECO admin newpassword1\ny\nlogoutHSM\n",
                );
                self.elsewhere = None;
            }
            ["CUs", ref names @ ..] => self.create_users("CU", names),
            [name, "makes", "a" | "an", ref what @ ..] => self.make_keys(name, what),
            ["shows", "the", "file", file] => {
                let text = fs::read_to_string(self.with_paths(file)).unwrap();
                return if text.ends_with('\n') { text } else { text + "\n" };
            }
            ["shows", "the", "start"] => self.shows_start = true,
            ["a", "person", "types"] => self.is_person = true,
            ["--allow-unreachable"] => self.unreachable = Unreachable::GoOn,
            ["limits", "are", "short"] => self.cluster().limits = SHORT_TIMEOUTS,
            ["clone", "of", "server", number] => {
                runtime.block_on(self.cluster().add_clone(number.parse().unwrap(), 1));
            }
            ["stranger"] => runtime.block_on(self.cluster().add_foreign_hsm()),
            ["server", number, "restarts"] => {
                runtime.block_on(self.cluster().restart(number.parse().unwrap()));
            }
            ["server" | "clock", ..] => {
                let directive = directive.parse().unwrap();
                runtime.block_on(self.cluster().inject(&directive));
            }
            ["customerCA.crt", "is", state] => self.set_ca(state),
            [file, "is", other] if other.ends_with(".crt") => {
                let read = |name: &str| fs::read_to_string(self.cluster.as_ref().unwrap().path().join(name));
                assert_eq!(read(file).unwrap(), read(other).unwrap(), "{file}, {other}");
            }
            ["elsewhere", "is", "gone"] => self.disconnect_elsewhere(),
            ["elsewhere", ..] => {
                let lines = self.with_paths(&words[1..].join(" ")).replace(" / ", "\n");
                self.play_elsewhere(&format!("{lines}\n"));
            }
            _ => self.run_user_directive(&words),
        }
        String::new()
    }

    /// Runs a directive about `key_mgmt_util` and its user.
    fn run_user_directive(&mut self, words: &[&str]) {
        match *words {
            ["key_mgmt_util"] => self.tool = Tool::Keys,
            ["singlecmd", ref command @ ..] => {
                self.tool = Tool::Single(command.iter().map(|word| self.with_paths(word)).collect());
            }
            ["a", "CU", name] => {
                self.play_elsewhere(&format!(
                    "loginHSM CO admin newpassword1\ncreateUser CU {name} crypto12\ny\nlogoutHSM\n"
                ));
                self.elsewhere = None;
            }
            [name, "is", "logged", "in"] => {
                self.login = Some(format!("loginHSM -u CU -s {name} -p crypto12"));
            }
            [name, "has", "logged", "in"] => {
                self.login = Some(format!("loginHSM -u CU -s {name} -p {name}password"));
            }
            ["build", name] => self.build = Build::parse(name).unwrap(),
            ["openssl", ref arguments @ ..] => {
                let arguments = arguments.iter().map(|argument| self.with_paths(argument));
                let output = Command::new("openssl").args(arguments).output().unwrap();
                assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
            }
            ["minimum", "nodes", number] => self.minimum_nodes = number.parse().unwrap(),
            _ => self.run_officer_directive(words),
        }
    }

    /// Runs a directive about approvals and their files.
    fn run_officer_directive(&mut self, words: &[&str]) {
        match *words {
            ["COs", ref names @ ..] => self.create_users("CO", names),
            ["registered", ref names @ ..] => names.iter().for_each(|name| self.register(name)),
            ["equipped", name] => officers::equip(&self.cluster().path(), name),
            [name, "has", "a", "second", "factor"] => self.give_second_factor(name),
            [name, "signs", file] => {
                officers::sign(&self.cluster().path(), name, &self.with_paths(file), None);
            }
            [ref name @ .., "approves", file, "in", approval] => {
                let (user_type, name) = match name {
                    [name] => (UserType::Co, *name),
                    [name, "a", "CU,"] => (UserType::Cu, name.trim_end_matches(',')),
                    _ => panic!("no such approver: {words:?}"),
                };
                let file = self.with_paths(file);
                let approval = self.with_paths(approval);
                officers::sign(&self.cluster().path(), name, &file, Some((user_type, &approval)));
            }
            [file, ref what @ ..] if file.starts_with("[DIR]") => self.alter(file, what),
            _ => panic!("no such directive: {words:?}"),
        }
    }

    /// Replaces `[DIR]` with the cluster's directory.
    fn with_paths(&self, text: &str) -> String {
        text.replace("[DIR]", self.cluster.as_ref().unwrap().path().to_str().unwrap())
    }

    fn cluster(&mut self) -> &mut TestCluster {
        self.cluster.as_mut().unwrap()
    }

    fn give_second_factor(&mut self, name: &str) {
        officers::equip(&self.cluster().path(), name);
        let mut cluster = self.console();
        let directory = self.cluster().path();
        let password = password(name);
        self.runtime.block_on(officers::give_second_factor(&mut cluster, &directory, name, &password));
        self.disconnect(cluster);
    }

    fn register(&mut self, name: &str) {
        officers::equip(&self.cluster().path(), name);
        let user_type = if name.starts_with("officer") || name == "admin" { "CO" } else { "CU" };
        let password = password(name);
        let file = |end: &str| self.with_paths(&format!("[DIR]/{name}.{end}"));
        self.play_elsewhere(&format!(
            "loginHSM {user_type} {name} {password}\nregisterQuorumPubKey {user_type} {name} {} {} {}\ny\nlogoutHSM\n",
            file("reg"),
            file("reg.sig"),
            file("pub"),
        ));
        self.elsewhere = None;
    }

    fn alter(&mut self, file: &str, what: &[&str]) {
        let path = self.with_paths(file);
        let content = fs::read(&path).unwrap_or_default();
        match what {
            ["is", "cut"] => fs::write(path, &content[..content.len() - 1]).unwrap(),
            ["grows"] => fs::write(path, content.repeat(33)).unwrap(),
            ["is", "gone"] => fs::remove_file(path).unwrap(),
            ["is", other] => drop(fs::copy(self.with_paths(other), path).unwrap()),
            ["says", text @ ..] => {
                let text = self.with_paths(&text.join(" ")).replace(" / ", "\n");
                fs::write(path, text).unwrap();
            }
            _ => panic!("{file} {what:?}"),
        }
    }

    fn create_users(&mut self, user_type: &str, names: &[&str]) {
        let mut lines = String::from("loginHSM CO admin newpassword1\n");
        names
            .iter()
            .for_each(|name| lines.push_str(&format!("createUser {user_type} {name} {name}password\ny\n")));
        self.play_elsewhere(&lines);
        self.disconnect_elsewhere();
    }

    fn make_keys(&mut self, name: &str, what: &[&str]) {
        let mut cluster = self.console();
        let (what, servers) = match what {
            [what @ .., "on", "server", number] => (what, vec![number.parse().unwrap()]),
            what => (what, cluster.server_numbers()),
        };
        let new = keys::parse(what);
        self.runtime.block_on(keys::make(&mut cluster, name, &new, &servers));
        self.elsewhere = Some(cluster);
        // A session key lives as long as the connection that created it.
        if new.template.lifetime == Lifetime::Token {
            self.disconnect_elsewhere();
        }
    }

    fn set_ca(&mut self, state: &str) {
        let path = self.cluster().path();
        let ca = path.join(CA);
        let kept = path.join("hsm0").join(CA);
        match state {
            "missing" => fs::remove_file(ca).unwrap(),
            "garbage" => fs::write(ca, "garbage").unwrap(),
            "another" => {
                let key = rcgen::KeyPair::generate().unwrap();
                let params = rcgen::CertificateParams::new(Vec::new()).unwrap();
                fs::write(ca, params.self_signed(&key).unwrap().pem()).unwrap();
            }
            "back" => drop(fs::copy(kept, ca).unwrap()),
            _ => panic!("{state}"),
        }
    }

    fn disconnect_elsewhere(&mut self) {
        let gone = self.elsewhere.take().unwrap();
        self.disconnect(gone);
    }

    fn disconnect(&self, console: Cluster) {
        self.runtime.block_on(self.cluster.as_ref().unwrap().disconnect(console));
    }

    fn play_elsewhere(&mut self, lines: &str) {
        let cluster = match self.elsewhere.take() {
            Some(cluster) => cluster,
            None => {
                let mut cluster = self.console();
                let scope = cluster.server_numbers();
                self.runtime.block_on(cluster.open(&scope, |_| (), |_, _| ()));
                cluster
            }
        };
        let mut text = Vec::new();
        let mut console = Script::new(Cursor::new(lines), &mut text, str::to_owned, EchoedBy::Console);
        let mut session = Session::new(&mut console, cluster, Interrupt::default(), self.runtime.clone());
        while let Some(true) =
            shell::step(&mut session).map(|outcome| outcome == cloudhsm::cmu::Outcome::Done)
        {}
        self.elsewhere = Some(session.core.cluster);
        let text = String::from_utf8(text).unwrap();
        assert!(!text.contains("failed:"), "elsewhere: {text}");
    }
}

impl cloudhsm::transcript::Stage for Stage {
    fn direct(&mut self, directive: &str) -> Result<String, String> {
        // A directive can follow a prompt of a running command, which is inside the runtime.
        Ok(block_in_place(|| self.run_directive(directive)))
    }

    fn typed(&self, line: &str) -> String {
        self.with_paths(line)
    }

    /// Replaces the cluster's directory, which differs in each run, with `[DIR]`.
    fn printed(&self, text: &str) -> String {
        let directory = self.cluster.as_ref().map(TestCluster::path);
        directory
            .map_or_else(|| text.to_owned(), |directory| text.replace(directory.to_str().unwrap(), "[DIR]"))
    }
}

/// Returns the password of a user that a directive has created.
fn password(name: &str) -> String {
    if name == "admin" { "newpassword1".to_owned() } else { format!("{name}password") }
}
