//! Runs a command that reads from every server, and prints the responses or writes them to a file.

use super::read::{Responses, send_to_all};
use crate::cmu::failure::{default_context, failure_lines};
use crate::cmu::{Session, Stop};
use crate::common::OutputFile;
use client::cluster::Server;
use protocol::Operation;

/// The presentation of a command's responses.
pub(in crate::cmu) struct Report {
    pub(in crate::cmu) name: &'static str,
    /// The text between the responses of two servers.
    pub(in crate::cmu) between: &'static str,
    /// The file that receives the responses instead of the console.
    pub(in crate::cmu) file: Option<OutputFile>,
}

impl Report {
    /// Sends the operation to every server in scope, and shows the responses.
    pub(in crate::cmu) fn read<O: Operation>(
        self,
        session: &mut Session<'_>,
        operation: O,
        show: impl Fn(&Server, O::Reply) -> Result<String, String>,
    ) -> Result<(), Stop> {
        let responses = send_to_all(session, operation)?;
        self.show(session, responses, show)
    }

    /// Prints or writes the responses. Failures are always printed, and the file is written if any server responded.
    ///
    /// `show` fails if a response lacks the requested information.
    pub(in crate::cmu) fn show<R>(
        self,
        session: &mut Session<'_>,
        responses: Responses<R>,
        show: impl Fn(&Server, R) -> Result<String, String>,
    ) -> Result<(), Stop> {
        let mut written = String::new();
        let mut printed = String::new();
        let mut result = Ok(());

        for (number, response) in responses {
            let text = match (response, session.server(number)) {
                (Ok(reply), Some(server)) => show(server, reply),
                (Ok(_), None) => continue,
                (Err(failure), _) => Err(failure.to_string()),
            };
            match text {
                Ok(text) => {
                    let between = if written.is_empty() { "" } else { self.between };
                    let text = format!("{between}{text}");
                    if self.file.is_none() {
                        printed.push_str(&text);
                    }
                    written.push_str(&text);
                }
                Err(failure) => {
                    session.tally.unusable(number, &failure);
                    let location = session.server_to_name(number);
                    printed.push_str(&failure_lines(self.name, default_context, location, &failure));
                    result = Err(Stop::Servers);
                }
            }
        }

        session.console.list(&printed);
        // If no server responded, the file keeps its previous contents.
        if let Some(file) = self.file.filter(|_| !written.is_empty()) {
            session.console.print(&file.write(&written)?);
        }
        result
    }
}
