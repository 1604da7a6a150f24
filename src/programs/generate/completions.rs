//! Generates the shell completion scripts with `clap_complete`, and corrects their text.
//!
//! The corrections search for exact text, so they may silently do nothing with another version of `clap_complete`.
//! `tests/terminal/shell_completion.rs` checks the result by pressing Tab in bash and zsh.

use clap::builder::Str;
use clap::{Arg, Command, ValueHint};
use clap_complete::Shell;

/// What `clap_complete` puts between the words of a subcommand's identifier.
const SEPARATOR: &str = "__subcmd__";

pub(super) fn completions(command: Command, shell: Shell) -> Vec<u8> {
    let mut command = with_path_hints(command);
    let name = command.get_name().to_owned();
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut command, &name, &mut script);

    let mut script = String::from_utf8_lossy(&script).into_owned();
    match shell {
        // The script spells a program's name such as `cloudhsm-cli` both as `cloudhsm__subcmd__cli` and as
        // `cloudhsm__cli`, but works only if the two match (clap-rs/clap#6421).
        Shell::Bash => script = script.replace(&name.replace('-', SEPARATOR), &name.replace('-', "__")),
        Shell::Zsh => {
            tell_subcommands_from_paths(&command, &mut script);
            script = script.split_inclusive('\n').map(allow_options_after_paths).collect();
        }
        _ => {}
    }
    script.into_bytes()
}

/// Marks each path argument as a file or a directory. With clap's default hint, `AnyPath`, bash completes a directory's
/// name without the final slash.
fn with_path_hints(command: Command) -> Command {
    command.mut_args(with_path_hint).mut_subcommands(with_path_hints)
}

fn with_path_hint(argument: Arg) -> Arg {
    let value_name = argument.get_value_names().and_then(<[_]>::first).map(Str::as_str);
    match (argument.get_value_hint(), value_name) {
        (ValueHint::AnyPath, Some("DIR")) => argument.value_hint(ValueHint::DirPath),
        (ValueHint::AnyPath, _) => argument.value_hint(ValueHint::FilePath),
        _ => argument,
    }
}

/// Corrects zsh's script for each command that takes either paths or a subcommand.
///
/// The generated script expects a path in the first place, and a subcommand in the second. The corrected script looks
/// at the first word instead. If that word is a subcommand, a dummy path `.` is inserted before it. After any other
/// word, only paths and options are offered.
fn tell_subcommands_from_paths(command: &Command, script: &mut String) {
    for subcommand in command.get_subcommands() {
        tell_subcommands_from_paths(subcommand, script);
    }
    if !command.has_subcommands() || command.get_positionals().next().is_none() {
        return;
    }

    let identifier = command.get_bin_name().unwrap_or_default().replace(' ', SEPARATOR);
    // These are the last two arguments of the script's call of `_arguments`, which complete the subcommand.
    let rest = format!("\":: :_{identifier}_commands\" \\\n\"*::: :->{}\"", command.get_name());
    let Some((before, after)) = script.split_once(&rest) else { return };
    let Some((before, options)) = before.rsplit_once("_arguments ") else { return };

    // In zsh, `':name` is a required argument, and `'::name` an optional one. The path must be optional, or zsh would
    // offer no subcommand in its place. The first replacement keeps an optional path from getting a third colon.
    let options = options.replace("\n'::", "\n':").replace("\n':", "\n'::");
    let subcommands = command.get_subcommands().map(Command::get_name).collect::<Vec<_>>().join("|");
    *script = format!(
        r#"{before}local -a rest
    rest=({rest})
    if (( CURRENT > 2 )); then
        case $words[2] in
            ({subcommands}) words[2]=(. $words[2]); (( CURRENT += 1 )) ;;
            (*) rest=('*: :_files') ;;
        esac
    fi
    _arguments {options}"${{rest[@]}}"{after}"#
    );
}

/// Rewrites a list of paths from `'*::…` to `'*:…`. With two colons, zsh completes no option after the first path.
fn allow_options_after_paths(line: &str) -> String {
    match line.strip_prefix("'*::") {
        Some(rest) if rest.contains(":_files") => format!("'*:{rest}"),
        Some(_) | None => line.to_owned(),
    }
}
