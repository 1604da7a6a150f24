//! Formats the output of `getHSMInfo`. The label, model and device numbers are those of AWS's hardware.

use crate::ui::sanitize::shown;
use protocol::ClusterType;
use protocol::device::HsmDescription;

/// Formats one HSM's information, under a title that contains `name`.
pub(crate) fn hsm_info(name: &str, hsm: &HsmDescription, cluster_type: ClusterType) -> String {
    let fields = |fields: &[(&str, &str)]| -> String {
        fields.iter().map(|(label, value)| format!("\t{label:<21}:{value}\n")).collect()
    };
    let total = hsm.total_public_memory.to_string();
    let free = hsm.free_public_memory.to_string();
    let (major, minor) = hsm.firmware;
    let major = major.to_string();
    let minor = format!("{minor:02}");

    [
        format!("\t\t*** {name} HSM Info ***\n"),
        fields(&[("Label", "cavium"), ("Model", cluster_type.model())]),
        fields(&[
            ("Serial Number", &shown(&hsm.serial_number)),
            ("HSM Flags", "0"),
            ("FIPS state", &cluster_type.fips_state()),
        ]),
        fields(&[
            ("Manufacturer ID", " "),
            ("Device ID", "10"),
            ("Class Code", "100000"),
            ("System vendor ID", "177D"),
            ("SubSystem ID", "10"),
        ]),
        // One blank line separates the groups. `replacen` adds a second one before this group.
        fields(&[
            ("TotalPublicMemory", &total),
            ("FreePublicMemory", &free),
            ("TotalPrivateMemory", "0"),
            ("FreePrivateMemory", "0"),
        ])
        .replacen('\t', "\n\t", 1),
        fields(&[("Hardware Major", "3"), ("Hardware Minor", "0")]),
        fields(&[("Firmware Major", &major), ("Firmware Minor", &minor)]),
        fields(&[("Temperature", "56 C")]),
        fields(&[("Build Number", &hsm.build.to_string())]),
        fields(&[("Firmware ID", concat!("hsmd-", env!("CARGO_PKG_VERSION")))]),
    ]
    .join("\n")
        + "\n"
}
