//! `--generate`: the completion scripts and manual pages cover every option.

use std::collections::BTreeSet;
use std::fs;
use std::process::Command;

use cloudhsm::internal::{cmu, kmu};
use testutils::environment::clean_command;
use testutils::process::{cli, client, configure, console, hsmd, kmu, run, utf8};

/// A program's name, its constructor, and its subcommands in the order of its help.
type Program = (&'static str, fn(&[&str]) -> Command, &'static [&'static [&'static str]]);

const PROGRAMS: [Program; 6] = [
    (
        "cloudhsm_mgmt_util",
        console,
        &[&[], &["sign"], &["check"], &["record"], &["commands"], &["translate"]],
    ),
    ("key_mgmt_util", kmu, &[&[]]),
    ("configure", configure, &[&[]]),
    ("cloudhsm_client", client, &[&[]]),
    (
        "cloudhsm-cli",
        cli,
        &[
            &[],
            &["cluster", "activate"],
            &["cluster", "hsm-info"],
            &["cluster", "mtls", "register-trust-anchor"],
            &["cluster", "mtls", "list-trust-anchors"],
            &["cluster", "mtls", "deregister-trust-anchor"],
            &["cluster", "mtls", "get-enforcement"],
            &["cluster", "mtls", "set-enforcement"],
            &["login"],
            &["login", "mfa-token-sign"],
            &["logout"],
            &["user", "create"],
            &["user", "delete"],
            &["user", "list"],
            &["user", "change-password"],
            &["user", "change-mfa", "token-sign"],
            &["user", "change-quorum", "token-sign", "register"],
            &["user", "replicate"],
            &["quorum", "token-sign", "generate"],
            &["quorum", "token-sign", "list"],
            &["quorum", "token-sign", "delete"],
            &["quorum", "token-sign", "list-quorum-values"],
            &["quorum", "token-sign", "set-quorum-value"],
            &["key", "delete"],
            &["key", "generate-asymmetric-pair", "rsa"],
            &["key", "generate-asymmetric-pair", "ec"],
            &["key", "generate-asymmetric-pair", "ml-dsa"],
            &["key", "generate-symmetric", "aes"],
            &["key", "generate-symmetric", "generic-secret"],
            &["key", "generate-file"],
            &["key", "import", "pem"],
            &["key", "list"],
            &["key", "replicate"],
            &["key", "set-attribute"],
            &["key", "share"],
            &["key", "unshare"],
            &["key", "wrap", "aes-gcm"],
            &["key", "wrap", "aes-no-pad"],
            &["key", "wrap", "aes-pkcs5-pad"],
            &["key", "wrap", "aes-zero-pad"],
            &["key", "wrap", "cloudhsm-aes-gcm"],
            &["key", "wrap", "rsa-aes"],
            &["key", "wrap", "rsa-oaep"],
            &["key", "wrap", "rsa-pkcs"],
            &["key", "unwrap", "aes-gcm"],
            &["key", "unwrap", "aes-no-pad"],
            &["key", "unwrap", "aes-pkcs5-pad"],
            &["key", "unwrap", "aes-zero-pad"],
            &["key", "unwrap", "cloudhsm-aes-gcm"],
            &["key", "unwrap", "rsa-aes"],
            &["key", "unwrap", "rsa-oaep"],
            &["key", "unwrap", "rsa-pkcs"],
            &["crypto", "sign", "ecdsa"],
            &["crypto", "sign", "ed25519"],
            &["crypto", "sign", "ed25519ph"],
            &["crypto", "sign", "ml-dsa"],
            &["crypto", "sign", "rsa-pkcs"],
            &["crypto", "sign", "rsa-pkcs-pss"],
            &["crypto", "verify", "ecdsa"],
            &["crypto", "verify", "ed25519"],
            &["crypto", "verify", "ed25519ph"],
            &["crypto", "verify", "ml-dsa"],
            &["crypto", "verify", "rsa-pkcs"],
            &["crypto", "verify", "rsa-pkcs-pss"],
            &["interactive"],
        ],
    ),
    (
        "hsmd",
        hsmd,
        &[
            &[],
            &["init"],
            &["cluster", "init"],
            &["cluster", "clone"],
            &["cluster", "bundle"],
            &["cluster", "initialize"],
            &["cluster", "add-member"],
            &["cluster", "remove-member"],
            &["start"],
            &["stop"],
            &["run"],
            &["wait"],
            &["status"],
            &["service"],
            &["service", "backup"],
            &["exec"],
            &["fault"],
            &["backup"],
            &["restore"],
            &["check-backup"],
            &["audit"],
            &["audit", "export"],
            &["audit", "prune"],
            &["audit", "verify"],
            &["unlock"],
            &["zeroize"],
        ],
    ),
];

