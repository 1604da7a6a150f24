//! A fixture: a SoftHSM token, and `pkcs11-tool` to access it.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use tempfile::TempDir;

use super::hsms::directory;
use super::process::{is_installed, run};

/// The peer's name in the table.
pub(crate) const PEER: &str = "SoftHSM";

/// The programs that the comparison needs.
pub(crate) const REQUIRED: &str = "softhsm2-util, its module and pkcs11-tool";

const MODULES: [&str; 3] = [
    "/usr/lib/softhsm/libsofthsm2.so",
    "/usr/lib64/pkcs11/libsofthsm2.so",
    "/usr/local/lib/softhsm/libsofthsm2.so",
];

/// A token in a temporary directory.
pub(crate) struct SoftHsm {
    directory: TempDir,
    pub(crate) module: &'static str,
}

/// The user PIN.
pub(crate) const PIN: &str = "12345678";

impl SoftHsm {
    /// Creates a token with `count` AES keys, or returns `None` if SoftHSM is not installed. Generating them all would
    /// take hours, so one key's file is copied.
    pub(crate) fn with_keys(count: usize) -> Option<Self> {
        if !is_installed("softhsm2-util") || !is_installed("pkcs11-tool") {
            return None;
        }
        let soft_hsm = Self::new()?;
        run(soft_hsm.tool().args(["--keygen", "--key-type", "AES:32", "--label", "key"]));
        soft_hsm.copy_key(&soft_hsm.directory.path().join("tokens"), count);
        Some(soft_hsm)
    }

    /// Creates an empty token, or returns `None` if SoftHSM's module is not installed.
    pub(crate) fn new() -> Option<Self> {
        let module = MODULES.into_iter().find(|module| Path::new(module).exists())?;
        let soft_hsm = Self { directory: directory(), module };
        let tokens = soft_hsm.directory.path().join("tokens");
        fs::create_dir(&tokens).unwrap();
        let config = format!("directories.tokendir = {}\nobjectstore.backend = file\n", tokens.display());
        fs::write(soft_hsm.config(), config).unwrap();
        let init = ["--init-token", "--free", "--label", "speed", "--so-pin", PIN, "--pin", PIN];
        run(soft_hsm.with_config("softhsm2-util").args(init));
        Some(soft_hsm)
    }

    /// Returns a `pkcs11-tool` command that logs in to this token.
    pub(crate) fn tool(&self) -> Command {
        let mut tool = self.with_config("pkcs11-tool");
        tool.args(["--module", self.module, "--token-label", "speed", "--login", "--pin", PIN]);
        tool
    }

    /// Returns a command whose environment selects this token.
    pub(crate) fn with_config(&self, program: &str) -> Command {
        let mut command = Command::new(program);
        command.env("SOFTHSM2_CONF", self.config());
        command
    }

    fn config(&self) -> PathBuf {
        self.directory.path().join("softhsm2.conf")
    }

    fn copy_key(&self, tokens: &Path, count: usize) {
        let token = only(tokens, |_| true);
        let key = only(&token, |name| name.ends_with(".object") && name != "token.object");
        for copy in 1..count {
            fs::copy(&key, token.join(format!("00000000-0000-0000-0000-{copy:012x}.object"))).unwrap();
        }
    }
}

fn only(directory: &Path, is_match: impl Fn(&str) -> bool) -> PathBuf {
    let mut entries = fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path());
    entries.find(|path| is_match(&path.file_name().unwrap().to_string_lossy())).unwrap()
}
