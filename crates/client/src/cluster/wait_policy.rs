//! Proceeding without a slow server. Its call is not cancelled, because that would end its connection, and with it the
//! login and the session keys. The call continues as a task, and a later probe collects the link.

use std::mem::{replace, swap};
use std::task::Poll;
use std::time::Duration;

use futures_util::FutureExt;
use tokio::time::sleep;

use super::call::{CallFuture, RawCall};
use super::{Cluster, Server, ServerError};

/// How long to wait for the servers of a scope.
#[derive(Clone, Copy)]
pub(crate) enum WaitPolicy {
    /// Until the call's own timeout.
    Full,
    /// For this long after the first response. If all servers are slow, the cluster is busy and not hung.
    AfterFirst(Duration),
    /// For this long after sending.
    AtMost(Duration),
}

impl Cluster {
    /// Waits for calls as the wait policy allows, and returns them in order. `no_response` builds the error of a server
    /// that is left behind.
    pub(super) async fn gather(
        &mut self,
        scope: &[usize],
        calls: Vec<CallFuture>,
        no_response: fn(&dyn std::fmt::Display) -> ServerError,
    ) -> Vec<RawCall> {
        let (limit, mut is_running) = match self.wait_policy {
            WaitPolicy::Full => return futures_util::future::join_all(calls).await,
            WaitPolicy::AfterFirst(limit) => (limit, false),
            WaitPolicy::AtMost(limit) => (limit, true),
        };

        let mut calls: Vec<Result<RawCall, CallFuture>> = calls.into_iter().map(Err).collect();
        let timer = self.timer.get_or_insert_with(|| Box::pin(sleep(limit)));
        let mut is_set = false;

        std::future::poll_fn(|context| {
            for call in &mut calls {
                if let Err(Poll::Ready(raw)) = call.as_mut().map_err(|future| future.poll_unpin(context)) {
                    is_running |= raw.has_response();
                    *call = Ok(raw);
                }
            }

            if calls.iter().all(Result::is_ok) {
                return Poll::Ready(());
            }
            if is_running && !replace(&mut is_set, true) {
                timer.as_mut().reset(sleep(limit).deadline());
            }
            if is_running { timer.poll_unpin(context) } else { Poll::Pending }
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

    /// Drops the link to a server, also if an overdue call holds it.
    pub(crate) async fn disconnect(&mut self, number: usize) {
        let overdue = self.detach(number).servers.get_mut(number).and_then(|server| server.overdue.take());
        if let Some(overdue) = overdue {
            overdue.abort();
            // The task drops the link when it ends.
            let _ = overdue.await;
        }
    }

    /// Moves one server's connection into a cluster of its own, which has the same server numbers. A probe can then own
    /// that connection while this cluster serves requests on the others.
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
