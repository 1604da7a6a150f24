//! `hsmd exec`: runs a program, such as a test suite, against a test cluster.

use std::env::consts::DLL_SUFFIX;
use std::ffi::OsStr;
use std::net::Ipv4Addr;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::{self, Command};
use std::sync::Arc;
use std::{env, fs, io};

use rustix::io::Errno;

use super::error::HsmdError;
use super::output::report;
use crate::executable;
use crate::hsms::dev::TypeArguments;
use crate::hsms::{ClusterPlan, Storage};
use crate::runner::{Preparation, Runner, Setup};
use crate::tools::advice::ACTIVATED_BY_SETUP;
use files::ExecRun;
use protocol::Secret;

use super::child::Supervisor;
use super::rejections::{ClientReport, Scope};
use super::script::Script;

/// The setup script that is used without `--setup`.
const DEFAULT_SETUP: &str = "createUser CU app password1";

/// Where `cargo build` and the packages put the libraries, relative to this program.
const LIBRARY_DIRECTORIES: [&str; 2] = ["", "../lib"];

/// The help text that lists the program's environment variables.
pub(super) const VARIABLES: &str = "\
Without --setup or --no-setup, the setup is: createUser CU app password1

The program's environment:
  PKCS11_MODULE_PATH        the PKCS #11 library
  CLOUDHSM_CONFIG_FILENAME  its configuration
  CLOUDHSM_PIN              user:password of the first crypto user of the setup
  CLOUDHSM_ROLE             crypto-user, for cloudhsm-cli
  CLOUDHSM_JCE_JAR          the JCE provider's jar, if it is installed or built
  CLOUDHSM_OPENSSL_DIR      a value for OPENSSL_ENGINES and OPENSSL_MODULES
  CLOUDHSM_CONSOLE_CONFIG   for cloudhsm_mgmt_util, with the CO admin, password1 by default
  CLOUDHSM_CLUSTER_DIR      the cluster's directory, for `hsmd fault` and `configure --cluster`";

#[derive(clap::Args)]
pub(super) struct Exec {
    /// Number of HSMs
    #[arg(long, default_value_t = 2)]
    nodes: u32,
    /// Base address; the HSMs, and then a clone's, listen on port 2225 of the addresses that follow it [default: free
    /// ports of 127.0.0.1]
    #[arg(long)]
    net: Option<Ipv4Addr>,
    #[command(flatten)]
    kind: TypeArguments,
    /// Rules by which a cluster without a type reports what AWS would have rejected
    #[arg(long, value_name = "RULES", default_value = "current", hide_short_help = true)]
    report: Scope,
    #[command(flatten)]
    preparation: Preparation,
    /// Leave the cluster unactivated and without a crypto user, for a program that activates it
    #[arg(long, conflicts_with_all = ["setup", "clone"])]
    no_setup: bool,
    /// The program and its arguments
    #[arg(required = true, trailing_var_arg = true, allow_hyphen_values = true, value_name = "PROGRAM")]
    command: Vec<String>,
}

/// Runs a program, and exits with its exit code.
pub(super) fn exec(
    Exec { nodes, net, kind, report: scope, preparation, no_setup, command }: Exec,
) -> Result<(), HsmdError> {
    let (program, arguments) = command.split_first().ok_or(HsmdError::NoProgram)?;
    let setup = match preparation.read_setup()? {
        None if !no_setup => Some(Setup::of(DEFAULT_SETUP)),
        given => given,
    };
    let mut supervisor = Supervisor::start()?;

    // The HSMs count here the requests that AWS CloudHSM would have rejected.
    let violations = Arc::default();
    let plan = ClusterPlan {
        nodes: Some(nodes),
        kind,
        storage: Storage::ForPrograms { violations: Arc::clone(&violations), net },
    };
    let runner = Runner::start_with(plan, setup.as_ref(), &preparation)?;
    warn_if_exposed(&runner);

    let mut child = Command::new(program);
    // The last variable is `CLOUDHSM_CLUSTER_DIR`.
    let environment @ [.., (_, cluster_directory)] = &runner.clusters.environment()?;
    let client_report = ClientReport::create(cluster_directory)?;
    ExecRun::announce(cluster_directory.clone())?;
    if setup.is_some() && runner.is_activated() {
        fs::write(cluster_directory.join(ACTIVATED_BY_SETUP), "")?;
    }
    child.args(arguments).envs(environment.clone());
    set_or_remove(&mut child, "CLOUDHSM_ROLE", setup.map(|_| "crypto-user"));
    set_or_remove(&mut child, "CLOUDHSM_PIN", runner.pin().as_ref().map(Secret::expose));
    name_libraries(&mut child, cluster_directory)?;

    let exit_code = run_program(&mut supervisor, program, &mut child);

    // Warn about each key handle or user ID that a `#! next` directive has chosen, but that no new key or user has
    // taken.
    for choice in runner.clusters.untaken() {
        report(&format!("hsmd: warning: never taken: {choice}"));
    }
    // `process::exit` runs no destructors, so the cluster must be stopped and deleted first.
    drop(runner);
    // With `--hsm-type`, the cluster has itself rejected what AWS would reject, so no report is needed.
    if matches!(kind.chosen(), Ok(None)) {
        client_report.print(&violations, scope);
    }
    match exit_code? {
        0 => Ok(()),
        code => process::exit(code),
    }
}

