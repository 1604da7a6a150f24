//! Runs a command that reads from every server, and prints the responses or writes them to a file.

use super::failure::{failure_lines, usual_context};
use super::read::{Answers, ask_all};
use super::{Session, Stop};
use crate::common::OutputFile;
use client::cluster::Server;
use protocol::Operation;

/// The presentation of a command's responses.
pub(super) struct Report {
    pub(super) name: &'static str,
    /// The text between the responses of two servers.
    pub(super) between: &'static str,
    /// The file that receives the responses instead of the console.
    pub(super) file: Option<OutputFile>,
}

impl Report {
    /// Sends the operation to every server in scope, and shows the responses.
    pub(super) fn read<O: Operation>(
        self,
        session: &mut Session<'_>,
        operation: O,
        show: impl Fn(&Server, O::Reply) -> Result<String, String>,
    ) -> Result<(), Stop> {
        let answers = ask_all(session, operation)?;
        self.show(session, answers, show)
    }

    /// Prints or writes the responses. Failures are always printed, and the file is written if any server responded.
    ///
    /// `show` fails if a response lacks the requested information.
    pub(super) fn show<R>(
        self,
        session: &mut Session<'_>,
        answers: Answers<R>,
        show: impl Fn(&Server, R) -> Result<String, String>,
    ) -> Result<(), Stop> {
        let (mut written, mut printed, mut result) = (String::new(), String::new(), Ok(()));
        for (number, answer) in answers {
            let text = match (answer, session.server(number)) {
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
                    session.tally.useless(number, &failure);
                    let place = session.place(number);
                    printed.push_str(&failure_lines(self.name, usual_context, place, &failure));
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
