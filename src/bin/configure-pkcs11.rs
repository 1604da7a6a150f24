//! The tool that edits the configuration of the PKCS #11 library.

use std::process::ExitCode;

use cloudhsm::internal::programs;

fn main() -> ExitCode {
    programs::configure_component::main(cloudhsm::internal::configure::Component::Pkcs11)
}
