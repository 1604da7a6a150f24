//! Translation rules for the commands of `cloudhsm_mgmt_util`, which this crate calls the console.
//!
//! Each rule returns the `cloudhsm-cli` lines that replace an old command. If there is no exact replacement, the rule
//! records a *gap*: the reason, which becomes a TODO in the new script. A session that uses `syncUser` or `syncKey` is
//! taken to span clusters, so its new lines name their cluster.

use super::key_word::IfUnknown;
use super::line::Line;
use super::source::Command;
use super::state::{Origin, PasswordUse, State};
use super::users::{Place, User, identity, is_same_user};
use super::words::{Words, attribute, role};
use super::{Rewrite, no_translation_reason};
use crate::tools::command_log::is_masked;
use protocol::user::{FIRST_PASSWORD, UserId, UserType};

/// A `--max-items` value above any HSM's capacity, because the old commands list all keys.
pub(super) const ALL_KEYS: &str = "20000";

/// The commands that prompt for confirmation.
pub(super) const NEEDS_CONFIRMATION: [&str; 7] =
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
    let why_needless = match name {
        "server" | "exit" => {
            // `exit` has no number, so it clears the selection.
            state.selected_server = words.value("server-number").and_then(|number| number.parse().ok());
            "cloudhsm-cli has no server mode"
        }
        "enable_e2e" => "connections are always encrypted",
        "help" | "listAttributes" => "it only explained the old tool",
        // The precrypto officer (PRECO) is the admin of a cluster that is not activated. Its login and its later
        // `changePswd` together become `cluster activate`.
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
        "logoutHSM" if state.is_cross_cluster() || matches!(state.login, Some((UserType::PreCo, _))) => {
            state.login = None;
            "no login outlasts the session"
        }
        "syncUser" | "syncKey" => return Rewrite::Same(replicate(name, words, command, state)),
        "quit" => return Rewrite::Same(vec![Line::new("quit")]),
        _ => return Rewrite::Same(on_clusters(name, words, command, state)),
    };

    words.ignore_rest();
    Rewrite::Needless(why_needless)
}

/// Translates a command for each cluster that the session addresses.
///
/// In server mode, an old command goes to one server, whereas a new command always goes to a whole cluster. That is
/// harmless for a command that only reads. A change is translated only in global mode, and only in a session that stays
/// within one cluster.
fn on_clusters(name: &str, words: &Words<'_>, command: &Command, state: &mut State) -> Vec<Line> {
    let (lines, is_change) = match read_only(name, words, state) {
        Some(lines) => (lines, false),
        None => {
            // A session that spans clusters must log in to each, so its login is repeated for them like a read.
            let is_cross_cluster_login = name == "loginHSM" && state.is_cross_cluster();
            (change(name, words, command, state), !is_cross_cluster_login)
        }
    };
    if is_change && !lines.is_empty() && (state.selected_server.is_some() || state.is_cross_cluster()) {
        return state
            .record_gap("it is for one server, or for two clusters; a new command is for one whole cluster");
    }
    if !state.is_cross_cluster() {
        return lines;
    }
    if state.login.is_none() && name != "listUsers" {
        state.record_gap("nobody is logged in");
    }
    let servers = state.selected_server.map_or_else(|| state.sync_servers.clone(), |server| vec![server]);
    let ids: Vec<String> =
        servers.into_iter().map(|server| state.variable(Origin::Cluster(server))).collect();
    ids.iter().flat_map(|id| lines.iter().map(|line| line.clone().with("--cluster-id", id))).collect()
}

/// Translates a read-only command. Returns `None` for any other command.
fn read_only(name: &str, words: &Words<'_>, state: &mut State) -> Option<Vec<Line>> {
    let line = match name {
        "listUsers" => Line::new("user list"),
        "getHSMInfo" => Line::new("cluster hsm-info"),
        "getMValue" => Line::new("quorum token-sign list-quorum-values"),
        "listTokens" => Line::new("quorum token-sign list"),
        "findAllKeys" => {
            // The user ID 0 stands for all users.
            if words.required("user-id") != "0" {
                state.record_gap("an admin cannot list the keys of one user");
            }
            Line::new("key list").with("--max-items", ALL_KEYS)
        }
        "getKeyInfo" | "getAttribute" => {
            let key = words.key("key-handle").or_else(IfUnknown::ListAll);
            state.with_key_filter(Line::new("key list --verbose"), "--filter", key)
        }
        _ => return None,
    };
    words.ignore_rest();
    Some(vec![line])
}

