//! Runs the printed commands through `sh` and the real `cloudhsm-cli`.

use std::env;
use std::io::Write;
use std::path::Path;
use std::process::{Command, Stdio};

use serde_json::{Deserializer, Value};
use tempfile::NamedTempFile;

use super::preparation::Prepared;
use super::{ProofError, SCRATCH};
use crate::shell::Tool;
use crate::testbed::Site;
use crate::translate::line::quoted;
use crate::translate::output::call;
use crate::translate::source::Session;
use crate::translate::state::Origin;
use crate::translate::variable::is_identifier;
use crate::translate::{Translated, Translation};

/// For each line of a session, why it failed.
pub(super) fn run(
    translation: &Translation,
    (session, translated): (&Session, &Translated),
    prepared: &Prepared,
    scratch: &Path,
) -> Result<Vec<Option<String>>, ProofError> {
    let cli = env::current_exe()?.with_file_name(Tool::Cli.name());
    let programs = cli.parent().filter(|_| cli.is_file()).ok_or(ProofError::NoCli)?;
    let config =
        prepared.testbed.cli_config((!translated.is_across).then_some(Site::Original))?.display().to_string();
    let path = format!("{}:{}", programs.display(), env::var("PATH").unwrap_or_default());
    let configs =
        translation.state.variables.iter().filter(|variable| matches!(variable.origin, Origin::Config(_)));
    // Last, so that no variable of the script leads to a real cluster or a real file.
    let ours =
        [("PATH", &path), ("CLOUDHSM_CONFIG_FILENAME", &config), (SCRATCH, &scratch.display().to_string())];
    let values = prepared
        .values
        .iter()
        .map(|(name, value)| (name.as_str(), value))
        .filter(|(name, _)| is_identifier(name));
    let values = values.chain(configs.map(|variable| (variable.name.as_str(), &config))).chain(ours);
    let assignments: String = values.map(|(name, value)| format!("{name}={}\n", quoted(value))).collect();
    let (call, mut script) = (call(session, translated, ""), NamedTempFile::new()?);
    write!(
        script,
        "{assignments}export PATH CLOUDHSM_CONFIG_FILENAME {SCRATCH}\n{}{call}",
        translation.prelude(&call)
    )?;
    let last = prepared.values.keys().filter_map(|name| name.parse::<u8>().ok()).max().unwrap_or_default();
    let arguments =
        (1..=last).map(|number| prepared.values.get(&number.to_string()).cloned().unwrap_or_default());
    let ended = Command::new("sh").arg(script.path()).args(arguments).stdin(Stdio::null()).output()?;

    let answers = Deserializer::from_slice(&ended.stdout).into_iter::<Value>().map_while(Result::ok);
    let answers: Vec<_> = answers.map(|answer| failure(&answer)).collect();
    let expected =
        translated.steps.iter().flat_map(|step| step.new.lines()).filter(|line| !line.is("quit")).count();
    if answers.len() == expected {
        return Ok(answers);
    }
    // A line without an answer was not accepted, and the others cannot be told apart.
    let why = String::from_utf8_lossy(&ended.stderr);
    let why =
        why.lines().find(|line| line.contains("error")).or_else(|| why.lines().next()).unwrap_or_default();
    Ok(vec![
        Some(format!("cloudhsm-cli ran {} of the session's {expected} commands: {why}", answers.len()));
        expected
    ])
}

fn failure(answer: &Value) -> Option<String> {
    let has_failed = answer.get("error_code") != Some(&Value::from(0));
    has_failed.then(|| answer.get("data").and_then(Value::as_str).unwrap_or_default().to_owned())
}
