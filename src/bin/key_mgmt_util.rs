//! The key management tool.

use std::process::ExitCode;

use cloudhsm::internal::programs;

#[global_allocator]
static ALLOCATOR: programs::Allocator = programs::ALLOCATOR;

fn main() -> ExitCode {
    programs::key_mgmt_util::main()
}
