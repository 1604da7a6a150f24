//! The software HSM, and under their names the other programs.

use std::process::ExitCode;

use cloudhsm::programs;

#[global_allocator]
static ALLOCATOR: programs::Allocator = programs::ALLOCATOR;

fn main() -> ExitCode {
    programs::multicall::main()
}
