//! Interleaved measurement, and the table of results.

use std::fmt::Write;
use std::time::{Duration, Instant};

/// A workload that is measured for both this project and a peer.
pub(crate) struct Comparison {
    /// The description of the workload.
    pub(crate) what: &'static str,
    /// The description of the peer.
    pub(crate) peer: &'static str,
    /// The greatest acceptable ratio of our time to the peer's.
    pub(crate) budget: Option<f64>,
    /// The number of rounds, which is odd so that there is a median.
    pub(crate) rounds: usize,
}

/// A row of the table.
pub(crate) enum Row {
    Measured {
        comparison: Comparison,
        ours: String,
        theirs: String,
        ratio: f64,
        spread: (f64, f64),
        /// Our time as a multiple of an empty round trip, for a workload that waits for the network.
        round_trips: Option<f64>,
    },
    Skipped {
        what: &'static str,
        missing: &'static str,
    },
}

impl Comparison {
    /// Measures both sides, after one warm-up round. Each closure returns the time of one operation.
    pub(crate) fn run(self, mut ours: impl FnMut() -> Duration, mut theirs: impl FnMut() -> Duration) -> Row {
        eprintln!("{} ...", self.what);
        ours();
        theirs();
        // Alternate which side goes first, because one may slow the other down.
        let rounds: Vec<(Duration, Duration)> = (0..self.rounds)
            .map(|round| {
                if round % 2 == 0 {
                    let ours = ours();
                    (ours, theirs())
                } else {
                    let theirs = theirs();
                    (ours(), theirs)
                }
            })
            .collect();
        let ratios = sorted(rounds.iter().map(|(ours, theirs)| ours.as_secs_f64() / theirs.as_secs_f64()));
        let ours = sorted(rounds.iter().map(|(ours, _)| ours.as_secs_f64()));
        let theirs = sorted(rounds.iter().map(|(_, theirs)| theirs.as_secs_f64()));
        let shown = |seconds: &[f64]| format!("{:.3?}", Duration::from_secs_f64(median(seconds)));
        let spread = (ratios.first().copied().unwrap(), ratios.last().copied().unwrap());
        let ours = shown(&ours);
        let theirs = shown(&theirs);
        let ratio = median(&ratios);
        Row::Measured { comparison: self, ours, theirs, ratio, spread, round_trips: None }
    }

    /// Returns a row for a count per operation, where the peer's count is 1. Rounding to hundredths hides events that
    /// occur once in thousands of operations.
    pub(crate) fn counted(self, count: f64) -> Row {
        let ratio = (count * 100.0).round() / 100.0;
        let ours = format!("{ratio:.2}");
        let theirs = "1".to_owned();
        Row::Measured { comparison: self, ours, theirs, ratio, spread: (ratio, ratio), round_trips: None }
    }

    /// Returns a row for two sizes in kilobytes.
    pub(crate) fn sized(self, ours: u64, theirs: u64) -> Row {
        assert!(ours > 0 && theirs > 0, "{}: a size was not measured", self.what);
        let [large, small] = [ours, theirs].map(|size| size as f64 / 1024.0);
        let ratio = large / small;
        let [ours, theirs] = [large, small].map(|size| format!("{size:.1} MB"));
        Row::Measured { comparison: self, ours, theirs, ratio, spread: (ratio, ratio), round_trips: None }
    }
}

impl Row {
    /// Adds the median of our times, each as a multiple of the empty round trip that was measured after it.
    pub(crate) fn with_round_trips(mut self, multiples: Vec<f64>) -> Self {
        if let Self::Measured { round_trips, .. } = &mut self {
            *round_trips = Some(median(&sorted(multiples.into_iter())));
        }
        self
    }
}

/// Runs `work` repeatedly, and returns the mean time.
pub(crate) fn time_each(times: u32, mut work: impl FnMut()) -> Duration {
    let start = Instant::now();
    (0..times).for_each(|_| work());
    start.elapsed() / times
}

/// Formats the rows as a Markdown table.
pub(crate) fn table(rows: &[Row]) -> String {
    let mut table = "| Benchmark | Ours | Round trips | Baseline | Ratio (range) | Aim | Met |\n".to_owned();
    table.push_str("| --- | --- | --- | --- | --- | --- | --- |\n");
    for row in rows {
        match row {
            Row::Measured { comparison, ours, theirs, ratio, spread: (least, most), round_trips } => {
 let round_trips = round_trips.map_or("-".to_owned(), |multiple| format!("{multiple:.1}"));
                let Comparison { what, peer, budget, .. } = comparison;
                let spread =
                    if least == most { String::new() } else { format!(" ({least:.3} to {most:.3})") };
                let (budget, kept) = match budget {
                    None => ("-".to_owned(), "-"),
                    Some(budget) => (budget.to_string(), if ratio <= budget { "yes" } else { "no" }),
                };
                writeln!(
                    table,
                    "| {what} | {ours} | {round_trips} | {theirs}, {peer} | {ratio:.3}{spread} | {budget} | {kept} |"
                )
            }
            Row::Skipped { what, missing } => writeln!(table, "| {what} | skipped: no {missing} | | | | | |"),
        }
        .unwrap();
    }
    table
}

fn sorted(numbers: impl Iterator<Item = f64>) -> Vec<f64> {
    let mut numbers: Vec<f64> = numbers.collect();
    numbers.sort_by(f64::total_cmp);
    numbers
}

fn median(sorted: &[f64]) -> f64 {
    *sorted.get(sorted.len() / 2).unwrap()
}
