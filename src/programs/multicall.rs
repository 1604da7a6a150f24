//! The `hsmd` executable, which runs any of the programs when it is called by that program's name.
//!
//! The programs share most of their code, so the packages install this one executable under all names.

use std::env;
use std::path::PathBuf;
use std::process::ExitCode;

use super::{
    cloudhsm_cli, cloudhsm_client, cloudhsm_mgmt_util, configure, configure_component, hsmd, key_mgmt_util,
};
use crate::configure::Component;

/// Runs the program that the first argument names, or else the one that the executable's file is named after, which
/// also finds the target of a symbolic link. Any other name is `hsmd`.
pub fn main() -> ExitCode {
    let called = env::args_os().next().map(PathBuf::from);
    let mut paths = called.into_iter().chain(env::current_exe());
    paths.find_map(|path| program(path.file_name()?.to_str()?)).unwrap_or(hsmd::main)()
}

fn program(name: &str) -> Option<fn() -> ExitCode> {
    Some(match name {
        "cloudhsm-cli" => cloudhsm_cli::main,
        "cloudhsm_client" => cloudhsm_client::main,
        "cloudhsm_mgmt_util" => cloudhsm_mgmt_util::main,
        "configure" => configure::main,
        "configure-cli" => || configure_component::main(Component::Cli),
        "configure-dyn" => || configure_component::main(Component::OpensslEngine),
        "configure-jce" => || configure_component::main(Component::Jce),
        "configure-openssl-provider" => || configure_component::main(Component::OpensslProvider),
        "configure-pkcs11" => || configure_component::main(Component::Pkcs11),
        "hsmd" => hsmd::main,
        "key_mgmt_util" => key_mgmt_util::main,
        _ => return None,
    })
}
