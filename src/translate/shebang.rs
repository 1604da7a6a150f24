//! Chooses the first line of a translation, the *shebang*, which names the shell and its options.
//!
//! Several old scripts become one new script, which has only one shebang. It is that of the first script, but names
//! bash if any script does. `output` restores a later script's `-e`, and any other difference gets a warning.

use std::collections::BTreeSet;

use super::source::{SHELLS, Source};

/// The option that makes a shell exit after a command has failed.
const ERREXIT: &str = "-e";

/// A shebang such as `#!/usr/bin/env -S bash -eu`.
pub(super) struct Shebang<'a> {
    /// The words that start the shell, such as `/usr/bin/env -S bash`.
    program: Vec<&'a str>,
    /// The shell's name, such as `bash`.
    shell: &'a str,
    /// The words after the shell, such as `-eu`.
    arguments: Vec<&'a str>,
}

impl<'a> Shebang<'a> {
    /// Returns the shebang of an old script. That is `#!/bin/sh` if the script names no shell.
    pub(super) fn of(source: &'a Source) -> Self {
        let line = source.text.lines().next().filter(|_| source.shell.is_some());
        line.and_then(Self::parse).unwrap_or_else(|| Self {
            program: vec!["/bin/sh"],
            shell: "sh",
            arguments: Vec::new(),
        })
    }

    fn parse(line: &'a str) -> Option<Self> {
        // A directive begins with `#!`, too, but no absolute path follows.
        let command = line.strip_prefix("#!").filter(|command| command.trim_start().starts_with('/'))?;
        let mut words = command.split_whitespace();
        let mut program = Vec::new();
        loop {
            let word = words.next()?;
            program.push(word);
            if let Some(shell) = word.rsplit('/').next().filter(|name| SHELLS.contains(name)) {
                return Some(Self { program, shell, arguments: words.collect() });
            }
        }
    }

    /// If a later script names bash and the first does not, returns the shebang that runs bash with the first script's
    /// options. Otherwise the translation keeps the first script's shebang.
    pub(super) fn for_later_bash(sources: &'a [Source]) -> Option<Self> {
        let first = sources.first().map(Self::of).filter(|first| !first.is_bash())?;
        let bash = sources.iter().map(Self::of).find(Self::is_bash)?;

        // Linux passes all text after the program's path as a single argument. So `#!/usr/bin/env bash -e` does not
        // work, and several arguments need `env -S`, which splits that text.
        let program = match (bash.program.len(), first.arguments.len()) {
            (_, 0) | (1, 1) => bash.program,
            (_, 1) => vec!["/bin/bash"],
            _ => vec!["/usr/bin/env", "-S", "bash"],
        };
        Some(Self { program, shell: bash.shell, arguments: first.arguments })
    }

    pub(super) fn line(&self) -> String {
        format!("#!{}", [self.program.as_slice(), self.arguments.as_slice()].concat().join(" "))
    }

    pub(super) fn is_bash(&self) -> bool {
        self.shell == "bash"
    }

    pub(super) fn has_errexit(&self) -> bool {
        self.options().contains(ERREXIT)
    }

    /// Returns the options one by one. For `-euo pipefail`, these are `-e`, `-u` and `pipefail`.
    fn options(&self) -> BTreeSet<String> {
        let mut options = BTreeSet::new();
        for word in &self.arguments {
            match word.strip_prefix('-') {
                // `-` and `--` only end the options.
                Some("" | "-") => {}
                Some(letters) if !letters.starts_with('-') => {
                    // `-o` only announces an option's long name, which is the next word.
                    let letters = letters.chars().filter(|letter| *letter != 'o');
                    options.extend(letters.map(|letter| format!("-{letter}")));
                }
                _ if *word == "errexit" => options.extend([ERREXIT.to_owned()]),
                _ => options.extend([(*word).to_owned()]),
            }
        }
        options
    }

    /// Describes how a script with this shebang runs differently in a translation that has the shebang `common`.
    fn differences(&self, common: &Self) -> Vec<String> {
        let mut differences = Vec::new();
        if self.shell != common.shell {
            differences.push(format!("in {}, and not in {}", common.shell, self.shell));
        }

        let own = self.options();
        let given = common.options();
        let lost = own.difference(&given).filter(|option| *option != ERREXIT);
        differences.extend(lost.map(|option| format!("without its option {option}")));
        differences
            .extend(given.difference(&own).map(|option| format!("with the first script's option {option}")));
        differences
    }
}

/// Returns a warning, with the script's index, for each way in which a shell script of the translation does not run as
/// its own shebang says.
pub(super) fn warnings(sources: &[Source]) -> Vec<(usize, String)> {
    let Some(first) = sources.first() else { return Vec::new() };
    let common = Shebang::for_later_bash(sources).unwrap_or_else(|| Shebang::of(first));

    let mut warnings = Vec::new();
    for (index, source) in sources.iter().enumerate() {
        let Some(shell) = &source.shell else { continue };
        let shebang = Shebang::of(source);
        let mut differences = shebang.differences(&common);
        let is_between_scripts = index > 0 && index + 1 < sources.len();
        if is_between_scripts && shebang.has_errexit() && shell.traps_errors {
            differences
                .push("in a subshell, so its trap for ERR does not apply to the later scripts".to_owned());
        }

        for difference in differences {
            warnings.push((index, format!("the translation runs this script {difference}")));
        }
    }
    warnings
}
