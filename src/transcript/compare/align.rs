//! Pairs the lines that a page shows with those that were printed, so that as few as possible differ.

use std::time::{Duration, Instant};

/// The size of the largest table, and the time to fill it. No verdict depends on them, but the diff and what an update
/// writes do. So the time must suffice for a long listing, also in a debug build on a loaded machine.
const MAX_CELLS: usize = 4_000_000;
const TIMEOUT: Duration = Duration::from_secs(10);

/// A shown line without a partner costs more than a printed one, so that a tie keeps what the author has chosen to show.
const UNPAIRED_SHOWN: u64 = 3 << 20;
const UNPAIRED_HEADING: u64 = 1 << 40;
const UNPAIRED_PRINTED: u64 = 2 << 20;

/// What a shown line is to the alignment.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Weight {
    /// The line stands for any number of printed ones.
    Ellipsis,
    Ordinary,
    /// The line names the server whose rows follow. Without it, they could be taken for another server's.
    Heading,
}

/// How well a shown line fits a printed one.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Fit {
    Exact,
    /// The lines differ only in what a page need not get right, such as an HSM's address.
    Loose,
}

#[derive(Clone, Copy)]
enum Move {
    Pair,
    SkipShown,
    SkipPrinted,
}

/// Returns the indices of the paired lines in ascending order, or `None` if there are too many lines.
pub(super) fn align(
    weights: &[Weight],
    printed: usize,
    mut fit: impl FnMut(usize, usize) -> Option<Fit>,
) -> Option<Vec<(usize, usize)>> {
    if weights.len().saturating_mul(printed + 1) > MAX_CELLS {
        return None;
    }
    let start = Instant::now();
    // Each row has, for each printed line, the lowest cost of aligning all lines from there on.
    let mut below: Vec<u64> = (0..=printed).rev().map(|rest| rest as u64 * UNPAIRED_PRINTED).collect();
    let mut moves = Vec::new();
    for (shown, weight) in weights.iter().enumerate().rev() {
        if start.elapsed() > TIMEOUT {
            return None;
        }
        let (unpaired_shown, unpaired_printed) = match weight {
            Weight::Ellipsis => (0, 0),
            Weight::Ordinary => (UNPAIRED_SHOWN, UNPAIRED_PRINTED),
            Weight::Heading => (UNPAIRED_HEADING, UNPAIRED_PRINTED),
        };
        let mut row: Vec<(u64, Move)> = Vec::with_capacity(below.len());
        for (at, cost) in below.iter().enumerate().rev() {
            let fit = if *weight == Weight::Ellipsis || at == printed { None } else { fit(shown, at) };
            // The first of equal choices wins, which pairs each line as early as possible.
            let choices = [
                fit.zip(below.get(at + 1))
                    .map(|(fit, rest)| (rest + u64::from(fit == Fit::Loose), Move::Pair)),
                Some((cost + unpaired_shown, Move::SkipShown)),
                row.last().map(|(rest, _)| (rest + unpaired_printed, Move::SkipPrinted)),
            ];
            row.push(choices.into_iter().flatten().min_by_key(|(cost, _)| *cost)?);
        }
        let (costs, steps): (Vec<u64>, Vec<Move>) = row.into_iter().rev().unzip();
        below = costs;
        moves.push(steps);
    }
    let mut pairs = Vec::new();
    let mut at = 0;
    for (shown, row) in moves.iter().rev().enumerate() {
        while matches!(row.get(at)?, Move::SkipPrinted) {
            at += 1;
        }
        if matches!(row.get(at)?, Move::Pair) {
            pairs.push((shown, at));
            at += 1;
        }
    }
    Some(pairs)
}
