//! Compares the users and keys of servers, for `compareHSM`, `syncHSM`, and the warnings of `syncKey` and `syncUser`.
//!
//! `gather` fetches each server's contents as an [`Inventory`], and `evidence` the past of what differs. `difference`
//! finds how the inventories differ, and `brief` condenses that for a screen. `membership` gathers what else a `plan`
//! needs, which lists the copies and deletions that would make the servers match one of them. `preview` describes those
//! to the operator.

mod brief;
mod consistency;
mod copy_result;
mod difference;
mod differing_keys;
mod evidence;
mod gather;
mod inventory;
mod labels;
mod membership;
mod newer_users;
pub(super) mod others;
mod plan;
mod preview;
mod ranges;
mod recent_users;
mod reused_names;
mod source_choice;

pub(super) use brief::format_for_screen;
pub(super) use consistency::{warn_after_key_copy, warn_before_plan};
pub(super) use copy_result::{
    check_copied_key, check_copied_user, warn_of_locked_cos, warn_of_other_id, warn_of_renumbered_users,
};
pub(super) use difference::{Difference, find_differences, format_differences, format_servers, json_rows};
pub use evidence::recall_requests;
pub(super) use gather::{Inventories, NotCompared, fetch_inventories, logged_in_crypto_user};
pub use inventory::{Inventory, Name};
pub(super) use labels::Labels;
pub(super) use membership::gather_facts;
pub(super) use newer_users::{NewerCopy, copies_of_newer_credentials};
pub(super) use plan::{
    Batch, CertificateChange, Conflict, DestinationPlan, HeldBack, Holdout, Items, KeyDeletion, Missed,
    Obstacle, PlannedKey, PlannedUser, Predecessor, Presence, Rival, SkipReason, Skipped, UserDeletion,
    missed_by_source,
};
pub use plan::{
    Deleting, Facts, ListedMember, Membership, Plan, Selection, Step, UnlistedMember, Wanted, plan,
};
pub(super) use preview::format_preview;
pub(super) use ranges::format_ranges;
pub(super) use recent_users::{LOOK_UP_TIMEOUT, RecentUsers, users_of_each, users_of_key};
pub(super) use reused_names::{Reuse, Withheld, check_late_deletion, obstacle_to_key};
pub(super) use source_choice::choose_member;
