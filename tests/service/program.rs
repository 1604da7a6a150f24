//! Runs `hsmd service` on the account that a fixture has prepared.

use std::fs;
use std::path::PathBuf;

use serde_json::Value;
use testutils::process::{Process, hsmd, utf8};

use crate::account::Fixture;

impl Fixture {
    /// Closes the account in this process, so that the program can open it.
    pub(crate) async fn close(&mut self) {
        self.account.take().unwrap().close().await;
    }

    /// Returns a path in the account's directory.
    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join("account").join(name)
    }

    /// Starts the service, and waits until it is ready.
    pub(crate) fn start_service(&self) -> Process {
        let mut command = hsmd(&["service", "--listen", "127.0.0.1:0", "--port", &self.port.to_string()]);
        let service = Process::start(command.args(["--dir", utf8(&self.path(""))]));
        service.wait_for_log(": ready");
        service
    }

    /// Edits `account.json`.
    pub(crate) fn edit_state(&self, change: impl FnOnce(&mut Value)) {
        let path = self.path("account.json");
        let mut state = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
        change(&mut state);
        fs::write(path, state.to_string()).unwrap();
    }
}

/// Stops the service, and returns its log.
pub(crate) fn stop(service: Process) -> String {
    service.signal("-TERM");
    service.end().with_code(0).stderr
}
