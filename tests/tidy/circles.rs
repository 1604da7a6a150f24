//! Files of a crate do not import each other in a circle: each can be read after those that it stands on.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use crate::files;
use crate::paths::{module_of, paths};

/// A module's path, such as `["storage", "vault"]`.
type Module = Vec<String>;

#[test]
fn no_files_import_each_other_in_a_circle() {
    for crate_root in ["src", "crates"].into_iter().flat_map(roots) {
        let mut rest = imports(&crate_root);
        // Aliases refer back to the modules that re-export them.
        rest.remove(["deprecated".to_owned()].as_slice());
        // What imports nothing that is left is no part of a circle.
        loop {
            let open: BTreeSet<Module> = rest.keys().cloned().collect();
            let before = rest.len();
            rest.retain(|_, imported| !imported.is_disjoint(&open));
            if rest.len() == before {
                break;
            }
        }
        assert!(rest.is_empty(), "{crate_root}: {rest:#?}");
    }
}

fn roots(folder: &str) -> Vec<String> {
    if folder == "src" {
        return vec![folder.to_owned()];
    }
    let crates = std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path().join("src"));
    crates.map(|path| path.to_str().unwrap().to_owned()).collect()
}

/// The files that each file imports from, but for the modules that it is in: these only name what they consist of.
fn imports(root: &str) -> BTreeMap<Module, BTreeSet<Module>> {
    let mut files = files(Path::new(root), "rs");
    // A module re-exports its old names from this file, which refers back to the new ones.
    files.retain(|(path, _)| !path.ends_with("src/deprecated.rs"));
    let modules: BTreeSet<Module> = files.iter().map(|(path, _)| module_of(path)).collect();
    let home = |path: &str| {
        let mut names: Module = path.strip_prefix("crate::")?.split("::").map(str::to_owned).collect();
        while !names.is_empty() && !modules.contains(&names) {
            names.pop();
        }
        (!names.is_empty()).then_some(names)
    };
    let imported = |(path, text): &(PathBuf, String)| {
        let module = module_of(path);
        let imported = paths(path, text).iter().filter_map(|path| home(path)).collect::<BTreeSet<_>>();
        (module.clone(), imported.into_iter().filter(|other| !module.starts_with(other)).collect())
    };
    files.iter().map(imported).collect()
}
