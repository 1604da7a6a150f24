//! `cloudhsm_mgmt_util translate`: old scripts in the commands of `cloudhsm-cli`.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::rc::Rc;

use clap::Args;
use client::cluster::{Dial, proven_users};
use cloudhsm::console;
use cloudhsm::dev::{Dev, Faults};
use cloudhsm::shell::code;
use cloudhsm::transcript::diff;
use cloudhsm::translate::proof::Place;
use cloudhsm::translate::{New, Tool, Translation};
use files::config::Config;
use files::with_scratch;
use protocol::user::UserId;
use tempfile::tempdir;
use tokio::runtime::{Builder, Runtime};

use crate::text_file::TextFile;
use crate::{PATIENCE, text};

/// Print the work of old scripts in the commands of cloudhsm-cli
///
/// The output is a shell script that runs. It takes lines for cloudhsm_mgmt_util or key_mgmt_util, alone, in a
/// here-document of a shell script, or sent by expect. Passwords become variables. What cannot be carried over is a
/// comment that begins with TODO, and a line on standard error.
#[derive(Args)]
#[command(after_help = EXIT_CODES)]
pub(crate) struct TranslateArguments {
    /// The scripts, each for one of the tools
    #[arg(value_name = "SCRIPT", required = true)]
    scripts: Vec<PathBuf>,

    /// Ask the HSMs of this configuration for the names of users whom a script has by their ids
    #[arg(long, value_name = "CONFIG", conflicts_with = "check")]
    config: Option<PathBuf>,

    /// Play the scripts, in order, on one development cluster and the translations on another, and show where the users and
    /// keys differ
    #[arg(long)]
    check: bool,
}

const EXIT_CODES: &str = "\
Exit codes:
  0  all of it is carried over, and with --check the clusters are the same
  1  with --check: a new command failed, or the clusters differ
  2  wrong usage, configuration or script
  4  something is not carried over";

/// As many HSMs has each cluster of --check.
const HSMS: u32 = 2;

impl TranslateArguments {
    /// Translates all scripts; returns the exit code.
    pub(crate) fn run(&self) -> Result<u8, String> {
        let scripts: Vec<TextFile> =
            self.scripts.iter().map(|path| TextFile::read(path)).collect::<Result<_, _>>()?;
        let runtime = Rc::new(Builder::new_current_thread().enable_all().build().map_err(text)?);
        if self.check {
            return check(&scripts, &runtime);
        }
        let users = match &self.config {
            Some(path) => {
                let config = Config::load(path).map_err(text)?;
                let dials: Vec<Dial> =
                    config.servers().map(Dial::new).collect::<Result<_, _>>().map_err(text)?;
                users(&dials, &runtime)
            }
            None => BTreeMap::new(),
        };
        let translations = translate(&scripts, &users);
        for translation in &translations {
            crate::print(&translation.shell_script());
        }
        Ok(report(&scripts, &translations))
    }
}

fn translate(scripts: &[TextFile], users: &BTreeMap<UserId, String>) -> Vec<Translation> {
    let translated = |script: &TextFile| {
        let text = &script.saved.text;
        Translation::of(text, Tool::of(text), users)
    };
    scripts.iter().map(translated).collect()
}

/// Names what is not carried over.
fn report(scripts: &[TextFile], translations: &[Translation]) -> u8 {
    let mut code = 0;
    for (script, translation) in scripts.iter().zip(translations) {
        for (number, new) in translation.commands() {
            let New::Lost(_, why) = new else { continue };
            console::report(&format!("{}:{number}: {why}", script.name));
            code = code::PARTIAL;
        }
    }
    code
}

/// The users by their ids on the first HSM that answers.
fn users(dials: &[Dial], runtime: &Runtime) -> BTreeMap<UserId, String> {
    let lists = runtime.block_on(proven_users(dials, PATIENCE));
    let users = lists.into_iter().flatten().next().unwrap_or_default();
    users.into_iter().map(|user| (user.id, user.name)).collect()
}

fn check(scripts: &[TextFile], runtime: &Rc<Runtime>) -> Result<u8, String> {
    let mut devs = [(); 2].map(|()| Dev::start(Some(HSMS), None, Faults::None));
    let mut places = Vec::new();
    for dev in &mut devs {
        let dev = dev.as_mut().map_err(|error| error.to_string())?;
        places.push(Place { dials: std::mem::take(&mut dev.dials), runtime: Rc::clone(runtime) });
    }
    let [old, new] = places.as_slice() else { return Err("no development cluster".to_owned()) };
    // The scripts write keys and signatures of throw-away clusters, under the names of the user's real files.
    let (old_files, new_files) = (tempdir().map_err(text)?, tempdir().map_err(text)?);
    let played = |script: &TextFile| old.play_old(&script.saved.text, Tool::of(&script.saved.text));
    let done: Vec<Vec<usize>> = with_scratch(old_files.path(), || scripts.iter().map(played).collect());
    let translations = with_scratch(old_files.path(), || translate(scripts, &users(&old.dials, runtime)));
    let mut code = report(scripts, &translations);
    for ((script, translation), done) in scripts.iter().zip(&translations).zip(done) {
        let failed = with_scratch(new_files.path(), || new.play_new(translation)).map_err(text)?;
        for ((number, _), failed) in translation.commands().zip(failed) {
            // What the old tool could not do either is no difference.
            for (line, why) in failed.iter().filter(|_| done.contains(&number)) {
                console::report(&format!("{}:{number}: {line}: {why}", script.name));
                code = code::FAILED;
            }
        }
    }
    let (before, after) = (old.seen(&translations).map_err(text)?, new.seen(&translations).map_err(text)?);
    if before == after {
        console::report("The users, their rights and their keys are the same on both clusters.");
    } else {
        crate::print(&diff(&before, &after, "the HSMs after the old script, and after the new one"));
        code = code::FAILED;
    }
    for dev in devs.into_iter().flatten() {
        dev.stop();
    }
    Ok(code)
}
