//! Runs set-ups. A set-up is a list of commands that prepare a test cluster, for example with users and keys. It comes
//! from `--setup` or `#! setup-file`, or line by line from `#! setup`. Each command must succeed, and its output is not
//! compared with a transcript.
//!
//! A line may be a command of `cloudhsm_mgmt_util` ("the console"), `key_mgmt_util` or `cloudhsm-cli`. Each line runs
//! in a session of its own, in whichever tool accepts it. That session first repeats the set-up's last login. Only
//! consecutive lines of one tool that make token keys share a session, because connecting takes most of their time.
//!
//! A new cluster has a PRECO, but no CO. To *activate* the cluster is to change the PRECO's password, which makes that
//! user a CO.

use std::path::{Path, PathBuf};

use super::setup_session::SetupSession;
use super::{Action, Runner, RunnerError, directive};
use crate::tools::outcome::{Account, Effect};
use crate::tools::{Intent, Tool, redact_for_any_tool};
use crate::ui;
use crate::ui::sanitize::{shown, shown_path};
use files::ReadError;
use hsm::Hsm;
use protocol::Secret;
use protocol::user::{FIRST_PASSWORD, UserType};

/// The CO's password if the set-up does not activate the cluster itself. The cluster is local and temporary.
const DEFAULT_PASSWORD: &str = "password1";

/// The hint after a failed command, if the set-up has no login.
const LOGIN_HINT: &str =
    "The set-up does not share a session's login. If the command needs one, begin with `#! setup loginHSM`.";

/// The file of `--setup`.
pub struct Setup {
    name: String,
    text: String,
}

impl Setup {
    /// Reads the file.
    ///
    /// # Errors
    ///
    /// If it cannot be read, or is not text.
    pub fn read(path: &Path) -> Result<Self, RunnerError> {
        // `#! setup` takes a command, too, so one may stand here by mistake.
        let text = ui::read_script(path).map_err(|error| ReadError {
            path: shown(&redact_for_any_tool(&path.to_string_lossy())).into_owned().into(),
            ..error
        })?;
        ui::warn_of_spaces(path, (1..).zip(text.lines()));
        Ok(Self { name: shown_path(path), text: text.into() })
    }

    /// Returns the file that `#! setup-file` names. The path is relative to the script's directory, unless the file
    /// exists only relative to the working directory.
    pub(crate) fn locate(path: &str, script_directory: &Path) -> PathBuf {
        let beside_script = script_directory.join(path);
        if !beside_script.exists() && Path::new(path).exists() { path.into() } else { beside_script }
    }

    /// Returns the set-up with these lines.
    #[must_use]
    pub fn of(text: &str) -> Self {
        Self { name: "set-up".to_owned(), text: text.to_owned() }
    }

    /// Returns the text of the set-up.
    #[must_use]
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Runs the set-up with [`Runner::set_up`].
    ///
    /// # Errors
    ///
    /// If a line fails. The error names the file.
    pub fn run(&self, runner: &Runner) -> Result<(), RunnerError> {
        let before = runner.setup_file.replace(FileState::Running);
        let done = runner.set_up(&self.text).map_err(|error| error.at(&self.name));
        runner.setup_file.set(before);
        done
    }
}

/// The state of set-up files, which decides what a `#! setup-file` directive does.
#[derive(Clone, Copy, Default)]
pub(super) enum FileState {
    /// No file is running, and `--setup` has not run, so the directive may run its file.
    #[default]
    None,
    /// A set-up file is running. The directive is an error there, because it could lead back to that file.
    Running,
    /// The file of `--setup` has run. That file replaces the directive's file, so the directive does nothing.
    Replaced,
}

/// The users that a set-up has named so far.
#[derive(Default)]
pub(super) struct Accounts {
    /// Set once the cluster is known to be activated, which saves checking again.
    is_activated: bool,
    /// The last login, which the session of each later line repeats.
    login: Option<Account>,
    /// The created users, with their current passwords.
    created: Vec<Account>,
}

impl Runner {
    /// Runs a set-up file: commands, comments and directives. The cluster is activated afterwards.
    ///
    /// # Errors
    ///
    /// If a line fails. The error names the first one.
    pub fn set_up(&self, text: &str) -> Result<(), RunnerError> {
        // This is the session that the last line has left open for the next line to share, if any.
        let mut open = None;
        let mut lines = (1..).zip(files::lines(text).map(str::trim));
        let done = lines.try_for_each(|(number, line)| {
            self.run_file_line(line, &mut open).map_err(|error| error.at(format!("line {number}")))
        });
        // The session is finished even after a failed line, whose error then takes precedence.
        done.and(self.finish(&mut open))?;
        self.activate()
    }

