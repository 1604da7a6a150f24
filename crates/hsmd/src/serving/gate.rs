//! The *gate* holds the faults that a test has injected into one HSM.
//!
//! Listeners, connections and requests consult the gate. Only the HSM's owner changes it, and a restart clears it.
//!
//! Three kinds of fault can be in effect at once:
//!
//! * A [`Condition`] lasts, and makes the whole HSM down, hung, slow or busy.
//! * A [`ConnectionFault`] applies to new connections.
//! * A scheduled [`Fault`] hits one request, after a given number of responses.
//!
//! A fault has *fired* once a request or a connection has met it. A test can have a fault *watched* under an ID, to
//! learn later whether the fault has fired.

use std::collections::BTreeMap;
use std::mem;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tokio_util::task::task_tracker::TaskTrackerToken;

use super::condition::{Condition, is_cryptographic};
use crate::engine::clock::Clock;
use crate::faults::fault::{ConnectionFault, Fault, FaultId};
use protocol::{Refusal, Request};

/// The faults of one HSM. Clones of a gate share its state.
#[derive(Clone)]
pub(crate) struct Gate {
    state: watch::Sender<State>,
    pub(crate) clock: Clock,
}

#[derive(Default)]
struct State {
    condition: Condition,
    connection_fault: ConnectionFault,
    /// Whether the HSM has died. It stays out of service until the next connection fault is set.
    is_dead: bool,
    /// The pending fault, and the number of responses before it is due.
    scheduled: Option<(usize, Fault)>,
    /// The number of addresses that the HSM serves.
    addresses: usize,
    /// The number of those addresses that the HSM is listening on now.
    listeners: usize,
    /// The connections opened since all were last closed.
    connections: TaskTracker,
    /// Closes those connections when it is cancelled.
    hang_up: CancellationToken,
    watched: Watched,
}

/// The faults for which a test will check that they fired.
#[derive(Default)]
struct Watched {
    unfired: Vec<FaultId>,
    /// This field and the next two are slots. Each has the ID of the latest fault of its kind, if that fault is watched
    /// and has not fired.
    connection_fault: Option<FaultId>,
    scheduled: Option<FaultId>,
    busy: Option<FaultId>,
    /// The ID of the latest injection of each fault that counts requests, by its specification, such as
    /// `server 1 dies after 2`.
    counted: BTreeMap<String, FaultId>,
    /// The number of injections of faults that count requests.
    injections: u64,
}

/// One connection's registration with the gate.
pub(super) struct Admission {
    /// The fault that applies to this connection.
    pub(super) connection_fault: ConnectionFault,
    /// Cancelled when a fault closes the connection.
    pub(super) hang_up: CancellationToken,
    gate: Gate,
    /// Makes [`Gate::hang_up`] wait until this connection has ended.
    _open: TaskTrackerToken,
}

/// One address's registration with the gate.
pub(super) struct AddressGuard {
    gate: Gate,
    is_listening: bool,
}

/// The error for an address that another process took while the HSM was refusing connections.
#[derive(Debug, thiserror::Error)]
#[error("the HSM cannot listen on its address again")]
pub(crate) struct ListenError;

/// The error for a question about a fault that the HSM has not had.
#[derive(Debug, thiserror::Error)]
#[error("not injected in these words since the HSM started")]
pub(super) struct NotInjected;

/// How long a listener may take to close or reopen. This is less than the timeout of the control socket.
const LISTEN_TIMEOUT: Duration = Duration::from_secs(8);

/// Methods that change the gate. Each returns once the change is in effect.
impl Gate {
    pub(super) fn new(clock: Clock) -> Self {
        Self { state: watch::Sender::default(), clock }
    }

    pub(crate) async fn set_condition(&self, condition: Condition, id: Option<FaultId>) {
        self.state.send_modify(|state| {
            state.condition = condition;
            // Under the new condition, clients may drop their connections and meet the connection fault without the
            // gate noticing. So count that fault as fired.
            state.watched.fire(|watched| &mut watched.connection_fault);
            // The only condition that is watched is one that refuses a given number of requests.
            let is_counted = matches!(condition, Condition::Busy(Some(1..)));
            state.watched.watch(|watched| &mut watched.busy, id.filter(|_| is_counted));
        });
        if condition == Condition::Down {
            self.hang_up().await;
        }
    }

    /// Sets how new connections are handled. [`ConnectionFault::Open`] also clears all other faults.
    pub(crate) async fn set_connection_fault(
        &self,
        connection_fault: ConnectionFault,
        id: Option<FaultId>,
    ) -> Result<(), ListenError> {
        self.state.send_modify(|state| {
            if connection_fault == ConnectionFault::Open {
                state.condition = Condition::Up;
                state.scheduled = None;
            }
            // A client without a working connection meets the fault with its next request. Only a client that keeps a
            // working connection can miss the fault, so watch the fault only if there may be such a client.
            let may_be_missed = connection_fault != ConnectionFault::Open
                && state.condition == Condition::Up
                && !state.connections.is_empty();
            state.watched.watch(|watched| &mut watched.connection_fault, id.filter(|_| may_be_missed));
            state.connection_fault = connection_fault;
            state.is_dead = false;
        });
        self.wait_for_listeners().await
    }

