//! The new side of a check: runs the generated commands through `sh` and the real `cloudhsm-cli`.

use std::env;
use std::io::Write;
use std::path::Path;
use std::process::{Command, Stdio};

use serde_json::{Deserializer, Value};
use tempfile::NamedTempFile;

use super::preparation::PreparedCluster;
use super::{ProofError, SCRATCH};
use crate::executable;
use crate::tools::Tool;
use crate::translate::line::quoted;
use crate::translate::output::call;
use crate::translate::source::Session;
use crate::translate::state::Origin;
use crate::translate::variable::is_identifier;
use crate::translate::{Translated, Translation};

/// Runs the translation of a session. Returns one result for each new line except `quit`: the error message, or `None`
/// if the line succeeded. The files that the commands write go to the directory `scratch`.
pub(super) fn run(
    translation: &Translation,
    (session, translated): (&Session, &Translated),
    prepared: &PreparedCluster,
    scratch: &Path,
) -> Result<Vec<Option<String>>, ProofError> {
    let cli = executable::path()?.with_file_name(Tool::Cli.name());
    let cli_directory = cli.parent().filter(|_| cli.is_file()).ok_or(ProofError::NoCli)?;

    let config = prepared.runner.clusters.cli_config(translated.site)?.display().to_string();
    let path = format!("{}:{}", cli_directory.display(), env::var("PATH").unwrap_or_default());
    let config_variables =
        translation.state.variables.iter().filter(|variable| matches!(variable.origin, Origin::Config(_)));
    // These are assigned last, so that no variable of the script can point to a real cluster or file.
    let overrides =
        [("PATH", &path), ("CLOUDHSM_CONFIG_FILENAME", &config), (SCRATCH, &scratch.display().to_string())];
    let values = prepared
        .values
        .iter()
        .map(|(name, value)| (name.as_str(), value))
        .filter(|(name, _)| is_identifier(name));
    let values =
        values.chain(config_variables.map(|variable| (variable.name.as_str(), &config))).chain(overrides);
    let assignments: String = values.map(|(name, value)| format!("{name}={}\n", quoted(value))).collect();

    let on_failure = "";
    let call = call(session, translated, on_failure);
    let mut script = NamedTempFile::new()?;
    write!(
        script,
        "{assignments}export PATH CLOUDHSM_CONFIG_FILENAME {SCRATCH}\n{}{call}",
        translation.prelude(&call)
    )?;

    // The variables whose names are numbers, such as `$1`, cannot be assigned. They are passed as arguments.
    let last_argument =
        prepared.values.keys().filter_map(|name| name.parse::<u8>().ok()).max().unwrap_or_default();
    let arguments = (1..=last_argument)
        .map(|number| prepared.values.get(&number.to_string()).cloned().unwrap_or_default());
    let output = Command::new("sh").arg(script.path()).args(arguments).stdin(Stdio::null()).output()?;

    // `cloudhsm-cli` prints one JSON value for each command that it runs.
    let results = Deserializer::from_slice(&output.stdout).into_iter::<Value>().map_while(Result::ok);
    let results: Vec<_> = results.map(|result| failure(&result)).collect();
    let expected =
        translated.steps.iter().flat_map(|step| step.new.lines()).filter(|line| !line.is("quit")).count();
    if results.len() == expected {
        return Ok(results);
    }

    // A line with invalid arguments prints no JSON. The remaining results then cannot be matched to their lines, so
    // every line is reported as failed.
    let reason = String::from_utf8_lossy(&output.stderr);
    let reason = reason
        .lines()
        .find(|line| line.contains("error"))
        .or_else(|| reason.lines().next())
        .unwrap_or_default();
    Ok(vec![
        Some(format!("cloudhsm-cli ran {} of the session's {expected} commands: {reason}", results.len()));
        expected
    ])
}

/// Returns the error message in the JSON result of a command, or `None` if the command succeeded.
fn failure(result: &Value) -> Option<String> {
    let has_failed = result.get("error_code") != Some(&Value::from(0));
    has_failed.then(|| result.get("data").and_then(Value::as_str).unwrap_or_default().to_owned())
}