    fn run_file_line(&self, line: &str, open: &mut Option<SetupSession>) -> Result<(), RunnerError> {
        let Some(directive) = directive(line) else {
            let is_command = !line.is_empty() && !line.starts_with('#');
            return if is_command { self.run_command(line, open) } else { Ok(()) };
        };
        // A directive ends a shared session. The exception is `#! next`, which only chooses the numbers of later keys
        // or users, and so has the same effect in any session.
        if !matches!(Action::in_line(line), Some(Action::Next(_))) {
            self.finish(open)?;
        }
        self.run_directive(directive)
    }

    /// Runs a `#! setup-file` directive. Like `#! cluster`, it describes a development cluster, and so does nothing on
    /// HSMs that the user has chosen.
    pub(super) fn set_up_from(&self, path: &str) -> Result<(), RunnerError> {
        match self.setup_file.get() {
            FileState::Running => Err(RunnerError::NestedSetup),
            FileState::None if self.clusters.dev.is_some() => {
                Setup::read(&Setup::locate(path, &self.environment.directory.get()))?.run(self)
            }
            FileState::None | FileState::Replaced => Ok(()),
        }
    }

    /// Returns `name:password` of the first CU that the set-up has created.
    #[must_use]
    pub fn pin(&self) -> Option<Secret> {
        let accounts = self.accounts.borrow();
        let user = accounts.created.iter().find(|account| account.user_type == UserType::Cu)?;
        Some(Secret::new(format!("{}:{}", user.name, user.password.expose())))
    }

    /// Returns the password that the set-up has given to a user.
    pub(crate) fn password_of(&self, user_type: UserType, name: &str) -> Option<Secret> {
        let accounts = self.accounts.borrow();
        accounts
            .created
            .iter()
            .rfind(|account| is_user(account, user_type, name))
            .map(|account| account.password.clone())
    }

    /// Returns whether the cluster has a CO. This reads the HSMs' state directly, because a request could trigger an
    /// injected fault, and would leave an audit record.
    #[must_use]
    pub fn is_activated(&self) -> bool {
        let mut accounts = self.accounts.borrow_mut();
        accounts.is_activated = accounts.is_activated
            || self.clusters.snapshots().iter().any(Hsm::is_activated)
            || self.clusters.with_backup(|backup| backup.hsm.is_activated()).unwrap_or_default();
        accounts.is_activated
    }

    /// Returns the console's line that logs in as the CO `admin`, if that user has the set-up's default password.
    #[must_use]
    pub fn default_login(&self) -> Option<String> {
        let password = self.password_of(UserType::Co, "admin").filter(|it| it.expose() == DEFAULT_PASSWORD);
        password.map(|_| format!("loginHSM CO admin {DEFAULT_PASSWORD}"))
    }

    /// Activates the cluster with the default password, unless it is activated already.
    pub(super) fn activate(&self) -> Result<(), RunnerError> {
        if self.is_activated() {
            return Ok(());
        }
        self.set_up_line(&format!("cluster activate --password {DEFAULT_PASSWORD}"))
    }

    /// Runs one command in a session of its own.
    pub(super) fn set_up_line(&self, line: &str) -> Result<(), RunnerError> {
        let mut open = None;
        match self.run_command(line, &mut open).and_then(|()| self.finish(&mut open)) {
            Err(RunnerError::SetupFailed(reason)) if self.lacks_login() && !is_login(line) => {
                Err(RunnerError::SetupFailed(format!("{reason}\n{LOGIN_HINT}")))
            }
            done => done,
        }
    }

    /// Returns whether somebody else has activated the cluster, and no line of the set-up has logged in since. A set-up
    /// that activates the cluster itself is logged in as the CO.
    fn lacks_login(&self) -> bool {
        self.is_activated() && self.accounts.borrow().login.is_none()
    }

    /// Runs one command, and leaves its session in `open` if the next command may share it.
    fn run_command(&self, line: &str, open: &mut Option<SetupSession>) -> Result<(), RunnerError> {
        if self.environment.cancellation.is_raised() {
            return Err(RunnerError::Interrupted);
        }
        let Some(tool) = validate(line)? else { return Ok(()) };
        let may_share = self.may_share_session(tool, line);
        if !may_share || open.as_ref().is_some_and(|session| session.tool != tool) {
            self.finish(open)?;
        }
        let session = match open {
            Some(session) => session,
            None => open.insert(self.start_session(tool, line)?),
        };
        session.send(line);
        if may_share && session.awaits_more() { Ok(()) } else { self.finish(open) }
    }

