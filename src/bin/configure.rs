//! The tool that edits the configuration files of Client SDK 3.

use std::process::ExitCode;

use cloudhsm::internal::programs;

fn main() -> ExitCode {
    programs::configure::main()
}
