//! The console's commands: one file each, one line each in [`COMMANDS`].
//!
//! A command says what it is called, what it takes and what it does ([`Command`]); help, Tab, redaction
//! of secrets and usage errors only read that. Most are one operation on every server in scope: `read`
//! shows what each server answers, `report` may write it to a file, `change` rehearses and performs. A command that
//! stops early returns why as a [`Stop`], which [`Session::run`] prints.

mod advice;
mod arguments;
mod attribute;
mod blame;
mod caution;
mod change;
mod change_wording;
mod command;
mod commands;
mod compare;
mod credentials;
mod data;
mod failure;
mod key_source;
mod members;
mod password;
mod question;
mod read;
mod record;
mod repair;
mod report;
mod rules;
mod second_factor;
mod session;
mod steps;
mod stop;
mod supervision;
mod sync;
mod tally;
mod transfer;
mod user_ref;

pub use crate::outcome::Outcome;
pub use command::{Action, Command};
pub use commands::COMMANDS;
pub use commands::enable_e2e::{limited_lines, trusted_lines};
pub use commands::help::{demands, help, page, today};
pub use question::is_answer;
pub use session::{Caution, OnRefusal, Session};
pub use stop::{CommandError, Stop};
pub use tally::{Keeps, Row, Tally, Unreachable};
