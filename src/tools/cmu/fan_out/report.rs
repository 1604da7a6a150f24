//! Prints the servers' responses to a command, or writes them to a file.

use crate::tools::cmu::failure::{default_context, failure_lines};
use crate::tools::cmu::{Session, Stop};
use crate::tools::sdk3::OutputFile;
use client::cluster::{Server, ServerResult};

/// The responses of the servers in scope, each with its server's number.
pub(in crate::tools::cmu) type Responses<R> = Vec<(usize, ServerResult<R>)>;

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
        let mut console_text = String::new();
        let mut file_text = String::new();
        let mut separator = "";
        let mut result = Ok(());

        for (number, response) in responses {
            let text = match (response, session.server(number)) {
                (Ok(reply), Some(server)) => show(server, reply),
                (Ok(_), None) => continue,
                (Err(failure), _) => Err(failure.to_string()),
            };
            match text {
                Ok(text) => {
                    let output = if self.file.is_some() { &mut file_text } else { &mut console_text };
                    output.extend([separator, &text]);
                    separator = self.separator;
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
        if !file_text.is_empty()
            && let Some(file) = self.file
        {
            session.console.print(&file.write(&file_text)?);
        }
        result
    }
}
