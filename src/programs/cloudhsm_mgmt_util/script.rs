//! The options that say how a script runs, in a session and under `record`.

use clap::{Args, ValueEnum};

use crate::cmu::{Caution, OnRefusal};
use crate::shell::OnError;
use crate::testbed::SessionOptions;

#[derive(Args)]
pub(super) struct ScriptArguments {
    /// Stop or continue after a failed command [default: stop with -c and -f, otherwise continue]
    #[arg(long, value_name = "HOW")]
    on_error: Option<OnError>,

    /// Answer yes at confirmation prompts
    #[arg(short = 'y', long)]
    yes: bool,

    /// Answer the prompt after a server rejects a change: change nothing, or skip the servers that reject it
    #[arg(long, value_name = "ANSWER")]
    on_refusal: Option<RefusalAnswer>,
}

impl ScriptArguments {
    pub(super) fn options(&self, on_error: OnError) -> SessionOptions {
        let on_refusal = match self.on_refusal {
            None => OnRefusal::Ask,
            Some(RefusalAnswer::Abort) => OnRefusal::Abort,
            Some(RefusalAnswer::Ignore) => OnRefusal::Ignore,
        };
        let caution = if self.yes { Caution::Taken } else { Caution::Asked };
        SessionOptions {
            caution,
            on_refusal,
            on_error: self.on_error.unwrap_or(on_error),
            ..SessionOptions::default()
        }
    }
}

/// The values of `--on-refusal`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum RefusalAnswer {
    Abort,
    Ignore,
}
