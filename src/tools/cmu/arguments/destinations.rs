//! The destination of `syncUser`, `syncKey` and `syncHSM`: a server's number, a list such as `3-5` or `3,4`, or `all`.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use super::SERVER;
use crate::tools::cmu::{Session, Stop};
use crate::tools::grammar::{Argument, ParsedArgs, UsageError};

pub(in crate::tools::cmu) const DESTINATIONS: Argument = SERVER.or(&[ALL]);
pub(in crate::tools::cmu) const ALL: Argument = Argument::switch("all");

/// The servers to copy to, as the command line gives them.
pub(in crate::tools::cmu) enum Destinations {
    /// All servers except the source.
    All,
    Listed(Vec<RangeInclusive<usize>>),
}

impl Destinations {
    pub(in crate::tools::cmu) fn parse(args: &ParsedArgs<'_>) -> Result<Self, UsageError> {
        if args.has(&ALL) {
            return Ok(Self::All);
        }
        let word = args.word(&SERVER)?;
        // `parse` alone would also accept a leading `+`.
        let number = |digits: &str| digits.parse::<usize>().ok().filter(|_| !digits.starts_with('+'));
        let range = |item: &str| {
            let (first, last) = item.split_once('-').unwrap_or((item, item));
            Some(number(first)?..=number(last)?).filter(|range| !range.is_empty())
        };
        let ranges: Option<_> = word.split(',').map(range).collect();
        ranges
            .map(Self::Listed)
            .ok_or_else(|| args.invalid(&SERVER, word, "a number, or a list such as 3-5 or 3,4"))
    }

    /// Returns the source, which is the selected server, and the numbers of the destinations in ascending order.
    pub(in crate::tools::cmu) fn resolve(&self, session: &Session<'_>) -> Result<(usize, Vec<usize>), Stop> {
        let source = session.pinned.ok_or_else(Stop::not_in_server_mode)?;
        let mut numbers = self.numbers(session)?;
        if matches!(self, Self::Listed(_)) && numbers.contains(&source) {
            return Err(Stop::failed(format!("server {source} is the source itself")));
        }
        numbers.retain(|number| *number != source);
        Ok((source, numbers))
    }

    /// Returns the numbers of the named servers in ascending order. For `all`, they include the source's.
    pub(in crate::tools::cmu) fn numbers(&self, session: &Session<'_>) -> Result<Vec<usize>, Stop> {
        let Self::Listed(ranges) = self else {
            let all = session.cluster.server_numbers();
            return if all.len() > 1 { Ok(all) } else { Err(Stop::failed("there is no other server")) };
        };
        let mut numbers = BTreeSet::new();
        for number in ranges.iter().cloned().flatten() {
            session.require_server(number)?;
            numbers.insert(number);
        }
        Ok(Vec::from_iter(numbers))
    }
}