#[test]
fn every_kind_has_every_long_option_of_the_help() {
    for (name, program, subcommands) in PROGRAMS {
        let options: BTreeSet<String> =
            subcommands.iter().flat_map(|words| long_options(program, words)).collect();
        assert!(options.contains("generate") && options.contains("help"), "{name}: {options:?}");
        // The generator for fish supports only two levels of subcommands.
        let shallow = subcommands.iter().filter(|words| words.len() < 3);
        let shallow: BTreeSet<String> = shallow.flat_map(|words| long_options(program, words)).collect();
        for kind in ["bash", "zsh", "fish", "man"] {
            let generated = generated(program, kind).replace("\\-", "-");
            for option in if kind == "fish" { &shallow } else { &options } {
                let written = if kind == "fish" { format!("-l {option}") } else { format!("--{option}") };
                assert!(has_word(&generated, &written), "{name}: {kind} lacks {written}");
            }
        }
    }
}

#[test]
fn a_script_completes_the_program_that_wrote_it() {
    for (name, program, _) in PROGRAMS {
        assert!(generated(program, "bash").trim_end().ends_with(&format!("default {name}\nfi")), "{name}");
        assert!(generated(program, "zsh").starts_with(&format!("#compdef {name}\n")), "{name}");
        assert!(generated(program, "fish").contains(&format!("complete -c {name} ")), "{name}");
    }
}

#[test]
fn the_bash_completions_are_valid_syntax() {
    let home = tempfile::tempdir().unwrap();
    for (name, program, _) in PROGRAMS {
        let script = home.path().join(name);
        fs::write(&script, generated(program, "bash")).unwrap();
        let read = run(clean_command("bash").args(["-n", utf8(&script)]), "").with_code(0);
        assert_eq!(read.stderr, "", "{name}");
    }
}

#[test]
fn a_manual_page_is_named_after_its_program_and_has_its_version() {
    for (name, program, _) in PROGRAMS {
        let section = if ["hsmd", "cloudhsm_client"].contains(&name) { 8 } else { 1 };
        let title = name.to_uppercase();
        let version = env!("CARGO_PKG_VERSION");
        let title = format!(".TH {title} {section} \"\" \"{name} {version}\"\n");
        let page = generated(program, "man");
        assert!(page.starts_with(&title), "{name}: {page}");
    }
}

#[test]
fn a_manual_page_has_the_syntax_and_summary_of_every_command_of_the_prompt() {
    let at_prompt = [cmu::COMMANDS.at_prompt(), kmu::COMMANDS.at_prompt()];
    for ((_, program, _), commands) in PROGRAMS.into_iter().zip(at_prompt) {
        let page = generated(program, "man").replace("\\*(Aq", "'").replace('\\', "");
        for (syntax, summary) in commands {
            assert!(page.contains(&format!(".TP\nfB{syntax}fR\n{summary}\n")), "{syntax}: {page}");
        }
    }
}

#[test]
fn a_manual_page_has_a_section_for_each_subcommand() {
    for (name, program, subcommands) in PROGRAMS {
        let page = generated(program, "man");
        let sections: Vec<&str> = page.lines().filter_map(|line| line.strip_prefix(".SH ")).collect();
        let words = subcommands.iter().filter(|words| !words.is_empty());
        let own = words.map(|words| format!("\"{name} {}\"", words.join(" ")));
        let mut expected: Vec<String> =
            ["NAME", "SYNOPSIS", "DESCRIPTION", "OPTIONS"].map(str::to_owned).into();
        if name == "cloudhsm_mgmt_util" {
            expected.extend(["CONNECTION", "SCRIPTS", "TERMINAL", "\"TEST CLUSTER\""].map(str::to_owned));
        }
        expected.extend(own);
        expected
            .extend(["cloudhsm_mgmt_util", "key_mgmt_util"].contains(&name).then(|| "COMMANDS".to_owned()));
        expected.extend(["NOTES", "VERSION"].map(str::to_owned));
        assert_eq!(sections, expected, "{name}");
    }
}

