//! The HSMs of a cluster stay equal, or become equal again, despite faults, copies and overlapping changes.

mod blocked_keys;
mod compared_state;
mod copy_warnings;
mod direction;
mod drills;
mod ended_logins;
mod existing_user;
mod forwards;
mod handle_collision;
mod kept_shares;
mod kill;
mod mirror;
mod missed_users;
mod mixed_logins;
mod new_member;
mod newer_credentials;
mod outdated_objects;
mod overlapping;
mod partial_change;
mod random_histories;
pub(crate) mod replication;
mod reused_names;
mod share_outage;
mod single_fault;
mod sync_hsm;
mod trusted_copies;
mod unshare_advice;
