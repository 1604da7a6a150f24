//! `hsmd.json`: an HSM's settings.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize};

use files::config::{self, Warning};
use protocol::device::Member;

/// The contents of `hsmd.json`. Unknown keys are errors, and so are missing keys. The exceptions are `client_ca`,
/// which defaults to `null`, and the keys that later releases added, which have defaults so that old files stay valid.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Settings {
    /// The address this HSM listens on.
    pub listen: SocketAddr,
    /// All HSMs of the cluster, including this one, at the addresses that clients use.
    pub members: Vec<Member>,
    /// The CA (PEM, X.509 version 3) that must have issued client certificates. With `null`, this setting
    /// requires no client certificate.
    pub client_ca: Option<PathBuf>,
    /// The maximum number of concurrent connections. Further clients wait until one closes.
    #[serde(deserialize_with = "at_most::<10_000, _>")]
    pub max_connections: u32,
    /// Limits for connections without a login.
    #[serde(default)]
    pub without_login: WithoutLogin,
    /// The idle time after which a session and its login end. With `null`, there is no limit.
    #[serde(default, deserialize_with = "at_most_or_none::<86_400, _>")]
    pub max_idle_seconds: Option<u32>,
    /// The interval of key replication, in which an HSM fetches the keys that it has missed from another member. `null`
    /// turns replication off.
    #[serde(default = "default_replication_interval", deserialize_with = "at_most_or_none::<86_400, _>")]
    pub follow_keys_seconds: Option<u32>,
    /// The cost of hashing new passwords.
    pub password_hash: HashCost,
    /// Problems in the file that did not prevent reading it.
    #[serde(skip)]
    pub warnings: Vec<Warning>,
}

/// Limits for unauthenticated connections.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct WithoutLogin {
    /// The maximum number of connections without a login. To admit a further connection, the HSM closes an old one.
    #[serde(deserialize_with = "at_most::<10_000, _>")]
    pub max_connections: u32,
    /// The maximum number from one IPv4 address or one IPv6 /64 network.
    #[serde(deserialize_with = "at_most::<10_000, _>")]
    pub max_connections_per_address: u32,
    /// The time allowed for a login after connecting or logging out. Then the HSM closes the connection.
    #[serde(deserialize_with = "at_most::<86_400, _>")]
    pub seconds: u32,
}

/// Argon2id's parameters.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HashCost {
    /// Memory for one hash, in KiB, at most 1 GiB.
    #[serde(deserialize_with = "at_most::<1_048_576, _>")]
    pub memory_kib: u32,
    /// The number of passes over the memory.
    #[serde(deserialize_with = "at_most::<100, _>")]
    pub iterations: u32,
    /// The number of lanes.
    pub parallelism: u32,
}

impl Settings {
    /// Parses the text of a settings file. `path` is used only in warnings.
    ///
    /// # Errors
    ///
    /// Returns a message that names the missing or invalid key.
    pub fn read(path: &Path, text: &str) -> Result<Self, String> {
        let (settings, warnings) = config::read::<Self>(path, text)?;
        Ok(Self { warnings, ..settings })
    }

    /// Returns the settings that `hsmd init` writes.
    #[must_use]
    pub fn new(listen: SocketAddr, members: Vec<Member>, password_hash: HashCost) -> Self {
        Self {
            listen,
            members,
            client_ca: None,
            max_connections: 900,
            without_login: WithoutLogin::default(),
            max_idle_seconds: None,
            follow_keys_seconds: default_replication_interval(),
            password_hash,
            warnings: Vec::new(),
        }
    }
}

/// Returns the default replication interval, in seconds. A member contacts one other member in each interval, so it
/// reaches them all in about a quarter of an hour, even in a cluster of 32.
#[expect(clippy::unnecessary_wraps, reason = "serde wants the field's type")]
fn default_replication_interval() -> Option<u32> {
    Some(30)
}

