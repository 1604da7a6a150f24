//! Set-ups: commands of the three tools that must succeed, and whose output is not compared.
//!
//! Each line runs in a session of its own, in whichever tool accepts it, after the set-up's last login.

use std::path::Path;
use std::{env, io, thread};

use super::session::Sites;
use super::{SessionOptions, Testbed, TestbedError, directive};
use crate::cmu::Caution;
use crate::console::{self, EchoedBy, Script};
use crate::shell::{self, Ended, OnError, Shell, Tool};
use hsm::Hsm;
use protocol::Secret;
use protocol::user::UserType;

/// For a set-up that does not activate the cluster itself. The cluster is on this machine alone, and gone with the program.
const DEFAULT_PASSWORD: &str = "password1";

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
    pub fn read(path: &Path) -> Result<Self, TestbedError> {
        let text = console::read_script(path)?;
        console::warn_of_spaces(path, (1..).zip(text.lines()));
        Ok(Self { name: path.display().to_string(), text: text.into() })
    }

    /// Returns the set-up with these lines.
    #[must_use]
    pub fn of(text: &str) -> Self {
        Self { name: "set-up".to_owned(), text: text.to_owned() }
    }

    /// Its lines.
    #[must_use]
    pub fn text(&self) -> &str {
        &self.text
    }

    /// As [`Testbed::set_up`].
    ///
    /// # Errors
    ///
    /// As there, with the name of the file.
    pub fn run(&self, testbed: &Testbed) -> Result<(), TestbedError> {
        testbed.set_up(&self.text).map_err(|error| error.at(&self.name))
    }
}

/// A user and a password that a line names.
#[derive(Clone)]
struct Account {
    user_type: UserType,
    name: String,
    password: Secret,
}

/// The users that a set-up has named so far.
#[derive(Default)]
pub(super) struct Accounts {
    is_activated: bool,
    login: Option<Account>,
    /// With their current passwords.
    created: Vec<Account>,
}

/// What a line does with its account.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Effect {
    Login,
    Activate,
    Create,
    ChangePassword,
}

impl Testbed {
    /// Runs a set-up file: commands, comments and directives. The cluster is activated afterwards.
    ///
    /// # Errors
    ///
    /// The first line that failed, and why.
    pub fn set_up(&self, text: &str) -> Result<(), TestbedError> {
        for (number, line) in (1..).zip(text.lines().flat_map(|line| line.split('\r')).map(str::trim)) {
            let done = match directive(line) {
                Some(directive) => self.obey(directive),
                None if line.is_empty() || line.starts_with('#') => Ok(()),
                None => self.set_up_line(line),
            };
            done.map_err(|error| error.at(format!("line {number}")))?;
        }
        self.activate()
    }

    /// `name:password` of the first CU that the set-up has created.
    #[must_use]
    pub fn pin(&self) -> Option<Secret> {
        let accounts = self.accounts.borrow();
        let user = accounts.created.iter().find(|account| account.user_type == UserType::Cu)?;
        Some(Secret::new(format!("{}:{}", user.name, user.password.expose())))
    }

    /// The password that the set-up has given to a user.
    pub(crate) fn password_of(&self, user_type: UserType, name: &str) -> Option<Secret> {
        let accounts = self.accounts.borrow();
        accounts
            .created
            .iter()
            .rfind(|account| account.is(user_type, name))
            .map(|account| account.password.clone())
    }

    /// Returns whether the cluster has a CO. Unlike a request, this meets no fault and leaves no audit record.
    #[must_use]
    pub fn is_activated(&self) -> bool {
        let mut accounts = self.accounts.borrow_mut();
        accounts.is_activated = accounts.is_activated
            || self.snapshots().iter().any(Hsm::is_activated)
            || self.with_backup(|backup| backup.hsm.is_activated()).unwrap_or_default();
        accounts.is_activated
    }

    /// Returns the line that logs in to the console as the CO, if that has the default password of a set-up.
    #[must_use]
    pub fn default_login(&self) -> Option<String> {
        let password = self.password_of(UserType::Co, "admin").filter(|it| it.expose() == DEFAULT_PASSWORD);
        password.map(|_| format!("loginHSM CO admin {DEFAULT_PASSWORD}"))
    }

    pub(super) fn activate(&self) -> Result<(), TestbedError> {
        if self.is_activated() {
            return Ok(());
        }
        self.set_up_line(&format!("cluster activate --password {DEFAULT_PASSWORD}"))
    }

    pub(super) fn set_up_line(&self, line: &str) -> Result<(), TestbedError> {
        self.must_obey()?;
        if ["y", "yes", "quit", "exit"].iter().any(|word| line.eq_ignore_ascii_case(word)) {
            return Ok(());
        }
        let tool = Tool::of(line);
        if !tool.accepts(line) {
            return Err(TestbedError::NoSetupCommand);
        }
        if tool.command(line) == Some("server") {
            return Err(TestbedError::ServerMode);
        }
        let named = Account::in_line(tool, line);
        let is_activation = |(effect, account): &(Effect, Account)| {
            *effect == Effect::Activate || account.user_type == UserType::PreCo
        };
        if !named.as_ref().is_some_and(is_activation) {
            self.activate()?;
        }
        let mut accounts = self.accounts.borrow_mut();
        let needs_login = !matches!(named, Some((Effect::Login, _)));
        let login = accounts.login.as_ref().filter(|_| needs_login).and_then(|account| account.login(tool));
        let (script, original) = (format!("{}{line}\n", login.unwrap_or_default()), self.dials.clone());
        // The directive may arrive while a command waits for the servers, where no second runtime can block.
        let ran = thread::spawn(move || run(Sites { original, clone: None }, tool, &script)).join();
        ran.map_err(|_| io::Error::other("the set-up crashed"))??;
        named.into_iter().for_each(|(effect, account)| accounts.note(effect, account));
        Ok(())
    }
}

