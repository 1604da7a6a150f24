//! The software HSM. If this executable is called by the name of another program, such as `key_mgmt_util`, it runs that
//! program instead.

use std::process::ExitCode;

use cloudhsm::internal::programs;

#[global_allocator]
static ALLOCATOR: programs::Allocator = programs::ALLOCATOR;

fn main() -> ExitCode {
    programs::multicall::main()
}
