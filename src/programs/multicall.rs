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
use crate::executable;

type Main = fn() -> ExitCode;

const PROGRAMS: [(&str, Main); 11] = [
    ("cloudhsm-cli", cloudhsm_cli::main),
    ("cloudhsm_client", cloudhsm_client::main),
    ("cloudhsm_mgmt_util", cloudhsm_mgmt_util::main),
    ("configure", configure::main),
    ("configure-cli", || configure_component::main(Component::Cli)),
    ("configure-dyn", || configure_component::main(Component::OpensslEngine)),
    ("configure-jce", || configure_component::main(Component::Jce)),
    ("configure-openssl-provider", || configure_component::main(Component::OpensslProvider)),
    ("configure-pkcs11", || configure_component::main(Component::Pkcs11)),
    ("hsmd", || hsmd::main(None)),
    ("key_mgmt_util", key_mgmt_util::main),
];

/// Runs the program by whose name the executable was called (`argv[0]`). If that is no program's name, the name of the
/// executable's file decides, which for a symbolic link is that of its target. If neither matches, `hsmd` runs.
pub fn main() -> ExitCode {
    named_program().map_or_else(|| hsmd::main(Some(&unknown_name_note())), |main| main())
}

/// Returns the note that explains why `hsmd` runs although the executable has another name.
fn unknown_name_note() -> String {
    let name = names().next().unwrap_or_default();
    let programs = PROGRAMS.map(|(program, _)| program).join(", ");
    format!(
        "{name} runs as hsmd, because this executable holds several programs and chooses one by its file name.\n\
         To run another, give it a name that begins with that program's: {programs}\n"
    )
}

/// Returns the `main` function of the program that the executable is named after.
///
/// A name only has to begin with the program's, because a wrapper script moves the original to a name such as
/// `cloudhsm_mgmt_util.real`. The longest match wins, so `configure-cli` does not run `configure`.
fn named_program() -> Option<Main> {
    names().find_map(|name| {
        let matches = PROGRAMS.into_iter().filter(|(program, _)| name.starts_with(program));
        matches.max_by_key(|(program, _)| program.len()).map(|(_, main)| main)
    })
}

/// Returns the name by which the executable was called, and then the name of its file, both without a directory.
fn names() -> impl Iterator<Item = String> {
    let called = env::args_os().next().map(PathBuf::from);
    let paths = called.into_iter().chain(executable::path());
    paths.filter_map(|path| Some(path.file_name()?.to_string_lossy().into_owned()))
}
