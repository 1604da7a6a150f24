//! The task of an HSM: it serves the jobs that were queued because the HSM was busy. It also wakes up when an audit
//! record for the requests of unauthenticated clients is due, or an attempt to reopen a failed store.

use std::iter;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{Mutex, Notify, mpsc};
use tokio::time::sleep;

use super::core::Core;
use super::job::Job;

/// Runs until all handles to the HSM are dropped, and closes the store.
pub(super) async fn run(core: Arc<Mutex<Core>>, mut jobs: mpsc::Receiver<Job>, work_due: Arc<Notify>) {
    loop {
        let until_due = core.lock().await.time_until_due();
        let first_job = tokio::select! {
            job = jobs.recv() => match job {
                Some(job) => Some(job),
                None => break,
            },
            // A job that was served on its caller's thread may have changed the time at which work is due.
            () = work_due.notified() => continue,
            // `serve` does the work that is due, even without a job.
            () = sleep(until_due.unwrap_or(Duration::MAX)) => None,
        };
        let mut core = core.lock().await;
        core.serve(first_job.into_iter().chain(iter::from_fn(|| jobs.try_recv().ok())));
    }
    core.lock().await.close();
}
