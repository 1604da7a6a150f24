//! Crosses five dimensions pairwise: the way of running, the step that goes wrong, the place of the deletion, the kind
//! of deletion, and the line ending. So any two values that fit together meet in at least one case.
//!
//! Each case runs twice. If its step goes wrong, the key and the user must survive. In the control, the step succeeds,
//! and the deletion must happen.

use std::collections::HashSet;

use testutils::cluster::PASSWORD;
use testutils::process::Exited;

use super::{CONSOLE as COMMAND, Kept};
use crate::hints::followed_hints::between;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Way {
    Pipe,
    File,
    Options,
    KeyToolFile,
}

/// What goes wrong above the deletion.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Step {
    FailedExport,
    Unconfirmed,
    RefusedByOneServer,
    MissingPassword,
    FailureBeforePrompt,
    MissingFile,
    MissingFileAtTop,
    BelowQuit,
    LongLine,
}

/// Where the deletion stands.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Place {
    Last,
    AboveBlankLine,
    AboveCommand,
    AboveSession,
    InNextSession,
    InLaterFile,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Deletion {
    DeleteKey,
    DeleteUser,
    CliUserDelete,
    Setup,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum LineEnd {
    Unix,
    Windows,
}

#[derive(Clone, Copy, Debug)]
struct Case(Way, Step, Place, Deletion, LineEnd);

#[derive(Clone, Copy, PartialEq)]
enum Run {
    Failing,
    Control,
}

const CONSOLE: &str = "cloudhsm_mgmt_util";
const KEYS: &str = "key_mgmt_util";
const CLI: &str = "cloudhsm-cli";

const CO_LOGIN: &str = "loginHSM CO admin -env PW";
const CU_LOGIN: &str = "loginHSM -u CU -s alice -env PW";

#[test]
fn a_deletion_runs_only_if_the_step_above_it_succeeds() {
    let mut table = Table::new();
    let mut wrong = Vec::new();

    for case in pairwise_cases() {
        for run in [Run::Failing, Run::Control] {
            let Exited { code, stderr, .. } = table.run(case, run);
            let has_deleted = table.restore(case.3);
            let is_control = run == Run::Control;
            if has_deleted != is_control || (code == Some(0)) != is_control {
                wrong.push(format!(
                    "{case:?}, control: {is_control}, deleted: {has_deleted}, {code:?}\n{stderr:.600}"
                ));
            }
        }
    }

    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// Returns enough cases to cover every pair of values that some valid case has.
fn pairwise_cases() -> Vec<Case> {
    let mut cases = Vec::new();
    let mut covered = HashSet::new();
    let mut candidates = valid_cases();

    // The cases that cover the most new pairs come first. No case has more than ten pairs.
    for wanted in (1..=10).rev() {
        for case in &candidates {
            if case.pairs().filter(|pair| !covered.contains(pair)).count() >= wanted {
                covered.extend(case.pairs());
                cases.push(*case);
            }
        }
        candidates.retain(|case| case.pairs().any(|pair| !covered.contains(&pair)));
    }
    cases
}

fn valid_cases() -> Vec<Case> {
    use Deletion::{CliUserDelete, DeleteKey, DeleteUser, Setup};
    use Place::{AboveBlankLine, AboveCommand, AboveSession, InLaterFile, InNextSession, Last};
    use Step::{BelowQuit, FailedExport, FailureBeforePrompt, LongLine, MissingFile, MissingFileAtTop};
    use Step::{MissingPassword, RefusedByOneServer, Unconfirmed};
    use Way::{File, KeyToolFile, Options, Pipe};

    let mut cases = Vec::new();
    for way in [Pipe, File, Options, KeyToolFile] {
        let commands = [FailedExport, Unconfirmed, RefusedByOneServer, MissingPassword, FailureBeforePrompt];
        for step in commands.into_iter().chain([MissingFile, MissingFileAtTop, BelowQuit, LongLine]) {
            for place in [Last, AboveBlankLine, AboveCommand, AboveSession, InNextSession, InLaterFile] {
                for deletion in [DeleteKey, DeleteUser, CliUserDelete, Setup] {
                    cases.extend(
                        [LineEnd::Unix, LineEnd::Windows].map(|end| Case(way, step, place, deletion, end)),
                    );
                }
            }
        }
    }
    cases.retain(|case| case.is_valid());
    cases
}

impl Case {
    fn is_valid(self) -> bool {
        let Self(way, step, place, deletion, line_end) = self;
        let leaves_prompt_open =
            matches!(step, Step::Unconfirmed | Step::RefusedByOneServer | Step::MissingPassword);
        let is_directive = deletion == Deletion::Setup;
        // A directive at a prompt runs before the command has failed.
        let is_at_prompt = leaves_prompt_open && is_directive && !matches!(place, Place::InNextSession);

        !(is_at_prompt
            || (way != Way::File && place == Place::InLaterFile)
            || (way == Way::Options && line_end == LineEnd::Windows))
    }

    /// Returns the case's ten pairs of values. A value is given as the numbers of its dimension and of its variant.
    fn pairs(self) -> impl Iterator<Item = [(usize, usize); 2]> {
        let values = [self.0 as usize, self.1 as usize, self.2 as usize, self.3 as usize, self.4 as usize];
        (0..5).flat_map(move |one| (0..one).map(move |other| [(one, values[one]), (other, values[other])]))
    }

    /// Returns the shell command that runs the file `first`, and the file `later` if the case has one.
    fn command(self) -> String {
        let Self(way, _, place, ..) = self;
        let files = if place == Place::InLaterFile { "first later" } else { "first" };

        match way {
            Way::Pipe => format!("{COMMAND} < first"),
            Way::File => format!("{COMMAND} -f {}", files.replace(' ', " -f ")),
            Way::Options => {
                format!(r#"while IFS= read -r line; do set -- "$@" -c "$line"; done < first; {COMMAND} "$@""#)
            }
            Way::KeyToolFile => "key_mgmt_util --dev-dir cluster scriptfile first".to_owned(),
        }
    }
}

/// The cluster that all cases share. The deletions are aimed at the user bob, and at `key`.
struct Table {
    kept: Kept,
    key: String,
}

impl Table {
    fn new() -> Self {
        let kept = Kept::new();
        kept.write("empty", "");
        kept.create_user("half");
        kept.write("loss", "#! server 0 lacks CU half\n");
        kept.play("#! setup-file loss\nlistUsers\n").with_code(0);
        Self { kept, key: "6".to_owned() }
    }

    fn run(&self, case: Case, run: Run) -> Exited {
        let Case(_, step, place, deletion, line_end) = case;
        let mut file = File::default();
        file.add_step(step, run, &self.key);
        if place == Place::InLaterFile {
            self.kept.write("first", &file.text(line_end));
            file = File::default();
        }

        if place == Place::InNextSession {
            file.start(KEYS);
        }
        file.add_deletion(deletion, &self.key);
        match place {
            Place::Last => {}
            Place::AboveCommand | Place::InNextSession | Place::InLaterFile => {
                file.list_users();
            }
            Place::AboveBlankLine => {
                file.line("");
                file.list_users();
            }
            Place::AboveSession => {
                file.start(KEYS);
                file.command(KEYS, CU_LOGIN);
            }
        }
        self.kept.write(if place == Place::InLaterFile { "later" } else { "first" }, &file.text(line_end));

        self.kept.run(&case.command())
    }

    /// Replaces the key or the user that a deletion is aimed at, if an HSM has lost it. Returns whether that was so.
    fn restore(&mut self, deletion: Deletion) -> bool {
        match deletion {
            Deletion::DeleteKey | Deletion::Setup if !self.kept.has_key(&self.key) => {
                let generate = format!(
                    "key_mgmt_util --dev-dir cluster singlecmd {CU_LOGIN} genSymKey -t 31 -s 32 -l k"
                );
                let generated = self.kept.run(&generate).with_code(0).stdout;
                between(&generated, "Key Handle: ", "\n").clone_into(&mut self.key);
                true
            }
            Deletion::DeleteUser | Deletion::CliUserDelete if !self.kept.has_user("bob") => {
                self.kept.play(&format!(
                    "loginHSM CO admin {PASSWORD}\ndeleteUser CU bob\nI\ncreateUser CU bob {PASSWORD}\ny\n"
                ));
                assert!(self.kept.has_user("bob"));
                true
            }
            _ => false,
        }
    }
}

/// A script.
#[derive(Default)]
struct File {
    lines: Vec<String>,
    /// The tool of the current session.
    tool: Option<&'static str>,
}

impl File {
    fn add_step(&mut self, step: Step, run: Run, key: &str) {
        let pick = |failing, control| if run == Run::Failing { failing } else { control };
        if !matches!(step, Step::FailedExport | Step::MissingFileAtTop) {
            self.command(CONSOLE, CO_LOGIN);
        }

        match (step, run) {
            (Step::FailedExport, _) => {
                self.command(KEYS, CU_LOGIN);
                self.command(KEYS, &format!("getAttribute -o {} -a 3 -out saved", pick("9999", key)));
            }
            (Step::MissingFile | Step::MissingFileAtTop, _) => {
                self.line(pick("#! file absent", "#! file empty"));
            }
            (Step::Unconfirmed, Run::Failing) => self.command(CONSOLE, "createUser CU zed -env PW"),
            (Step::Unconfirmed | Step::RefusedByOneServer, _) => {
                self.command(CONSOLE, pick("createUser CU half -env PW", "changePswd CU alice -env PW"));
                self.line("y");
            }
            (Step::MissingPassword, Run::Failing) => self.command(CONSOLE, "createUser CU zed -hpswd"),
            (Step::FailureBeforePrompt, Run::Failing) => {
                self.command(CONSOLE, "createUser CU zed -hpswd surplus");
            }
            (Step::BelowQuit, _) => {
                self.command(CONSOLE, "quit");
                if run == Run::Failing {
                    self.command(CONSOLE, "findAllKeys 0 0 saved");
                }
                self.start(CONSOLE);
                self.list_users();
            }
            (Step::LongLine, Run::Failing) => {
                self.command(CONSOLE, &format!("getKeyInfo {}", "x".repeat(65_536)));
            }
            (Step::MissingPassword | Step::FailureBeforePrompt | Step::LongLine, Run::Control) => {}
        }
    }

    fn add_deletion(&mut self, deletion: Deletion, key: &str) {
        match deletion {
            Deletion::DeleteKey => {
                self.command(KEYS, CU_LOGIN);
                self.command(KEYS, &format!("deleteKey -k {key}"));
            }
            Deletion::DeleteUser => {
                self.command(CONSOLE, CO_LOGIN);
                self.command(CONSOLE, "deleteUser CU bob");
            }
            Deletion::CliUserDelete => {
                self.command(CLI, &format!("login --username admin --role admin --password {PASSWORD}"));
                self.command(CLI, "user delete --username bob --role crypto-user");
            }
            Deletion::Setup => {
                self.line("#! setup loginHSM CU alice -env PW");
                self.line(&format!("#! setup deleteKey -k {key}"));
            }
        }
    }

    /// Adds a command that succeeds in the current session.
    fn list_users(&mut self) {
        let tool = self.tool.unwrap_or(CONSOLE);
        self.command(tool, if tool == CLI { "user list" } else { "listUsers" });
    }

    /// Adds a command, below the start of its tool if that is needed.
    fn command(&mut self, tool: &'static str, command: &str) {
        if self.tool != Some(tool) {
            self.start(tool);
        }
        self.line(command);
    }

    fn start(&mut self, tool: &'static str) {
        self.line(&format!("#! tool {tool}"));
        self.tool = Some(tool);
    }

    fn line(&mut self, line: &str) {
        self.lines.push(line.to_owned());
    }

    fn text(&self, line_end: LineEnd) -> String {
        let text = self.lines.join(
            "
",
        ) + "
";
        if line_end == LineEnd::Windows { text.replace('\n', "\r\n") } else { text }
    }
}
