//! The hints and warnings that several tools share.

mod activation;
mod daemon_control;
mod key_copy;
mod key_text;
mod lockout;
pub(crate) mod misplaced;
mod obstacles;
mod reason;
mod rescue;
mod similar;
mod start;
pub(crate) mod successor;
mod tilde;
mod trust;
mod user_copy;

pub(crate) use activation::{ACTIVATED_BY_SETUP, NO_SETUP_HINT};
pub(crate) use daemon_control::{belongs_to_unit, start_command, stop_command};
pub(crate) use key_copy::{
    KeyUsers, KeyVersion, explain_remaining_differences, key_attribute_changes, key_user_changes,
    remaining_differences,
};
pub(crate) use key_text::length_advice;
pub(crate) use lockout::{
    SECOND_FACTOR_OPTION, WHO_SIGNS, after_login, is_for_co_to_unlock, nearest_to_lockout, tries_left,
    unlock_keeping_password,
};
pub(crate) use obstacles::{KeyQuorums, ObstacleWording, may_hide_obstacles, reset_credentials};
pub(crate) use reason::without_kind;
pub(crate) use rescue::store_failure_hint;
pub(crate) use similar::{did_you_mean, similar_user};
pub(crate) use start::{start_advice, start_advice_after};
pub(crate) use tilde::tilde_hint;
pub(crate) use trust::{TrustAdvice, trust_advice};
pub(crate) use user_copy::{
    Passwords, has_newer_credentials, has_same_credentials, stays_locked, supersedes, user_changes,
};
