//! Runs the files of `check` and `record` on worker threads, and reports their results in the order of the files.
//!
//! A signal cancels the run. The workers' scratch directories are deleted even then, because commands may have written
//! keys there.

use std::collections::BTreeMap;
use std::io::{self, IsTerminal, Write, stderr};
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicI32, AtomicUsize, Ordering};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use client::interrupt::Interrupt;
use signal_hook::consts::SIGQUIT;
use tempfile::TempDir;

use crate::ui;

/// How often the main thread looks for a signal.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// How often a worker looks whether its last result has been reported.
const REPORT_POLL_INTERVAL: Duration = Duration::from_millis(5);

/// The time that the running commands have to finish after a signal.
const GRACE_PERIOD: Duration = Duration::from_secs(3);

/// The time after which a signal ends the program in any case. The main thread may be unable to exit by itself, because
/// it blocks if nobody reads its output.
const FORCED_EXIT_DELAY: Duration = Duration::from_secs(10);

/// The stack size of a worker. The tools run the same sessions on their main thread, so a worker gets the usual 8 MiB
/// of a main thread.
const STACK_SIZE: usize = 8 << 20;

/// What became of one file.
pub(super) enum Ended<T> {
    Done(T),
    Interrupted,
    NotRun,
}

/// When a worker begins its next file.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Pace {
    AtOnce,
    /// Only when the result of its last file has been reported.
    AfterReport,
}

/// The state of one worker thread. Through it, the main thread can interrupt the worker and delete its scratch
/// directory.
#[derive(Default)]
pub(super) struct Worker {
    /// Ends the waits of the current command.
    pub(super) interrupt: Interrupt,
    /// Raised for good once the run is cancelled.
    pub(super) cancellation: Interrupt,
    /// The directory for the files that commands write.
    scratch: Mutex<Option<TempDir>>,
}

/// The state that the main thread, the workers and the signal thread share.
#[derive(Default)]
struct Shared {
    /// The number of files that workers have begun.
    begun: AtomicUsize,
    /// The number of files whose results have been reported.
    reported: AtomicUsize,
    /// The signal that has cancelled the run, or 0.
    signal: AtomicI32,
    /// Whether all results are reported and the scratch directories are deleted, so that a signal may end the program
    /// at once.
    is_over: AtomicBool,
    cancellation: Interrupt,
}

/// Calls `work` for the indices below `count`, on up to `jobs` threads, and `report` on this thread in their order.
/// Returns the signal that has cancelled the run, with which the caller must exit.
pub(super) fn run<T: Send + 'static>(
    count: usize,
    jobs: usize,
    pace: Pace,
    work: impl Fn(usize, &Worker) -> T + Send + Sync + 'static,
    report: impl FnMut(usize, Ended<T>),
) -> io::Result<Option<i32>> {
    let shared = Arc::new(Shared::default());
    watch_signals(Arc::clone(&shared))?;
    let work = Arc::new(work);
    let (sender, results) = mpsc::channel();
    let mut workers = Vec::new();
    for _ in 0..jobs.min(count) {
        let worker = Arc::new(Worker { cancellation: shared.cancellation.clone(), ..Worker::default() });
        workers.push(Arc::clone(&worker));
        let shared = Arc::clone(&shared);
        let work = Arc::clone(&work);
        let sender = sender.clone();
        thread::Builder::new()
            .stack_size(STACK_SIZE)
            .spawn(move || worker.run(&shared, count, pace, &*work, &sender))?;
    }
    drop(sender);
    collect(&shared, &workers, count, &results, report);
    workers.iter().for_each(|worker| worker.delete_scratch());
    shared.is_over.store(true, Ordering::SeqCst);
    Ok(Some(shared.signal.load(Ordering::SeqCst)).filter(|signal| *signal != 0))
}

impl Worker {
    /// Creates a scratch directory for the files that commands write, and deletes the worker's previous directory. The
    /// new directory is deleted when the worker has finished its current file.
    pub(super) fn new_scratch(&self) -> io::Result<PathBuf> {
        let scratch = tempfile::Builder::new().prefix("cloudhsm-files-").tempdir()?;
        let path = scratch.path().to_owned();
        self.set_scratch(Some(scratch));
        Ok(path)
    }

