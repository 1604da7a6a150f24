//! The programs as processes: their options and exit codes, and what happens when they are signalled, killed or
//! misconfigured.
#![allow(
    clippy::expect_used,
    clippy::unwrap_used,
    clippy::indexing_slicing,
    clippy::panic,
    reason = "a test fails by panicking"
)]

mod audit;
mod backup;
mod certificates;
mod check;
mod cli;
mod client;
mod commands;
mod compared_state;
mod configure;
mod copy_warnings;
mod daemon;
mod data_directory;
mod dead_ends;
mod debug_log;
mod dev;
mod direction;
mod drills;
mod exec;
mod exec_net;
mod exit_code;
mod faults;
mod followed_hints;
mod generate;
mod handle_collision;
mod help;
mod hints;
mod import_export;
mod interrupt;
mod keys;
mod kill;
mod kmu_options;
mod lasting_state;
mod lenient_config;
mod library;
mod lifecycle;
mod log;
mod long_lived;
mod metrics;
mod misspelled_config;
mod multicall;
mod new_member;
mod next_directive;
mod notify;
mod output_files;
mod overlapping;
mod partial_change;
mod password_files;
mod quiet;
mod quorum_and_mfa;
mod recovery_hints;
mod rejected_keys;
mod replication;
mod request_counts;
mod script;
mod searched_sentences;
mod setup_sessions;
mod share_outage;
mod sign_directive;
mod signatures;
mod single_fault;
mod stand_in;
mod startup;
mod storage_failures;
mod sync_hsm;
mod syntax_check;
mod text_encodings;
mod translate;
mod tunnels;
mod unlisted_hsms;
mod unlock;
mod usage_hints;
mod user_hints;
mod workflow;
mod wrapped_keys;
mod zeroize;