/// Deserializes a number from 1 to `MAX`.
fn at_most<'de, const MAX: u32, D: Deserializer<'de>>(deserializer: D) -> Result<u32, D::Error> {
    let number = u64::deserialize(deserializer)?;
    in_range::<MAX, D>(number)
}

/// Like [`at_most`], but also accepts `null`.
fn at_most_or_none<'de, const MAX: u32, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<u32>, D::Error> {
    Option::<u64>::deserialize(deserializer)?.map(in_range::<MAX, D>).transpose()
}

fn in_range<'de, const MAX: u32, D: Deserializer<'de>>(number: u64) -> Result<u32, D::Error> {
    match u32::try_from(number) {
        Ok(number) if (1..=MAX).contains(&number) => Ok(number),
        Ok(_) | Err(_) => Err(D::Error::custom(format!("{number} is not a number from 1 to {MAX}"))),
    }
}

impl Default for WithoutLogin {
    /// The defaults allow hundreds of clients on one machine to connect before the first of them logs in.
    fn default() -> Self {
        Self { max_connections: 600, max_connections_per_address: 450, seconds: 600 }
    }
}

impl HashCost {
    /// The minimum cost that Argon2 accepts, for publicly known passwords and for temporary clusters.
    pub const LEAST: Self = Self { memory_kib: 8, iterations: 1, parallelism: 1 };
}

impl Default for HashCost {
    /// Returns OWASP's recommendation for Argon2id.
    fn default() -> Self {
        Self { memory_kib: 19 * 1024, iterations: 2, parallelism: 1 }
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::{Settings, WithoutLogin};

    #[test]
    fn a_file_of_an_earlier_release_gets_the_defaults() {
        let text = include_str!("../../../../config/hsmd.json");
        let mut settings: serde_json::Value = serde_json::from_str(text).unwrap();
        settings.as_object_mut().unwrap().remove("without_login").unwrap();
        settings.as_object_mut().unwrap().remove("max_idle_seconds").unwrap();
        settings.as_object_mut().unwrap().remove("follow_keys_seconds").unwrap();
        let settings = serde_json::from_value(settings).unwrap();
        let Settings { without_login, max_idle_seconds, follow_keys_seconds, .. } = settings;
        assert_eq!((max_idle_seconds, follow_keys_seconds), (None, Some(30)));
        let WithoutLogin { max_connections, max_connections_per_address, seconds } = without_login;
        assert_eq!((max_connections, max_connections_per_address, seconds), (600, 450, 600));
    }

    #[test]
    fn comments_and_trailing_commas_are_tolerated() {
        let text = include_str!("../../../../config/hsmd.json");
        let read = |text: &str| Settings::read(Path::new("hsmd.json"), text);
        let edited = text.replacen("900,", "100, // fewer", 1).replacen(
            "\"parallelism\": 1",
            "\"parallelism\": 1,",
            1,
        );
        let settings = read(&format!("{edited}\n# the end\n")).unwrap();
        assert_eq!(settings.max_connections, 100);
        let warnings: Vec<_> = settings.warnings.iter().map(ToString::to_string).collect();
        assert_eq!(
            warnings,
            [
                "hsmd.json: line 11, column 29: a comment is not JSON; it is ignored (2 in all)",
                "hsmd.json: line 22, column 25: a comma before a closing bracket is not JSON; it is ignored",
            ]
        );
        let appended = format!("{text}{{\"client_ca\": \"clients.crt\"}}\n");
        assert_eq!(
            read(&appended).unwrap_err(),
            "trailing characters at line 25 column 1: nothing may follow the last closing bracket"
        );
    }

    #[test]
    fn the_shipped_example_is_complete() {
        let text = include_str!("../../../../config/hsmd.json");
        let settings: Settings = serde_json::from_str(text).unwrap();
        let reserialized: serde_json::Value = serde_json::to_value(&settings).unwrap();
        assert_eq!(reserialized, serde_json::from_str::<serde_json::Value>(text).unwrap());
    }
}
