//! A stand-in for AWS's client daemon.

use std::process::ExitCode;

use cloudhsm::internal::programs;

fn main() -> ExitCode {
    programs::cloudhsm_client::main()
}
