//! Parses fault specifications such as `server 1 dies after 2`.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use super::{ConnectionFault, Fault};
use crate::serving::condition::Condition;
use hsm::LostObject;
use protocol::key::KeyHandle;
use protocol::user::UserType;

/// A fault and the server that it applies to. `Display` prints the text that was parsed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FaultSpec {
    text: String,
    /// The server's number in the configuration, or `None` for all servers.
    pub server: Option<usize>,
    /// The fault to inject.
    pub what: FaultKind,
}

/// A fault that a server can have.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FaultKind {
    /// Changes how new connections are handled: `server 1 refuses`, `stalls`, `is no HSM`, `has another key`,
    /// `is back`.
    Connection(ConnectionFault),
    /// Serves this many requests, then injects the [`Fault`]: `server 1 dies after 2`.
    Fault(usize, Fault),
    /// Closes all connections: `server 1 restarts`.
    Restarts,
    /// Removes a user or key: `server 1 lacks CU alice`, `server 1 lacks key 7`.
    Lacks(LostObject),
    /// Advances the clock: `clock +10 minutes`, `server 1 clock +1 day`.
    ClockAhead(Duration),
    /// Sets a condition: `server 1 is down`, `hangs`, `is slow by 200 ms`, `is busy`. The condition lasts until another
    /// is set, `is back` clears it, or `hsmd` is restarted. With `is busy for 3`, the HSM refuses only the next three
    /// cryptographic requests.
    Condition(Condition),
}

/// The error for text that is not a fault specification.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "{0}: not a fault; they are: server N refuses | stalls | is no HSM | has another key | is back | restarts | \
     lacks TYPE NAME | lacks key HANDLE | clock +N minutes (hours, days); and server N dies | stalls | hangs up | \
     loses an answer | sends garbage after N; and server N is down | hangs | is slow by N ms | is busy | is busy for N"
)]
pub struct ParseFaultError(String);

impl FaultKind {
    /// Returns whether the fault counts requests, as `dies after 2` and `is busy for 3` do. Such a fault may never
    /// fire.
    #[must_use]
    pub fn counts_requests(&self) -> bool {
        matches!(self, Self::Fault(..) | Self::Condition(Condition::Busy(Some(1..))))
    }

    /// Returns whether the fault removes a user or a key from the store. Neither `is back` nor a restart undoes that.
    #[must_use]
    pub fn removes_data(&self) -> bool {
        matches!(self, Self::Lacks(_))
    }
}

impl FaultSpec {
    /// Returns the fault under which every server seems to be stopped, until it `is back`.
    #[must_use]
    pub fn stopped() -> Self {
        Self {
            text: "server all refuses".to_owned(),
            server: None,
            what: FaultKind::Connection(ConnectionFault::Refuses),
        }
    }
}

impl fmt::Display for FaultSpec {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl FromStr for FaultSpec {
    type Err = ParseFaultError;