    /// Starts the session for a line. The cluster is activated first, unless the line is itself a step of the
    /// activation.
    fn start_session(&self, tool: Tool, line: &str) -> Result<SetupSession, RunnerError> {
        let words: Vec<&str> = line.split_whitespace().collect();
        let creates_user = tool.command(line) == Some("createUser");
        // The console activates a cluster with `loginHSM PRECO …` and `changePswd PRECO …`.
        let names_preco =
            matches!(words.as_slice(), [_, kind, ..] if UserType::parse(kind) == UserType::PreCo);
        let is_activation = words.starts_with(&["cluster", "activate"]) || (names_preco && !creates_user);
        // Most set-ups begin with `createUser`. A separate session for the activation would cost as much as all the
        // rest, so the session of that line activates the cluster first.
        let also_activates = creates_user
            && self.clusters.dev.is_some()
            && !self.clusters.has_faults()
            && !self.is_activated();
        if !is_activation && !also_activates {
            self.activate()?;
        }
        let accounts = self.accounts.borrow();
        // The session begins with the set-up's last login, unless it begins with the activation or the line is a login.
        let login = match &accounts.login {
            _ if also_activates => Some(activation_lines()),
            Some(account) if !is_login(line) => login_lines(account, tool),
            Some(_) | None => None,
        };
        Ok(SetupSession::start(self, tool, login.unwrap_or_default()))
    }

    /// Ends the open session, if there is one. Fails if its last line has failed.
    fn finish(&self, open: &mut Option<SetupSession>) -> Result<(), RunnerError> {
        let Some(session) = open.take() else { return Ok(()) };
        session.finish(|effect| self.accounts.borrow_mut().note(effect))?;
        // `end_session` may close all connections to the HSMs, so it is left out while a tool's session is open.
        if self.tool.get().is_none() {
            self.end_session();
        }
        Ok(())
    }

    /// Returns whether a line can share a session with its neighbours, because its result is the same in any session.
    /// It must make token keys, since a shared session would keep a session key for later lines. And no fault may have
    /// been injected, since a fault may count connections or requests.
    fn may_share_session(&self, tool: Tool, line: &str) -> bool {
        tool.makes_token_keys(line) && !self.clusters.has_faults()
    }
}

impl Accounts {
    /// Updates the accounts with the effect of a command.
    fn note(&mut self, effect: Effect) {
        match effect {
            Effect::LoggedIn(account) => self.login = Some(account),
            Effect::UserCreated(account) => self.created.push(account),
            // This is the activation, which turns the PRECO into a CO.
            Effect::PasswordChanged(account) if account.user_type == UserType::PreCo => {
                self.login = Some(Account { user_type: UserType::Co, ..account });
                self.created.extend(self.login.clone());
            }
            Effect::PasswordChanged(account) => {
                let known = self.login.iter_mut().chain(&mut self.created);
                known
                    .filter(|known| is_user(known, account.user_type, &account.name))
                    .for_each(|known| known.clone_from(&account));
            }
            Effect::KeyCreated(_) => {}
        }
    }
}

/// Returns the tool for a command of a set-up. Answers to prompts, such as `y`, and `quit` have none, and are ignored,
/// so that an ordinary script can serve as a set-up.
pub(super) fn validate(line: &str) -> Result<Option<Tool>, RunnerError> {
    if ["y", "yes", "quit", "exit"].iter().any(|word| line.eq_ignore_ascii_case(word)) {
        return Ok(None);
    }
    let tool = Tool::intended(line).unwrap_or(Tool::Cmu);
    tool.validate(line)
        .map_err(|error| RunnerError::InvalidSetup(tool.name(), redact_for_any_tool(&error.message)))?;
    if tool.intent(line) == Some(Intent::SelectServer) {
        Err(RunnerError::ServerMode)
    } else {
        Ok(Some(tool))
    }
}

fn is_login(line: &str) -> bool {
    Tool::intended(line).and_then(|tool| tool.intent(line)) == Some(Intent::LogIn)
}

fn is_user(account: &Account, user_type: UserType, name: &str) -> bool {
    account.user_type == user_type && account.name.eq_ignore_ascii_case(name)
}

/// Returns the console's lines that activate the cluster, and leave its CO logged in.
fn activation_lines() -> String {
    format!("loginHSM PRECO admin {FIRST_PASSWORD}\nchangePswd PRECO admin {DEFAULT_PASSWORD}\n")
}

/// Returns the lines that log in with a tool; `None` if the tool is not for this user.
fn login_lines(Account { user_type, name, password }: &Account, tool: Tool) -> Option<String> {
    let line = match (tool, user_type) {
        (Tool::Cmu, _) => format!("loginHSM {user_type} {name} -hpswd"),
        (Tool::Kmu, UserType::Cu) => format!("loginHSM -u CU -s {name} -hpswd"),
        (Tool::Cli, UserType::Cu) => format!("login --username {name} --role crypto-user"),
        (Tool::Cli, UserType::Co) => format!("login --username {name} --role admin"),
        (Tool::Kmu | Tool::Cli, _) => return None,
    };
    Some(format!("{line}\n{}\n", password.expose()))
}
