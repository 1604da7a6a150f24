//! The clusters of `--dev` and `hsmd exec`, with their setups, directives and faults.

mod aws_scripts;
mod dev;
mod dev_dir_copies;
mod disabled_servers;
mod exec;
mod exec_net;
mod exec_reach;
mod faults;
mod lasting_state;
mod losses;
mod next_directive;
mod setup_sessions;
mod sign_directive;
mod stand_in;
mod temporary_mark;
