//! `hsmd status`: shows which HSMs of a directory are running, and whether those are healthy.

use std::path::Path;

use serde::Serialize;

use files::unreadable;
use hsmd::provisioning::member_list::{MemberDefect, list_members};
use hsmd::serving::socket::is_served;
use hsmd::storage::directory::DirectoryError;

use super::address::address;
use super::drift::{self, Probe};
use super::error::HsmdError;
use super::log::{LogFormat, warn};
use super::print;

pub(super) const DETAILS: &str = "\
The exit code is 0 if all HSMs run and are healthy, and 1 if one is stopped or damaged.
It is 3 if all run, but one does not respond, refuses changes, or is of another release.
An HSM that has missed a change of users is named with the repair, but counts as healthy.";

/// The status of one HSM, which is also its JSON object.
#[derive(Serialize)]
struct Row {
    hsm: String,
    node_id: Option<u32>,
    address: Option<String>,
    /// `running`, `stopped`, `missing`, `replaced` or `unknown`.
    state: &'static str,
    /// What is wrong besides the state.
    problem: Option<String>,
}

pub(super) fn run(dir: &Path, json: bool, format: LogFormat) -> Result<(), HsmdError> {
    let members = list_members(dir)?;
    let probes = drift::probe(&members);
    let drift = drift::compare(dir, &members, &probes);

    let mut rows = Vec::new();
    let mut errors = Vec::new();
    let mut stopped = Vec::new();
    let mut ailing = Vec::new();
    for (position, (hsm, Probe { ailment, .. })) in members.into_iter().zip(probes).enumerate() {
        let damaged = || Some("its settings are damaged".to_owned());
        let (state, problem) = match (&hsm.settings, is_served(&hsm.directory)) {
            (Err(MemberDefect::Missing(_)), _) => ("missing", None),
            (Err(MemberDefect::Foreign(_)), _) => ("replaced", None),
            (_, Err(error)) => {
                errors.push(DirectoryError::from(unreadable(&hsm.directory)(error)).into());
                ("unknown", None)
            }
            (Err(_), Ok(true)) => ("running", damaged()),
            (Err(_), Ok(false)) => ("stopped", damaged()),
            (Ok(_), Ok(true)) => {
                ailing.extend(ailment.map(|_| hsm.name()));
                let missed =
                    drift.behind.contains(&position).then(|| "it has missed a change of users".to_owned());
                ("running", ailment.map(|ailment| ailment.to_string()).or(missed))
            }
            (Ok(_), Ok(false)) => {
                stopped.push(hsm.name());
                ("stopped", hsm.is_address_in_use().then(|| "its address is in use".to_owned()))
            }
        };
        let node_id = hsm.entry.as_ref().map(|member| member.node_id);
        let address = hsm.entry.as_ref().map(|member| address(&hsm, member));
        rows.push(Row { hsm: hsm.name(), node_id, address, state, problem });
        errors.extend(hsm.settings.err().map(HsmdError::from));
    }

    let json_line = |row| format!("{}\n", serde_json::json!(row));
    print(&if json { rows.iter().map(json_line).collect() } else { table(&rows) })?;
    drift.warnings.iter().for_each(|warning| warn(warning, format));
    if !stopped.is_empty() {
        errors.push(HsmdError::NotRunning(stopped));
    }
    HsmdError::of_all(errors)?;
    if ailing.is_empty() { Ok(()) } else { Err(HsmdError::Unhealthy(ailing)) }
}

fn table(rows: &[Row]) -> String {
    let header = ["HSM", "NODE", "ADDRESS", "STATE"].map(str::to_owned);
    let rows = Vec::from_iter([header].into_iter().chain(rows.iter().map(Row::cells)));
    let name_width = rows.iter().map(|[name, ..]| name.len()).max().unwrap_or_default();
    let address_width = rows.iter().map(|[.., address, _]| address.len()).max().unwrap_or_default();
    let line = |[name, node, address, state]: &[String; 4]| {
        format!("{name:name_width$}  {node:5} {address:address_width$}  {state}\n")
    };
    rows.iter().map(line).collect()
}

impl Row {
    fn cells(&self) -> [String; 4] {
        let state = match (self.state, &self.problem) {
            ("replaced", _) => "replaced by another cluster's HSM".to_owned(),
            (state, Some(problem)) => format!("{state}, but {problem}"),
            (state, None) => state.to_owned(),
        };
        let or_unknown = |value: Option<String>| value.unwrap_or_else(|| "?".to_owned());
        [
            self.hsm.clone(),
            or_unknown(self.node_id.map(|id| id.to_string())),
            or_unknown(self.address.clone()),
            state,
        ]
    }
}
