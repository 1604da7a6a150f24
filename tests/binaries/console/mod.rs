//! The management console as a program: its start, its configuration, its scripts and its exit codes.

mod as_written;
mod below_quit;
mod cluster_directory;
mod commands;
mod debug_log;
mod declarations;
mod exit_code;
mod failed_selection;
mod failing_servers;
mod interrupt;
mod last_line;
mod lasting;
mod lenient_config;
mod lifecycle;
mod password_descriptors;
mod password_files;
mod quiet;
mod quorum_and_mfa;
mod request_counts;
pub(crate) mod script;
mod second_run;
mod several_sources;
mod startup;
mod syntax_check;
mod tunnels;
mod typing_errors;
mod unlisted_hsms;
