//! The cluster of a transcript, and the directives that no user needs. All others go to the runner.
//!
//! `[DIR]` stands for an empty temporary directory, in input and in output.
//!
//! | directive | effect |
//! | --- | --- |
//! | `person` | a person types, and sees the hints |
//! | `on disk` | the cluster is stored in `[DIR]`, and each connection reads `customerCA.crt` from there |
//! | `with a foreign HSM` | an HSM of an unrelated cluster follows the original's; the directives above run first |
//! | `elsewhere COMMAND` | runs in a second session, which stays open until `elsewhere quit` |
//! | `elsewhere key_mgmt_util on server N` | begins such a session of that tool, with one server |
//! | `singlecmd WORDS` | runs `key_mgmt_util singlecmd` on a cluster `on disk` |
//! | `cat FILE` | shows a file as `file` does, but with its blank lines |
//! | `write FILE TEXT` | writes a file; ` / ` ends a line |
//! | `truncate FILE`, `repeat FILE`, `remove FILE`, `copy FROM TO` | damage or replace a file |
//! | `foreign CA FILE` | writes the certificate of an unrelated CA |
//! | `compare FILE FILE` | fails unless the files are equal |
//! | `openssl ARGUMENTS` | runs openssl, which must succeed |

use std::cell::{Cell, RefCell};
use std::fs;

use client::cluster::{Dial, Owner};
use cloudhsm::internal::runner::Tool;
use cloudhsm::internal::runner::{ClusterPlan, Preparation, Runner, Setup, Site, Storage};
use hsmd::storage::directory::CA;
use tempfile::TempDir;
use testutils::environment::clean_command;
use testutils::process::{kmu, run, utf8};
use testutils::servers::Servers;

use crate::elsewhere::Elsewhere;

pub(crate) struct Stage {
    elsewhere: RefCell<Option<Elsewhere>>,
    cluster: Runner,
    /// The servers of the sessions, if their configuration is not the cluster's own.
    configured: Option<Runner>,
    _foreign: Option<Servers>,
    /// Whether the directives that come now have already run.
    is_catching_up: Cell<bool>,
    has_person: bool,
    directory: TempDir,
}

/// The name of the foreign HSM in the configuration.
const FOREIGN: &str = "127.0.3.1";

impl Stage {
    pub(crate) fn start(transcript: &str) -> Self {
        let has = |directive| transcript.lines().any(|line| line.strip_prefix("#! ") == Some(directive));
        let directory = tempfile::tempdir().unwrap();
        let storage = if has("on disk") { Storage::Kept(directory.path().to_owned()) } else { Storage::None };
        let plan = ClusterPlan { storage, ..ClusterPlan::default() }.as_stated_in(transcript);
        // The list of servers is fixed from the start, so a clone that it includes must exist by then.
        let setup = transcript.split_once("#! with a foreign HSM").map(|(above, _)| Setup::of(above));
        let cluster = Runner::start_with(plan, setup.as_ref(), &Preparation::default()).unwrap();
        let foreign = setup.map(|_| Servers::start(1));
        let dials_at = |site| cluster.dials(Tool::Cmu, Some(site)).unwrap_or_default();
        let mut dials = dials_at(Site::Original);
        if has("on disk") {
            dials.iter_mut().for_each(|dial| dial.owner = Owner::File(directory.path().join(CA)));
        }
        let renamed = |dial| Dial { name: FOREIGN.to_owned(), hostname: FOREIGN.to_owned(), ..dial };
        dials.extend(foreign.iter().flat_map(Servers::dials).map(renamed).chain(dials_at(Site::Clone)));
        Self {
            elsewhere: RefCell::default(),
            cluster,
            configured: (has("on disk") || foreign.is_some()).then(|| Runner::existing(dials)),
            is_catching_up: Cell::new(foreign.is_some()),
            _foreign: foreign,
            has_person: has("person"),
            directory,
        }
    }

    /// Returns the runner on which the sessions run.
    pub(crate) fn runner(&self) -> &Runner {
        self.configured.as_ref().unwrap_or(&self.cluster)
    }

    fn run_elsewhere(&self, words: &[&str]) {
        let mut elsewhere = self.elsewhere.borrow_mut();
        let dials = self.runner().dials(Tool::Cmu, None).unwrap();
        match words {
            ["quit"] => elsewhere.take().unwrap().quit(),
            ["key_mgmt_util", "on", "server", number] => {
                let dial = dials[number.parse::<usize>().unwrap()].clone();
                assert!(elsewhere.replace(Elsewhere::start(Tool::Kmu, vec![dial])).is_none());
            }
            _ => {
                elsewhere.get_or_insert_with(|| Elsewhere::start(Tool::Cmu, dials)).run(&words.join(" "));
            }
        }
    }

    fn run_single_command(&self, words: &[&str]) -> String {
        let mut program = kmu(&["--dev-dir", utf8(self.directory.path()), "singlecmd"]);
        let exited = run(program.args(words), "");
        format!("{}\nexit code: {}\n", exited.stdout, exited.code.unwrap())
    }
}

impl cloudhsm::internal::transcript::Stage for &Stage {
    fn direct(&mut self, directive: &str) -> Result<String, String> {
        let directive = self.typed(directive);
        let read = |path| fs::read(path).unwrap();
        match directive.split(' ').collect::<Vec<_>>()[..] {
            ["with", "a", "foreign", "HSM"] => self.is_catching_up.set(false),
            _ if self.is_catching_up.get() => {}
            // These took effect when the cluster started.
            ["person"] | ["on", "disk"] => {}
            ["cat", path] => return Ok(fs::read_to_string(path).unwrap()),
            ["elsewhere", ref words @ ..] => self.run_elsewhere(words),
            ["singlecmd", ref words @ ..] => return Ok(self.run_single_command(words)),
            ["write", path, ref text @ ..] => fs::write(path, text.join(" ").replace(" / ", "\n")).unwrap(),
            ["truncate", path] => fs::write(path, read(path).split_last().unwrap().1).unwrap(),
            // More often than a token file has tokens.
            ["repeat", path] => fs::write(path, read(path).repeat(33)).unwrap(),
            ["remove", path] => fs::remove_file(path).unwrap(),
            ["copy", from, to] => fs::write(to, read(from)).unwrap(),
            ["foreign", "CA", path] => {
                let certificate = rcgen::generate_simple_self_signed([]).unwrap().cert;
                fs::write(path, certificate.pem()).unwrap();
            }
            ["compare", one, other] => assert!(read(one) == read(other), "{one} differs from {other}"),
            ["openssl", ref arguments @ ..] => {
                drop(run(clean_command("openssl").args(arguments), "").with_code(0));
            }
            ["options", ..] => return self.runner().direct(&directive),
            _ => return (&self.cluster).direct(&directive),
        }
        Ok(String::new())
    }

    fn typed(&self, line: &str) -> String {
        line.replace("[DIR]", utf8(self.directory.path()))
    }

    fn printed(&self, text: &str) -> String {
        text.replace(utf8(self.directory.path()), "[DIR]")
    }

    fn has_person(&self) -> bool {
        self.has_person
    }
}
