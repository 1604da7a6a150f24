//! Times one command sent to many servers over open connections.

use std::io::{BufRead, BufReader, Write};
use std::process::{ChildStdin, ChildStdout, Stdio};
use std::time::Duration;

use bytes::Bytes;
use client::cluster::OpenOutcome;
use protocol::Operation;
use protocol::message::{Call, OperationId, Round};
use protocol::user::ListUsers;
use wire::{Limits, frame};

use super::echo::EchoServers;
use super::hsms::{Hsms, directory};
use super::process::Background;
use super::rounds::{Comparison, Row, time_each};

const SERVERS: u8 = 28;

const COMMANDS: u32 = 200;

pub(crate) fn compare() -> Vec<Row> {
    let hsms = Hsms::start(SERVERS, 94);
    let mut console = Console::start(&hsms);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let files = directory();
    let mut echo_servers = runtime.block_on(async {
        let (call, response) = exchange_bytes(&hsms).await;
        EchoServers::start(files.path(), SERVERS.into(), framed(&call), &framed(&response)).await
    });
    let floor = || time_each(COMMANDS, || runtime.block_on(echo_servers.send_to_all()));
    let what = "`listUsers` on 28 servers";
    let peer = "the same bytes, bare tokio-rustls";
    vec![Comparison { what, peer, budget: None, rounds: 15 }.run(|| console.commands(), floor)]
}

/// A console process that reads commands from a pipe.
struct Console {
    input: ChildStdin,
    lines: std::io::Lines<BufReader<ChildStdout>>,
    _process: Background,
}

impl Console {
    fn start(hsms: &Hsms) -> Self {
        let mut child = hsms.console().stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let input = child.stdin.take().unwrap();
        let output = child.stdout.take().unwrap();
        Self { input, lines: BufReader::new(output).lines(), _process: Background(child) }
    }

    fn commands(&mut self) -> Duration {
        time_each(COMMANDS, || {
            writeln!(self.input, "listUsers").unwrap();
            let of_last = format!("Users on server {}(", SERVERS - 1);
            assert!(self.lines.by_ref().any(|line| line.unwrap().starts_with(&of_last)));
        })
    }
}

/// Returns the bytes of the request that the console sends to each server, and of the response.
async fn exchange_bytes(hsms: &Hsms) -> (Bytes, Bytes) {
    let round = Round::Perform(OperationId(1));
    let call = frame::encode(&Call { round, request: ListUsers.into_request() }).unwrap();
    let OpenOutcome::Trusted(link) = hsms.dials().remove(0).open(&Limits::default()).await else {
        panic!("not connected")
    };
    let (_, response) = link.call(call.clone(), &Limits::default()).await.unwrap();
    (call, frame::encode(&response).unwrap())
}

/// Prefixes a message with its length.
fn framed(message: &[u8]) -> Vec<u8> {
    let length = u32::try_from(message.len()).unwrap();
    [&length.to_be_bytes(), message].concat()
}
