//! Finds the programs and libraries that Cargo has built for the running test.

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;
use std::{env, fs, process};

/// The package and the file of each library.
const LIBRARIES: [(&str, &str); 3] = [
    ("cloudhsm-jce", "libcloudhsm_jce.so"),
    ("cloudhsm-openssl", "libcloudhsm_openssl_engine.so"),
    ("cloudhsm-pkcs11", "libcloudhsm_pkcs11.so"),
];

/// Returns the directory of the programs, which then also has the libraries, as after `cargo build`.
pub fn directory() -> &'static Path {
    static DIRECTORY: LazyLock<PathBuf> = LazyLock::new(|| {
        // A test's path is `target/PROFILE/build/PACKAGE/HASH/out/TEST`.
        let test = env::current_exe().unwrap();
        let builds = test.ancestors().nth(4).unwrap_or(&test);
        // Cargo sets this variable only for the package that has the programs, and not for a test started by hand.
        let hsmd =
            env::var_os("CARGO_BIN_EXE_hsmd").map_or_else(|| builds.with_file_name("hsmd"), PathBuf::from);
        for (package, file) in LIBRARIES {
            if let Some(library) = newest(&builds.join(package), file) {
                link(&library, &hsmd.with_file_name(file));
            }
        }
        hsmd.parent().unwrap().to_owned()
    });
    &DIRECTORY
}

/// Returns the path of the PKCS #11 library.
pub fn pkcs11_library() -> PathBuf {
    directory().join("libcloudhsm_pkcs11.so")
}

/// Returns a file from the latest of a package's builds. `cargo test` leaves a library only there.
fn newest(builds: &Path, file: &str) -> Option<PathBuf> {
    let files = fs::read_dir(builds).ok()?.flatten().map(|build| build.path().join("out").join(file));
    files.filter_map(|path| Some((path.metadata().ok()?.modified().ok()?, path))).max().map(|(_, path)| path)
}

/// Gives a file a second name. That takes one step, because other tests may be loading the library of that name.
fn link(file: &Path, name: &Path) {
    let inode = |path: &Path| path.metadata().ok().map(|metadata| metadata.ino());
    if inode(file) != inode(name) {
        let temporary = name.with_added_extension(process::id().to_string());
        fs::hard_link(file, &temporary).unwrap();
        fs::rename(&temporary, name).unwrap();
        // If another test has made the same link meanwhile, `rename` does nothing.
        let _ = fs::remove_file(temporary);
    }
}
