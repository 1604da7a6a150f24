//! Tells the user what to do after an HSM error. AWS's `key_mgmt_util` leaves such advice to its user guide.

use super::{COMMANDS, Command, Session};
use crate::tools::Intent;
use crate::tools::Tool;
use crate::tools::advice::{after_login, did_you_mean, is_for_co_to_unlock, store_failure_hint};
use crate::tools::grammar::{Kind, ParsedArgs};
use crate::tools::sdk3::ApprovalStatus;
use crate::ui::sanitize::shown;
use client::cluster::Server;
use protocol::Refusal;
use protocol::key::FindKeys;
use protocol::key::{DescribeKey, KeyHandle};
use protocol::quorum::{ListTokens, Service};
use protocol::user::{ListUsers, UserType};

const CREATE_USER: &str = "A CO creates users in cloudhsm_mgmt_util: createUser";

/// The advice if only some HSMs have the user. It does not suggest `createUser`, which could leave the user with two
/// passwords. It names no server, because the numbers in `cloudhsm_mgmt_util` need not be those in this tool.
const SYNC_USER: &str = "Another HSM has this user. A CO copies it from there, unless the user was being deleted, in the \
    server mode of cloudhsm_mgmt_util: syncUser";

/// The advice if only some HSMs accept a password. An expect script may wait for that word, so the text avoids it.
const SET_AGAIN: &str = "The other HSMs have accepted this login, so those that refuse it have missed a change. Each \
    retry counts towards a lockout there. A CO repairs that in cloudhsm_mgmt_util: changePswd";

/// The advice if the HSM refuses to use a key for data, because the key may protect other keys. The HSM does not say
/// which of two causes applies, so the advice names both.
const KEY_PROTECTS_KEYS: &str = "\
The key of -w, its pair or a copy is or was trusted, or a trusted RSA key has unwrapped it by plain OAEP.
That is permanent. Use a separate key for data, and transfer it with RSA-AES (-m 7) in place of plain OAEP (-m 8).";

const NEVER_DECRYPTS: &str = "\
The key of -w protects other keys, so the HSMs would never decrypt the result. Encrypt data with another key.
To import a key under this one, use imSymKey or importPrivateKey.";

const AMBIGUOUS_HANDLE: &str = "\
Nothing was changed. compareHSM in cloudhsm_mgmt_util shows which HSMs have which key. To choose one key, use a
configuration that enables only its HSMs, or cloudhsm-cli with a filter that tells the keys apart.";

const UNFIT_FOR_WRAPPING: &str = "\
The key of -w must suit the mechanism, which by default takes an AES key, and have the attributes that the help names.
The key of -k must have a length that the mechanism takes.
That key must not be a public or ML-DSA key, a copy of the key of -w, or the other half of its pair.";

/// Returns advice for the failure that has just been printed, or `None` if the message needs none.
pub(super) fn advice(session: &mut Session<'_>, command: &Command, arguments: &str) -> Option<String> {
    let (refusal, nodes) = session.refused.take()?;
    if session.interrupt.is_raised() {
        return None;
    }
    let args = ParsedArgs::read(COMMANDS.layout, command.arguments, arguments).ok()?;
    let value = |kind| args.values().find(|(argument, _)| argument.kind == kind).map(|(_, word)| word);
    let handles = args.values().filter(|(argument, _)| argument.kind == Kind::Handle);
    let keys: Vec<_> = handles.filter_map(|(_, word)| word.parse().ok()).map(KeyHandle).collect();

    match refusal {
        Refusal::NotLoggedIn if command.intent == Intent::LogOut => None,
        Refusal::NotLoggedIn => Some("Log in first: loginHSM -u CU -s <username> -hpswd".to_owned()),
        Refusal::NoSuchUser | Refusal::LoginFailure | Refusal::UserLockedOut => {
            let user_type = UserType::parse(value(Kind::UserType)?);
            let name = value(Kind::UserName)?;
            Some(login_advice(session, refusal, &nodes, user_type, name))
        }
        // A quorum has not approved the operation, but the HSM does not say for which of the keys.
        Refusal::MxnAuthFailed => keys.iter().find_map(|key| approval_advice(session, command, *key, &nodes)),
        Refusal::TrustedKeyDecrypts
            if command.name == "aesWrapUnwrap" && value(Kind::Number) == Some("1") =>
        {
            Some(NEVER_DECRYPTS.to_owned())
        }
        Refusal::TrustedKeyDecrypts => Some(KEY_PROTECTS_KEYS.to_owned()),
        Refusal::HandleAmbiguous => Some(AMBIGUOUS_HANDLE.to_owned()),
        Refusal::KeyUnfit => unfit_key_advice(command, &keys).map(str::to_owned),
        Refusal::InvalidInput if command.name != "findKey" => {
            let given =
                args.values().find(|(argument, _)| argument.flag == Some("-id")).map(|(_, id)| id.to_owned());
            let id = given.or(session.id_from_file.take()).filter(|id| !id.is_empty())?;
            Some(taken_id_advice(session, id, &nodes))
        }
        Refusal::StoreFailure => Some(store_failure_hint()),
        _ => None,
    }
}

