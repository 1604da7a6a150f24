//! The paths in `hsmd COMMAND DIR [TARGET]`. Each can also be given as an option, such as `--dir DIR`.

use std::marker::PhantomData;
use std::path::{Path, PathBuf};

use clap::builder::{PathBufValueParser, TypedValueParser};
use clap::error::ErrorKind;
use clap::{Arg, ArgMatches, Args, Command, FromArgMatches};
use hsmd::provisioning::init::MAX_NODES;
use hsmd::storage::directory::{is_cluster_directory, member_number};

/// A required path, which is given either by its position or after an option, but not in both ways.
pub(super) struct PathArgument<R> {
    pub(super) path: PathBuf,
    role: PhantomData<R>,
}

/// What a path is for.
pub(super) trait Role {
    /// The option's name, without its dashes.
    const OPTION: &str;
    /// The name of the positional argument.
    const NAME: &str;
    const HELP: &str;
    /// Checks a path that is given by its position. The option takes any path.
    const CHECK: fn(PathBuf) -> Result<PathBuf, Slip>;
}

pub(super) enum ExistingCluster {}

impl Role for ExistingCluster {
    const OPTION: &str = "dir";
    const NAME: &str = "DIR";
    const HELP: &str = "Cluster directory";
    const CHECK: fn(PathBuf) -> Result<PathBuf, Slip> = Ok;
}

pub(super) enum NewDirectory {}

impl Role for NewDirectory {
    const OPTION: &str = "dir";
    const NAME: &str = "DIR";
    const HELP: &str = "Directory to create";
    const CHECK: fn(PathBuf) -> Result<PathBuf, Slip> = check_new_path;
}

pub(super) enum NewFile {}

impl Role for NewFile {
    const OPTION: &str = "out";
    const NAME: &str = "FILE";
    const HELP: &str = "File to create";
    const CHECK: fn(PathBuf) -> Result<PathBuf, Slip> = check_new_path;
}

pub(super) enum BundleDirectory {}

impl Role for BundleDirectory {
    const OPTION: &str = "out";
    const NAME: &str = "OUT";
    const HELP: &str = "Output directory";
    const CHECK: fn(PathBuf) -> Result<PathBuf, Slip> =
        |path| if is_cluster_directory(&path) { Err(Slip::HoldsHsms) } else { check_new_path(path) };
}

/// The reason why a positional argument was probably not meant as a path to write to.
#[derive(Debug, thiserror::Error)]
pub(super) enum Slip {
    #[error("this argument is the path to create; if you mean that name, write ./{0}")]
    BareWord(String),
    #[error("this argument is the path to create, and in a cluster's directory, that name belongs to an HSM")]
    MemberName,
    #[error("this directory holds HSMs; write the bundle to a different one")]
    HoldsHsms,
}

/// Refuses a likely slip. For example, the author of `cluster init 2` wants two HSMs, and not a directory named `2`.
pub(super) fn check_new_path(path: PathBuf) -> Result<PathBuf, Slip> {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let parent = path.parent().unwrap_or(&path);
    let is_member_name = member_number(&name).is_some();
    if is_member_name && is_cluster_directory(&Path::new(".").join(parent)) {
        return Err(Slip::MemberName);
    }

    let is_count = name.parse().is_ok_and(|count: u32| count <= MAX_NODES);
    let is_bare = parent == Path::new("");
    if is_bare && (is_member_name || is_count || name == "help" || name == "-") {
        return Err(Slip::BareWord(name.into_owned()));
    }
    Ok(path)
}

impl<R: Role> Args for PathArgument<R> {
    fn augment_args(command: Command) -> Command {
        // clap does not insist on a required argument if one that conflicts with it is given.
        let positional = Arg::new(R::NAME).help(R::HELP).required(true).conflicts_with(R::OPTION);
        let option = Arg::new(R::OPTION).long(R::OPTION).help(format!("Another way to give {}", R::NAME));
        command
            .arg(positional.value_name(R::NAME).value_parser(PathBufValueParser::new().try_map(R::CHECK)))
            .arg(option.value_name(R::NAME).value_parser(PathBufValueParser::new()).hide_short_help(true))
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

impl<R: Role> FromArgMatches for PathArgument<R> {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let path = matches.get_one(R::NAME).or(matches.get_one(R::OPTION)).cloned();
        let path = path.ok_or_else(|| clap::Error::new(ErrorKind::MissingRequiredArgument))?;
        Ok(Self { path, role: PhantomData })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}
