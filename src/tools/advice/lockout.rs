//! Advice after a rejected login: how many attempts remain, and who can unlock the user.
//!
//! The advice uses only the count of failed logins, which `listUsers` shows to anyone, as it does on AWS's HSMs. An
//! attacker learns nothing new and gets no extra attempts, while the user learns in time to stop.

use crate::ui::sanitize::shown;
use protocol::user::{LOCKOUT, UserRow, UserType};

/// The option that `changePswd` needs to unlock a CO who has a second factor. Without the option, the command removes
/// the second factor, which is also the CO's key for approvals.
pub(crate) const SECOND_FACTOR_OPTION: &str = "-2fa <file>";

/// The line that follows advice with [`SECOND_FACTOR_OPTION`].
pub(crate) const WHO_SIGNS: &str =
    "The locked CO signs that file with their present key, and so keeps their second factor.";

/// Returns advice for a user whose login was rejected, given each HSM's users, or `None` if no HSM has the user.
/// `in_tool` says where a CO runs the unlock command, as in `" in cloudhsm_mgmt_util"`, and is empty in that tool
/// itself. `secret_word` is the advice's word for a password.
pub(crate) fn after_login(
    hsms: &[Vec<UserRow>],
    user_type: UserType,
    name: &str,
    in_tool: &str,
    secret_word: &str,
) -> Option<String> {
    let (users, user) = nearest_to_lockout(hsms, user_type, name)?;
    let who = format!("{user_type} {}", shown(&user.name));
    Some(tries_left(user, &who).unwrap_or_else(|| {
        // The advised command goes to all HSMs, so it must keep a second factor that only some of them have.
        let is_same =
            |other: &&UserRow| other.user_type == user_type && other.name.eq_ignore_ascii_case(name);
        let second_factor = hsms.iter().flatten().filter(is_same).any(|other| other.second_factor);
        let user = UserRow { second_factor, ..user.clone() };
        let how = unlock_advice(users, &user, &who, in_tool, secret_word);
        format!("{who} is locked out; {how}")
    }))
}

/// Returns whether the user is locked out, and the advice of [`after_login`] is that a CO unlocks them.
pub(crate) fn is_for_co_to_unlock(hsms: &[Vec<UserRow>], user_type: UserType, name: &str) -> bool {
    nearest_to_lockout(hsms, user_type, name)
        .is_some_and(|(users, user)| user.login_failures >= LOCKOUT && can_co_unlock(users, user))
}

/// Finds the HSM on which the user has the most failed logins, and returns all of its users and this user's entry. Each
/// HSM counts separately, and the first lockout prevents logins to the cluster.
pub(crate) fn nearest_to_lockout<'a>(
    hsms: &'a [Vec<UserRow>],
    user_type: UserType,
    name: &str,
) -> Option<(&'a [UserRow], &'a UserRow)> {
    let matches = |user: &&UserRow| user.user_type == user_type && user.name.eq_ignore_ascii_case(name);
    let found = hsms.iter().filter_map(|users| Some((users.as_slice(), users.iter().find(matches)?)));
    found.max_by_key(|(_, user)| user.login_failures)
}

/// Describes the remaining login attempts, or returns `None` if the user is locked out. `who` is the user's display
/// name.
pub(crate) fn tries_left(user: &UserRow, who: &str) -> Option<String> {
    match LOCKOUT.saturating_sub(user.login_failures) {
        0 => None,
        1 => Some(format!("1 try is left, then {who} is locked out")),
        left => Some(format!("{left} tries are left, then {who} is locked out")),
    }
}

/// Returns the line that offers `hsmd unlock`, below advice to unlock a user by changing the password.
pub(crate) fn unlock_keeping_password(user_type: UserType, name: &str, secret_word: &str) -> String {
    format!("To keep the {secret_word}, the owner of each HSM runs: {}", unlock_command(user_type, name))
}

fn unlock_command(user_type: UserType, name: &str) -> String {
    format!("hsmd unlock <cluster's directory> {user_type} {}", shown(name))
}

/// Says how a locked user can be unlocked. A CO does that by changing the password, and the owner of each HSM with
/// `hsmd unlock`. If no CO can, only the latter is advised.
fn unlock_advice(users: &[UserRow], user: &UserRow, who: &str, in_tool: &str, secret_word: &str) -> String {
    if can_co_unlock(users, user) {
        let mut advice = format!("a CO unlocks{in_tool}: changePswd {who} -hpswd");
        if user.user_type == UserType::Co && user.second_factor {
            advice = format!("{advice} {SECOND_FACTOR_OPTION}\n{WHO_SIGNS}");
        }
        return format!("{advice}\n{}", unlock_keeping_password(user.user_type, &user.name, secret_word));
    }
    let command = unlock_command(user.user_type, &user.name);
    format!("the owner of each HSM unlocks, which resets no {secret_word}: {command}")
}

/// No CO can change the AU's password.
fn can_co_unlock(users: &[UserRow], user: &UserRow) -> bool {
    let is_unlocked_co = |other: &UserRow| other.user_type == UserType::Co && other.login_failures < LOCKOUT;
    user.user_type != UserType::Au && users.iter().any(is_unlocked_co)
}

#[cfg(test)]
mod tests {
    use super::{LOCKOUT, UserRow, UserType, after_login};
    use protocol::user::UserId;

    fn user(user_type: UserType, name: &str, login_failures: u32) -> UserRow {
        let id = UserId(1);
        let name = name.to_owned();
        UserRow { id, user_type, name, quorum_key: false, login_failures, second_factor: false }
    }

    #[test]
    fn the_hsm_that_locks_first_counts() {
        let hsm = |failures| vec![user(UserType::Co, "admin", 0), user(UserType::Cu, "Alice", failures)];
        let after = |failures: &[u32]| {
            let hsms: Vec<_> = failures.iter().map(|failures| hsm(*failures)).collect();
            after_login(&hsms, UserType::Cu, "alice", "", "password").unwrap()
        };
        assert_eq!(after(&[1]), "4 tries are left, then CU Alice is locked out");
        assert_eq!(after(&[1, 4, 2]), "1 try is left, then CU Alice is locked out");
        let locked = "CU Alice is locked out; a CO unlocks: changePswd CU Alice -hpswd\n\
            To keep the password, the owner of each HSM runs: hsmd unlock <cluster's directory> CU Alice";
        assert_eq!(after(&[0, LOCKOUT]), locked);
        assert_eq!(after_login(&[hsm(1)], UserType::Co, "alice", "", "password"), None);
    }

    #[test]
    fn the_owner_unlocks_a_user_if_no_officer_can() {
        let locked = |user_type, officer_failures| {
            let users = vec![user(UserType::Co, "admin", officer_failures), user(user_type, "x", LOCKOUT)];
            after_login(&[users], user_type, "x", " in cloudhsm_mgmt_util", "password").unwrap()
        };
        let by_owner = "CO x is locked out; the owner of each HSM unlocks, which resets no password: hsmd unlock <cluster's directory> CO x";
        let by_officer = "CO x is locked out; a CO unlocks in cloudhsm_mgmt_util: changePswd CO x -hpswd";
        assert_eq!(locked(UserType::Co, LOCKOUT), by_owner);
        assert_eq!(locked(UserType::Co, LOCKOUT - 1).lines().next(), Some(by_officer));
        assert!(locked(UserType::Au, 0).ends_with("hsmd unlock <cluster's directory> AU x"));
    }
}
