//! The tool that edits the configuration of `cloudhsm-cli`.

use std::process::ExitCode;

use cloudhsm::internal::programs;

fn main() -> ExitCode {
    programs::configure_component::main(cloudhsm::internal::configure::Component::Cli)
}
