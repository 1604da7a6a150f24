//! Recognizes and completes the directives that are typed at a prompt, such as `#! server 1 is down`.

use std::rc::Rc;

use crate::ui::{Below, Candidate, Complete, Completion, DirectiveLine, Input, Place, Reply};

const PREFIX: &str = "#!";

/// Returns a typed line as a directive if it is one, and else as it is.
pub(super) fn reply_for(input: Input<String>) -> Reply {
    match input {
        Input::Given(text) if text.trim_start().starts_with(PREFIX) => {
            Reply::Directive(DirectiveLine { text, place: Place::default(), below: Below::Unknown })
        }
        other => Reply::Input(other),
    }
}

/// Extends the completion of a tool's commands with that of directives.
pub(super) fn with_directive_completion(commands: Complete, directives: Complete) -> Complete {
    Rc::new(move |line| {
        let typed = line.trim_start();
        if let Some(text) = typed.strip_prefix(PREFIX).filter(|text| text.starts_with(' ')) {
            return directives(text);
        }
        match commands(line) {
            // While the line is empty or may still become `#!`, offer `#!` along with the commands.
            Completion::Words(mut words) if PREFIX.starts_with(typed) => {
                words.push(Candidate { word: PREFIX.to_owned(), description: "directives".to_owned() });
                Completion::Words(words)
            }
            other => other,
        }
    })
}
