//! Decides which member a call tries next, and for how long. These are pure functions of the members' [`Health`] and
//! the time.
//!
//! A member is *silent* if it has kept a caller waiting, and *down* if it fails at once. A *probe* is an attempt to
//! connect and log in to a member. A call makes one or two *passes* over the members. Each pass probes the members with
//! some [`ProbeEffort`], and then offers the request to one member after another.
//!
//! When a member falls silent, a call waits for it for the *failover timeout* of the settings, and then turns to
//! another member. A call that cannot do without the member waits [`GRACE`] longer. That time counts from the start of
//! the silence, so the following calls do not each wait that long again.

use std::time::{Duration, Instant};

use crate::health::Health;

/// How hard a call tries to reach members that are silent or down.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ProbeEffort {
    /// A silent or down member is skipped if it failed or was probed less than [`BACKOFF`] ago.
    Routine,
    /// All members are probed, but silent ones are waited for only briefly, if at all.
    Fresh,
    /// Silent members are waited for too, because the call would fail without them.
    Thorough,
}

/// The reaction to a member that does not respond to a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RetryPolicy {
    /// The next member gets the request after the failover timeout.
    Failover,
    /// The request normally takes seconds, like generating an RSA key, so silence does not indicate a fault. The next
    /// member gets the request only after a failure.
    AfterFailure,
    /// The caller has a fallback, so the call fails after the failover timeout.
    GiveUp,
    /// The configuration forbids retries, so the first member gets the full request timeout.
    Off,
}

/// How long a call waits for the probe of one member. The time counts from the moment at which any member is ready for
/// requests, because until then the call could only fail.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Wait {
    /// The call does not wait, and uses the probe's result only if that has already arrived.
    No,
    /// The call waits long enough for a recovered member to respond. Silence does not count as a timeout.
    Brief(Duration),
    /// The call waits this long. If the member has not responded by then, that is recorded as a timeout.
    Timeout(Duration),
}

/// A member that may be able to serve a request.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Candidate {
    pub(crate) member: usize,
    /// Whether the request's keys were last seen there.
    pub(crate) has_keys: bool,
    /// Whether the member is connected, logged in and not silent.
    pub(crate) is_ready: bool,
}

/// An attempt to have one member serve a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Attempt {
    pub(crate) member: usize,
    /// `None` waits as long as any request may take.
    pub(crate) timeout: Option<Duration>,
}

/// The pause between two probes of a member that is silent or down.
const BACKOFF: Duration = Duration::from_secs(1);

/// How much longer than the failover timeout a member may stay silent before calls that need it fail.
const GRACE: Duration = Duration::from_secs(5);

/// The time that a member which has recovered is given to accept a connection and a login.
const RECOVERY: Duration = Duration::from_secs(2);

/// The [`Wait::Brief`] for a silent member with [`ProbeEffort::Routine`].
const ROUTINE_WAIT: Duration = Duration::from_millis(20);

/// The [`Wait::Brief`] for a silent member with any greater effort.
const BRIEF_WAIT: Duration = Duration::from_millis(200);

/// Returns how long to wait for a probe of a member, or `None` if it is not probed now. `timeout` is the failover
/// timeout.
pub(crate) fn probe_wait(
    health: &Health,
    effort: ProbeEffort,
    timeout: Duration,
    now: Instant,
) -> Option<Wait> {
    let is_backoff_over = |last: &Instant| now.duration_since(*last) >= BACKOFF;
    let longest_silence = timeout.saturating_add(GRACE);

    match (health, effort) {
        (Health::Down { last_probe, .. } | Health::Silent { last_probe, .. }, ProbeEffort::Routine)
            if !is_backoff_over(last_probe) =>
        {
            None
        }
        (Health::Silent { .. }, ProbeEffort::Routine) => Some(Wait::Brief(ROUTINE_WAIT)),
        (Health::Silent { last_probe, .. }, ProbeEffort::Fresh) => {
            Some(if is_backoff_over(last_probe) { Wait::Brief(BRIEF_WAIT) } else { Wait::No })
        }
        (Health::Silent { since, last_timeout, .. }, ProbeEffort::Thorough) => {
            let left = longest_silence.saturating_sub(now.duration_since(*since));
            Some(if is_backoff_over(last_timeout) {
                // The member may have recovered since the last timeout, so it gets time to show that.
                Wait::Timeout(left.max(RECOVERY))
            } else if left > BRIEF_WAIT {
                Wait::Timeout(left)
            } else {
                Wait::Brief(BRIEF_WAIT)
            })
        }
        (Health::Untried | Health::Up | Health::Down { .. }, ProbeEffort::Thorough) => {
            Some(Wait::Timeout(longest_silence))
        }
        (Health::Untried | Health::Up | Health::Down { .. }, ProbeEffort::Routine | ProbeEffort::Fresh) => {
            Some(Wait::Timeout(timeout))
        }
    }
}

/// Returns the effort of each pass over the members.
pub(crate) fn passes(policy: RetryPolicy) -> &'static [ProbeEffort] {
    match policy {
        RetryPolicy::Failover | RetryPolicy::Off => &[ProbeEffort::Routine, ProbeEffort::Thorough],
        RetryPolicy::AfterFailure => &[ProbeEffort::Fresh, ProbeEffort::Thorough],
        RetryPolicy::GiveUp => &[ProbeEffort::Routine],
    }
}

