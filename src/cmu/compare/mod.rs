//! Comparing servers: what each has (`holdings`), where they differ (`difference`, `brief`), and what makes them alike
//! (`plan`).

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
