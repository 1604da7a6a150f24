//! The parts of `check` that concern whole files: which files it plays, its verdict on each, and its reports.

pub(crate) mod case;
pub(crate) mod first_play;
pub(crate) mod junit;
pub(crate) mod left_out;
mod misnamed;
pub(crate) mod search;
pub(crate) mod setups;
pub(crate) mod verdict;
