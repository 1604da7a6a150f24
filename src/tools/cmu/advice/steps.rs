//! Builds the command lines that advice suggests, with the `server` and `exit` lines that the current mode requires.
//!
//! In global mode, a command goes to all servers. `server 1` enters server mode, in which commands go to server 1 only,
//! and `exit` returns to global mode.

use crate::tools::cmu::Session;
use client::cluster::{LoggedInUser, Server};
use protocol::user::UserType;

/// A sequence of lines to enter, which ends in the mode in which it began.
///
/// For example, `Steps::new(session).on_server(1, "listUsers").text()` is `server 1, then listUsers, then exit` in
/// global mode, and just `listUsers` if server 1 is selected already.
pub(in crate::tools::cmu) struct Steps {
    /// The selected server before the first line, or `None` in global mode.
    initial_mode: Option<usize>,
    /// The selected server after the lines so far, or `None` in global mode.
    mode: Option<usize>,
    lines: Vec<String>,
}

impl Steps {
    pub(in crate::tools::cmu) fn new(session: &Session<'_>) -> Self {
        Self { initial_mode: session.pinned, mode: session.pinned, lines: Vec::new() }
    }

    /// Appends a line that runs in the server mode of `server`.
    pub(super) fn on_server(self, server: usize, line: impl Into<String>) -> Self {
        self.in_mode(Some(server), line)
    }

    /// Appends a line that runs in global mode.
    pub(super) fn in_global_mode(self, line: impl Into<String>) -> Self {
        self.in_mode(None, line)
    }

    /// Appends a line that runs in the server mode of `server`, or in global mode for `None`.
    fn in_mode(mut self, server: Option<usize>, line: impl Into<String>) -> Self {
        self.switch(server);
        self.lines.push(line.into());
        self
    }

    /// Appends a line that must reach these servers, and is harmless on others, such as a login.
    ///
    /// Global mode reaches any servers, so the line usually runs there. But if the operator is in server mode at this
    /// point, and the line is for only one server, the line runs on that server alone.
    pub(in crate::tools::cmu) fn reaching(self, servers: &[usize], line: impl Into<String>) -> Self {
        let server = match servers {
            [only] if self.mode.is_some() => Some(*only),
            _ => None,
        };
        self.in_mode(server, line)
    }

    /// Returns all lines, including any last line that returns to the initial mode.
    pub(in crate::tools::cmu) fn lines(mut self) -> Vec<String> {
        self.switch(self.initial_mode);
        self.lines
    }

    /// Joins the lines for use in a sentence.
    pub(in crate::tools::cmu) fn text(self) -> String {
        self.lines().join(", then ")
    }

    /// Appends the line that selects `server`, or `exit` for `None`, unless that is already the mode.
    fn switch(&mut self, server: Option<usize>) {
        if server != self.mode {
            self.lines.push(server.map_or_else(|| "exit".to_owned(), |number| format!("server {number}")));
            self.mode = server;
        }
    }
}

/// Returns steps that begin with the login of a CO, unless a CO is already logged in on each of these servers.
pub(in crate::tools::cmu) fn as_officer(session: &Session<'_>, servers: &[usize]) -> Steps {
    let lacking: Vec<_> =
        servers.iter().copied().filter(|number| !has_login(session, *number, UserType::Co)).collect();
    if lacking.is_empty() {
        return Steps::new(session);
    }
    let officer = suitable_user(session, Some(UserType::Co));
    Steps::new(session).reaching(&lacking, login_line(session, officer.as_ref(), Some(UserType::Co)))
}

/// Returns the steps that run these lines on these servers and on no other, joined for use in a sentence. For servers 0
/// and 2 of three, that is `server 0, then LINE, then server 2, then LINE, then exit`.
pub(in crate::tools::cmu) fn on_each(session: &Session<'_>, servers: &[usize], lines: &[String]) -> String {
    let modes = if servers == session.scope() {
        // The current mode reaches exactly these servers, so the lines are needed only once.
        vec![session.pinned]
    } else {
        servers.iter().copied().map(Some).collect()
    };
    let mut steps = Steps::new(session);
    for mode in modes {
        steps = lines.iter().fold(steps, |steps, line| steps.in_mode(mode, line));
    }
    steps.text()
}

/// Returns the steps that run these lines in the server mode of `server`, joined for use in a sentence.
pub(super) fn in_server_mode(
    session: &Session<'_>,
    server: usize,
    lines: impl IntoIterator<Item = String>,
) -> String {
    lines.into_iter().fold(Steps::new(session), |steps, line| steps.on_server(server, line)).text()
}

/// Returns the user who is logged in on a server's current connection.
pub(in crate::tools::cmu) fn current_user<'s>(
    session: &'s Session<'_>,
    number: usize,
) -> Option<&'s LoggedInUser> {
    session.server(number).filter(|server| server.is_connected()).and_then(Server::login)
}

pub(in crate::tools::cmu) fn has_login(session: &Session<'_>, number: usize, user_type: UserType) -> bool {
    current_user(session, number).is_some_and(|user| user.user_type == user_type)
}

/// Returns a user to name in a suggested login, of this type if a type is given. The user is logged in on some server,
/// or was until that server's connection was lost. The servers that commands currently go to are searched first.
pub(in crate::tools::cmu) fn suitable_user(
    session: &Session<'_>,
    user_type: Option<UserType>,
) -> Option<LoggedInUser> {
    let numbers = session.scope().into_iter().chain(session.cluster.server_numbers());
    let user_on =
        |number| session.server(number)?.login().cloned().or_else(|| session.cluster.kept_login(number));
    numbers.filter_map(user_on).find(|user| user_type.is_none_or(|user_type| user.user_type == user_type))
}

/// Returns the `loginHSM` line for `user`. Without a user, the line has a placeholder for the name, and also for the
/// type unless `user_type` is given. Advice never shows a password, so the line has `-hpswd`, which prompts for it.
pub(in crate::tools::cmu) fn login_line(
    session: &Session<'_>,
    user: Option<&LoggedInUser>,
    user_type: Option<UserType>,
) -> String {
    match (user, user_type) {
        (Some(LoggedInUser { user_type, name }), _) => {
            // If the user has needed the `-2fa` option earlier in this session, the line repeats that option.
            let known = session.second_factors.iter().find(|(user, _)| is_user(user, *user_type, name));
            let second_factor = known.map_or("", |(_, option)| option);
            format!("loginHSM {user_type} {name} -hpswd{second_factor}")
        }
        (None, Some(user_type)) => format!("loginHSM {user_type} <user-name> -hpswd"),
        (None, None) => "loginHSM <user-type> <user-name> -hpswd".to_owned(),
    }
}

/// Returns whether `user` has this type and this name, in any letter case.
pub(in crate::tools::cmu) fn is_user(user: &LoggedInUser, user_type: UserType, name: &str) -> bool {
    user.user_type == user_type && user.name.eq_ignore_ascii_case(name)
}