/// Translates a command that is not read-only: a change, a login or a logout.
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
    let user_type = UserType::parse(words.required("user-type"));
    let user_name = words.text("user-name");
    let user: User = (user_type, user_name.to_owned());
    // When the PRECO changes its own password, that activates the cluster, and the PRECO becomes a CO.
    if name == "changePswd"
        && user_type == UserType::PreCo
        && state.login.as_ref().is_some_and(|login| is_same_user(login, &user))
    {
        let admin = (UserType::Co, user_name.to_owned());
        let password = state.password(&admin, PasswordUse::Set, words, command);
        state.known_users.insert(identity(&admin));
        // The old tool stays logged in after activation, so log in again.
        return [
            vec![Line::new("cluster activate").with("--password", &password)],
            log_in(admin, &password, state),
        ]
        .concat();
    }

    let Some(role) = role(user_type) else {
        return state.record_gap("cloudhsm-cli has no role for this type of user");
    };
    let line = |command| Line::new(command).with("--username", user_name).with("--role", role);
    if name == "deleteUser" {
        state.assume_exists(&user, None);
        state.users.forget(&state.place(), &user);
        return vec![line("user delete").and(words.has("-abandonKeys").then_some("--abandon-keys"))];
    }

    let usage = if name == "loginHSM" { PasswordUse::Login } else { PasswordUse::Set };
    let password = state.password(&user, usage, words, command);
    match name {
        "createUser" => {
            state.known_users.insert(identity(&user));
            vec![line("user create").with("--password", &password)]
        }
        "changePswd" => {
            state.assume_exists(&user, None);
            vec![line("user change-password").with("--password", &password).and(["--deregister-mfa"])]
        }
        _ => log_in(user, &password, state),
    }
}

/// Translates `loginHSM` of either tool.
pub(super) fn log_in(user: User, password: &str, state: &mut State) -> Vec<Line> {
    let (user_type, user_name) = &user;
    let line =
        Line::new("login").with("--username", user_name).with("--role", role(*user_type).unwrap_or_default());
    state.assume_exists(&user, Some(password));
    state.login = Some(user);
    vec![line.with("--password", password)]
}

fn set_attribute(words: &Words<'_>, state: &mut State) -> Vec<Line> {
    let Some(name) = attribute(words.required("attribute-id")) else {
        return state.record_gap(no_translation_reason("setAttribute"));
    };
    let key = words.key("key-handle").or_else(IfUnknown::Gap);
    let line = state.with_key_filter(Line::new("key set-attribute"), "--filter", key).with("--name", &name);
    if name == "label" {
        // Later lines select a key that the script has created by its label, which must be current and unique. So
        // record the new label. For a key from before the script, it goes into `state.setup`, whose words count as
        // labels in use.
        if let Some(created) = state.created_key(key) {
            words.text("value").clone_into(&mut created.label);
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
    // The long text is the argument's name in the syntax of `shareKey`.
    let command = if words.required("(share/unshare key?) 1/0") == "1" { "key share" } else { "key unshare" };
    let line = state.with_key_filter(Line::new(command), "--filter", words.key("key-handle"));
    let names = state.shared_user_names(words.required("user-ids"));
    names.iter().map(|name| line.clone().with("--username", name).with("--role", "crypto-user")).collect()
}

/// Translates `syncUser` or `syncKey`.
fn replicate(name: &str, words: &Words<'_>, command: &Command, state: &mut State) -> Vec<Line> {
    let (Some(source), Ok(destination)) = (state.selected_server, words.required("server-number").parse())
    else {
        return state.record_gap("it needs server mode, and the number of one destination");
    };
    if state.login.is_none() || source == destination {
        return state.record_gap("it needs a login and a second server");
    }
    let answer = command.answers.first().map(|answer| answer.to_ascii_lowercase());
    let is_confirmed = state.is_confirmed || matches!(answer.as_deref(), Some("y" | "yes"));
    if answer.is_some() && !is_confirmed {
        return state.record_gap("it declines a replacement and goes on, whereas replicate would fail");
    }
    let line = if name == "syncKey" {
        state.with_key_filter(Line::new("key replicate"), "--filter", words.key("key-handle"))
    } else {
        let Some((user_type, user_name)) = state.user(words.required("user-id")) else { return Vec::new() };
        let Some(role) = role(user_type) else {
            return state.record_gap("cloudhsm-cli has no role for this type of user");
        };
        // The copy has the same ID, and replaces the user who had that ID on the destination.
        if let Ok(id) = words.required("user-id").parse() {
            let place = Place { server: Some(destination), ..state.place() };
            state.users.record(UserId(id), place, (user_type, user_name.clone()));
        }
        Line::new("user replicate").with("--username", &user_name).with("--role", role)
    };
    let [from, to] = [source, destination].map(|server| (server, state.variable(Origin::Cluster(server))));
    let line = line.with("--source-cluster-id", &from.1).with("--destination-cluster-id", &to.1);
    state.copy_routes.insert([from, to]);
    vec![if is_confirmed { line.and(["--replace"]) } else { line }]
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

/// Translates `getToken` of either tool, given that tool's names for the three arguments. The new token file has
/// another format, so a gap is always recorded, and the new line is only a starting point for the user.
pub(super) fn get_token(
    words: &Words<'_>,
    [service_argument, file_argument, key_argument]: [&'static str; 3],
    state: &mut State,
) -> Vec<Line> {
    state.record_gap("the token file has a different format, and holds the approvals");
    let Some(service) = service(words.required(service_argument)) else { return Vec::new() };
    let line = Line::new("quorum token-sign generate")
        .with("--service", service)
        .with("--token", words.text(file_argument));
    words.ignore_rest();
    vec![if words.has(key_argument) {
        state.with_key_filter(line, "--filter", words.key(key_argument))
    } else {
        line
    }]
}
