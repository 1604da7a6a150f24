//! Pairs the lines that a page shows with those that were printed, so that as few as possible differ.

use std::rc::Rc;

/// The size of the largest table, which takes seconds to fill. No verdict depends on it, but the diff and what an update
/// writes do. So the limit is a count, and not a time.
const MAX_CELLS: usize = 4_000_000;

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

/// How well one shown line fits each printed one.
pub(super) type Fits = Rc<[Option<Fit>]>;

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
    mut fits_of: impl FnMut(usize) -> Fits,
) -> Option<Vec<(usize, usize)>> {
    if weights.len().saturating_mul(printed + 1) > MAX_CELLS {
        return None;
    }
    // For each printed line, the lowest cost of aligning all lines from there on with the shown lines below.
    let mut costs: Vec<u64> = (0..=printed).rev().map(|rest| rest as u64 * UNPAIRED_PRINTED).collect();
    let mut moves = Vec::new();
    for (shown, weight) in weights.iter().enumerate().rev() {
        let fits = if *weight == Weight::Ellipsis { vec![None; printed].into() } else { fits_of(shown) };
        moves.push(add_row(&mut costs, *weight, &fits));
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

/// Updates the costs for one more shown line, above the others. Returns the best move at each printed line, and at the end.
fn add_row(costs: &mut [u64], weight: Weight, fits: &[Option<Fit>]) -> Vec<Move> {
    let (unpaired_shown, unpaired_printed) = match weight {
        Weight::Ellipsis => (0, 0),
        Weight::Ordinary => (UNPAIRED_SHOWN, UNPAIRED_PRINTED),
        Weight::Heading => (UNPAIRED_HEADING, UNPAIRED_PRINTED),
    };

    let mut moves = vec![Move::SkipShown; costs.len()];
    let Some((at_end, costs)) = costs.split_last_mut() else { return moves };
    let mut diagonal = *at_end;
    *at_end += unpaired_shown;
    let mut right = *at_end;

    for ((cost, fit), step) in costs.iter_mut().zip(fits).zip(&mut moves).rev() {
        let pair = match fit {
            Some(Fit::Exact) => diagonal,
            Some(Fit::Loose) => diagonal + 1,
            None => u64::MAX,
        };
        let skip_shown = *cost + unpaired_shown;
        let skip_printed = right + unpaired_printed;
        diagonal = *cost;

        // The first of equal choices wins, which pairs each line as early as possible.
        (*cost, *step) = if pair <= skip_shown && pair <= skip_printed {
            (pair, Move::Pair)
        } else if skip_shown <= skip_printed {
            (skip_shown, Move::SkipShown)
        } else {
            (skip_printed, Move::SkipPrinted)
        };
        right = *cost;
    }
    moves
}
