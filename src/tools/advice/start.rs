//! Advice on how to start the HSMs, for a tool that cannot reach them.

use std::path::Path;

use super::daemon_control::{UNIT_DIRECTORY, is_unit_set_up, start_command};
use client::Error;
use client::cluster::{Dial, Owner};
use files::config::Home;
use files::creation_time;
use hsmd::provisioning::member_list::list_members;
use protocol::message::{CLIENT_PORT, PORT};

/// Returns the command that starts the HSMs, given the reasons why they were not reached. Returns `None` if a reason
/// shows that an HSM is running, and for a development cluster, which runs in the program itself. `dial` has the
/// connection settings of one of the HSMs.
pub(crate) fn start_advice<'r>(dial: &Dial, reasons: impl IntoIterator<Item = &'r str>) -> Option<String> {
    // A running HSM also counts as unreachable if it refuses the client's certificate, or if the CA certificate cannot
    // be read to authenticate it. The public errors say so only in their text, which is that of `OpenError` or of
    // `AnchorError`. A stopped HSM gives the error of its connection instead, whatever the state of the CA file.
    let ca_error = dial.anchor().err().map(|error| error.to_string());
    for reason in reasons {
        let is_about_ca_file = ca_error.as_ref().is_some_and(|error| reason.contains(error));
        if is_about_ca_file || reason.to_lowercase().contains("certificate") {
            return None;
        }
    }

    let Owner::File(certificate) = &dial.owner else { return None };
    if is_out_of_test(dial) {
        return Some(
            "Under `hsmd exec`, name the test cluster, \"$CLOUDHSM_CLUSTER_DIR\", or start the HSMs that this run has \
             made; run a step for a lasting cluster outside `hsmd exec`"
                .to_owned(),
        );
    }
    // A cluster's directory holds both the HSMs and the CA certificate that its configuration files name. So the
    // certificate's directory is the best guess. `components` removes the slash at its end.
    let directory = certificate.with_file_name("");
    let directory =
        if directory == Path::new("") { Path::new(".") } else { directory.components().as_path() };
    if has_hsm_at(directory, dial) {
        return Some(format!("`{}` starts the HSMs, if they are stopped", start_command(directory)));
    }

    // No HSM is known to have this address, so the entry itself may be wrong.
    let mut advice =
        "Check the hostname and the port of the configuration's entry. If they are right, `hsmd start DIR` \
                      starts the HSMs of a cluster's directory"
            .to_owned();
    if is_unit_set_up() {
        advice.push_str(&format!("; for {UNIT_DIRECTORY}, use systemctl instead"));
    }
    Some(advice)
}

/// Returns whether the program runs under `hsmd exec`, and its configuration is not in a cluster's directory that this
/// run has made. Starting the HSMs would then not help, because the program would refuse them.
fn is_out_of_test(dial: &Dial) -> bool {
    let Some(run) = dial.exec_run() else { return false };
    let Some(Home(directory)) = &dial.home else { return true };
    run.directory.as_ref() != Some(directory) && !creation_time(directory).is_some_and(|it| run.has_made(it))
}

/// Returns whether one of a directory's HSMs has this address. The CA certificate alone does not prove that, because
/// the entry for a clone may name the certificate in its source's directory.
fn has_hsm_at(directory: &Path, dial: &Dial) -> bool {
    let is_host = |host: &str| host == dial.hostname || (host == "127.0.0.1" && dial.hostname == "localhost");
    let mut entries = list_members(directory).into_iter().flatten().filter_map(|hsm| hsm.entry);
    entries.any(|entry| is_host(&entry.hostname) && entry.port == dial.port)
}

/// Returns the [`start_advice`] if a client could not connect because no HSM has responded. `seeds` are the configured
/// addresses. A second line lists them with their ports, because the error does not have the ports.
///
/// `has_port_2223` says whether the configuration file has port 2223. A client connects to 2225 in its place, so a
/// tunnel that listens on 2223 has not been tried, and the advice then says so.
pub(crate) fn start_advice_after(error: &Error, seeds: &[Dial], has_port_2223: bool) -> Option<String> {
    if !matches!(error, Error::Unreachable(_)) {
        return None;
    }
    let start = start_advice(seeds.first()?, [error.to_string().as_str()])?;

    let addresses: Vec<_> =
        seeds.iter().map(|seed| format!("{} port {}", seed.hostname, seed.port)).collect();
    let mut advice = format!("{start}\nTried {}", addresses.join(", "));
    if has_port_2223 {
        advice.push_str(&format!(
            "; a configured port {CLIENT_PORT} stands for {PORT}, so give a tunnel another, with \
             configure-cli -a HOST --port PORT"
        ));
    }
    Some(advice)
}
