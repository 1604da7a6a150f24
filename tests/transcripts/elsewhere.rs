//! A second session, which stays open beside that of the transcript.

use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread::{self, JoinHandle};

use client::cluster::Dial;
use cloudhsm::internal::cmu::{Caution, OnRefusal};
use cloudhsm::internal::runner::{self, OnError, Tool};
use cloudhsm::internal::runner::{Runner, SessionOptions};
use cloudhsm::internal::ui::{
    Audience, ConsoleInput, ConsoleOutput, Event, Input, InputKind, InputStatus, Message, Place, Progress,
    Reply,
};

/// A session on its own thread, which ends at the first command that fails.
pub(crate) struct Elsewhere {
    lines: Sender<String>,
    prompts: Receiver<String>,
    /// The prompt at which the session waits.
    prompt: String,
    /// Returns the output of the last command.
    thread: Option<JoinHandle<String>>,
}

/// The other end of the channels.
struct RemoteConsole {
    lines: Receiver<String>,
    prompts: Sender<String>,
    printed: String,
}

impl Elsewhere {
    pub(crate) fn start(tool: Tool, dials: Vec<Dial>) -> Self {
        let (lines, typed) = channel();
        let (shown, prompts) = channel();
        let thread = thread::spawn(move || {
            let mut console = RemoteConsole { lines: typed, prompts: shown, printed: String::new() };
            let options = SessionOptions {
                caution: Caution::Taken,
                on_refusal: OnRefusal::Ignore,
                ..Default::default()
            };
            Runner::existing(dials)
                .session((tool, None), &mut console, options, |shell| {
                    runner::run(shell.unwrap(), OnError::Stop, drop)
                })
                .unwrap();
            console.printed
        });
        Self { lines, prompt: prompts.recv().unwrap(), prompts, thread: Some(thread) }
    }

    /// Runs a command, which must succeed.
    pub(crate) fn run(&mut self, line: &str) {
        self.lines.send(line.to_owned()).unwrap();
        let Ok(prompt) = self.prompts.recv() else {
            panic!("elsewhere: {line}: {}", self.thread.take().unwrap().join().unwrap())
        };
        self.prompt = prompt;
    }

    /// Ends the session. It logs out first, because the HSMs notice a closed connection only later.
    pub(crate) fn quit(mut self) {
        if self.prompt.starts_with("server") {
            self.run("exit");
        }
        // This fails on the servers where nobody is logged in.
        self.lines.send("logoutHSM".to_owned()).unwrap();
        drop(self.lines);
        self.thread.unwrap().join().unwrap();
    }
}

impl ConsoleInput for RemoteConsole {
    fn read(&mut self, prompt: &str, kind: InputKind<'_>) -> Reply {
        let InputKind::Command { .. } = kind else { return Reply::Input(Input::Interrupted) };
        self.printed.clear();
        let _ = self.prompts.send(prompt.to_owned());
        Reply::Input(self.lines.recv().map_or(Input::Ended, Input::Given))
    }

    fn notify(&mut self, _: Event<'_>) {}

    fn status(&self) -> InputStatus {
        InputStatus::default()
    }

    fn place(&self) -> Option<Place> {
        None
    }

    fn progress(&self) -> Option<&Progress> {
        None
    }

    fn expects_every_prompt(&self) -> bool {
        true
    }
}

impl ConsoleOutput for RemoteConsole {
    fn show(&mut self, message: Message<'_>) {
        if let Message::Text(text) | Message::List(text) = message {
            self.printed.push_str(text);
        }
    }

    fn audience(&self) -> Audience {
        Audience::default()
    }
}
