//! The build that is measured: Cargo's, or the package that is installed in the directory `BENCH_PREFIX`.

use std::env;
use std::path::{Path, PathBuf};
use std::process::Command;

use testutils::built;

use super::process::output;

/// Returns a command that runs one of the programs.
pub(crate) fn program(name: &str) -> Command {
    Command::new(installed("bin", name).unwrap_or_else(|| built::directory().join(name)))
}

/// Returns the path of one of the libraries.
pub(crate) fn library(name: &str) -> PathBuf {
    installed("lib", name).unwrap_or_else(|| built::directory().join(name))
}

/// Returns the path of the JCE provider's jar. For Cargo's build, it is created in `directory`.
pub(crate) fn jar(directory: &Path) -> PathBuf {
    installed("java", concat!("cloudhsm-jce-", env!("CARGO_PKG_VERSION"), ".jar")).unwrap_or_else(|| {
        let build_jar = concat!(env!("CARGO_MANIFEST_DIR"), "/java/build-jar");
        output(Command::new(build_jar).arg(built::directory()).arg(directory)).trim().into()
    })
}

fn installed(directory: &str, name: &str) -> Option<PathBuf> {
    Some(Path::new(&env::var_os("BENCH_PREFIX")?).join(directory).join(name))
}
