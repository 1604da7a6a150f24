//! The commands of `cloudhsm_mgmt_util` (CMU). Each command has its own file, and an entry in [`COMMANDS`].
//!
//! A [`Command`] declares its name, intent, arguments and action. Help, completion, redaction, usage errors and what
//! may run after a failure are all derived from that declaration.
//!
//! Most commands send one operation to every server *in scope*. In global mode, those are all servers. In server mode,
//! which `server N` enters, the scope is only that server. A command that ends early returns a [`Stop`], which
//! [`Session::run`] prints.
//!
//! The files of this directory are what all commands share. The rest is in subdirectories:
//!
//! | Directory | Contents |
//! | --- | --- |
//! | `commands` | one file for each command |
//! | `arguments` | the arguments that several commands take |
//! | `fan_out` | sending a command's operation to every server in scope, and reporting the results |
//! | `advice` | the hints after a failure |
//! | `compare`, `transfer` | finding the differences between servers, and copying users and keys |
//! | `json` | the output of `--output json` |

mod advice;
mod arguments;
mod caution;
mod check_line;
mod command;
mod commands;
pub(crate) mod compare;
mod credentials;
mod dispatch;
mod failure;
mod failure_summary;
mod fan_out;
mod faulty_line;
mod json;
mod permit;
mod prompt;
mod run;
mod second_factor;
mod session;
mod startup;
mod stop;
mod syntax_check;
mod tally;
mod transfer;

pub(crate) use super::outcome::Outcome;
use super::{Intent, Successor};
pub(crate) use arguments::password::descriptor_in;
pub(crate) use command::{Action, Command};
pub use commands::COMMANDS;
pub(crate) use commands::enable_e2e::{limited_lines, trusted_lines};
pub(crate) use commands::help::help;
pub use commands::help::{page, permission_lines};
pub(crate) use prompt::{answers_a_prompt, is_answer};
pub use session::{Caution, OnRefusal, Session};
pub use startup::start_up;
pub(crate) use stop::Stop;
pub(crate) use syntax_check::{Mode, SyntaxCheck};
pub use tally::Unreachable;
pub(crate) use tally::{Row, Tally};
