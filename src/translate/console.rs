//! Translation rules for the commands of `cloudhsm_mgmt_util`.

use super::line::Line;
use super::source::Command;
use super::state::{Origin, State, User, identity, is_same_user};
use super::words::{Words, attribute, role};
use super::{Rewrite, no_translation_reason};
use crate::command_log::is_masked;
use hsm::FIRST_PASSWORD;
use protocol::user::UserType;

/// A `--max-items` value above any HSM's capacity, because the old commands list all keys.
pub(super) const ALL_KEYS: &str = "20000";

/// The commands that prompt for confirmation.
pub(super) const CONFIRMED: [&str; 7] =
    ["changePswd", "createUser", "registerQuorumPubKey", "setAttribute", "setMValue", "shareKey", "syncHSM"];

/// The attributes, other than the label, that both tools set in the same way.
const BOOLEAN_ATTRIBUTES: [&str; 10] = [
    "decrypt",
    "derive",
    "destroyable",
    "encrypt",
    "sign",
    "trusted",
    "unwrap",
    "verify",
    "wrap",
    "wrap-with-trusted",
];

/// Translates one command of the console.
pub(super) fn rule(name: &str, words: &Words<'_>, command: &Command, state: &mut State) -> Rewrite {
    let is_cross_cluster = !state.servers.is_empty();
    let reason = match name {
        "server" | "exit" => {
            state.selected_server = words.value("server-number").and_then(|number| number.parse().ok());
            "cloudhsm-cli has no server mode"
        }
        "enable_e2e" => "connections are always encrypted",
        "help" | "listAttributes" => "it only explained the old tool",
        "loginHSM" if UserType::parse(words.required("user-type")) == UserType::PreCo => {
            let password = command.inputs.first().map_or(words.required("password"), String::as_str);
            if !words.required("user-name").eq_ignore_ascii_case("admin")
                || !(password == FIRST_PASSWORD || is_masked(password))
            {
                state.record_gap("cluster activate logs in as admin, with the default password");
            }
            state.login = Some((UserType::PreCo, "admin".to_owned()));
            "cluster activate logs in by itself"
        }
        "logoutHSM"
            if is_cross_cluster || state.login.as_ref().is_some_and(|login| login.0 == UserType::PreCo) =>
        {
            state.login = None;
            "no login outlasts the session"
        }
        "syncUser" | "syncKey" => return Rewrite::Same(replicate(name, words, command, state)),
        "quit" => return Rewrite::Same(vec![Line::new("quit")]),
        _ => return Rewrite::Same(on_clusters(name, words, command, state)),
    };

    words.ignore_rest();
    Rewrite::Needless(reason)
}

/// Translates a command for each cluster that the session addresses. A read on one server can be widened to its
/// cluster, but a change must not be.
fn on_clusters(name: &str, words: &Words<'_>, command: &Command, state: &mut State) -> Vec<Line> {
    let (lines, is_change) = match read(name, words, state) {
        Some(lines) => (lines, false),
        None => (change(name, words, command, state), name != "loginHSM" || state.servers.is_empty()),
    };
    if is_change && !lines.is_empty() && (state.selected_server.is_some() || !state.servers.is_empty()) {
        return state
            .record_gap("it is for one server, or for two clusters; a new command is for one whole cluster");
    }
    if state.servers.is_empty() {
        return lines;
    }
    if state.login.is_none() && name != "listUsers" {
        state.record_gap("nobody is logged in");
    }
    let servers = state.selected_server.map_or_else(|| state.servers.clone(), |server| vec![server]);
    let ids: Vec<String> = servers.into_iter().map(|server| state.setting(Origin::Cluster(server))).collect();
    ids.iter().flat_map(|id| lines.iter().map(|line| line.clone().with("--cluster-id", id))).collect()
}

/// Translates a read-only command. Returns `None` for any other command.
fn read(name: &str, words: &Words<'_>, state: &mut State) -> Option<Vec<Line>> {
    let line = match name {
        "listUsers" => Line::new("user list"),
        "getHSMInfo" => Line::new("cluster hsm-info"),
        "getMValue" => Line::new("quorum token-sign list-quorum-values"),
        "listTokens" => Line::new("quorum token-sign list"),
        "findAllKeys" => {
            if words.required("user-id") != "0" {
                state.record_gap("an admin cannot list the keys of one user");
            }
            Line::new("key list").with("--max-items", ALL_KEYS)
        }
        "getKeyInfo" | "getAttribute" => {
            state.with_key(Line::new("key list --verbose"), "--filter", words.text("key-handle"))
        }
        _ => return None,
    };
    words.ignore_rest();
    Some(vec![line])
}

fn change(name: &str, words: &Words<'_>, command: &Command, state: &mut State) -> Vec<Line> {
    match name {
        "loginHSM" | "createUser" | "changePswd" | "deleteUser" => user_command(name, words, command, state),
        "logoutHSM" => {
            state.login = None;
            vec![Line::new("logout")]
        }
        "setAttribute" => set_attribute(words, state),
        "shareKey" => share(words, state),
        "setMValue" => match service(words.required("service")) {
            Some(service @ ("user" | "quorum")) => {
                let line = Line::new("quorum token-sign set-quorum-value").with("--service", service);
                vec![line.with("--value", words.required("m"))]
            }
            _ => state.record_gap(no_translation_reason(name)),
        },
        "getToken" => get_token(words, ["service", "token-file", "key-handle"], state),
        _ => state.record_gap(no_translation_reason(name)),
    }
}

