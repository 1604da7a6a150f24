//! Injects faults into running HSMs, in this process or in another.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Weak;
use std::thread;

use tokio::runtime::Handle;

use super::fault::FaultId;
use super::spec::{FaultKind, FaultSpec};
use crate::serving::control::{self, ControlRequest};
use crate::serving::fault_request::{FaultRequest, STOPPED, execute};
use crate::serving::run::RunningHsm;
use crate::serving::shared::Shared;
use crate::storage::directory::{DirectoryError, hsm_directories};
use files::layout::CLONE_DIRECTORY;
use files::os_error_text;
use hsm::{Choice, LostObject};

/// Injects faults into one running HSM.
#[derive(Clone)]
pub struct Injector(Route);

#[derive(Clone)]
enum Route {
    /// The HSM runs in this process, on this runtime.
    Local(Weak<Shared>, Handle),
    /// The HSM is reached through the control socket in this directory.
    Socket(PathBuf),
}

/// An error from injecting a fault.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum InjectError {
    /// The server number is out of range. Servers are numbered from 0.
    #[error("there is no server {number}; the last is {last}")]
    #[expect(missing_docs, reason = "the names are self-explanatory")]
    NoServer { number: usize, last: usize },
    /// Nothing listens on the control socket in this directory.
    #[error("{}: the HSM is not running", .0.display())]
    NotRunning(PathBuf),
    /// The control socket in this directory failed.
    #[error("{directory}: {error}", directory = .0.display(), error = os_error_text(.1))]
    Control(PathBuf, io::Error),
    /// The HSM rejected the fault, for example because the user does not exist.
    #[error("{0}")]
    Refused(String),
}

/// Injects a fault into one server or into all. Returns the number of servers affected, once the fault is in effect.
/// With an `id`, [`Injector::unfired`] can later tell whether the fault has fired.
///
/// # Errors
///
/// Fails if the server does not exist, or rejects the fault.
pub fn inject(servers: &[Injector], fault: &FaultSpec, id: Option<FaultId>) -> Result<usize, InjectError> {
    let chosen = select(servers, fault)?;
    chosen.iter().try_for_each(|server| server.inject(fault, id))?;
    Ok(chosen.len())
}

/// Like [`inject`], for HSMs that keep their data. If the fault removes a user or a key, `report` gets a sentence that
/// says so, even if the fault then fails on a later server.
///
/// # Errors
///
/// See [`inject`].
pub fn inject_and_report_loss(
    servers: &[Injector],
    fault: &FaultSpec,
    id: Option<FaultId>,
    report: impl FnOnce(&str),
) -> Result<usize, InjectError> {
    let FaultKind::Lacks(lost) = &fault.what else { return inject(servers, fault, id) };
    let lost = match lost {
        LostObject::Key(handle) => format!("key {handle}"),
        LostObject::User(user_type, name) => format!("{user_type} {name}"),
    };

    let mut affected = Vec::new();
    let mut numbered = select(servers, fault)?.iter().zip(fault.server.unwrap_or_default()..);
    let result = numbered.try_for_each(|(server, number)| {
        server.inject(fault, id).map(|()| affected.push(format!("server {number}")))
    });
    if !affected.is_empty() {
        report(&format!(
            "removed {lost} from {}; it can return only from another HSM that has it",
            affected.join(", ")
        ));
    }
    result.map(|()| affected.len())
}

/// Returns whether a fault that [counts requests](super::FaultKind::counts_requests) has fired since it was
/// last injected. A fault for all servers has fired if it has fired on any of them.
///
/// # Errors
///
/// Fails if a server does not exist, does not respond, or has not had this fault.
pub fn has_fired(servers: &[Injector], fault: &FaultSpec) -> Result<bool, InjectError> {
    for server in select(servers, fault)? {
        // The response lists the fault if it has fired, and is empty otherwise.
        let fired = server.send(FaultRequest::Fired(fault.to_string()))?;
        if !fired.is_empty() {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns the servers that a fault applies to.
fn select<'a>(servers: &'a [Injector], fault: &FaultSpec) -> Result<&'a [Injector], InjectError> {
    let Some(number) = fault.server else { return Ok(servers) };
    let last = servers.len().saturating_sub(1);
    servers.get(number..=number).ok_or(InjectError::NoServer { number, last })
}

impl Injector {
    /// Returns the injector for an HSM in this process. `runtime` must have worker threads.
    #[must_use]
    pub fn of(hsm: &RunningHsm, runtime: &Handle) -> Self {
        Self(Route::Local(Weak::clone(&hsm.shared), runtime.clone()))
    }

    /// Returns the injector for the HSM that runs in a directory.
    #[must_use]
    pub fn at(hsm: &Path) -> Self {
        Self(Route::Socket(hsm.to_owned()))
    }

    /// Returns the injectors for the HSMs in a directory, followed by those of its temporary clone.
    ///
    /// # Errors
    ///
    /// Fails if the directory holds neither a cluster nor an HSM.
    pub fn all_in(directory: &Path) -> Result<Vec<Self>, DirectoryError> {
        let clone = hsm_directories(&directory.join(CLONE_DIRECTORY)).unwrap_or_default();
        Ok(hsm_directories(directory)?.into_iter().chain(clone).map(|hsm| Self(Route::Socket(hsm))).collect())
    }

    /// Returns the faults that no request or connection has triggered yet.
    ///
    /// # Errors
    ///
    /// Fails if the HSM does not respond.
    pub fn unfired(&self) -> Result<Vec<FaultId>, InjectError> {
        self.send(FaultRequest::Report)
    }

    /// Checks that the HSM could give the chosen handle to a new key, or the chosen ID to a new user.
    ///
    /// # Errors
    ///
    /// Fails if the HSM could not use the number, is not part of a test cluster, or does not respond.
    pub fn check_choice(&self, choice: Choice) -> Result<(), InjectError> {
        self.send(FaultRequest::CheckChoice(choice)).map(drop)
    }

    /// Closes all connections, and returns once the HSM has ended their sessions.
    pub fn close_connections(&self) {
        // An error is ignored, because an HSM that has stopped has no connections.
        let _ = self.send(FaultRequest::Inject("server all restarts".to_owned(), None));
    }

    fn inject(&self, fault: &FaultSpec, id: Option<FaultId>) -> Result<(), InjectError> {
        self.send(FaultRequest::Inject(fault.to_string(), id)).map(drop)
    }

    fn send(&self, request: FaultRequest) -> Result<Vec<FaultId>, InjectError> {
        let response = match &self.0 {
            Route::Socket(directory) => control::request(directory, &ControlRequest::Fault(request))
                .map_err(|error| InjectError::Control(directory.clone(), error))?
                .ok_or_else(|| InjectError::NotRunning(directory.clone()))?,
            // The caller may be inside a runtime, where `block_on` would panic, so another thread waits for the result.
            Route::Local(hsm, runtime) => {
                thread::scope(|scope| scope.spawn(|| runtime.block_on(execute(hsm, request))).join())
                    .unwrap_or_else(|_| Err(STOPPED.to_owned()))
            }
        };
        response.map_err(InjectError::Refused)
    }
}
