//! Runs the commands of a page with the programs under test, on addresses that no other page uses.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::Command;

use cloudhsm::internal::transcript::diff;
use cloudhsm::internal::transcript::markdown::as_shown;
use tempfile::TempDir;
use testutils::background::BackgroundDaemons;
use testutils::built;
use testutils::environment::clean_command;
use testutils::process::poll;
use testutils::slot::{unused_net, unused_port};

use super::console::FUNCTIONS;
use super::guard;
use super::page::Page;

/// The programs that the pages run.
pub(crate) const PROGRAMS: [&str; 7] = [
    "cloudhsm-cli",
    "cloudhsm_mgmt_util",
    "configure",
    "configure-cli",
    "configure-pkcs11",
    "hsmd",
    "key_mgmt_util",
];

/// Returns a command for one of [`PROGRAMS`].
pub(crate) fn program(name: &str) -> Command {
    clean_command(built::directory().join(name))
}

/// AWS's configuration directory. Each page gets its own substitute.
const ETC: &str = "/opt/cloudhsm/etc";

/// The directory in each sandbox that stands for Cargo's target directory. Its `debug` is a link to the build under
/// test, so that a script such as `java/build-jar` finds that build, whatever its location and its profile.
pub(crate) const TARGET: &str = "cargo-target";

/// Command lines that use the default configuration files, each with a version that names the substitutes.
const IMPLICIT_CONFIGS: [(&str, &str); 2] = [
    (
        "configure --cluster ",
        "configure --client-config /opt/cloudhsm/etc/cloudhsm_client.cfg \
         --cmu-config /opt/cloudhsm/etc/cloudhsm_mgmt_util.cfg --cluster ",
    ),
    ("key_mgmt_util singlecmd", "key_mgmt_util /opt/cloudhsm/etc/cloudhsm_client.cfg singlecmd"),
];

/// Ends each page's script: a reader must be able to go on with any other page in the same shell.
const LEAVES_NO_STATE: &str = r#"
[ "$PWD" = "$began_in" ] || { echo "the page ends in $PWD; add: cd -" >&2; exit 1; }
[ -z "$(jobs -rp)" ] || { echo "the page leaves a job running: $(jobs -r)" >&2; exit 1; }
"#;

/// A page whose commands contain this text needs this tool of tests/tools.txt.
const TOOLS: &[(&str, &str)] = &[
    ("cloudhsmv2 ", "aws"),
    ("curl ", "curl"),
    ("-engine ", "engine"),
    ("expect ", "expect"),
    ("keytool ", "java"),
    ("jq ", "jq"),
    ("nginx ", "nginx"),
    ("p11tool ", "p11tool"),
    ("pkcs11-tool ", "pkcs11-tool"),
    ("python3 ", "python"),
    ("pytest ", "pytest"),
    ("ssh-", "ssh"),
    ("stand_in.py ", "python3"),
    ("unshare.sh ", "jq"),
];

/// Returns whether the tools for the lines that `runs` selects are installed. If not, the test is reported as skipped.
pub(crate) fn has_tools(page: &Page, runs: impl Fn(&str) -> bool) -> bool {
    let lines = || page.blocks.iter().flat_map(|block| block.script.lines()).filter(|line| runs(line));
    let uses = |word| lines().any(|line| line.contains(word));
    TOOLS.iter().all(|(word, tool)| !uses(word) || testutils::tools::is_installed(tool))
}

/// Compares the output with the page, allowing for omitted lines.
fn compare_output(shown: &str, printed: &str) -> Result<(), String> {
    let actual = as_shown(shown, printed);
    if actual == shown { Ok(()) } else { Err(diff(shown, &actual, "page")) }
}

fn end(block: usize) -> String {
    format!("--- end of block {block} ---\n")
}

/// The directory and addresses that replace those of the documentation.
pub(crate) struct Sandbox {
    directory: TempDir,
    home: String,
    /// The substitutes for the networks 127.0.0 to 127.0.7.
    nets: [String; 8],
    service_port: u16,
}

impl Sandbox {
    pub(crate) fn new() -> Self {
        let directory = tempfile::tempdir().unwrap();
        let target = directory.path().join(TARGET);
        fs::create_dir(&target).unwrap();
        symlink(built::directory(), target.join("debug")).unwrap();

        let nets = std::array::from_fn(|_| unused_net().0);
        Self { home: directory.path().display().to_string(), directory, nets, service_port: unused_port() }
    }

    /// Returns a copy of a checkout's examples and configurations, which name this sandbox's addresses.
    pub(crate) fn checkout(&self, original: &Path) -> TempDir {
        let root = tempfile::tempdir().unwrap();
        let copied = clean_command("cp")
            .args(["-r", "config", "examples"])
            .arg(root.path())
            .current_dir(original)
            .status();
        assert!(copied.unwrap().success());
        for name in ["cloudhsm_mgmt_config.cfg", "hsmd.json"] {
            let config = root.path().join("config").join(name);
            fs::write(&config, self.localized(&fs::read_to_string(&config).unwrap())).unwrap();
        }
        root
    }

