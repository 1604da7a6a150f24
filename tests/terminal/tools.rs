//! The three tools, each on its own test cluster of two HSMs.

use std::fs;

use testutils::terminal::Session;

const SETUP: &str = "createUser CU alice password1\ncreateUser CU x password1\n";

pub(crate) struct Tool {
    pub(crate) program: &'static [&'static str],
    pub(crate) prompt: &'static str,
    pub(crate) login: &'static str,
    /// A login that prompts for the password.
    pub(crate) prompted_login: &'static str,
    pub(crate) logout: &'static str,
    /// A command that lists the users, including `app_user`.
    pub(crate) list: &'static str,
}

pub(crate) const CONSOLE: Tool = Tool {
    program: &[env!("CARGO_BIN_EXE_cloudhsm_mgmt_util")],
    prompt: "aws-cloudhsm>",
    login: "loginHSM CO admin password1",
    prompted_login: "loginHSM CO admin -hpswd",
    logout: "logoutHSM",
    list: "listUsers",
};

pub(crate) const KEYS: Tool = Tool {
    program: &[env!("CARGO_BIN_EXE_key_mgmt_util")],
    prompt: "Command:  ",
    login: "loginHSM -u CU -s alice -p password1",
    prompted_login: "loginHSM -u CU -s alice -hpswd",
    logout: "logoutHSM",
    list: "listUsers",
};

pub(crate) const CLI: Tool = Tool {
    program: &[env!("CARGO_BIN_EXE_cloudhsm-cli"), "interactive"],
    prompt: "aws-cloudhsm > ",
    login: "login --username alice --role crypto-user --password password1",
    prompted_login: "login --username alice --role crypto-user",
    logout: "logout",
    list: "user list",
};

pub(crate) const TOOLS: [Tool; 3] = [CONSOLE, KEYS, CLI];

/// The arguments that run the following ones as a job of a shell, as a person does.
pub(crate) const AS_JOB: [&str; 4] = ["sh", "-mc", "\"$@\"; exit $?", "sh"];

impl Tool {
    /// Starts the tool in this terminal mode, and waits for its first prompt.
    pub(crate) fn start(&self, mode: &str) -> Session {
        self.start_by(&[], mode)
    }

    /// Works like [`start`](Self::start), as a job of a shell.
    pub(crate) fn start_as_job(&self, mode: &str) -> Session {
        self.start_by(&AS_JOB, mode)
    }

    fn start_by(&self, parent: &[&str], mode: &str) -> Session {
        let home = tempfile::tempdir().unwrap();
        let setup = home.path().join("setup.txt");
        fs::write(&setup, SETUP).unwrap();
        let options = ["--dev", "2", "--setup", setup.to_str().unwrap()];
        let arguments = [parent, &self.program[..1], &options, &self.program[1..]].concat();
        let arguments: Vec<String> = arguments.into_iter().map(str::to_owned).collect();
        let variables = [("TERM", "xterm"), ("CLOUDHSM_TERMINAL", mode), ("PAGER", "cat")];
        let mut session = Session::start_with(&arguments, &variables);
        session.wait_for(self.prompt);
        session
    }

    /// Ends the current line, and returns the output up to the next prompt.
    pub(crate) fn enter(&self, session: &mut Session, line: &str) -> String {
        session.send(&format!("{line}\r"));
        // The editor repaints the prompt until the line ends.
        session.wait_for("\n");
        session.wait_for(self.prompt)
    }
}
