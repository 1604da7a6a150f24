//! Selects the audit records that `hsmd audit` prints.

use std::sync::LazyLock;

use time::format_description::well_known::{Iso8601, Rfc3339};
use time::{Date, Duration, OffsetDateTime};

use hsm::audit::AuditRecord;
use protocol::key::KeyHandle;

/// The units of an age.
const UNITS: [(char, Duration); 6] = [
    ('s', Duration::SECOND),
    ('m', Duration::MINUTE),
    ('h', Duration::HOUR),
    ('d', Duration::DAY),
    ('w', Duration::WEEK),
    ('y', Duration::days(365)),
];

/// The time from which all ages count back, so that equal ages give equal times.
static NOW: LazyLock<OffsetDateTime> = LazyLock::new(OffsetDateTime::now_utc);

/// Conditions that a record must all meet. The default selects every record.
#[derive(Clone, Debug, Default)]
pub struct Selection {
    /// The user who sent the command, whom it named, or with whom it shared or unshared a key. The case does not
    /// matter.
    pub user: Option<String>,
    /// The key that the command named or created.
    pub key: Option<KeyHandle>,
    /// The first time, in microseconds since the Unix epoch.
    pub since: Option<u64>,
    /// The first time that is no longer selected.
    pub until: Option<u64>,
}

impl Selection {
    /// Returns whether a record is selected. `sender` is the name of the user who sent its command, if that is known.
    #[must_use]
    pub fn includes(&self, record: &AuditRecord, sender: Option<&str>) -> bool {
        let named =
            record.user.iter().map(|(_, name)| name).chain(record.shares.iter().flat_map(|it| &it.users));
        let mut users = named.map(String::as_str).chain(sender);
        let is_about =
            |key| record.key == Some(key) || record.handles().is_some_and(|(private, _)| private == key);
        self.user.as_ref().is_none_or(|wanted| users.any(|name| name.eq_ignore_ascii_case(wanted)))
            && self.key.is_none_or(is_about)
            && (self.since.unwrap_or(0)..self.until.unwrap_or(u64::MAX)).contains(&record.time)
    }
}

/// Parses a time in RFC 3339, a date, which stands for its start in UTC, or a duration such as `7d`, which stands for
/// that long ago. Returns microseconds since the Unix epoch, or 0 for an earlier time.
///
/// # Errors
///
/// The error gives the three forms.
pub fn parse_time(text: &str) -> Result<u64, &'static str> {
    let date = || Date::parse(text, &Iso8601::DATE).ok().filter(|_| text.len() == "2027-01-05".len());
    let time = OffsetDateTime::parse(text, &Rfc3339).ok().or_else(|| Some(date()?.midnight().assume_utc()));
    let time = time.or_else(|| Some(NOW.saturating_sub(parse_age(text)?)));
    let time =
        time.ok_or("expected a date, a time or an age, such as 2027-01-05, 2027-01-05T12:00:00Z, 7d or 2h")?;
    Ok(microseconds(time))
}

/// Returns whether a result of [`parse_time`] is in the future.
#[must_use]
pub fn is_future(time: u64) -> bool {
    time > microseconds(*NOW)
}

fn microseconds(time: OffsetDateTime) -> u64 {
    u64::try_from(time.unix_timestamp_nanos() / 1000).unwrap_or(0)
}

/// Parses an age such as `7d` or `1h 30m`.
fn parse_age(text: &str) -> Option<Duration> {
    let parse_term = |term: &str| {
        let (count, unit) = UNITS.iter().find_map(|(name, unit)| Some((term.strip_suffix(*name)?, unit)))?;
        unit.checked_mul(count.trim().parse::<u32>().ok()?.try_into().ok()?)
    };
    let terms = text.trim().split_inclusive(char::is_alphabetic).map(parse_term);
    terms.reduce(|sum, term| sum?.checked_add(term?))?
}
