//! The command line of Client SDK 5.

use std::process::ExitCode;

use cloudhsm::internal::programs;

#[global_allocator]
static ALLOCATOR: programs::Allocator = programs::ALLOCATOR;

fn main() -> ExitCode {
    programs::cloudhsm_cli::main()
}
