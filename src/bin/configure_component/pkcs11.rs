//! The tool that edits the configuration of the PKCS #11 library.

mod component;

use std::process::ExitCode;

use cloudhsm::configure::Component;
use component::Tool;

fn main() -> ExitCode {
    component::configure(&Tool {
        name: "configure-pkcs11",
        about: "Writes the addresses of HSMs, and other settings, into the configuration of the PKCS #11 library",
        component: Component::Pkcs11,
    })
}