    /// Schedules a fault that is due after this many responses. It replaces any fault that was scheduled before.
    pub(crate) fn fail_after(&self, responses: usize, fault: Fault, id: Option<FaultId>) {
        self.state.send_modify(|state| {
            state.scheduled = Some((responses, fault));
            state.watched.watch(|watched| &mut watched.scheduled, id);
        });
    }

    /// Closes all connections, which ends their logins and session keys.
    pub(crate) async fn hang_up(&self) {
        let connections = self.begin_hang_up();
        connections.close();
        connections.wait().await;
    }

    /// Makes the HSM seem to have died. It stops listening before it closes all connections, so that no client can
    /// reconnect in between.
    pub(super) async fn die(&self) {
        self.state.send_modify(|state| state.connection_fault = ConnectionFault::Refuses);
        // Closing a listener cannot fail.
        let _ = self.wait_for_listeners().await;
        self.state.send_modify(|state| state.is_dead = true);
        self.begin_hang_up();
    }

    pub(crate) fn unfired(&self) -> Vec<FaultId> {
        self.state.borrow().watched.unfired.clone()
    }

    /// Remembers the ID of a fault that counts requests, so that [`fired`](Self::fired) can find the fault by its
    /// specification. Returns the ID, which is generated if `id` is `None`.
    pub(super) fn remember(&self, spec: String, id: Option<FaultId>) -> Option<FaultId> {
        let mut id = id;
        self.state.send_modify(|State { watched, .. }| {
            watched.injections += 1;
            // Generated IDs count down from the maximum. The IDs that tests choose have a process ID in their upper 32
            // bits, and so are far lower.
            watched.counted.insert(spec, *id.get_or_insert(FaultId(u64::MAX - watched.injections)));
        });
        id
    }

    /// Returns the id of a remembered fault if it has fired since it was last injected.
    pub(super) fn fired(&self, spec: &str) -> Result<Option<FaultId>, NotInjected> {
        let watched = &self.state.borrow().watched;
        let id = watched.counted.get(spec).ok_or(NotInjected)?;
        Ok(Some(*id).filter(|id| !watched.unfired.contains(id)))
    }

    /// Tells all connections to close, and returns a tracker with which to wait for them.
    fn begin_hang_up(&self) -> TaskTracker {
        let mut connections = TaskTracker::new();
        self.state.send_modify(|state| {
            mem::take(&mut state.hang_up).cancel();
            mem::swap(&mut state.connections, &mut connections);
        });
        connections
    }

    /// Waits until the listeners match the connection fault: all closed if the HSM refuses connections, or else all
    /// open.
    async fn wait_for_listeners(&self) -> Result<(), ListenError> {
        let are_settled = |state: &State| {
            let expected =
                if state.connection_fault == ConnectionFault::Refuses { 0 } else { state.addresses };
            state.listeners == expected
        };
        timeout(LISTEN_TIMEOUT, self.until(are_settled)).await.map_err(|_| ListenError)
    }
}

/// Methods with which the server consults the gate.
impl Gate {
    /// Registers an address that has a listener.
    pub(super) fn serve_address(&self) -> AddressGuard {
        let mut address = AddressGuard { gate: self.clone(), is_listening: false };
        self.state.send_modify(|state| state.addresses += 1);
        address.set_listening(true);
        address
    }

    /// Registers a new connection.
    pub(super) fn admit(&self) -> Admission {
        self.fire_connection_fault();
        let state = self.state.borrow();
        let hang_up = state.hang_up.child_token();
        if state.condition == Condition::Down {
            hang_up.cancel();
        }
        Admission {
            connection_fault: state.connection_fault,
            hang_up,
            gate: self.clone(),
            _open: state.connections.token(),
        }
    }

    /// Waits until the HSM is to refuse connections.
    pub(super) async fn refusing(&self) {
        self.until(|state| state.connection_fault == ConnectionFault::Refuses).await;
    }

    /// Waits until the HSM is to accept connections.
    pub(super) async fn accepting(&self) {
        self.until(|state| state.connection_fault != ConnectionFault::Refuses).await;
    }

    /// Returns whether a client can connect, and gets responses.
    pub(super) fn serves_clients(&self) -> bool {
        let state = self.state.borrow();
        state.is_online() && state.connection_fault == ConnectionFault::default()
    }

    /// Waits until the HSM is not dead, down or hung.
    pub(super) async fn online(&self) {
        self.until(State::is_online).await;
    }