/// Returns advice for a user whose login these nodes have refused.
fn login_advice(
    session: &mut Session<'_>,
    refusal: Refusal,
    nodes: &[usize],
    user_type: UserType,
    name: &str,
) -> String {
    let users: Vec<_> = replies(session.execute(nodes, ListUsers));
    let advice = after_login(&users, user_type, name, " in cloudhsm_mgmt_util", session.secret_word());

    let is_accepted_elsewhere = session
        .cluster
        .servers()
        .iter()
        .filter(|node| !nodes.contains(&node.number()))
        .filter_map(Server::login)
        .any(|user| user.user_type == user_type && user.name.eq_ignore_ascii_case(name));
    if is_accepted_elsewhere && refusal == Refusal::LoginFailure {
        return SET_AGAIN.to_owned();
    }
    if let Some(advice) = advice.as_ref().filter(|_| !is_for_co_to_unlock(&users, user_type, name)) {
        return advice.clone();
    }
    // `after_login` has no advice if none of the nodes that refused the login has listed the user. In that
    // case, another node may have accepted the login, or the name may be misspelt.
    let advice = advice.or_else(|| {
        if is_accepted_elsewhere && refusal == Refusal::NoSuchUser {
            return Some(SYNC_USER.to_owned());
        }
        let may_log_in = users.iter().flatten().filter(|user| session.logins.include(user.user_type));
        did_you_mean(may_log_in, name).map(|text| format!("{text} {CREATE_USER}"))
    });
    session.with_dev_dir(advice.unwrap_or(CREATE_USER.to_owned()), Tool::Cmu)
}

/// Returns advice for a new key with an ID. The HSM does not say that the ID is its reason for the refusal, and the key
/// that has the ID may be another user's.
fn taken_id_advice(session: &mut Session<'_>, id: String, nodes: &[usize]) -> String {
    let quoted = format!("{:?}", shown(&id));
    let find = FindKeys { id: Some(id), ..FindKeys::default() };
    let found =
        session.watched(async |cluster| cluster.uncounted(async |it| it.read(nodes, find).await).await);
    match found.into_iter().flatten().flatten().flatten().next() {
        Some(key) => {
            format!("Key {key} has the ID {quoted} already. Give the new key another one: -id <key ID>")
        }
        None => {
            format!("Another user's key may have the ID {quoted}. Give the new key another one: -id <key ID>")
        }
    }
}

/// Returns advice if a key does not suit an export. The HSM says neither which of `keys` that is, nor why.
fn unfit_key_advice(command: &Command, keys: &[KeyHandle]) -> Option<&'static str> {
    match (command.name, keys) {
        ("exportPubKey", _) => {
            Some("The key of -k is not a public key. To list the public keys: findKey -c 2")
        }
        ("exSymKey" | "exportPrivateKey" | "wrapKey", [one, other]) if one == other => {
            Some("A key cannot wrap itself. To generate another for -w: genSymKey -t 31 -s 32 -l <label>")
        }
        ("exSymKey" | "exportPrivateKey" | "wrapKey", _) => Some(UNFIT_FOR_WRAPPING),
        _ => None,
    }
}

/// Returns advice if this key needs approvals that the session lacks.
fn approval_advice(
    session: &mut Session<'_>,
    command: &Command,
    key: KeyHandle,
    nodes: &[usize],
) -> Option<String> {
    let first_node = nodes.get(..1)?;
    let service = command.permission.and_then(|permission| permission.service).unwrap_or(Service::UseKey);
    let required = replies(session.execute(first_node, DescribeKey { handle: key })).pop()?.m_value;
    let tokens = replies(session.execute(first_node, ListTokens)).pop()?;
    let approvals = ApprovalStatus::of_token(&tokens, &session.tokens, (service, key));
    let approvals = approvals.unwrap_or(ApprovalStatus::none_of(required));
    let get_token = format!("getToken -s {} -k {key} -f <token-file>", service.number());
    (required > 1 && approvals.are_missing())
        .then(|| approvals.advice(&get_token, "approveToken -f <approval-file>"))
}

fn replies<R>(responses: super::ServerResults<R>) -> Vec<R> {
    responses.into_iter().filter_map(|(_, response)| response.ok()).collect()
}
