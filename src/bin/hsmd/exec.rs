//! `hsmd exec`: a program with a cluster of its own, as a test suite needs one.

use std::env;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{self, Command};
use std::sync::Arc;

use client::ask::{Unchanged, change};
use client::cluster::Cluster;
use client::interrupt::Interrupt;
use client::login::{log_in, outcome};
use cloudhsm::dev::{Dev, TypeArguments};
use protocol::Secret;
use protocol::session::Login;
use protocol::user::{ChangePassword, CreateUser, UserType};
use serde::Serialize;
use wire::Limits;

use super::{ignore_signals, runtime, text};
use cloudhsm::console::report;
use cloudhsm::plural::counted;
use hsmd::engine::Violations;
use hsmd::provisioning::client_files::configs;

/// The users of the cluster. It is on this machine alone, and gone with the program.
const OFFICER: (&str, &str) = ("admin", "password1");
const PIN: (&str, &str) = ("app", "password1");

/// The help's list of what the program finds in its environment.
pub(crate) const VARIABLES: &str = "\
The program's environment:
  PKCS11_MODULE_PATH        the PKCS #11 library
  CLOUDHSM_CONFIG_FILENAME  its configuration
  CLOUDHSM_PIN              user:password of a crypto user
  CLOUDHSM_ROLE             crypto-user, for cloudhsm-cli
  CLOUDHSM_CONSOLE_CONFIG   for cloudhsm_mgmt_util, with the CO admin, password1
  CLOUDHSM_CLUSTER_DIR      the cluster's directory, for `hsmd fault`";

#[derive(clap::Args)]
pub(crate) struct Exec {
    /// The number of HSMs
    #[arg(long, default_value_t = 2)]
    nodes: u32,
    #[command(flatten)]
    kind: TypeArguments,
    /// The program and its arguments
    #[arg(required = true, trailing_var_arg = true, allow_hyphen_values = true, value_name = "PROGRAM")]
    command: Vec<String>,
}

/// Runs a program, and exits as it does.
pub(crate) fn exec(Exec { nodes, kind, command }: Exec) -> Result<(), String> {
    let (program, arguments) = command.split_first().ok_or("a program is missing")?;
    // Ctrl-C ends the program, which this one outlives.
    ignore_signals()?;
    let home = tempfile::Builder::new().prefix("hsmd-exec-").tempdir().map_err(text)?;
    let folder = home.path().join("cluster");
    let violations = Arc::default();
    let dev = Dev::start_throwaway(kind, nodes, &folder, &violations).map_err(text)?;
    let [console, applications] = write_configs(&dev, &folder)?;
    create_users(&dev)?;

    let mut child = Command::new(program);
    child.args(arguments);
    child.env("CLOUDHSM_CONFIG_FILENAME", &applications).env("CLOUDHSM_PIN", format!("{}:{}", PIN.0, PIN.1));
    child.env("CLOUDHSM_CONSOLE_CONFIG", &console).env("CLOUDHSM_ROLE", "crypto-user");
    child.env(super::fault::DIRECTORY, &folder);
    match library() {
        Ok(library) => drop(child.env("PKCS11_MODULE_PATH", library)),
        Err(warning) => report(&warning),
    }
    let ended = child.status().map_err(|error| format!("{program}: {}", files::without_number(&error)));
    dev.stop();
    drop(home);
    if matches!(kind.chosen(), Ok(None)) {
        report_violations(&violations);
    }
    match ended?.code() {
        Some(0) => Ok(()),
        // As a shell says it of a program that a signal ended.
        code => process::exit(code.unwrap_or(128)),
    }
}

fn report_violations(violations: &Violations) {
    let counts = violations.counts();
    if counts.is_empty() {
        return;
    }
    report(
        "hsmd: AWS CloudHSM would have rejected these requests (--hsm-type and --mode reject them here too):",
    );
    for (row, count) in counts {
        let types: Vec<_> = row.types.iter().map(ToString::to_string).collect();
        let requests = counted(usize::try_from(count).unwrap_or(usize::MAX), "request");
        report(&format!(
            "  {}: {requests}\n    rejected by: {}\n    instead: {}",
            row.operation,
            types.join(", "),
            row.remedy
        ));
    }
}