    /// Waits until the HSM is dead, down or hung.
    pub(super) async fn offline(&self) {
        self.until(|state| !state.is_online()).await;
    }

    /// Delays a request for as long as the condition requires.
    pub(super) async fn delay(&self) {
        let before = self.state.borrow().condition;
        match before {
            Condition::Up | Condition::Busy(_) => return,
            Condition::Down | Condition::Hung => {}
            Condition::Slow(delay) => {
                // A change of the condition ends the delay early.
                tokio::select! { () = sleep(delay) => {}, () = self.until(|now| now.condition != before) => {} }
            }
        }
        self.online().await;
    }

    /// Rejects a cryptographic request while the HSM is busy. Logins, searches and discovery are never
    /// throttled, so that a test can count the requests that are.
    pub(super) fn throttle(&self, request: &Request) -> Result<(), Refusal> {
        let is_busy = matches!(self.state.borrow().condition, Condition::Busy(_));
        // Returns whether to refuse the request, and counts the refusal if their number is limited.
        let use_up_refusal = |state: &mut State| match &mut state.condition {
            Condition::Busy(Some(left @ 1..)) => {
                *left -= 1;
                state.watched.fire(|watched| &mut watched.busy);
                true
            }
            other => *other == Condition::Busy(None),
        };
        if is_busy && is_cryptographic(request) && self.state.send_if_modified(use_up_refusal) {
            Err(Refusal::Busy)
        } else {
            Ok(())
        }
    }

    /// Returns whether a fault is due after a number of requests.
    pub(super) fn counts_requests(&self) -> bool {
        self.state.borrow().scheduled.is_some()
    }

    /// Counts a request, and returns the fault that it triggers, if any.
    pub(super) fn count_request(&self) -> Option<Fault> {
        // Usually no fault is scheduled, and then the state need not be locked for writing.
        self.state.borrow().scheduled?;
        let mut triggered = None;
        self.state.send_modify(|state| match &mut state.scheduled {
            Some((left @ 1.., _)) => *left -= 1,
            Some(_) | None => triggered = state.take_scheduled(),
        });
        triggered
    }

    /// Returns whether to close a connection right after the current response. That is what [`Fault::ClosesBefore`]
    /// does: it closes the connection before the next request.
    pub(super) fn closes_after_response(&self) -> bool {
        let is_due = |state: &State| state.scheduled == Some((0, Fault::ClosesBefore));
        let was_due = is_due(&self.state.borrow());
        was_due && self.state.send_if_modified(|state| is_due(state) && state.take_scheduled().is_some())
    }

    fn fire_connection_fault(&self) {
        let is_watched = self.state.borrow().watched.connection_fault.is_some();
        if is_watched {
            self.state.send_modify(|state| state.watched.fire(|watched| &mut watched.connection_fault));
        }
    }

    async fn until(&self, predicate: impl FnMut(&State) -> bool) {
        // This fails only if there is no sender, and `self` holds one.
        let _ = self.state.subscribe().wait_for(predicate).await;
    }
}

impl State {
    fn is_online(&self) -> bool {
        !self.is_dead && !matches!(self.condition, Condition::Down | Condition::Hung)
    }

    fn take_scheduled(&mut self) -> Option<Fault> {
        let (_, fault) = self.scheduled.take()?;
        self.watched.fire(|watched| &mut watched.scheduled);
        Some(fault)
    }
}

impl Watched {
    /// Starts watching the fault `id`, if there is one, in the field that `slot` selects. A fault that was in that
    /// field before can no longer fire, and stays in `unfired`.
    fn watch(&mut self, slot: fn(&mut Self) -> &mut Option<FaultId>, id: Option<FaultId>) {
        *slot(self) = id;
        self.unfired.extend(id);
    }

    /// Records that the fault in the field that `slot` selects has fired.
    fn fire(&mut self, slot: fn(&mut Self) -> &mut Option<FaultId>) {
        let fired = slot(self).take();
        self.unfired.retain(|id| Some(*id) != fired);
    }
}

impl Drop for Admission {
    /// Counts the connection fault as fired. The client that loses this connection will try to reconnect, and so meet
    /// the fault. The gate cannot wait for that attempt, because a refused connection never reaches the gate.
    fn drop(&mut self) {
        self.gate.fire_connection_fault();
    }
}

impl AddressGuard {
    pub(super) fn set_listening(&mut self, is_listening: bool) {
        let was_listening = mem::replace(&mut self.is_listening, is_listening);
        self.gate.state.send_modify(|state| {
            state.listeners = state.listeners + usize::from(is_listening) - usize::from(was_listening);
        });
    }
}

impl Drop for AddressGuard {
    fn drop(&mut self) {
        self.set_listening(false);
        self.gate.state.send_modify(|state| state.addresses -= 1);
    }
}