    pub(super) fn delete_scratch(&self) {
        self.set_scratch(None);
    }

    fn set_scratch(&self, scratch: Option<TempDir>) {
        *self.scratch.lock().unwrap_or_else(PoisonError::into_inner) = scratch;
    }

    /// Takes the next index and calls `work` for it, until no index is left or the run is cancelled.
    fn run<T>(
        &self,
        shared: &Shared,
        count: usize,
        pace: Pace,
        work: impl Fn(usize, &Self) -> T,
        results: &Sender<(usize, T)>,
    ) {
        while !self.cancellation.is_raised() {
            let index = shared.begun.fetch_add(1, Ordering::SeqCst);
            if index >= count {
                return;
            }
            let done = work(index, self);
            self.delete_scratch();
            if self.cancellation.is_raised() || results.send((index, done)).is_err() {
                return;
            }

            let is_unreported = || shared.reported.load(Ordering::SeqCst) <= index;
            while pace == Pace::AfterReport && is_unreported() && !self.cancellation.is_raised() {
                thread::sleep(REPORT_POLL_INTERVAL);
            }
        }
    }
}

/// Makes the first signal cancel the run. SIGQUIT ends the program at once, as does a first signal after the run.
fn watch_signals(shared: Arc<Shared>) -> io::Result<()> {
    ui::set_signal_handler(&ui::not_ignored(&ui::ENDING_SIGNALS), move |signal, _| {
        let is_first = shared.signal.compare_exchange(0, signal, Ordering::SeqCst, Ordering::SeqCst).is_ok();
        if signal == SIGQUIT || (is_first && shared.is_over.load(Ordering::SeqCst)) {
            ui::exit_by_signal(signal);
        } else if is_first {
            shared.cancellation.raise();
            thread::spawn(move || {
                thread::sleep(FORCED_EXIT_DELAY);
                ui::exit_by_signal(signal);
            });
        }
    })
}

/// Reports each file as soon as those before it are done.
fn collect<T>(
    shared: &Shared,
    workers: &[Arc<Worker>],
    count: usize,
    results: &Receiver<(usize, T)>,
    mut report: impl FnMut(usize, Ended<T>),
) {
    // The results that cannot be reported yet, because an earlier file is still running.
    let mut waiting = BTreeMap::new();
    let mut next = 0;
    let mut cancelled_at = None;
    let mut progress = Progress { is_on: count > 1 && stderr().is_terminal(), width: 0 };

    while next < count && cancelled_at.is_none_or(|at: Instant| at.elapsed() < GRACE_PERIOD) {
        if shared.cancellation.is_raised() {
            cancelled_at.get_or_insert_with(Instant::now);
            // Raise the interrupt in every round, because each new command clears it.
            workers.iter().for_each(|worker| worker.interrupt.raise());
        }

        match results.recv_timeout(POLL_INTERVAL) {
            Ok(result) => waiting.extend([result]),
            // The progress line is already shown, and has not changed.
            Err(RecvTimeoutError::Timeout) if progress.width > 0 => continue,
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => break,
        }

        progress.show("");
        while let Some(done) = waiting.remove(&next) {
            report(next, Ended::Done(done));
            next += 1;
            shared.reported.store(next, Ordering::SeqCst);
        }
        progress.show(&format!("{} of {count} done", next + waiting.len()));
    }

    progress.show("");
    let begun = shared.begun.load(Ordering::SeqCst);
    for index in next..count {
        let unfinished = if index < begun { Ended::Interrupted } else { Ended::NotRun };
        report(index, waiting.remove(&index).map_or(unfinished, Ended::Done));
    }
}

/// A progress line on the terminal. Each new text replaces the previous text, which is overwritten with spaces, so no
/// escape sequence is needed.
struct Progress {
    is_on: bool,
    /// The length of the text that is currently shown.
    width: usize,
}

impl Progress {
    fn show(&mut self, text: &str) {
        if self.is_on && self.width + text.len() > 0 {
            // Progress is not part of the result, so it may get lost.
            let _ = write!(ui::Stream::Error, "\r{:1$}\r{text}", "", self.width);
            self.width = text.len();
        }
    }
}
