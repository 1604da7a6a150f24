//! The files of a crate have no import cycles, so they can be read in dependency order.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use crate::files;
use crate::paths::{module_of, paths};

/// A module's path, such as `["storage", "vault"]`.
type Module = Vec<String>;

#[test]
fn there_are_no_import_cycles() {
    for crate_root in ["src", "crates"].into_iter().flat_map(roots) {
        let mut rest = imports(&crate_root);
        // Repeatedly remove the files that import none of the remaining ones, or that none of them imports.
        loop {
            let remaining: BTreeSet<Module> = rest.keys().cloned().collect();
            let before = rest.len();
            let used: BTreeSet<Module> = rest.values().flatten().cloned().collect();
            rest.retain(|module, imported| used.contains(module) && !imported.is_disjoint(&remaining));
            if rest.len() == before {
                break;
            }
        }
        let files: Vec<String> = rest.keys().map(|module| module.join("::")).collect();
        assert!(files.is_empty(), "{crate_root}: {files:?}");
    }
}

fn roots(dir: &str) -> Vec<String> {
    if dir == "src" {
        return vec![dir.to_owned()];
    }
    let crates = std::fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path().join("src"));
    crates.map(|path| path.to_str().unwrap().to_owned()).collect()
}

/// Returns the modules that each file imports from. Its ancestors are excluded, because they only declare their
/// children.
fn imports(root: &str) -> BTreeMap<Module, BTreeSet<Module>> {
    let files = files(Path::new(root), "rs");
    let modules: BTreeSet<Module> = files.iter().map(|(path, _)| module_of(path)).collect();
    let defining_module = |importer: &Module, path: &str| {
        let mut names: Module = path.split("::").map(str::to_owned).collect();
        if names[0] == "crate" {
            names.remove(0);
        } else {
            // Any other path begins with a child module, or is not this crate's.
            names.splice(..0, importer.iter().cloned());
            modules.get(&names[..=importer.len()])?;
        }
        while !names.is_empty() && !modules.contains(&names) {
            names.pop();
        }
        (!names.is_empty()).then_some(names)
    };
    let imported = |(path, text): &(PathBuf, String)| {
        let module = module_of(path);
        let imported = paths(path, text)
            .iter()
            .filter_map(|path| defining_module(&module, path))
            .collect::<BTreeSet<_>>();
        (module.clone(), imported.into_iter().filter(|other| !module.starts_with(other)).collect())
    };
    files.iter().map(imported).collect()
}
