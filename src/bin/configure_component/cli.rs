//! The tool that edits the configuration of `cloudhsm-cli`.

mod component;

use std::process::ExitCode;

use cloudhsm::configure::Component;
use component::Tool;

fn main() -> ExitCode {
    component::configure(&Tool {
        name: "configure-cli",
        about: "Writes the addresses of HSMs, and other settings, into the configuration of cloudhsm-cli",
        component: Component::Cli,
    })
}
