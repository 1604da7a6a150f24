//! The pages of the manual.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Component, Path, PathBuf};

use cloudhsm::internal::transcript::markdown::code_blocks;

use super::console;

/// The page that may have `python` blocks.
const PYTHON_PAGE: &str = "docs/clients/testing.md";

/// The page that may have `bash` blocks.
const BASH_PAGE: &str = "docs/aws-scripts.md";

/// A Markdown file.
#[derive(Clone)]
pub(crate) struct Page {
    /// The path relative to the repository's root.
    pub(crate) path: String,
    pub(crate) text: String,
    /// The command blocks, in order.
    pub(crate) blocks: Vec<Block>,
}

/// Commands, and what the page shows of their output.
#[derive(Clone, PartialEq)]
pub(crate) struct Block {
    pub(crate) script: String,
    pub(crate) shown: Option<String>,
}

impl Page {
    /// Reads all pages, starting with README.md.
    pub(crate) fn all() -> Vec<Self> {
        let first = ["README.md", "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md"].map(str::to_owned);
        first.into_iter().chain(manual_pages(Path::new("."))).map(Self::read).collect()
    }

    fn read(path: String) -> Self {
        let text = fs::read_to_string(&path).unwrap();
        Self::parse(path, text)
    }

    pub(crate) fn parse(path: String, text: String) -> Self {
        let mut page = Self { path, text, blocks: Vec::new() };
        let mut blocks: Vec<Block> = Vec::new();
        let mut last = String::new();
        for block in code_blocks(page.by_hand()) {
            let info = block.info.as_deref().unwrap_or("diagram");
            let (language, attribute) = info.split_once(' ').unwrap_or((info, ""));
            let content = block.text;
            match (language, attribute.split_once('=').unwrap_or((attribute, ""))) {
                ("sh", ("", _)) => blocks.push(Block { script: content, shown: None }),
                ("text", ("", _)) if last == "sh" => blocks.last_mut().unwrap().shown = Some(content),
                ("text", ("exit", code)) if last == "sh" => {
                    let commands = blocks.pop().unwrap().script;
                    blocks.push(Block { script: exiting_with(code, &commands), shown: Some(content) });
                }
                (_, ("save", path)) => blocks.push(Block::with_input(&format!("cat > {path}"), &content)),
                (_, ("file", path)) => blocks.push(Block::with_input(&format!("diff - {path}"), &content)),
                // tests/applications/pytest.rs runs the Python.
                ("python", _) if page.path == PYTHON_PAGE => {}
                // These would overwrite /opt/cloudhsm. tests/binaries/distribution/workflow.rs runs them in isolation.
                ("bash", _) if page.path == BASH_PAGE => {}
                ("rust" | "diagram", _) => {}
                ("console", (session, _)) => blocks.push(console::block(session, &content)),
                _ => panic!("{}: a block of {info:?} that nothing checks:\n{content}", page.path),
            }
            language.clone_into(&mut last);
        }
        page.blocks = blocks;
        page
    }

    /// Returns the text without the part that tests/docs.rs generates.
    pub(crate) fn by_hand(&self) -> &str {
        self.text.split("<!-- Below: generated").next().unwrap()
    }

    /// Returns the links into the repository, relative to its root.
    pub(crate) fn links(&self) -> impl Iterator<Item = String> {
        let dir = Path::new(&self.path).parent().unwrap();
        let targets = self.text.split("](").skip(1).filter_map(|rest| rest.split_once(')'));
        targets.map(|(target, _)| target).filter(|target| !target.contains("://")).map(move |target| {
            match target.strip_prefix('#') {
                Some(_) => format!("{}{target}", self.path),
                None => normalized(&dir.join(target)),
            }
        })
    }

    /// Returns the link anchors of the headings.
    pub(crate) fn anchors(&self) -> BTreeSet<String> {
        let headings = self.text.lines().filter(|line| line.starts_with('#'));
        let names = headings.map(|line| line.trim_start_matches(['#', ' ']).to_lowercase());
        let is_kept = |letter: &char| letter.is_alphanumeric() || "_-".contains(*letter);
        let mut anchors = BTreeSet::new();
        for name in names.map(|name| name.replace(' ', "-").chars().filter(is_kept).collect::<String>()) {
            // As on GitHub, the repetitions of a heading are numbered.
            let mut candidates =
                [name.clone()].into_iter().chain((1..).map(|number| format!("{name}-{number}")));
            let free = candidates.find(|anchor| !anchors.contains(anchor));
            anchors.extend(free);
        }
        anchors
    }

    /// Returns the code spans outside fenced blocks.
    pub(crate) fn code_spans(&self) -> Vec<&str> {
        let prose = self.by_hand().split("```").step_by(2);
        prose.flat_map(|prose| prose.split('`').skip(1).step_by(2)).collect()
    }
}

impl Block {
    fn with_input(command: &str, input: &str) -> Self {
        Self { script: format!("{command} << 'END_OF_FILE'\n{input}END_OF_FILE\n"), shown: None }
    }
}

/// Returns the paths of the manual's pages, relative to `root`. Pictures are left out.
pub(crate) fn manual_pages(root: &Path) -> impl Iterator<Item = String> {
    files_in(root, "docs").into_iter().filter(|path| path.ends_with(".md"))
}

/// Returns the files in a directory of `root` and in its subdirectories. The paths are relative to `root`.
pub(crate) fn files_in(root: &Path, directory: &str) -> BTreeSet<String> {
    let mut files = BTreeSet::new();
    for entry in fs::read_dir(root.join(directory)).unwrap() {
        let path = format!("{directory}/{}", entry.unwrap().file_name().display());
        if root.join(&path).is_dir() {
            files.extend(files_in(root, &path));
        } else {
            files.insert(path);
        }
    }
    files
}

/// Returns a script that runs commands in a subshell, prints both their streams, and expects an exit code.
fn exiting_with(code: &str, commands: &str) -> String {
    // `||` would turn off `set -e` within the subshell, and so hide the failure of an earlier command.
    format!(
        "set +e\n(\nset -e\n{commands}) 2>&1\nstatus=$?\nset -e\n\
         [ $status = {code} ] || {{ echo \"exit code $status, not {code}\" >&2; exit 1; }}\n"
    )
}

/// Resolves the `..` components of a path.
fn normalized(path: &Path) -> String {
    let mut normalized = PathBuf::new();
    for part in path.components() {
        match part {
            Component::ParentDir => assert!(normalized.pop(), "{}", path.display()),
            Component::Normal(_) | Component::CurDir | Component::RootDir | Component::Prefix(_) => {
                normalized.push(part);
            }
        }
    }
    normalized.display().to_string()
}