    /// Runs the lines of a page that `runs` selects, in the directory `root`. Returns the output of each block, or its
    /// difference from what the page shows.
    pub(crate) fn play(
        &self,
        page: &Page,
        root: &Path,
        runs: impl Fn(&str) -> bool,
    ) -> Result<Vec<String>, String> {
        let script = self.script(page, runs).unwrap_or_else(|refusal| panic!("{}: {refusal}", page.path));

        // A page may start HSMs in the sandbox, or in a copy of the checkout. Any daemon in the checkout itself is the
        // developer's.
        let copy = Some(root).filter(|root| *root != Path::new("."));
        let daemons: Vec<_> =
            copy.into_iter().chain([self.directory.path()]).map(BackgroundDaemons::below).collect();
        let target = self.directory.path().join(TARGET);
        let mut printed = self.documented(&run(&format!("{script}{LEAVES_NO_STATE}"), root, &target));
        // A daemon exits a moment after `hsmd stop` has returned.
        let ended = poll(|| daemons.iter().all(|daemons| daemons.ids().is_empty()).then_some(()));
        assert!(ended.is_some(), "{}: leaves an HSM running; add: hsmd stop", page.path);

        let mut left = fs::read_dir(&self.directory).unwrap().map(|entry| entry.unwrap().path());
        let left = left.find(|path| path.is_dir() && !path.ends_with("opt") && *path != target);
        assert!(left.is_none(), "{}: leaves a directory behind: {left:?}", page.path);
        let mut blocks = Vec::new();
        for (number, block) in page.blocks.iter().enumerate() {
            let (before, after) = printed.split_once(&end(number)).unwrap();
            block.shown.as_ref().map_or(Ok(()), |shown| compare_output(shown, before))?;
            blocks.push(before.to_owned());
            printed = after.to_owned();
        }
        Ok(blocks)
    }

    /// Returns the script for the lines of a page that `runs` selects, or the reason why that script must not run.
    pub(crate) fn script(&self, page: &Page, runs: impl Fn(&str) -> bool) -> Result<String, String> {
        let scripts = page.blocks.iter().map(|block| {
            let lines = block.script.lines().filter(|line| runs(line));
            self.localized(&lines.map(|line| format!("{line}\n")).collect::<String>())
        });
        let script: String =
            scripts.enumerate().map(|(block, script)| format!("{script}echo {}", end(block))).collect();

        guard::check_scratch_directory(&self.home)?;
        guard::check_script(&script, &[&self.home, &library()])?;
        Ok(script)
    }

    /// Rewrites a script to use this sandbox's networks and paths.
    fn localized(&self, script: &str) -> String {
        let mut localized = script.replace("cargo console", "cloudhsm_mgmt_util");
        localized = localized.lines().map(with_net).collect();
        for (unnamed, named) in IMPLICIT_CONFIGS {
            localized = localized.replace(unnamed, named);
        }
        localized = localized.replace("--metrics ", "--metrics 127.0.0.1:9225 ");
        // The service picks its HSMs' addresses itself, so only a port keeps them apart from other tests'.
        let service = format!("hsmd service --port {} --dir ", self.service_port);
        localized = localized.replace("hsmd service --dir ", &service);
        for (documented, own) in self.nets() {
            localized = localized.replace(&documented, &own);
        }
        localized = localized.replace("/tmp/", &format!("{}/", self.home));
        localized = localized.replace("/opt/cloudhsm/bin/", "").replace(ETC, &format!("{}{ETC}", self.home));
        localized = localized.replace("/opt/cloudhsm/lib/libcloudhsm_pkcs11.so", &library());
        localized.replace("$PWD/target/debug/libcloudhsm_pkcs11.so", &library())
    }

    /// Rewrites output back to the documented networks and paths.
    fn documented(&self, printed: &str) -> String {
        let mut documented = printed
            .replace('\r', "")
            .replace(&format!("{}{ETC}", self.home), ETC)
            .replace(&self.home, "/tmp");
        for (net, own) in self.nets() {
            documented = documented.replace(&own, &net);
        }
        documented
    }

    fn nets(&self) -> impl Iterator<Item = (String, String)> {
        self.nets.iter().enumerate().map(|(number, own)| (format!("127.0.{number}."), format!("{own}.")))
    }
}

/// Makes a command name its default net, so that the sandbox can replace that net.
fn with_net(line: &str) -> String {
    let has_addresses = line.contains("--net ") || line.contains("--host ");
    let net_of_init = if line.contains("--from-backup ") { "127.0.2.0" } else { "127.0.1.0" };
    for (command, net) in [("hsmd cluster init ", net_of_init), ("hsmd cluster clone ", "127.0.2.0")] {
        if !has_addresses && let Some(options) = line.strip_prefix(command) {
            return format!("{command}--net {net} {options}\n");
        }
    }
    format!("{line}\n")
}

/// Runs a script with the programs in the path, and returns what it prints.
fn run(script: &str, root: &Path, target: &Path) -> String {
    let path = format!("{}:{}", built::directory().display(), std::env::var("PATH").unwrap());
    // A leftover daemon would hold the output open and hang the test. `kill %1` needs job control.
    let script =
        format!("trap 'kill $(jobs -p) 2>/dev/null || true' EXIT\nbegan_in=$PWD\n{FUNCTIONS}{script}");
    let ran = clean_command("bash")
        .args(["-emc", &script])
        .env("PATH", path)
        .env("CARGO_TARGET_DIR", target)
        // Not part of the script, where the sandbox would rewrite a checkout under /tmp.
        .env("CHECKOUT", env!("CARGO_MANIFEST_DIR"))
        .current_dir(root)
        .output()
        .unwrap();
    let stdout = String::from_utf8(ran.stdout).unwrap();
    let stderr = String::from_utf8(ran.stderr).unwrap();
    assert!(ran.status.success(), "{script}\n{stdout}{stderr}");
    stdout
}

/// Returns the path of the PKCS #11 library under test.
fn library() -> String {
    built::pkcs11_library().display().to_string()
}
