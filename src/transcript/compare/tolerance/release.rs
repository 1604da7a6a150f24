//! Tolerates any firmware version. An HSM reports this project's release number as its firmware version, so those lines
//! would otherwise differ after an upgrade.

use crate::transcript::compare::pattern::ANY;

const LABELS: [&str; 4] = ["Firmware Major", "Firmware Minor", "Build Number", "Firmware ID"];

const JSON_KEYS: [&str; 4] = [
    "\"firmware-version-major\"",
    "\"firmware-version-minor\"",
    "\"firmware-build-number\"",
    "\"firmware-id\"",
];

/// Returns the line with a wildcard for the release number, or `None` if the line shows no release number. For example,
/// `Firmware Major : 1` becomes `Firmware Major :[..]`.
pub(crate) fn without_release(line: &str) -> Option<String> {
    let (label, value) = line.split_once(':')?;
    let end = if value.ends_with('\n') { "\n" } else { "" };
    if LABELS.contains(&label.trim()) {
        return Some(format!("{label}:{ANY}{end}"));
    }
    JSON_KEYS.contains(&label.trim()).then(|| format!("{label}: \"{ANY}\",{end}"))
}
