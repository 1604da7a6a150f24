//! Keeps the comments of a configuration that is about to be written anew as plain JSON.

use std::path::Path;

use serde::de::IgnoredAny;

use crate::storage::private_files::WriteError;

/// Keeps a copy of a configuration, and warns the user, unless the file is plain JSON already. Such a file loses
/// nothing, and so a cluster whose files nobody has edited collects no copies.
pub(super) fn keep_copy_unless_plain(path: &Path) -> Result<(), WriteError> {
    let content = files::read_regular(path, files::limit::CONFIG);
    if content.is_ok_and(|content| serde_json::from_slice::<IgnoredAny>(&content).is_ok()) {
        return Ok(());
    }

    let copy = files::keep_copy(path).map_err(|error| WriteError::Unwritable(path.to_owned(), error))?;
    let outcome = match copy {
        Some(copy) => format!("the previous file is kept as {}", copy.display()),
        None => "no copy can be made beside it".to_owned(),
    };
    let path = path.display();
    files::report_warning(&format!("{path} is rewritten as plain JSON, without comments; {outcome}"));
    Ok(())
}
