//! Network paths that delay, hold back and cut off what they carry. They forward TCP and cannot read TLS, so members
//! authenticate each other through them, and a fault hits whichever message comes next.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use testutils::random::SeededRandom;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

/// The path to one HSM. It forwards until the runtime ends.
pub(super) struct Path {
    pub(super) address: SocketAddr,
    faults: Arc<Mutex<Faults>>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Direction {
    Request,
    Response,
}

#[derive(Default)]
struct Faults {
    held: Option<HeldMessage>,
    /// Until when nothing passes in one direction.
    cut: Option<(Direction, Instant)>,
    /// The delay of every response.
    latency: Duration,
    /// Ends the connections that are open now.
    reset: CancellationToken,
    /// When the last message that was held back arrives.
    last_arrival: Option<Instant>,
}

/// Holds one message back.
struct HeldMessage {
    direction: Direction,
    /// Messages that pass first.
    skip: usize,
    time: Duration,
    /// Whether the sender loses its connection meanwhile. Otherwise it hears nothing.
    drops_sender: bool,
}

impl Path {
    pub(super) fn to(hsm: SocketAddr) -> Self {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        listener.set_nonblocking(true).unwrap();
        let path = Self { address: listener.local_addr().unwrap(), faults: Arc::default() };
        let listener = TcpListener::from_std(listener).unwrap();
        let faults = Arc::clone(&path.faults);
        tokio::spawn(async move {
            while let Ok((caller, _)) = listener.accept().await {
                tokio::spawn(connect(caller, hsm, Arc::clone(&faults)));
            }
        });
        path
    }

    /// Holds back one of the next few messages, at times for longer than a reservation lasts.
    pub(super) fn hold_back(&self, random: &mut SeededRandom) {
        let times = if random.below(12) == 0 { 5500..7000 } else { 200..1500 };
        self.faults.lock().unwrap().held = Some(HeldMessage {
            direction: random.weighted(&[(4, Direction::Request), (1, Direction::Response)]),
            skip: random.below(6),
            time: random.millis(times),
            drops_sender: random.below(4) > 0,
        });
    }

    /// Delivers one request late, and ends its sender's connection.
    pub(super) fn hold_request(&self, skip: usize, time: Duration) {
        self.faults.lock().unwrap().held =
            Some(HeldMessage { direction: Direction::Request, skip, time, drops_sender: true });
    }

    /// Lets nothing pass in one direction for a while. TCP delivers it afterwards.
    pub(super) fn cut(&self, direction: Direction, time: Duration) {
        self.faults.lock().unwrap().cut = Some((direction, Instant::now() + time));
    }

    pub(super) fn set_latency(&self, latency: Duration) {
        self.faults.lock().unwrap().latency = latency;
    }

    /// Ends all open connections.
    pub(super) fn reset(&self) {
        std::mem::take(&mut self.faults.lock().unwrap().reset).cancel();
    }

    /// Ends all faults, and returns when the last message that was held back arrives.
    pub(super) fn heal(&self) -> Option<Instant> {
        let mut faults = self.faults.lock().unwrap();
        faults.held = None;
        faults.cut = None;
        faults.latency = Duration::ZERO;
        faults.last_arrival
    }
}

impl Faults {
    /// Returns the delay of a message, and whether its sender loses the connection.
    fn next_fault(&mut self, direction: Direction) -> (Duration, bool) {
        let cut = self.cut.filter(|(cut, _)| *cut == direction);
        let mut delay = cut.map_or(Duration::ZERO, |(_, end)| end.saturating_duration_since(Instant::now()));
        if direction == Direction::Response {
            delay += self.latency;
        }
        let held = self.held.take_if(|held| {
            let is_due = held.direction == direction && held.skip == 0;
            held.skip = held.skip.saturating_sub(usize::from(held.direction == direction));
            is_due
        });
        delay += held.as_ref().map_or(Duration::ZERO, |held| held.time);
        self.last_arrival = self.last_arrival.max(Some(Instant::now() + delay));
        (delay, held.is_some_and(|held| held.drops_sender))
    }
}

async fn connect(caller: TcpStream, hsm: SocketAddr, faults: Arc<Mutex<Faults>>) -> Option<()> {
    let hsm = TcpStream::connect(hsm).await.ok()?;
    caller.set_nodelay(true).and(hsm.set_nodelay(true)).ok()?;
    let (from_caller, to_caller) = caller.into_split();
    let (from_hsm, to_hsm) = hsm.into_split();
    let ended = faults.lock().unwrap().reset.child_token();
    tokio::join!(
        forward(Direction::Request, from_caller, to_hsm, &faults, &ended),
        forward(Direction::Response, from_hsm, to_caller, &faults, &ended),
    );
    Some(())
}

/// A message that is on its way arrives even if the connection ends meanwhile.
async fn forward(
    direction: Direction,
    mut from: OwnedReadHalf,
    mut to: OwnedWriteHalf,
    faults: &Mutex<Faults>,
    ended: &CancellationToken,
) -> Option<()> {
    let mut buffer = vec![0; 65_536];
    loop {
        let length =
            ended.run_until_cancelled(from.read(&mut buffer)).await?.ok().filter(|read| *read > 0)?;
        let (delay, drops_sender) = faults.lock().unwrap().next_fault(direction);
        if drops_sender {
            ended.cancel();
        }
        if !delay.is_zero() {
            sleep(delay).await;
        }
        to.write_all(&buffer[..length]).await.ok()?;
    }
}
