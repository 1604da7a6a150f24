//! The `loginHSM` command.

use crate::signing::authdata::AuthData;
use crate::tools::cmu::advice::refused_login::note_login;
use crate::tools::cmu::advice::second_factors::note_second_factor;
use crate::tools::cmu::arguments::rules::check_known_type;
use crate::tools::cmu::credentials::{self, Credentials};
use crate::tools::cmu::fan_out::read::{print_responses, success_formatter};
use crate::tools::cmu::fan_out::report::Responses;
use crate::tools::cmu::second_factor::AuthFile;
use crate::tools::cmu::{Action, Command, Intent, Session, Stop, Successor, SyntaxCheck};
use crate::tools::grammar::Permission;
use crate::tools::outcome::Effect;
use client::cluster::{LoggedInUser, PreparedRequest, ServerError};
use protocol::second_factor::{GetDigest, Purpose, SignedDigests};
use protocol::session::Login;
use protocol::user::UserType;

pub(super) static COMMAND: Command = Command {
    name: "loginHSM",
    intent: Intent::LogIn,
    arguments: credentials::ARGUMENTS,
    summary: "Log in to the HSMs",
    description: "\
Logs in to every server, or in server mode to the selected one, and replaces any earlier login. The type must be
PRECO, CO or CU. The type and password are case-sensitive; the name is not.

The first login to a new HSM is: loginHSM PRECO admin password

This then activates it, and makes admin a CO: changePswd PRECO admin -hpswd

If a set-up (--setup) has activated a test cluster, the password of the CO admin is password1, unless the set-up has
chosen another.

-hpswd prompts for the password without showing it. -env reads it from an environment variable, -file from the first
line of a file, and -fd from the next line of an open file descriptor. Five wrong passwords lock the user on the HSM
that received them, until a CO runs changePswd, or the owner of the HSM runs hsmd unlock, which keeps the password.

With -2fa, the command writes digests to the file, for you to sign with your second-factor key (cloudhsm_mgmt_util
sign). It then prompts for the signed file; an empty line means the same file.",
    example: "loginHSM CO admin -hpswd",
    successor: Successor::Is("login --username <user-name> --role <role>"),
    permission: Some(Permission::of::<Login>()),
    build: |args| Ok(Box::new(LoginHsm(Credentials::parse(args)?))),
};

struct LoginHsm(Credentials);

impl Action for LoginHsm {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> Result<(), Stop> {
        let Credentials { type_word, name, password, second_factor: auth_file } = self.0;
        let password = password.read(session, "Enter password: ")?;
        let user_type = UserType::parse(&type_word);
        let scope = session.scope();
        session.reconnect(&scope);
        session.spare_last_try(&scope, user_type, &name).map_err(Stop::failed)?;
        let second_factor = match &auth_file {
            None => None,
            Some(file) => Some(sign_digests(session, file, user_type, &name)?),
        };

        session.result.record_user_effect(Effect::LoggedIn, user_type, &name, &password);
        let login = Login { user_type, name, password, second_factor };
        let success = success_formatter(session, COMMAND.name);
        let results = session.execute(&scope, &PreparedRequest::new(login.clone())?);
        let responses: Responses<()> = scope.into_iter().zip(results).collect();
        session.count_down_tries(&responses, user_type, &login.name);

        // If the login was refused, warn of any whitespace or quotation marks around the password.
        client::login::warn_if_refused(&login.password, &responses);
        keep_credentials(session, &login, &responses);
        let accepted = responses.iter().filter(|(_, response)| response.is_ok());
        session.result.logged_in_on = accepted.map(|(number, _)| *number).collect();

        // Later advice needs to know which servers have refused the password, and whether the user needs `-2fa`.
        let user = LoggedInUser { user_type, name: login.name };
        note_login(session, &user, &login.password, &responses);
        note_second_factor(session, &user, auth_file.as_ref().map(AuthFile::words));

        print_responses(session, COMMAND.name, responses, |server, ()| success(server))
    }

    fn check(&self, check: &mut SyntaxCheck) -> Result<(), Stop> {
        self.0.password.check_existing(check)?;
        self.0.check_second_factor(check)?;
        check_known_type(&self.0.type_word)
    }
}

/// Keeps the credentials, so that the console can log in again after a server has lost its connection, for example when
/// the operator answers Retry.
///
/// If any server has accepted the credentials, they are also kept for the servers that have not responded. If no server
/// has accepted them, the servers that have not responded are left without any credentials.
fn keep_credentials(session: &mut Session<'_>, login: &Login, responses: &Responses<()>) {
    let has_any_accepted = responses.iter().any(|(_, response)| response.is_ok());
    for (number, response) in responses {
        match response {
            // This server has refused the login, or was not sent it. Any earlier login is still in effect there.
            Err(ServerError::Refused(_) | ServerError::Limited) => {}
            _ if has_any_accepted => session.cluster.keep_login(*number, login),
            _ => session.cluster.forget_login(*number),
        }
    }
}

/// Fetches a digest from each server, writes the digests to the `-2fa` file, and waits for the operator to sign them. A
/// user without a second factor can leave the digests unsigned, because the HSM ignores that user's signatures.
fn sign_digests(
    session: &mut Session<'_>,
    file: &AuthFile,
    user_type: UserType,
    name: &str,
) -> Result<SignedDigests, Stop> {
    let scope = session.scope();
    let digest_request = GetDigest { purpose: Purpose::Login, user_type, name: name.to_owned() };
    let signed = file.sign(session, COMMAND.name, &scope, digest_request, AuthData::signed_so_far)?;
    // An HSM may have closed the connection while the operator was signing.
    session.reconnect(&scope);
    Ok(signed)
}
