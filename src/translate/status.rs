//! Whether a new command fails when the old one does. A script may go on, or stop, by the exit status of a call.

use super::source::{Command, Session};
use super::state::{State, is_same};
use super::words::Words;
use protocol::user::UserType;

/// The commands that fail for the same reasons as their translations, or never. Any other one needs a rule below.
const ALIKE: &str = "changePswd createUser deleteKey deleteUser enable_e2e exportPubKey findKey genECCKeyPair \
    genRSAKeyPair genSymKey getCaviumPrivKey getHSMInfo importPubKey listAttributes listECCCurveIds listTokens listUsers \
    loginStatus logoutHSM quit setAttribute setMValue shareKey syncKey syncUser unWrapKey verify wrapKey";

/// Returns the case in which an old command fails and its translation succeeds; `None` if the lines before it rule that out.
pub(super) fn hidden_failure(
    name: &str,
    words: &Words<'_>,
    (session, command): (&Session, &Command),
    state: &State,
) -> Option<&'static str> {
    let given = |names: &[&'static str]| names.iter().map(|name| words.text(name)).collect::<String>();
    let login = state.login.as_ref();
    let (is_ruled_out, case) = match name {
        _ if ALIKE.split_ascii_whitespace().any(|alike| alike == name) => return None,
        "findSingleKey" | "getKeyInfo" | "getAttribute" => {
            let key = state.own_key(&given(&["key-handle", "-k", "-o"])).and_then(|at| state.keys.get(at));
            let owner = key.and_then(|key| key.owner.as_ref());
            if !owner.zip(login).is_some_and(|(owner, login)| is_same(owner, login)) {
                return Some("the key is missing");
            }
            // Every key has a label, and 512 stands for all attributes.
            (
                matches!(given(&["attribute-id", "-a"]).as_str(), "" | "3" | "512"),
                "the key lacks the attribute",
            )
        }
        "getLoginFailureCount" => {
            let user = (UserType::parse(words.text("-u")), words.text("-s").to_owned());
            (login.is_some_and(|login| is_same(login, &user)), "the user is missing")
        }
        "getMValue" => (login.is_some(), "nobody is logged in"),
        "findAllKeys" => (login.is_some_and(|login| login.0 == UserType::Co), "no CO is logged in"),
        "loginHSM" if UserType::parse(words.text("user-type")) == UserType::PreCo => {
            let later = session.commands.iter().skip_while(|other| !std::ptr::eq(*other, command));
            let mut later = later.filter_map(|other| session.tool.command(&other.line));
            (later.any(|name| name == "changePswd"), "the cluster is activated")
        }
        "loginHSM" => return None,
        "server" => {
            let server = words.text("server-number").parse();
            (
                server.is_ok_and(|server| server == 0 || state.servers.contains(&server)),
                "the server is missing",
            )
        }
        "exit" => (session.tool == super::Tool::Keys || state.pinned.is_some(), "it is not in server mode"),
        "help" => (command.line.split_ascii_whitespace().count() == 1, "the topic is unknown"),
        _ => (false, "the old tool refuses it"),
    };
    (!is_ruled_out).then_some(case)
}
