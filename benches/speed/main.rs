//! Benchmarks that compare the programs with alternatives doing the same work.
//!
//! `cargo bench --bench speed` prints a table; a name from [`COMPARISONS`] after `--` selects one comparison. A slow
//! result is not a failure. Absolute times depend on the machine's load, so the two sides alternate and only their
//! ratio counts. Comparisons whose peer is not installed are reported as skipped.

#![allow(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::panic,
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "a bench prints, and fails by panicking"
)]

mod application;
mod certificate;
mod distant;
mod drift;
mod durable;
mod echo;
mod fan_out;
mod full;
mod growth;
mod hsms;
mod jce;
mod library;
mod listing;
mod memory;
mod mirror;
mod objects;
mod one_shot;
mod openssl;
mod piped;
mod process;
mod program;
mod redis;
mod rehearsal;
mod rounds;
mod setup;
mod signing;
mod soft_hsm;
mod subject;
mod test_suite;
mod transcripts;

use rounds::Row;

/// A comparison, and the name that selects it.
type Named = (&'static str, fn() -> Vec<Row>);

const COMPARISONS: &[Named] = &[
    ("one_shot", one_shot::compare),
    ("piped", piped::compare),
    ("listing", listing::compare),
    ("fan_out", fan_out::compare),
    ("durable", durable::compare),
    ("full", full::compare),
    ("drift", drift::compare),
    ("growth", growth::compare),
    ("mirror", mirror::compare),
    ("rehearsal", rehearsal::compare),
    ("distant", distant::compare),
    ("memory", memory::compare),
    ("signing", signing::compare),
    ("jce", jce::compare),
    ("openssl", openssl::compare),
    ("objects", objects::compare),
    ("test_suite", test_suite::compare),
    ("transcripts", transcripts::compare),
    ("long_output", transcripts::compare_with_record),
    ("setup", setup::compare),
];

fn main() {
    let arguments: Vec<String> = std::env::args().skip(1).filter(|word| word != "--bench").collect();
    if let [first, rest @ ..] = arguments.as_slice()
        && first == echo::SERVE
    {
        return echo::serve(rest);
    }
    if let [first, rest @ ..] = arguments.as_slice()
        && first == program::PROGRAM
    {
        return application::serve(rest);
    }
    let is_chosen = |name: &str| arguments.is_empty() || arguments.iter().any(|word| word == name);
    let chosen = COMPARISONS.iter().filter(|(name, _)| is_chosen(name));
    let rows: Vec<Row> = chosen.flat_map(|(_, compare)| compare()).collect();
    print!("{}", rounds::table(&rows));
}
