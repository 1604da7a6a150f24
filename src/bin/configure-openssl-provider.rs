//! The tool that edits the configuration of the OpenSSL provider.

use std::process::ExitCode;

use cloudhsm::internal::programs;

fn main() -> ExitCode {
    programs::configure_component::main(cloudhsm::internal::configure::Component::OpensslProvider)
}