fn run(sites: Sites, tool: Tool, script: &str) -> Result<(), TestbedError> {
    let mut printed = Vec::new();
    let mut console = Script::new(script.as_bytes(), &mut printed, tool.redact(), EchoedBy::Console);
    let options = SessionOptions { caution: Caution::Taken, ..SessionOptions::default() };
    let work = |shell: Option<&mut dyn Shell>| shell.map(|shell| shell::run(shell, OnError::Stop));
    if sites.session((tool, None), &mut console, options, work)? == Some(Ended::AllDone) {
        return Ok(());
    }
    let printed = String::from_utf8_lossy(&printed);
    let command = tool.redact()(script.lines().last().unwrap_or_default());
    let failure = printed.rfind(&command).and_then(|start| printed.get(start..)).unwrap_or(&printed);
    Err(TestbedError::SetupFailed(failure.trim_end().to_owned()))
}

impl Accounts {
    fn note(&mut self, effect: Effect, account: Account) {
        match effect {
            Effect::Login => self.login = Some(account),
            Effect::Activate => {
                self.login = Some(Account { user_type: UserType::Co, ..account });
                self.created.extend(self.login.clone());
            }
            Effect::Create => self.created.push(account),
            Effect::ChangePassword => {
                let known = self.login.iter_mut().chain(&mut self.created);
                known
                    .filter(|known| known.is(account.user_type, &account.name))
                    .for_each(|known| known.clone_from(&account));
            }
        }
    }
}

impl Account {
    fn is(&self, user_type: UserType, name: &str) -> bool {
        self.user_type == user_type && self.name.eq_ignore_ascii_case(name)
    }

    fn in_line(tool: Tool, line: &str) -> Option<(Effect, Self)> {
        let words: Vec<String> = match tool {
            Tool::Cli => shlex::split(line)?,
            Tool::Console | Tool::Keys => line.split_ascii_whitespace().map(str::to_owned).collect(),
        };
        let option = |name: &str| {
            let joined = words.iter().find_map(|word| word.strip_prefix(name)?.strip_prefix('='));
            joined.or_else(|| words.iter().skip_while(|word| *word != name).nth(1).map(String::as_str))
        };
        let words: Vec<&str> = words.iter().map(String::as_str).collect();
        let effect = match (tool.command(line), words.as_slice()) {
            (Some("loginHSM"), _) | (None, ["login", ..]) => Effect::Login,
            (Some("createUser"), _) | (None, ["user", "create", ..]) => Effect::Create,
            (Some("changePswd"), _) | (None, ["user", "change-password", ..]) => Effect::ChangePassword,
            (None, ["cluster", "activate", ..]) => Effect::Activate,
            _ => return None,
        };
        let (user_type, name, password) = match (tool, words.as_slice()) {
            (Tool::Console, [_, kind, name, "-env", variable]) => (*kind, *name, env::var(variable).ok()?),
            (Tool::Console, [_, kind, name, "-file", path]) => {
                (*kind, *name, files::read_line(path, 0).ok()?.0.into())
            }
            (Tool::Console, words) => (*words.get(1)?, *words.get(2)?, (*words.get(3)?).to_owned()),
            (Tool::Keys, _) => (option("-u")?, option("-s")?, option("-p")?.to_owned()),
            (Tool::Cli, _) => {
                let kind = if option("--role") == Some("crypto-user") { "CU" } else { "CO" };
                (kind, option("--username").unwrap_or("admin"), option("--password")?.to_owned())
            }
        };
        let user_type = UserType::parse(user_type);
        let is_activation = (effect, user_type) == (Effect::ChangePassword, UserType::PreCo);
        let account = Self { user_type, name: name.to_owned(), password: Secret::new(password) };
        Some((if is_activation { Effect::Activate } else { effect }, account))
    }

    /// The lines that log in with a tool; `None` if the tool is not for this user.
    fn login(&self, tool: Tool) -> Option<String> {
        let Self { user_type, name, password } = self;
        let line = match (tool, user_type) {
            (Tool::Console, _) => format!("loginHSM {user_type} {name} -hpswd"),
            (Tool::Keys, UserType::Cu) => format!("loginHSM -u CU -s {name} -hpswd"),
            (Tool::Cli, UserType::Cu) => format!("login --username {name} --role crypto-user"),
            (Tool::Cli, UserType::Co) => format!("login --username {name} --role admin"),
            (Tool::Keys | Tool::Cli, _) => return None,
        };
        Some(format!("{line}\n{}\n", password.expose()))
    }
}
