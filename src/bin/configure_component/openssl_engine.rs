//! The tool that edits the configuration of the OpenSSL engine.

mod component;

use std::process::ExitCode;

use cloudhsm::configure::Component;
use component::Tool;

fn main() -> ExitCode {
    component::configure(&Tool {
        name: "configure-dyn",
        about: "Writes the addresses of HSMs, and other settings, into the configuration of the OpenSSL engine",
        component: Component::OpensslEngine,
    })
}
