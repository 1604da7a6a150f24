//! Compares servers: their contents (`inventory`), their differences (`difference`, `brief`), and the copies that would
//! make them equal (`plan`).

mod brief;
mod difference;
mod gather;
mod inventory;
pub(super) mod others;
mod plan;
mod ranges;

pub(super) use brief::brief;
pub(super) use difference::{differences, rows, servers, text};
pub(super) use gather::{Inventories, gather};
pub(super) use inventory::Name;
pub(super) use plan::{CopyPlan, Items, Selection, SkipReason, Skipped, plan};
pub(super) use ranges::ranges;
