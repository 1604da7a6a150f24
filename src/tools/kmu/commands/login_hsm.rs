//! The `loginHSM` command, which logs in to every HSM of the cluster.

use std::env;

use crate::tools::grammar::{Argument, Kind, PROMPT, ParsedArgs, Permission, UsageError};
use crate::tools::kmu::frame::line;
use crate::tools::kmu::session::{ServerResults, states};
use crate::tools::kmu::stop::{CommandOutput, Stop};
use crate::tools::kmu::{Action, Code, Command, Intent, Session, Successor};
use crate::tools::outcome::Effect;
use crate::tools::passwords::shown_variable;
use crate::ui::{Input, ask_password};
use client::cluster::ServerError;
use client::login::{log_in, outcome};
use protocol::session::Login;
use protocol::user::UserType;
use protocol::{Refusal, Secret};

pub(super) static COMMAND: Command = Command {
    name: "loginHSM",
    intent: Intent::LogIn,
    arguments: &[USER_TYPE, PASSWORD, USER_NAME],
    summary: "Login to the HSM",
    description:
        "\
Logs in to every HSM of the cluster. Five wrong passwords lock the user on the HSM that received them, until a
CO runs changePswd in cloudhsm_mgmt_util, or the owner of the HSM runs hsmd unlock, which keeps the password.",
    example: "loginHSM -u CU -s example_user -hpswd",
    successor: Successor::Is("login --username <user-name> --role <role>"),
    permission: Some(Permission::of::<Login>()),
    build: |args| Ok(Box::new(LoginHsm::parse(args)?)),
};

const USER_TYPE: Argument =
    Argument::flag("-u", "user type", Kind::UserType, "User type").help("type of the user: CU");
const PASSWORD: Argument = Argument::flag("-p", "password", Kind::Password, "Password")
    .help("password, in plain text")
    .or(&[PROMPT, ENV]);
const ENV: Argument = Argument::flag("-env", "NAME", Kind::Text, "Environment variable")
    .help("environment variable that holds the password");
const USER_NAME: Argument =
    Argument::flag("-s", "username", Kind::UserName, "Username").help("name of the user");

struct LoginHsm {
    user_type: UserType,
    name: String,
    /// The password given with `-p`, if any.
    password: Option<Secret>,
    /// The environment variable that holds the password, if `-env` is given.
    variable: Option<String>,
}

impl LoginHsm {
    fn parse(args: &ParsedArgs<'_>) -> Result<Self, UsageError> {
        let user_type = match UserType::parse(args.word(&USER_TYPE)?) {
            UserType::Unknown => return Err(UsageError::Wrong("Invalid user type specified.")),
            user_type => user_type,
        };
        let password = args.optional_value(&PASSWORD, ParsedArgs::text)?;
        // In `-p -hpswd`, the flag `-hpswd` is parsed as the password. It is too short to be a real password, and
        // sending it would only count as a failed login.
        if password.as_deref() == PROMPT.flag && password.is_some() {
            return Err(UsageError::Wrong("The password is missing after -p. To be asked for it, omit -p."));
        }
        let password = password.map(Secret::new);
        if password.is_some() && args.has(&PROMPT) {
            return Err(UsageError::Wrong("The password is given twice, by -p and -hpswd."));
        }
        let variable = args.optional_value(&ENV, ParsedArgs::text)?;
        if variable.is_some() && (password.is_some() || args.has(&PROMPT)) {
            return Err(UsageError::Wrong("The password is given twice, by -env and another option."));
        }
        Ok(Self { user_type, name: args.text(&USER_NAME)?, password, variable })
    }
}

impl Action for LoginHsm {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> CommandOutput {
        // This tool is normally for crypto users (CUs) only. The HSMs also let other users log in, such as a crypto
        // officer, so the tool has to check the type itself.
        if !session.logins.include(self.user_type) {
            return Err(session.build.failed(CALL, Code::INVALID_USER_TYPE));
        }
        let password = match (self.password, self.variable) {
            (Some(password), _) => password,
            (None, Some(variable)) => password_from_environment(&variable)?,
            (None, None) => match ask_password(session.console, "Enter password: ") {
                Input::Given(password) => password,
                Input::Interrupted | Input::Ended => return Err(Stop::NoAnswer),
            },
        };
        let node_numbers = session.node_numbers();
        session
            .spare_last_try(&node_numbers, self.user_type, &self.name)
            .map_err(|reason| Stop::failed(line(&format!("Error: {reason}"))))?;
        // This record of the login is discarded if the command fails.
        session.result.record_user_effect(Effect::LoggedIn, self.user_type, &self.name, &password);
        let login =
            Login { user_type: self.user_type, name: self.name.clone(), password, second_factor: None };
        let responses = session.call_client(&node_numbers, async |cluster| log_in(cluster, login).await);
        session.count_down_tries(&responses, self.user_type, &self.name);
        session.build.finish(CALL, login_code(&responses), &states(&responses))
    }
}

fn password_from_environment(variable: &str) -> Result<Secret, Stop> {
    let password = env::var(variable).ok().filter(|password| !password.is_empty());
    let unset = || {
        line(&format!(
            "Error: environment variable {} is unset, empty or not UTF-8",
            shown_variable(variable)
        ))
    };
    password.map(Secret::new).ok_or_else(|| Stop::failed(unset()))
}

/// The call of AWS's library that the command's result line names.
const CALL: &str = "LoginHSM";

/// Returns the overall result code of a login. For a wrong password, AWS's client reports a code of its own in place of
/// the HSM's, and scripts expect the client's code.
fn login_code(responses: &ServerResults<()>) -> Code {
    match outcome(responses) {
        Ok(()) => Code::SUCCESS,
        Err(Some(ServerError::Refused(Refusal::LoginFailure))) => Code::WRONG_PASSWORD,
        Err(Some(failure)) => failure.into(),
        // There is no HSM to log in to.
        Err(None) => Code::UNAVAILABLE,
    }
}