/// Translates a command that logs in or manages a user.
fn user_command(name: &str, words: &Words<'_>, command: &Command, state: &mut State) -> Vec<Line> {
    let user: User = (UserType::parse(words.required("user-type")), words.text("user-name").to_owned());
    if name == "changePswd"
        && user.0 == UserType::PreCo
        && state.login.as_ref().is_some_and(|item| is_same_user(item, &user))
    {
        let admin = (UserType::Co, user.1);
        let password = state.password(&admin, true, words, command);
        state.known_users.insert(identity(&admin));
        // The old tool stays logged in after activation, so log in again.
        return [
            vec![Line::new("cluster activate").with("--password", &password)],
            log_in(admin, &password, state),
        ]
        .concat();
    }

    let Some(role) = role(user.0) else {
        return state.record_gap("cloudhsm-cli has no role for this type of user");
    };
    let line = |command| Line::new(command).with("--username", &user.1).with("--role", role);
    if name == "deleteUser" {
        state.assume(&user, None);
        state.users.retain(|_, known| !is_same_user(known, &user));
        return vec![line("user delete")];
    }

    let password = state.password(&user, name != "loginHSM", words, command);
    match name {
        "createUser" => {
            state.known_users.insert(identity(&user));
            vec![line("user create").with("--password", &password)]
        }
        "changePswd" => {
            state.assume(&user, None);
            vec![line("user change-password").with("--password", &password).and(["--deregister-mfa"])]
        }
        _ => log_in(user, &password, state),
    }
}

/// Translates `loginHSM` of either tool.
pub(super) fn log_in(user: User, password: &str, state: &mut State) -> Vec<Line> {
    let line =
        Line::new("login").with("--username", &user.1).with("--role", role(user.0).unwrap_or_default());
    state.assume(&user, Some(password));
    state.login = Some(user);
    vec![line.with("--password", password)]
}

fn set_attribute(words: &Words<'_>, state: &mut State) -> Vec<Line> {
    let Some(name) = attribute(words.required("attribute-id")) else {
        return state.record_gap(no_translation_reason("setAttribute"));
    };
    let handle = words.text("key-handle");
    let line = state.with_key(Line::new("key set-attribute"), "--filter", handle).with("--name", &name);
    if name == "label" {
        if let Some(key) = state.own_key(handle).and_then(|at| state.keys.get_mut(at)) {
            words.text("value").clone_into(&mut key.label);
        } else {
            state.setup.extend([" ", words.text("value"), " "]);
        }
        return vec![line.with("--value", words.text("value"))];
    }
    match (name.as_str(), words.required("value")) {
        (name, _) if !BOOLEAN_ATTRIBUTES.contains(&name) => {
            state.record_gap("the two tools treat this attribute differently")
        }
        (_, "1") => vec![line.with("--value", "true")],
        (_, "0") => vec![line.with("--value", "false")],
        _ => state.record_gap("the value must be 0 or 1"),
    }
}

fn share(words: &Words<'_>, state: &mut State) -> Vec<Line> {
    let command = if words.required("(share/unshare key?) 1/0") == "1" { "key share" } else { "key unshare" };
    let line = state.with_key(Line::new(command), "--filter", words.text("key-handle"));
    let names = state.shared_user_names(words.required("user-ids"));
    names.iter().map(|name| line.clone().with("--username", name).with("--role", "crypto-user")).collect()
}

/// Translates `syncUser` or `syncKey`.
fn replicate(name: &str, words: &Words<'_>, command: &Command, state: &mut State) -> Vec<Line> {
    let (Some(source), Ok(destination)) = (state.selected_server, words.required("server-number").parse())
    else {
        return state.record_gap("it needs server mode");
    };
    if state.login.is_none()
        || source == destination
        || command.answers.iter().any(|item| item.starts_with(['n', 'N']))
    {
        return state
            .record_gap("it needs a login and a second server, and replicate replaces without asking");
    }
    let line = if name == "syncKey" {
        state.with_key(Line::new("key replicate"), "--filter", words.text("key-handle"))
    } else {
        let Some(user) = state.user(words.required("user-id")) else { return Vec::new() };
        let Some(role) = role(user.0) else {
            return state.record_gap("cloudhsm-cli has no role for this type of user");
        };
        Line::new("user replicate").with("--username", &user.1).with("--role", role)
    };
    let line = line.with("--source-cluster-id", &state.setting(Origin::Cluster(source)));
    vec![line.with("--destination-cluster-id", &state.setting(Origin::Cluster(destination)))]
}

/// Returns the name of the quorum service with this number.
fn service(number: &str) -> Option<&'static str> {
    match number {
        "3" => Some("user"),
        "4" => Some("quorum"),
        "5" => Some("key-usage"),
        "6" => Some("key-management"),
        _ => None,
    }
}

/// Translates `getToken` of either tool, given that tool's names for the three arguments.
pub(super) fn get_token(
    words: &Words<'_>,
    [service_name, file, key]: [&'static str; 3],
    state: &mut State,
) -> Vec<Line> {
    state.record_gap("the token file has a different format, and holds the approvals");
    let Some(service) = service(words.required(service_name)) else { return Vec::new() };
    let line =
        Line::new("quorum token-sign generate").with("--service", service).with("--token", words.text(file));
    words.ignore_rest();
    vec![if words.has(key) { state.with_key(line, "--filter", words.text(key)) } else { line }]
}
