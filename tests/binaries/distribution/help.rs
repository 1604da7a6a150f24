//! `-h` shows a program's everyday options, and `--help` all that apply to it. The others are still accepted.

use testutils::environment::clean_command;
use testutils::process::{cli, kmu, program_path, run};

/// A program with its subcommand, an everyday option, and options that only `--help` shows.
const PROGRAMS: [(&str, &str, &[&str]); 13] = [
    ("cloudhsm_mgmt_util", "--dev", &["--hsm-type", "--fault", "--kmu-build", "--all-members", "--generate"]),
    ("cloudhsm_mgmt_util check", "--update", &["--hsm-type", "--on-error", "--minimum-nodes"]),
    ("cloudhsm_mgmt_util record", "--setup", &["--mode", "--allow-unreachable", "--on-refusal"]),
    ("key_mgmt_util", "--dev-dir", &["--kmu-build", "--minimum-nodes", "--clone"]),
    ("cloudhsm-cli", "--config", &["--timeout", "--no-history", "--generate"]),
    ("cloudhsm_client", "--version", &["--generate"]),
    ("configure", "--cluster", &["--generate"]),
    ("configure-pkcs11", "--hsm-ca-cert", &["--enable-sdk3-token", "--log-rotation"]),
    ("configure-cli", "--cluster-id", &["--enable-validate-key-at-init"]),
    ("hsmd", "--version", &["--log-format"]),
    ("hsmd exec", "--hsm-type", &["--report", "--log-format"]),
    ("hsmd cluster init", "--nodes", &["--first-node"]),
    ("hsmd service", "--listen", &["--hsm-ports"]),
];

#[test]
fn the_short_help_has_the_everyday_options_and_points_to_the_long_one() {
    for (program, everyday, rare) in PROGRAMS {
        let short = output(program, &["-h"]);
        let long = output(program, &["--help"]);
        assert!(declares(&short, everyday) && declares(&long, everyday), "{program} {everyday}");
        assert!(unwrapped(&short).contains("see more with '--help'"), "{short}");
        for option in rare {
            assert!(!declares(&short, option) && declares(&long, option), "{program} {option}");
        }
    }
}

#[test]
fn the_manual_page_describes_the_options_that_the_short_help_omits() {
    for (program, description) in [
        ("cloudhsm_mgmt_util", "Do not save the command history"),
        ("cloudhsm_mgmt_util", "CLOUDHSM_COMMAND_LOG"),
        ("hsmd", "Duration of each in\\-progress state"),
    ] {
        assert!(output(program, &["--generate", "man"]).contains(description), "{program}: {description}");
    }
}

#[test]
fn no_help_has_the_options_of_another_tool() {
    for (program, foreign) in [
        ("cloudhsm-cli", &["--kmu-build", "--minimum-nodes", "--yes", "--on-refusal", "-c and -f"][..]),
        ("key_mgmt_util", &["--allow-unreachable", "--yes", "--on-refusal", "-c and -f"]),
        ("cloudhsm_mgmt_util check", &["-c and -f"]),
        ("cloudhsm_mgmt_util record", &["-c and -f"]),
    ] {
        for flag in ["-h", "--help"] {
            let help = unwrapped(&output(program, &[flag]));
            for option in foreign {
                assert!(!help.contains(option), "{program} {flag}: {option}");
            }
        }
    }
    assert!(unwrapped(&output("cloudhsm_mgmt_util", &["-h"])).contains("stop with -c and -f"));
}

#[test]
fn the_options_of_another_tool_are_still_accepted() {
    let options = "--dev 1 --allow-unreachable -y --on-refusal abort --kmu-build B --minimum-nodes 1";
    let options: Vec<&str> = options.split(' ').collect();
    run(cli(&options).args(["user", "list"]), "").with_code(0);
    run(&mut kmu(&options), "exit\n").with_code(0);
}

#[test]
fn the_help_has_the_terms_and_defaults_of_the_manual() {
    for program in PROGRAMS.iter().map(|(program, ..)| *program).chain(["cloudhsm_mgmt_util translate"]) {
        let help = unwrapped(&output(program, &["--help"]));
        for term in ["development cluster", "temporary cluster", "set-up", "hidden line"] {
            assert!(!help.contains(term), "{program}: {term}");
        }
    }
    assert!(unwrapped(&output("cloudhsm_mgmt_util check", &["--help"])).contains("[default: continue]"));
}

#[test]
fn each_option_of_a_session_has_a_heading() {
    let console = cloudhsm::internal::programs::cloudhsm_mgmt_util::command();
    let others = console.get_arguments().filter(|option| option.get_help_heading().is_none());
    assert_eq!(others.map(|option| option.get_id().as_str()).collect::<Vec<_>>(), ["config", "generate"]);
}

fn output(program: &str, arguments: &[&str]) -> String {
    let mut words = program.split(' ');
    run(clean_command(program_path(words.next().unwrap())).args(words).args(arguments), "")
        .with_code(0)
        .stdout
}

/// Returns whether the help has an entry for the option, as opposed to a mention.
fn declares(help: &str, option: &str) -> bool {
    let entries = help.lines().filter(|line| line.starts_with("  -") || line.starts_with("      --"));
    entries.flat_map(|line| line.split_whitespace().take(2)).any(|word| word == option)
}

fn unwrapped(help: &str) -> String {
    help.split_whitespace().collect::<Vec<_>>().join(" ")
}
