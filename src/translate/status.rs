//! Checks that a new command fails whenever the old command does, because a script may branch on the exit status.
//!
//! For example, `findSingleKey` fails for a missing key, whereas its translation `key list` succeeds.

use super::source::{Command, Session};
use super::state::State;
use super::users::is_same_user;
use super::words::Words;
use crate::tools::grammar::attribute_number;
use protocol::user::UserType;

/// The commands that never fail, or fail for the same reasons as their translations. Any other command needs an arm in
/// [`old_only_failure`]. There is one exception, which gets a comment in the new script: only the old commands refuse
/// to create a second key with the same `-id`.
const SAME_FAILURES: &str = "changePswd createUser deleteKey deleteUser enable_e2e exportPubKey findKey genECCKeyPair \
    genRSAKeyPair genSymKey getCaviumPrivKey getHSMInfo importPubKey listAttributes listECCCurveIds listTokens listUsers \
    loginStatus logoutHSM quit setAttribute setMValue shareKey syncKey syncUser unWrapKey verify wrapKey";

/// Describes the case in which an old command fails but its translation succeeds, such as "the key is missing". Returns
/// `None` if there is no such case, or if the rest of the script rules it out.
pub(super) fn old_only_failure(
    name: &str,
    words: &Words<'_>,
    (session, command): (&Session, &Command),
    state: &State,
) -> Option<&'static str> {
    // The two old tools have different names for an argument, such as `key-handle` and `-k`. A command has at most one
    // of the names, so joining the values gives the value that is present.
    let given = |names: &[&'static str]| names.iter().map(|name| words.text(name)).collect::<String>();
    let login = state.login.as_ref();

    let (is_ruled_out, case) = match name {
        _ if SAME_FAILURES.split_ascii_whitespace().any(|listed| listed == name) => return None,
        "findSingleKey" | "getKeyInfo" | "getAttribute" => {
            let word = ["key-handle", "-k", "-o"]
                .into_iter()
                .find(|name| words.has(name))
                .map(|name| words.key(name));
            let key = word.and_then(|word| state.keys.get(state.created_key_index(word)?));
            let owner = key.and_then(|key| key.owner.as_ref());
            // Only a key that the current user has created in this script is known to exist.
            let is_own_key = owner.zip(login).is_some_and(|(owner, login)| is_same_user(owner, login));
            if !is_own_key {
                return Some("the key is missing");
            }
            // Attribute 3 is the label, which every key has, and 512 stands for all attributes.
            let attribute = given(&["attribute-id", "-a"]);
            let number = attribute.parse().ok().or_else(|| attribute_number(&attribute));
            (attribute.is_empty() || matches!(number, Some(3 | 512)), "the key lacks the attribute")
        }
        "getLoginFailureCount" => {
            let user = (UserType::parse(words.text("-u")), words.text("-s").to_owned());
            (login.is_some_and(|login| is_same_user(login, &user)), "the user is missing")
        }
        "getMValue" => (login.is_some(), "nobody is logged in"),
        "findAllKeys" => (matches!(login, Some((UserType::Co, _))), "no CO is logged in"),
        "loginHSM" if UserType::parse(words.text("user-type")) == UserType::PreCo => {
            // The PRECO can log in only before activation, but that login is translated to nothing, which cannot fail.
            // A later `changePswd` becomes `cluster activate`, which does fail on an activated cluster.
            let later = session.commands.iter().skip_while(|other| !std::ptr::eq(*other, command));
            let mut later = later.filter_map(|other| session.tool.command(&other.line));
            (later.any(|name| name == "changePswd"), "the cluster is activated")
        }
        "loginHSM" => return None,
        "server" => {
            // Server 0 always exists. If the session copies from or to a server, a new line names its cluster, and
            // fails if that is missing.
            let server = words.text("server-number").parse();
            (
                server.is_ok_and(|server| server == 0 || state.sync_servers.contains(&server)),
                "the server is missing",
            )
        }
        "exit" => {
            (session.tool == super::Tool::Kmu || state.selected_server.is_some(), "it is not in server mode")
        }
        "help" => (command.line.split_ascii_whitespace().count() == 1, "the topic is unknown"),
        _ => (false, "the old tool refuses it"),
    };
    (!is_ruled_out).then_some(case)
}
