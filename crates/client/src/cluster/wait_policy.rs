//! Going on without a slow server. Its call is not cancelled: that would end its connection, with login and session keys.

use std::mem::{replace, swap};
use std::task::Poll;
use std::time::Duration;

use futures_util::FutureExt;
use tokio::time::sleep;

use super::call::{Calling, Heard};
use super::{Cluster, Server, ServerError};

/// How long servers are waited for.
#[derive(Clone, Copy)]
pub(crate) enum Patience {
    /// As long as a call may take.
    Full,
    /// So long after the first has answered: a busy cluster is not a hung one.
    AfterFirst(Duration),
    /// So long.
    AtMost(Duration),
}

impl Cluster {
    /// The answers, in order. `silence` is the failure of a server that is left behind.
    pub(super) async fn gather(
        &mut self,
        scope: &[usize],
        calls: Vec<Calling>,
        silence: fn(&dyn std::fmt::Display) -> ServerError,
    ) -> Vec<Heard> {
        let (limit, mut is_running) = match self.patience {
            Patience::Full => return futures_util::future::join_all(calls).await,
            Patience::AfterFirst(limit) => (limit, false),
            Patience::AtMost(limit) => (limit, true),
        };
        let mut calls: Vec<Result<Heard, Calling>> = calls.into_iter().map(Err).collect();
        let (timer, mut is_set) = (self.timer.get_or_insert_with(|| Box::pin(sleep(limit))), false);
        std::future::poll_fn(|context| {
            for call in &mut calls {
                if let Err(Poll::Ready(heard)) = call.as_mut().map_err(|calling| calling.poll_unpin(context))
                {
                    is_running |= heard.is_answered();
                    *call = Ok(heard);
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
        let mut leave = |number: usize, calling: Calling| {
            if let Some(server) = self.servers.get_mut(number) {
                server.overdue = Some(tokio::spawn(calling.map(Heard::late)));
            }
            Heard::overdue(number, silence(&format!("no answer within {limit:?}")))
        };
        scope
            .iter()
            .zip(calls)
            .map(|(number, call)| call.unwrap_or_else(|calling| leave(*number, calling)))
            .collect()
    }

    /// Waits for the call that a server was left with.
    pub(crate) async fn catch_up(&mut self, number: usize) {
        if let Some(server) = self.servers.get_mut(number)
            && let Some(overdue) = server.overdue.take()
            && let Ok((link, login)) = overdue.await
        {
            server.take_back(link, Some(&login));
        }
    }

    /// Moves one server's connection into a cluster of its own, with the same numbers.
    pub(crate) fn detach(&mut self, number: usize) -> Self {
        let servers = self.servers.iter().map(|server| Server::new(server.number(), server.dial())).collect();
        let mut alone = Self {
            servers,
            pending: self.pending(),
            ..Self::new(Vec::new(), self.limits, self.interrupt.clone())
        };
        self.exchange(number, &mut alone);
        alone
    }

    /// Swaps the connections to one server.
    pub(crate) fn exchange(&mut self, number: usize, other: &mut Self) {
        if let Some((own, other)) = self.servers.get_mut(number).zip(other.servers.get_mut(number)) {
            swap(own, other);
        }
    }
}