/// Writes the configurations of the consoles and of the PKCS #11 library, with the ports that the system chose.
fn write_configs(dev: &Dev, folder: &Path) -> Result<[PathBuf; 2], String> {
    let (console, applications) = configs(&dev.members(), folder);
    Ok([write(folder.join("console.cfg"), &console)?, write(folder.join("applications.cfg"), &applications)?])
}

fn write(path: PathBuf, config: &impl Serialize) -> Result<PathBuf, String> {
    let config = serde_json::to_vec_pretty(config).map_err(text)?;
    fs::write(&path, config).map_err(text).map(|()| path)
}

/// Activates the cluster, and creates the crypto user.
fn create_users(dev: &Dev) -> Result<(), String> {
    runtime()?.block_on(async {
        let mut cluster = Cluster::new(dev.dials.clone(), Limits::default(), Interrupt::default());
        let everywhere = cluster.everywhere();
        cluster.open(&everywhere, |_| (), |_, _| ()).await;
        let secret = |password: &str| Secret::new(password.to_owned());
        let (name, second_factor) = (OFFICER.0.to_owned(), None);
        let login = |user_type, password: &str| Login {
            user_type,
            name: name.clone(),
            password: secret(password),
            second_factor: None,
        };
        let failed = |failure: Option<&client::cluster::Failure>| failure.map_or_else(String::new, text);
        let first = log_in(&mut cluster, login(UserType::PreCo, "password")).await.map_err(text)?;
        outcome(&first).map_err(failed)?;
        let (user_type, password) = (UserType::PreCo, secret(OFFICER.1));
        let activate = ChangePassword { user_type, name: name.clone(), password, second_factor };
        done(change(&mut cluster, &everywhere, activate).await)?;
        let officer = log_in(&mut cluster, login(UserType::Co, OFFICER.1)).await.map_err(text)?;
        outcome(&officer).map_err(failed)?;
        let (name, password) = (PIN.0.to_owned(), secret(PIN.1));
        let user = CreateUser { user_type: UserType::Cu, name, password, second_factor: None };
        done(change(&mut cluster, &everywhere, user).await)
    })
}

fn done<R>(changed: Result<client::ask::Answers<R>, Unchanged<R>>) -> Result<(), String> {
    match changed {
        Ok(answers) => answers.into_iter().try_for_each(|(_, answer)| answer.map(drop).map_err(text)),
        Err(Unchanged::Unaskable(reason)) => Err(text(reason)),
        Err(Unchanged::Refused(answers)) => Err(answers
            .into_iter()
            .filter_map(|(_, answer)| answer.err())
            .map(text)
            .collect::<Vec<_>>()
            .join("; ")),
    }
}

/// The PKCS #11 library: beside this program, as cargo builds it, or where the package puts it.
fn library() -> Result<PathBuf, String> {
    let program = env::current_exe().unwrap_or_default();
    let name = format!("libcloudhsm_pkcs11{}", env::consts::DLL_SUFFIX);
    // Installed beside the programs, or as cargo leaves it after a build for tests.
    let places = ["", "../lib", "deps"].map(|place| program.with_file_name(place).join(&name));
    places.iter().find(|path| path.exists()).cloned().ok_or_else(|| {
        let [beside, installed, _] = places.each_ref().map(|path| path.display());
        let effect = env::var("PKCS11_MODULE_PATH")
            .map_or_else(|_| "is not set".to_owned(), |other| format!("still names {other}"));
        format!(
            "hsmd: warning: no PKCS #11 library at {beside} or {installed}, so PKCS11_MODULE_PATH {effect}\n\
             `cargo install` omits it: run `cargo build --release`, and copy target/release/{name} there"
        )
    })
}