    fn from_str(text: &str) -> Result<Self, ParseFaultError> {
        let words: Vec<&str> = text.split_whitespace().collect();
        let invalid = || ParseFaultError(text.to_owned());
        let (server, rest) = match words.as_slice() {
            ["server", "all", rest @ ..] => (None, rest),
            ["server", number, rest @ ..] => (Some(number.parse().map_err(|_| invalid())?), rest),
            // Without a server, `clock +1 day` applies to all servers.
            rest @ ["clock", ..] => (None, rest),
            _ => return Err(invalid()),
        };
        let what = parse_kind(rest).ok_or_else(invalid)?;
        Ok(Self { text: words.join(" "), server, what })
    }
}

/// Parses the words after the server, such as `dies after 2`.
fn parse_kind(words: &[&str]) -> Option<FaultKind> {
    Some(match words {
        ["clock", amount, unit] => FaultKind::ClockAhead(duration(amount, unit)?),
        ["lacks", "key", handle] => FaultKind::Lacks(LostObject::Key(KeyHandle(handle.parse().ok()?))),
        ["lacks", user_type, name] => match UserType::parse(user_type) {
            UserType::Unknown => return None,
            user_type => FaultKind::Lacks(LostObject::User(user_type, (*name).to_owned())),
        },
        ["is", "down"] => FaultKind::Condition(Condition::Down),
        ["hangs"] => FaultKind::Condition(Condition::Hung),
        ["is", "slow", "by", delay, "ms"] => {
            FaultKind::Condition(Condition::Slow(Duration::from_millis(delay.parse().ok()?)))
        }
        ["is", "busy"] => FaultKind::Condition(Condition::Busy(None)),
        ["is", "busy", "for", requests] => {
            FaultKind::Condition(Condition::Busy(Some(requests.parse().ok()?)))
        }
        ["restarts"] => FaultKind::Restarts,
        [words @ .., "after", calls] => {
            FaultKind::Fault(calls.parse().ok()?, Fault::parse(&words.join(" "))?)
        }
        words => FaultKind::Connection(ConnectionFault::parse(&words.join(" "))?),
    })
}

/// Parses a duration such as `+10` `minutes`.
fn duration(amount: &str, unit: &str) -> Option<Duration> {
    let amount: u64 = amount.strip_prefix('+')?.parse().ok()?;
    let seconds = match unit.trim_suffix('s') {
        "minute" => 60,
        "hour" => 60 * 60,
        "day" => 24 * 60 * 60,
        _ => return None,
    };
    Some(Duration::from_secs(amount.checked_mul(seconds)?))
}

impl Fault {
    fn parse(words: &str) -> Option<Self> {
        Some(match words {
            "dies" => Self::Dies,
            "stalls" => Self::Stalls,
            "hangs up" => Self::ClosesBefore,
            "hangs up on a call" => Self::ClosesWithin,
            "loses an answer" => Self::ClosesAfter,
            "sends half an answer" => Self::HalfFrame,
            "sends garbage" => Self::Garbage,
            "sends too much" => Self::Oversized,
            "sends another answer" => Self::WrongReply,
            "trickles" => Self::Trickles,
            "gives another token" => Self::OtherToken,
            _ => return None,
        })
    }
}

impl ConnectionFault {
    fn parse(words: &str) -> Option<Self> {
        Some(match words {
            "refuses" => Self::Refuses,
            "stalls" => Self::StallsInHandshake,
            "is no HSM" => Self::SpeaksNoTls,
            "has another key" => Self::WrongCertificate,
            "is back" => Self::Open,
            _ => return None,
        })
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::{FaultKind, FaultSpec};
    use crate::faults::{ConnectionFault, Fault};
    use hsm::LostObject;
    use protocol::key::KeyHandle;
    use protocol::user::UserType;

    #[test]
    fn specifications_are_parsed() {
        let day = Duration::from_secs(24 * 60 * 60);
        for (text, server, what) in [
            ("server 1 dies after 2", Some(1), FaultKind::Fault(2, Fault::Dies)),
            ("server 0 stalls after 0", Some(0), FaultKind::Fault(0, Fault::Stalls)),
            ("server 0 stalls", Some(0), FaultKind::Connection(ConnectionFault::StallsInHandshake)),
            ("server 2 loses an answer after 1", Some(2), FaultKind::Fault(1, Fault::ClosesAfter)),
            ("server 1 is back", Some(1), FaultKind::Connection(ConnectionFault::Open)),
            ("server 1 restarts", Some(1), FaultKind::Restarts),
            (
                "server 1 lacks CU alice",
                Some(1),
                FaultKind::Lacks(LostObject::User(UserType::Cu, "alice".to_owned())),
            ),
            ("server 1 lacks key 7", Some(1), FaultKind::Lacks(LostObject::Key(KeyHandle(7)))),
            ("server 1 clock +1 day", Some(1), FaultKind::ClockAhead(day)),
            ("clock +24 hours", None, FaultKind::ClockAhead(day)),
        ] {
            assert_eq!(text.parse(), Ok(FaultSpec { text: text.to_owned(), server, what }), "{text}");
        }
    }

    #[test]
    fn invalid_specifications_are_rejected() {
        for text in [
            "",
            "server",
            "server 1",
            "server x dies after 2",
            "server 1 dies",
            "server 1 dies after x",
            "server 1 lacks alice",
            "server 1 lacks XX alice",
            "clock 10 minutes",
            "clock +10 years",
            "clock +99999999999999999999 days",
            "activated",
        ] {
            assert!(text.parse::<FaultSpec>().is_err(), "{text}");
        }
    }
}