/// Sets the variables by which a child finds the libraries.
fn name_libraries(child: &mut Command, cluster_directory: &Path) -> io::Result<()> {
    child.envs(find_library_or_warn().map(|library| ("PKCS11_MODULE_PATH", library)));
    child.envs(jce_jar().map(|jar| ("CLOUDHSM_JCE_JAR", jar)));
    set_or_remove(child, "CLOUDHSM_OPENSSL_DIR", openssl_directory(cluster_directory)?);
    Ok(())
}

/// Sets a variable for a child. Without a value, the child does not inherit the variable either.
fn set_or_remove(child: &mut Command, name: impl AsRef<OsStr>, value: Option<impl AsRef<OsStr>>) {
    match value {
        Some(value) => child.env(name, value),
        None => child.env_remove(name),
    };
}

/// Runs `command`, whose program has this name, and returns its exit code.
fn run_program(supervisor: &mut Supervisor, program: &str, command: &mut Command) -> Result<i32, HsmdError> {
    let mut result = supervisor.run(command);

    if !matches!(result, Ok(0))
        && let Some(script) = Script::find(program)
    {
        match (&result, script.defect()) {
            (Err(_), Some(defect)) => return Err(HsmdError::Script { program: program.to_owned(), defect }),
            // With `#!/usr/bin/env bash` and CRLF, `env` starts, and then finds no program `bash\r`.
            (Ok(_), Some(defect)) => report(&format!("hsmd: warning: {program}: {defect}")),
            // The system runs no text file without `#!`. Shells and `env` pass such a file to `sh`.
            (Err(error), None) if Errno::from_io_error(error) == Some(Errno::NOEXEC) => {
                result = supervisor.run(&mut through_shell(&script.path, command));
            }
            (_, None) => {}
        }
    }
    // clap takes the first word that it does not know for the program, even if that word begins with a hyphen.
    if result.is_err() && program.starts_with('-') {
        return Err(HsmdError::UnknownExecOption(program.to_owned()));
    }
    result.map_err(|cause| HsmdError::Spawn { program: program.to_owned(), cause })
}

/// Returns a command in which `sh` runs a script, with the arguments and the environment of `original`.
fn through_shell(script: &Path, original: &Command) -> Command {
    let mut shell = Command::new("/bin/sh");
    shell.arg("--").arg(script).args(original.get_args());
    for (name, value) in original.get_envs() {
        set_or_remove(&mut shell, name, value);
    }
    shell
}

/// Warns of HSMs that listen outside the loopback.
fn warn_if_exposed(runner: &Runner) {
    let mut hosts: Vec<_> = runner.clusters.members().into_iter().map(|member| member.hostname).collect();
    hosts.retain(|host| !host.parse().is_ok_and(|address: Ipv4Addr| address.is_loopback()));
    if !hosts.is_empty() {
        report(&format!(
            "hsmd: warning: --net: other hosts may reach {}, and anyone knows a test cluster's default password",
            hosts.join(", ")
        ));
    }
}

/// Returns the path of the JCE provider's jar, where `java/build-jar` or the packages put it.
fn jce_jar() -> Option<PathBuf> {
    let name = concat!("cloudhsm-jce-", env!("CARGO_PKG_VERSION"), ".jar");
    candidates(name, ["", "../java"]).into_iter().find(|path| path.exists())
}

/// Creates a directory in which OpenSSL finds the engine and the provider. Returns `None` if they are not installed.
fn openssl_directory(cluster_directory: &Path) -> io::Result<Option<PathBuf>> {
    let places = candidates(&format!("libcloudhsm_openssl_engine{DLL_SUFFIX}"), LIBRARY_DIRECTORIES);
    let Some(library) = places.iter().find(|path| path.exists()) else { return Ok(None) };
    let directory = cluster_directory.join("openssl");
    fs::create_dir(&directory)?;
    symlink(library, directory.join(format!("cloudhsm{DLL_SUFFIX}")))?;
    Ok(Some(directory))
}

/// Returns the path that a file would have in each of `directories`, which are relative to this program's directory.
fn candidates<const N: usize>(name: &str, directories: [&str; N]) -> [PathBuf; N] {
    let program = executable::path().unwrap_or_default();
    directories.map(|directory| program.with_file_name(directory).join(name))
}

/// Returns the path of the PKCS #11 library.
fn find_library_or_warn() -> Option<PathBuf> {
    let name = format!("libcloudhsm_pkcs11{DLL_SUFFIX}");
    let places = candidates(&name, LIBRARY_DIRECTORIES);
    let library = places.iter().find(|path| path.exists()).cloned();
    if library.is_none() {
        let [beside_program, installed] = places.each_ref().map(|path| path.display());
        let effect = env::var("PKCS11_MODULE_PATH")
            .map_or_else(|_| "is not set".to_owned(), |other| format!("still names {other}"));
        report(&format!(
            "hsmd: warning: no PKCS #11 library at {beside_program} or {installed}, so PKCS11_MODULE_PATH {effect}\n\
             `cargo install` omits it: run `cargo build --release`, and copy target/release/{name} there"
        ));
    }
    library
}
