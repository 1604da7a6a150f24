//! The input modes of the console.

use std::fs;
use std::path::Path;

use testutils::cluster::Cluster;
use testutils::process::PROMPT;
use testutils::process::{Exited, console, run, utf8};
use testutils::terminal::Session;

/// The way in which the console gets its input.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Mode {
    /// On standard input.
    Pipe,
    /// One `-c` each.
    Options,
    /// With `-f`.
    File,
    /// On standard input, with `--output json`.
    Json,
    /// At a terminal, one line at each prompt.
    Typed,
    /// At a terminal, all at once and before the first prompt.
    Burst,
    /// At a terminal, one line at each prompt after an editing key.
    Person,
}

/// The result of a session.
pub(crate) struct SessionResult {
    /// Standard output, or all that the terminal shows.
    pub(crate) text: String,
    /// Standard error; empty at a terminal.
    pub(crate) log: String,
    /// The contents of the history file.
    pub(crate) kept: String,
    pub(crate) code: i32,
}

impl Mode {
    pub(crate) const ALL: [Self; 7] =
        [Self::Pipe, Self::Options, Self::File, Self::Json, Self::Typed, Self::Burst, Self::Person];

    pub(crate) fn run(self, cluster: &Cluster, lines: &[String]) -> SessionResult {
        let input = lines.join("\n") + "\n";
        match self {
            Self::Pipe => play(cluster, &[], &input),
            Self::Options => {
                let options = lines.iter().flat_map(|line| ["-c", line]);
                play(cluster, &["--on-error", "continue"].into_iter().chain(options).collect::<Vec<_>>(), "")
            }
            Self::File => {
                let file = cluster.path("commands.txt");
                fs::write(&file, input).unwrap();
                let result = play_file(cluster, &file);
                fs::remove_file(file).unwrap();
                result
            }
            Self::Json => play(cluster, &["--output", "json"], &input),
            Self::Typed => typed(start(cluster), lines),
            Self::Burst => burst(cluster, lines, "\r"),
            Self::Person => person(cluster, lines),
        }
    }
}

pub(crate) fn play_file(cluster: &Cluster, file: &Path) -> SessionResult {
    play(cluster, &["--on-error", "continue", "-f", utf8(file)], "")
}

fn play(cluster: &Cluster, arguments: &[&str], input: &str) -> SessionResult {
    let config = cluster.config();
    let mut console = console(&[&[utf8(&config)], arguments].concat());
    // Only without a terminal, where the log would be mixed with the session's output.
    let Exited { code, stdout, stderr, .. } = run(console.env("RUST_LOG", "trace"), input);
    SessionResult { text: stdout, log: stderr, kept: String::new(), code: code.unwrap() }
}

/// Types each line when its prompt appears.
fn typed(mut session: Session, lines: &[String]) -> SessionResult {
    for line in lines {
        session.wait_until(|output| PROMPT_ENDINGS.iter().any(|ending| output.ends_with(ending)));
        session.skip();
        session.send(&format!("{line}\r"));
        session.wait_for("\r\n");
    }
    end(session)
}

/// The endings of the prompts.
const PROMPT_ENDINGS: [&str; 6] = [PROMPT, "server0>", "server1>", ":", ": ", "?"];

pub(crate) fn burst(cluster: &Cluster, lines: &[String], line_end: &str) -> SessionResult {
    let mut session = start(cluster);
    session.wait_for("onnect");
    session.send(&(lines.join(line_end) + line_end));
    end(session)
}

fn person(cluster: &Cluster, lines: &[String]) -> SessionResult {
    let mut session = start(cluster);
    session.wait_for(PROMPT);
    session.send("x\x7f\r");
    session.wait_for("\r\n");
    typed(session, lines)
}

fn start(cluster: &Cluster) -> Session {
    let config = cluster.config();
    let console = [env!("CARGO_BIN_EXE_cloudhsm_mgmt_util"), utf8(&config)];
    Session::start(&console.map(str::to_owned), "xterm")
}

fn end(mut session: Session) -> SessionResult {
    let code = session.wait_for_end().exit_code();
    let text = session.everything().replace("\r\n", "\n");
    let kept = session.kept("cloudhsm_mgmt_util");
    SessionResult { text, log: String::new(), kept, code: i32::try_from(code).unwrap() }
}
