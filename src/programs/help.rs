//! Which options a program's help shows. `-h` has the everyday ones, and `--help` all that apply to the program.
//!
//! An option that is rare wherever it occurs has `hide_short_help` in its declaration. But several programs may share a
//! declaration, and need different help for it. Each then passes these functions to clap's `mut_args`. The functions
//! never change what a program accepts.

use clap::Arg;

/// Leaves the options with these IDs out of `-h`.
pub(super) fn rare(ids: &[&str]) -> impl FnMut(Arg) -> Arg {
    move |option| if ids.contains(&option.get_id().as_str()) { option.hide_short_help(true) } else { option }
}

/// Leaves the options with these IDs out of all help. Such options affect only the other tools, which a script can
/// start with the directive `#! tool`.
pub(super) fn for_other_tools(ids: &[&str]) -> impl FnMut(Arg) -> Arg {
    move |option| if ids.contains(&option.get_id().as_str()) { option.hide(true) } else { option }
}

/// Gives the option with this ID a description that fits the program. Unlike `mut_arg`, it keeps the options' order.
pub(super) fn described(id: &str, text: &'static str) -> impl FnMut(Arg) -> Arg {
    move |option| if option.get_id() == id { option.help(text) } else { option }
}

/// Puts each option below the heading that lists its ID.
pub(super) fn grouped(headings: &[(&'static str, &[&str])]) -> impl FnMut(Arg) -> Arg {
    move |option| match headings.iter().find(|(_, ids)| ids.contains(&option.get_id().as_str())) {
        Some((heading, _)) => option.help_heading(heading),
        None => option,
    }
}
