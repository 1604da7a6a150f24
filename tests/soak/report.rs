//! The counts, timings and violations of a run.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

/// The report of a run, shared by all actors.
#[derive(Default)]
pub(crate) struct Report {
    counts: Mutex<BTreeMap<String, u64>>,
    times: Mutex<BTreeMap<&'static str, Vec<u32>>>,
    lines: Mutex<Vec<(String, String)>>,
    violations: Mutex<Vec<String>>,
}

/// The number of violations that are printed.
const SHOWN: usize = 20;

impl Report {
    pub(crate) fn count(&self, what: &str) {
        self.add(what, 1);
    }

    pub(crate) fn add(&self, what: &str, count: u64) {
        *self.counts.lock().unwrap().entry(what.to_owned()).or_default() += count;
    }

    pub(crate) fn time(&self, what: &'static str, time: Duration) {
        let micros = u32::try_from(time.as_micros()).unwrap_or(u32::MAX);
        self.times.lock().unwrap().entry(what).or_default().push(micros);
    }

    /// Adds a row to the table.
    pub(crate) fn line(&self, what: &str, value: impl Into<String>) {
        self.lines.lock().unwrap().push((what.to_owned(), value.into()));
    }

    /// Records a violated invariant.
    pub(crate) fn violation(&self, what: String) {
        let mut violations = self.violations.lock().unwrap();
        if violations.len() < SHOWN {
            eprintln!("WRONG: {what}");
        }
        violations.push(what);
    }

    pub(crate) fn has_violations(&self) -> bool {
        !self.violations.lock().unwrap().is_empty()
    }

    /// Returns all violations as an error, one on each line.
    pub(crate) fn result(&self) -> Result<(), String> {
        let violations = self.violations.lock().unwrap();
        if violations.is_empty() {
            return Ok(());
        }
        Err(format!(
            "{} violations:\n{}",
            violations.len(),
            violations[..violations.len().min(SHOWN)].join("\n")
        ))
    }

    /// Returns the report as a Markdown table.
    pub(crate) fn table(&self) -> String {
        let mut text = String::from("| figure | |\n| --- | --- |\n");
        for (what, value) in self.lines.lock().unwrap().iter() {
            text.push_str(&format!("| {what} | {value} |\n"));
        }
        for (what, count) in self.counts.lock().unwrap().iter() {
            text.push_str(&format!("| {what} | {count} |\n"));
        }
        for (what, times) in self.times.lock().unwrap().iter_mut() {
            times.sort_unstable();
            text.push_str(&format!("| {what}: median, 99 %, longest | {} |\n", quantiles(times)));
        }
        text
    }
}

fn quantiles(sorted: &[u32]) -> String {
    let at = |part: usize| sorted.get((sorted.len().saturating_sub(1)) * part / 100).copied().unwrap_or(0);
    let millis = |micros: u32| format!("{:.1} ms", f64::from(micros) / 1000.0);
    format!("{}, {}, {}", millis(at(50)), millis(at(99)), millis(at(100)))
}
