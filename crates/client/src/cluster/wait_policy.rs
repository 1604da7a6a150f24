//! Lets a caller proceed without a slow server.
//!
//! The call to the slow server is not cancelled, because that would close the server's link (its connection), and so
//! end the login and the session keys. Instead, the call continues as a task, and is then called *overdue*. The next
//! *probe*, which is a later attempt to reach that server, waits for the task and takes the link back.

use std::mem::swap;
use std::task::Poll;
use std::time::Duration;

use futures_util::FutureExt;
use tokio::time::sleep;

use super::call::{CallFuture, RawCall};
use super::{Cluster, Server, ServerError};

/// How long to wait for the servers that a request was sent to.
#[derive(Clone, Copy)]
pub(crate) enum WaitPolicy {
    /// Until the call's own timeout.
    Full,
    /// For this long after the first server has responded. The time does not count from the sending, because if all
    /// servers are slow, the cluster is busy and not hung.
    AfterFirst(Duration),
    /// For this long after sending.
    AtMost(Duration),
}

impl Cluster {
    /// Waits for the calls to the servers of `scope` as long as the wait policy allows, and returns the calls in the
    /// same order. A call that has not ended by then becomes overdue, and `no_response` builds its error.
    pub(super) async fn gather(
        &mut self,
        scope: &[usize],
        calls: Vec<CallFuture>,
        no_response: fn(&dyn std::fmt::Display) -> ServerError,
    ) -> Vec<RawCall> {
        let (limit, mut is_limit_running) = match self.wait_policy {
            WaitPolicy::Full => return futures_util::future::join_all(calls).await,
            WaitPolicy::AfterFirst(limit) => (limit, false),
            WaitPolicy::AtMost(limit) => (limit, true),
        };

        // `Ok` is a call that has ended, and `Err` is one that is still in progress.
        let mut calls: Vec<Result<RawCall, CallFuture>> = calls.into_iter().map(Err).collect();
        let timer = self.timer.get_or_insert_with(|| Box::pin(sleep(limit)));
        let mut is_timer_set = false;

        std::future::poll_fn(|context| {
            for call in &mut calls {
                if let Err(future) = call
                    && let Poll::Ready(raw) = future.poll_unpin(context)
                {
                    is_limit_running |= raw.has_response();
                    *call = Ok(raw);
                }
            }

            if calls.iter().all(Result::is_ok) {
                return Poll::Ready(());
            }
            if !is_limit_running {
                return Poll::Pending;
            }
            if !is_timer_set {
                is_timer_set = true;
                timer.as_mut().reset(sleep(limit).deadline());
            }
            timer.poll_unpin(context)
        })
        .await;

        let mut leave_behind = |number: usize, future: CallFuture| {
            if let Some(server) = self.servers.get_mut(number) {
                server.overdue = Some(tokio::spawn(future.map(RawCall::late)));
            }
            RawCall::overdue(number, no_response(&format!("no answer within {limit:?}")))
        };
        scope
            .iter()
            .zip(calls)
            .map(|(number, call)| call.unwrap_or_else(|future| leave_behind(*number, future)))
            .collect()
    }

    /// Waits for a server's overdue call, and takes its link back.
    pub(crate) async fn finish_overdue(&mut self, number: usize) {
        if let Some(server) = self.servers.get_mut(number)
            && let Some(overdue) = server.overdue.take()
            && let Ok((link, login)) = overdue.await
        {
            server.restore_link(link, Some(&login));
        }
    }

    /// Drops the link to a server, even if an overdue call holds it.
    pub(crate) async fn disconnect(&mut self, number: usize) {
        let overdue = self.detach(number).servers.get_mut(number).and_then(|server| server.overdue.take());
        if let Some(overdue) = overdue {
            overdue.abort();
            // The task drops the link when it ends.
            let _ = overdue.await;
        }
    }

    /// Moves one server's connection into a new `Cluster`, which has the same server numbers but no other connection. A
    /// probe can then own that connection while this cluster serves requests on the others. Dropping the result drops
    /// the connection.
    pub(crate) fn detach(&mut self, number: usize) -> Self {
        let servers = self.servers.iter().map(|server| Server::new(server.number(), server.dial())).collect();
        let mut detached = Self {
            servers,
            pending: self.pending(),
            ..Self::new(Vec::new(), self.limits, self.interrupt.clone())
        };
        self.swap_connection(number, &mut detached);
        detached
    }

    /// Swaps the connection to one server with another cluster's.
    pub(crate) fn swap_connection(&mut self, number: usize, other: &mut Self) {
        if let Some((own, other)) = self.servers.get_mut(number).zip(other.servers.get_mut(number)) {
            swap(own, other);
        }
    }
}