#[test]
fn a_manual_page_has_the_usage_and_the_notes_of_every_help() {
    for (name, program, subcommands) in PROGRAMS {
        let page = generated(program, "man");
        let unfilled = page.matches("NOTES\n.nf\n").count();
        assert_eq!(page.matches("NOTES\n").count(), unfilled, "{name}: {page}");
        let page = plain(&page);
        for words in subcommands {
            let help = run(program(words).arg("--help"), "").with_code(0).stdout;
            let (_, usage) = help.split_once("Usage: ").unwrap();
            // The notes follow the last option, which in the console is `--fault`.
            let last =
                if name == "cloudhsm_mgmt_util" && words.is_empty() { " Inject a fault" } else { " Print " };
            let (_, notes) = help.rsplit_once(last).unwrap();
            assert!(!words.is_empty() || notes.contains("Exit codes"), "{name}: {help}");
            for line in
                usage.lines().take_while(|line| !line.is_empty()).map(str::trim).chain(notes.lines().skip(1))
            {
                assert!(page.contains(&format!("\n{line}\n")), "{name} {words:?}: {line}: {page}");
            }
        }
    }
}

#[test]
fn a_manual_page_lists_global_options_once() {
    for (name, program, _) in PROGRAMS {
        let page = plain(&generated(program, "man"));
        for option in ["\n--log-format <", "\n--generate <", "\n-h, --help\n"] {
            let times = usize::from(name == "hsmd" || !option.contains("log"));
            assert_eq!(page.matches(option).count(), times, "{name}: {option}: {page}");
        }
    }
}

#[test]
fn generate_cannot_be_combined_with_other_arguments() {
    for arguments in [
        (console as fn(&[&str]) -> Command, &["--generate", "man", "--dev"][..]),
        (kmu, &["--generate", "man", "--dev"]),
        (configure, &["--generate", "man", "-m"]),
        (hsmd, &["--generate", "man", "run", "/tmp"]),
        (hsmd, &["--log-format", "json", "--generate", "man"]),
        (hsmd, &["--generate", "nonsense"]),
        (hsmd, &[]),
        (hsmd, &["--log-format", "json"]),
    ] {
        let (program, arguments) = arguments;
        assert_eq!(run(&mut program(arguments), "").with_code(2).stdout, "", "{arguments:?}");
    }
}

fn generated(program: fn(&[&str]) -> Command, kind: &str) -> String {
    let output = run(&mut program(&["--generate", kind]), "").with_code(0);
    assert_eq!(output.stderr, "");
    output.stdout
}

/// Removes the font escapes from a manual page.
fn plain(page: &str) -> String {
    let page = page.replace("\\-", "-").replace("\\*(Aq", "'").replace("\\\\", "\\");
    ["\\fB", "\\fI", "\\fR"].iter().fold(page, |page, font| page.replace(font, ""))
}

fn long_options(program: fn(&[&str]) -> Command, words: &[&str]) -> Vec<String> {
    let help = run(program(words).arg("--help"), "").with_code(0).stdout;
    let (_, options) = help.split_once("\nOptions:\n").unwrap();
    let declared = options.lines().filter_map(|line| {
        let words = line.trim_start();
        let long = if words.starts_with("--") { words } else { words.split_once(", ")?.1 };
        // A description is indented further, and may be wrapped before the name of an option.
        let is_declaration = words.starts_with('-') && !line.starts_with(&" ".repeat(7));
        (is_declaration && long.starts_with("--")).then_some(&long[2..])
    });
    declared.map(|long| long.split([' ', '[', '=']).next().unwrap().to_owned()).collect()
}

/// Returns whether the text contains the word itself, and not only a longer option that starts with it.
fn has_word(text: &str, word: &str) -> bool {
    let ends = |rest: &str| !rest.starts_with(|next: char| next.is_alphanumeric() || next == '-');
    text.match_indices(word).any(|(at, _)| ends(&text[at + word.len()..]))
}
