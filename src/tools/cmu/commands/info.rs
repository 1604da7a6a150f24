//! The `info` command.

use serde_json::{Value, json};

use super::enable_e2e::has_failed_authentication;
use crate::tools::cmu::arguments::SERVER;
use crate::tools::cmu::{Action, Command, Intent, Session, Stop, Successor};
use crate::tools::grammar::{Argument, ParsedArgs};
use client::cluster::Server;

pub(super) static COMMAND: Command = Command {
    name: "info",
    intent: Intent::Read,
    arguments: &[NUMBER],
    summary: "Show how servers are reached, and who is logged in",
    description: "\
Shows the name, address, connection state and HSM ID (partition) of one configured server, or of all of them, and
the user who is logged in there from this console.",
    example: "info server 0",
    successor: Successor::NO_SINGLE_SERVER,
    permission: None,
    build: |args| match args.surplus() {
        // The number must follow the word `server`. In `info 0`, the `0` is a surplus word, which is an error.
        Some(word) if !args.has(&NUMBER) => Err(args.invalid(&NUMBER, word, "the word server")),
        Some(_) | None => Ok(Box::new(Info { number: args.optional_value(&NUMBER, ParsedArgs::number)? })),
    },
};

/// The optional words `server <server-number>`.
const NUMBER: Argument = Argument { flag: Some("server"), ..SERVER }.optional();

struct Info {
    /// The server to show, or `None` for all of them.
    number: Option<usize>,
}

impl Action for Info {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> Result<(), Stop> {
        let numbers = match self.number {
            None => session.cluster.server_numbers(),
            Some(number) => vec![session.require_server(number)?.number()],
        };
        session.reconnect(&numbers);
        // In server mode, the table also has servers other than the selected one. `--allow-unreachable` lets a script
        // go on without those, unless one has failed to authenticate.
        if !numbers.iter().filter_map(|number| session.server(*number)).any(has_failed_authentication) {
            session.tally.note_addressed(&numbers);
        }

        let mut text = HEADER.to_owned();
        let mut result = Ok(());
        for number in numbers {
            let Some(server) = session.core.cluster.servers().get(number) else { continue };
            text.push_str(&format_row(server));
            if server.is_connected() {
                session.tally.record_data(number, json_data(server));
            } else {
                session.tally.missing(number, json_data(server), server.down_reason());
                result = Err(Stop::Servers);
            }
        }
        session.console.print(&text);
        // If the servers form several clusters, say which servers belong together.
        session.hint_at_clusters();
        result
    }
}

fn json_data(server: &Server) -> Value {
    let settings = server.dial();
    // A disconnected server still remembers the login of its lost connection.
    let login = server.login().filter(|_| server.is_connected());
    json!({
        "hostname": settings.hostname,
        "port": settings.port,
        "connected": server.is_connected(),
        "trusted": server.is_connected() && server.is_trusted(),
        "login": login.map(|who| json!({ "type": who.user_type.to_string(), "name": who.name })),
    })
}

const HEADER: &str =
    "Id     \tName   \t\t\tHostname       \t Port  \tState  \t\tPartition      \t LoginState\n";

fn format_row(server: &Server) -> String {
    let settings = server.dial();
    let state = if server.is_connected() { "Connected" } else { "Not connected" };
    let login = match server.login().filter(|_| server.is_connected()) {
        Some(who) => format!("Logged in as '{who}'"),
        None => "Not logged in".to_owned(),
    };
    format!(
        "{:<7}\t{:<15}\t\t{:<15}\t{}\t{}\t{:<15}\t {}\n",
        server.number(),
        settings.name,
        settings.hostname,
        settings.port,
        state,
        server.hsm_id().unwrap_or("-"),
        login,
    )
}
