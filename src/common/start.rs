//! Advice if no HSM responds.

use std::path::Path;

use crate::sanitize::shell_argument;
use client::Error;
use client::cluster::{Dial, Owner};
use hsmd::storage::directory::hsm_directories;

/// Returns the command that starts the HSMs, or `None` for a development cluster, which runs in the program itself.
pub(crate) fn start_advice(dial: &Dial) -> Option<String> {
    let Owner::File(certificate) = &dial.owner else { return None };
    // The configurations of a cluster's directory use the CA certificate beside its HSMs.
    let directory = certificate.with_file_name("");
    let directory =
        if directory == Path::new("") { Path::new(".") } else { directory.components().as_path() };
    Some(match hsm_directories(directory) {
        Ok(_) => format!("`hsmd run {}` starts the HSMs, if they are stopped", shell_argument(directory)),
        Err(_) => "`hsmd run DIR` starts the HSMs of a cluster's directory, if they are stopped".to_owned(),
    })
}

/// Returns the [`start_advice`] if a client of these HSMs could not connect because none has responded.
pub(crate) fn start_advice_after(error: &Error, seeds: &[Dial]) -> Option<String> {
    // The client also counts an HSM as unreachable if it rejects its certificate, and only the text says so.
    if !matches!(error, Error::Unreachable(_)) || error.to_string().to_lowercase().contains("certificate") {
        return None;
    }
    start_advice(seeds.first()?)
}
