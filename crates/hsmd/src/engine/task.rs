//! The task of an HSM: it serves the jobs that found the HSM busy, and audits unauthenticated requests when they are
//! due.

use std::iter;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{Mutex, Notify, mpsc};
use tokio::time::sleep;

use super::core::Core;
use super::job::Job;

/// Runs until all handles to the HSM are dropped, and closes the store.
pub(super) async fn run(core: Arc<Mutex<Core>>, mut jobs: mpsc::Receiver<Job>, audit_due: Arc<Notify>) {
    loop {
        let wait = core.lock().await.time_until_audit();
        let first = tokio::select! {
            job = jobs.recv() => match job {
                Some(job) => Some(job),
                None => break,
            },
            () = audit_due.notified() => continue,
            () = sleep(wait.unwrap_or(Duration::MAX)) => None,
        };
        let mut core = core.lock().await;
        core.serve(first.into_iter().chain(iter::from_fn(|| jobs.try_recv().ok())));
    }
    core.lock().await.close();
}
