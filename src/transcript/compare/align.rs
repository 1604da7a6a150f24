//! Pairs the lines of output that a Markdown page shows with the lines that were printed, so that as few as possible
//! differ. This is needed for the diff and for an update, once the output is known not to match.
//!
//! The method is that of an edit distance: a table of costs, with a row for each shown line and a column for each
//! printed line.

use std::rc::Rc;

/// The size of the largest table, which takes seconds to fill. Whether a page passes does not depend on this limit, but
/// the diff and what an update writes do. Those must not vary with the machine's speed, so the limit is a count, and
/// not a time.
const MAX_CELLS: usize = 4_000_000;

/// The cost of a pair that fits only loosely. The other costs are so much higher that this one only breaks ties.
const LOOSE_PAIR: u64 = 1;
/// The cost of a printed line without a partner.
const UNPAIRED_PRINTED: u64 = 2 << 20;
/// The cost of a shown line without a partner. This is more than for a printed line, so that the alignment prefers to
/// keep what the author has chosen to show.
const UNPAIRED_SHOWN: u64 = 3 << 20;
/// The cost of a shown [heading](Weight::Heading) without a partner, which is to be avoided above all.
const UNPAIRED_HEADING: u64 = 1 << 40;

/// The kind of a shown line, which decides what it costs to leave lines without a partner.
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

/// How well one shown line fits each printed line. `None` means that the two do not match.
pub(super) type Fits = Rc<[Option<Fit>]>;

/// What to do with the next shown line and the next printed line.
#[derive(Clone, Copy)]
enum Move {
    Pair,
    SkipShown,
    SkipPrinted,
}

/// Returns the indices of the paired lines, as `(shown, printed)` in ascending order, or `None` if there are too many
/// lines. `weights` has an entry for each shown line, and `fits_of` takes the index of a shown line.
pub(super) fn align(
    weights: &[Weight],
    printed_count: usize,
    mut fits_of: impl FnMut(usize) -> Fits,
) -> Option<Vec<(usize, usize)>> {
    if weights.len().saturating_mul(printed_count + 1) > MAX_CELLS {
        return None;
    }
    // The table is filled from the last shown line upward, and `costs` is its current row. For each printed line, the
    // row has the lowest cost of aligning the printed lines from there on with the shown lines that were added so far.
    let mut costs: Vec<u64> = (0..=printed_count).rev().map(|rest| rest as u64 * UNPAIRED_PRINTED).collect();
    let mut moves = Vec::new();
    for (shown, weight) in weights.iter().enumerate().rev() {
        let fits =
            if *weight == Weight::Ellipsis { vec![None; printed_count].into() } else { fits_of(shown) };
        moves.push(add_row(&mut costs, *weight, &fits));
    }
    // Follow the best moves from the first shown line and the first printed line.
    let mut pairs = Vec::new();
    let mut printed = 0;
    for (shown, row) in moves.iter().rev().enumerate() {
        while matches!(row.get(printed)?, Move::SkipPrinted) {
            printed += 1;
        }
        if matches!(row.get(printed)?, Move::Pair) {
            pairs.push((shown, printed));
            printed += 1;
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
    // The row is overwritten from right to left. These two variables have the cost in the next column: in the old row,
    // which applies after a pair, and in the new row, which applies after skipping a printed line.
    let mut cost_after_pair = *at_end;
    *at_end += unpaired_shown;
    let mut cost_after_printed = *at_end;

    for ((cost, fit), best_move) in costs.iter_mut().zip(fits).zip(&mut moves).rev() {
        let pair = match fit {
            Some(Fit::Exact) => cost_after_pair,
            Some(Fit::Loose) => cost_after_pair + LOOSE_PAIR,
            None => u64::MAX,
        };
        let skip_shown = *cost + unpaired_shown;
        let skip_printed = cost_after_printed + unpaired_printed;
        cost_after_pair = *cost;

        // The first of equal choices wins, which pairs each line as early as possible.
        (*cost, *best_move) = if pair <= skip_shown && pair <= skip_printed {
            (pair, Move::Pair)
        } else if skip_shown <= skip_printed {
            (skip_shown, Move::SkipShown)
        } else {
            (skip_printed, Move::SkipPrinted)
        };
        cost_after_printed = *cost;
    }
    moves
}
