//! Runs a command that reads from every server, and prints the responses or writes them to a file.

use super::read::{Responses, send_to_all};
use crate::tools::cmu::failure::{default_context, failure_lines};
use crate::tools::cmu::{Session, Stop};
use crate::tools::sdk3::OutputFile;
use client::cluster::Server;
use protocol::Operation;

/// How and where a command shows the servers' responses.
pub(in crate::tools::cmu) struct Report {
    /// The command's name, for the lines that report a failure.
    pub(in crate::tools::cmu) name: &'static str,
    /// The text between the responses of two servers.
    pub(in crate::tools::cmu) separator: &'static str,
    /// The file that receives the responses instead of the console.
    pub(in crate::tools::cmu) file: Option<OutputFile>,
}

impl Report {
    /// Sends the operation to every server in scope, and shows the responses.
    pub(in crate::tools::cmu) fn read<O: Operation>(
        self,
        session: &mut Session<'_>,
        operation: O,
        show: impl Fn(&Server, O::Reply) -> Result<String, String>,
    ) -> Result<(), Stop> {
        let responses = send_to_all(session, operation)?;
        self.show(session, responses, show)
    }

    /// Prints or writes the responses. Failures are always printed. The file is written only if at least one response
    /// is usable; otherwise it keeps its previous contents.
    ///
    /// `show` formats one response. It fails if the response lacks the requested information, and so is unusable.
    pub(in crate::tools::cmu) fn show<R>(
        self,
        session: &mut Session<'_>,
        responses: Responses<R>,
        show: impl Fn(&Server, R) -> Result<String, String>,
    ) -> Result<(), Stop> {
        let mut usable_responses = String::new();
        let mut console_text = String::new();
        let mut result = Ok(());

        for (number, response) in responses {
            let text = match (response, session.server(number)) {
                (Ok(reply), Some(server)) => show(server, reply),
                (Ok(_), None) => continue,
                (Err(failure), _) => Err(failure.to_string()),
            };
            match text {
                Ok(text) => {
                    let separator = if usable_responses.is_empty() { "" } else { self.separator };
                    let text = format!("{separator}{text}");
                    if self.file.is_none() {
                        console_text.push_str(&text);
                    }
                    usable_responses.push_str(&text);
                }
                Err(failure) => {
                    session.tally.unusable(number, &failure);
                    let location = session.server_to_name(number);
                    console_text.push_str(&failure_lines(self.name, default_context, location, &failure));
                    result = Err(Stop::Servers);
                }
            }
        }

        session.console.list(&console_text);
        if !usable_responses.is_empty()
            && let Some(file) = self.file
        {
            session.console.print(&file.write(&usable_responses)?);
        }
        result
    }
}
