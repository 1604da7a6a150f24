//! Compares servers: their contents (`inventory`), their differences (`difference`, `brief`), and the copies that would
//! make them equal (`plan`, `preview`).

mod brief;
mod consistency;
mod difference;
mod gather;
mod inventory;
mod labels;
pub(super) mod others;
mod plan;
mod preview;
mod ranges;
mod recent_users;

pub(super) use brief::brief;
pub(super) use consistency::{warn_after_key_copy, warn_before_plan};
pub(super) use difference::{Difference, differences, rows, servers, text};
pub(super) use gather::{Inventories, gather};
pub(super) use inventory::{Inventory, Name};
pub(super) use labels::Labels;
pub(super) use plan::{CopyPlan, Items, Selection, SkipReason, Skipped, plan};
pub(super) use preview::preview;
pub(super) use ranges::ranges;
pub(super) use recent_users::RecentUsers;