/// Returns the attempts of one pass. Members that had the keys come first, and within each group those that are ready.
/// Otherwise the candidates keep their order. An attempt is limited to `timeout`, the failover timeout, only if the
/// call has an alternative to waiting.
pub(crate) fn attempts(
    mut candidates: Vec<Candidate>,
    policy: RetryPolicy,
    effort: ProbeEffort,
    timeout: Duration,
) -> Vec<Attempt> {
    let has_fallback = match policy {
        // If every member was too slow in the first pass, the cluster may just be busy. So the last pass, which is the
        // thorough one, waits for the response.
        RetryPolicy::Failover => effort != ProbeEffort::Thorough && candidates.len() > 1,
        RetryPolicy::AfterFailure | RetryPolicy::Off => false,
        RetryPolicy::GiveUp => true,
    };
    let timeout = has_fallback.then_some(timeout);
    candidates.sort_by_key(|candidate| (!candidate.has_keys, !candidate.is_ready));
    candidates.into_iter().map(|Candidate { member, .. }| Attempt { member, timeout }).collect()
}

impl Wait {
    pub(crate) fn duration(self) -> Duration {
        match self {
            Self::No => Duration::ZERO,
            Self::Brief(duration) | Self::Timeout(duration) => duration,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::{Duration, Instant};

    use super::ProbeEffort::{Fresh, Routine, Thorough};
    use super::RetryPolicy::{AfterFailure, Failover, GiveUp, Off};
    use super::{Candidate, Wait, attempts, passes, probe_wait};
    use crate::health::{Health, Observation};

    const TIMEOUT: Duration = Duration::from_secs(3);

    #[test]
    fn each_state_and_effort_has_its_wait() {
        let now = Instant::now() + Duration::from_secs(100);
        let ago = |millis| now.checked_sub(Duration::from_millis(millis)).unwrap();
        let down = |probe| Health::Down { reason: String::new(), last_probe: ago(probe) };
        let silent = |since, last_timeout, last_probe| Health::Silent {
            reason: String::new(),
            since: ago(since),
            last_timeout: ago(last_timeout),
            last_probe: ago(last_probe),
        };
        let timeout = |millis| Some(Wait::Timeout(Duration::from_millis(millis)));
        let brief = |millis| Some(Wait::Brief(Duration::from_millis(millis)));

        for (health, expected) in [
            (Health::Untried, [timeout(3000), timeout(3000), timeout(8000)]),
            (Health::Up, [timeout(3000), timeout(3000), timeout(8000)]),
            (down(999), [None, timeout(3000), timeout(8000)]),
            (down(1000), [timeout(3000), timeout(3000), timeout(8000)]),
            // The member has just timed out, and the grace period remains.
            (silent(3000, 0, 0), [None, Some(Wait::No), timeout(5000)]),
            (silent(4000, 1000, 1000), [brief(20), brief(200), timeout(4000)]),
            // The grace has just been used up.
            (silent(8000, 0, 0), [None, Some(Wait::No), brief(200)]),
            // The member may have recovered long ago. A brief probe does not use up its chance.
            (silent(60_000, 50_000, 50_000), [brief(20), brief(200), timeout(2000)]),
            (silent(60_000, 50_000, 0), [None, Some(Wait::No), timeout(2000)]),
        ] {
            let waits = [Routine, Fresh, Thorough].map(|effort| probe_wait(&health, effort, TIMEOUT, now));
            assert_eq!(waits, expected, "{health:?}");
        }
    }

    #[test]
    fn calls_in_a_row_time_out_on_a_silent_member_only_once() {
        for (effort, expected) in [(Routine, 3), (Fresh, 3), (Thorough, 8)] {
            let mut now = Instant::now();
            let mut health = Health::Up;
            let mut timeouts = Duration::ZERO;
            for _ in 0..5 {
                let Some(wait) = probe_wait(&health, effort, TIMEOUT, now) else { continue };
                now += wait.duration();
                if let Wait::Timeout(waited) = wait {
                    timeouts += waited;
                    health = health.after(Observation::gave_up_after(waited), now);
                }
            }
            assert_eq!(timeouts, Duration::from_secs(expected), "{effort:?}");
        }
    }

    #[test]
    fn holders_of_the_keys_come_first_and_ready_ones_before_the_others() {
        let all = [(false, false), (false, true), (true, false), (true, true), (true, true)];
        let candidate = |(member, (has_keys, is_ready))| Candidate { member, has_keys, is_ready };
        let planned =
            attempts(all.into_iter().enumerate().map(candidate).collect(), Failover, Routine, TIMEOUT);
        assert_eq!(planned.iter().map(|attempt| attempt.member).collect::<Vec<_>>(), [3, 4, 2, 1, 0]);
    }

    #[test]
    fn a_request_has_the_failover_timeout_only_while_there_is_a_fallback() {
        for (policy, members, expected) in [
            (Failover, 2, &[Some(TIMEOUT), None][..]),
            (Failover, 1, &[None, None]),
            (AfterFailure, 2, &[None, None]),
            (Off, 2, &[None, None]),
            (GiveUp, 1, &[Some(TIMEOUT)]),
        ] {
            let candidates = vec![Candidate { member: 0, has_keys: true, is_ready: true }; members];
            let timeout = |effort: &_| attempts(candidates.clone(), policy, *effort, TIMEOUT)[0].timeout;
            assert_eq!(passes(policy).iter().map(timeout).collect::<Vec<_>>(), expected, "{policy:?}");
        }
    }
}
