//! Keeps the configure tools from changing the files in `/opt/cloudhsm/etc` under `hsmd exec --rehearse`.
//!
//! Other programs on the machine read those files, so even a change that is undone later could mislead them. The tools
//! therefore write a *stand-in* in the rehearsal's directory, which the rehearsal's programs then read instead.

use std::path::{self, Path, PathBuf};
use std::{fs, io};

use crate::access_log::canonical;
use crate::layout::INSTALLED;
use crate::parent_directory;

/// The directory of the stand-ins, inside the rehearsal's.
const STAND_INS: &str = "installed";

/// Creates the directory of the stand-ins. If a tool under `sudo` created it, the rehearsal could not remove it.
///
/// # Errors
///
/// Returns the operating system's error.
pub fn begin(rehearsal: &Path) -> io::Result<()> {
    fs::create_dir(rehearsal.join(STAND_INS))
}

/// Returns where a configuration file is to be written: for an installed file in a rehearsal, its stand-in, and
/// otherwise `path` itself. A new stand-in begins as a copy of the installed file, if that exists.
///
/// # Errors
///
/// Fails if the stand-in cannot be created.
pub fn path_to_write(path: &Path) -> io::Result<PathBuf> {
    let Some(stand_in) = stand_in(path) else { return Ok(path.to_owned()) };
    // After the rehearsal has ended, this fails, so that nobody creates its directory again.
    fs::metadata(parent_directory(&stand_in))?;
    if !stand_in.exists() && path.is_file() {
        fs::copy(path, &stand_in)?;
    }
    Ok(stand_in)
}

/// Returns the stand-in of an installed file, if it has been written.
pub(crate) fn written_stand_in(path: &Path) -> Option<PathBuf> {
    stand_in(path).filter(|stand_in| stand_in.exists())
}

/// Returns the installed files that have a stand-in in the rehearsal in this directory.
pub fn files(rehearsal: &Path) -> impl Iterator<Item = PathBuf> {
    let stand_ins = fs::read_dir(rehearsal.join(STAND_INS)).into_iter().flatten().flatten();
    stand_ins.map(|stand_in| Path::new(INSTALLED).join(stand_in.file_name()))
}

fn stand_in(path: &Path) -> Option<PathBuf> {
    let rehearsal = super::inherited()?;
    let installed = canonical(Path::new(INSTALLED));
    // An installed file may be a link to another directory, and a link in another directory may lead to it.
    let mut names = path::absolute(path).into_iter().chain([canonical(path)]);
    let file = names.find(|name| canonical(parent_directory(name)) == installed)?;
    Some(rehearsal.join(STAND_INS).join(file.file_name()?))
}
