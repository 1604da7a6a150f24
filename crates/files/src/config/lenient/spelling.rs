//! Warnings for unknown keys and values. These have no effect, so a misspelt setting would otherwise go unnoticed.

use super::super::warning::WarningKind;

/// The keys that a warning can suggest. They come from all three configuration formats, and from any depth.
const KEYS: &str = "aes_key_wrap_mapping certificate client client_cert_hsm_tls_path client_cert_path \
    client_key_hsm_tls_path client_key_path cluster cluster_id clusters create_object_minimum_nodes created_in \
    default_retry_mode disable_key_availability_check e2e_encryption e2e_owner_crt_path enable enable_certificate_storage \
    enable_ecdh_without_kdf enable_ecdsa_with_weak_hash_function enable_sdk3_token failover_timeout_ms hostname hsm_ca_file \
    log_file log_interval log_level log_type logging name options owner_cert_path pkey port server servers ssl type";

/// The paths of keys that the configure tools write but that have no effect here. These keys cause no warning.
const UNUSED: [&str; 4] = [
    "client.log_level",
    "ssl.server_ssl",
    "scard.ssl",
    "clusters.cluster.options.disable_validate_key_at_init",
];

/// The settings whose value is one of a few words, each as its path and its words. Case does not matter.
pub(super) const CHOICES: [(&[&str], &[&str]); 4] = [
    (&["logging", "log_type"], &["term", "file"]),
    (&["logging", "log_level"], &["off", "error", "warn", "info", "debug", "trace"]),
    (&["logging", "log_interval"], &["never", "hourly", "daily", "weekly"]),
    (&["clusters", "cluster", "options", "default_retry_mode"], &["off", "standard"]),
];

/// Returns the warning for an ignored key, given its path.
///
/// Inside `clusters` and `logging`, the sections of Client SDK 5's format, every unknown key is reported. Anywhere
/// else, a key is reported only if it resembles a known key, because other tools store their own keys in the files of
/// Client SDK 3.
pub(super) fn unknown_key(path: &[&str]) -> Option<WarningKind> {
    let (key, parents) = path.split_last()?;
    if UNUSED.contains(&path.join(".").as_str()) {
        return None;
    }
    let similar = similar(key);
    let is_sdk5 = matches!(parents.first(), Some(&("clusters" | "logging")));
    (is_sdk5 || similar.is_some()).then(|| WarningKind::UnknownKey { key: (*key).to_owned(), similar })
}

/// Returns the warning for a value that is not among the choices.
pub(super) fn unknown_value(value: &str, choices: &'static [&'static str]) -> Option<WarningKind> {
    let is_known = choices.iter().any(|choice| choice.eq_ignore_ascii_case(value));
    (!is_known).then(|| WarningKind::UnknownValue { value: value.to_owned(), choices })
}

/// Returns the known key that is closest to `key`, if few edits separate them. Case and separators do not count, so
/// `Log-Levl` is one edit from `log_level`.
fn similar(key: &str) -> Option<&'static str> {
    let letters = |key: &str| key.replace(['_', '-', ' '], "").to_lowercase();
    let written = letters(key);
    let distances =
        KEYS.split_ascii_whitespace().map(|known| (strsim::osa_distance(&written, &letters(known)), known));
    let max_distance = if written.len() < 6 { 1 } else { 2 };
    distances.filter(|(distance, _)| *distance <= max_distance).min().map(|(_, known)| known)
}
