//! Compares servers: their contents (`inventory`), their differences (`difference`, `brief`), and the copies that would
//! make them equal (`plan`).

mod brief;
mod difference;
mod gather;
mod holdings;
pub(super) mod others;
mod plan;
mod ranges;

pub(super) use brief::brief;
pub(super) use difference::{differences, rows, servers, text};
pub(super) use gather::{Gathered, gather};
pub(super) use holdings::Name;
pub(super) use plan::{Items, Left, Part, Plan, Why, plan};
pub(super) use ranges::ranges;
