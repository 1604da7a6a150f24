//! Renders the bodies of the responses to `/metrics` and `/health`, from one sample of each HSM's status.
//!
//! Anyone can read these pages, so a metric's labels never hold the name of a user or a key.

use std::fmt;

use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric, text};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::gauge::ConstGauge;
use prometheus_client::registry::Registry;

use hsm::Totals;
use hsmd::engine::status::{Counters, Status, WriteState};
use hsmd::serving::probe::ProbeReport;

/// The definition of a metric that has one value for each HSM.
struct Metric {
    name: &'static str,
    help: &'static str,
    kind: Kind,
    source: Source,
}

enum Kind {
    Gauge,
    Counter,
}

/// The part of a sample from which a metric's value is read, with the function that reads it.
///
/// An HSM's engine is the part that runs its requests. If the engine does not respond, the sample has no [`Status`],
/// and only the metrics of `Report` have a value.
enum Source {
    Report(fn(&ProbeReport) -> u64),
    Status(fn(&Status) -> u64),
    Totals(fn(&Totals) -> u64),
    Counters(fn(&Counters) -> u64),
}

/// The metrics that have one value for each HSM. In their help texts, a member is an HSM of the same cluster.
/// `following` has the statistics of the replication that copies keys between members.
const METRICS: [Metric; 20] = [
    gauge("up", "Whether the HSM answers.", Source::Report(|sample| u64::from(sample.status.is_some()))),
    gauge("connections", "Open connections.", Source::Report(|sample| sample.connections as u64)),
    gauge(
        "connections_without_login",
        "Open connections without a login.",
        Source::Report(|sample| sample.without_login as u64),
    ),
    counter(
        "pushed_out",
        "Connections without a login closed to make room for others.",
        Source::Report(|sample| sample.pushed_out),
    ),
    counter(
        "no_login_in_time",
        "Connections closed because nobody logged in in time.",
        Source::Report(|sample| sample.timed_out),
    ),
    counter(
        "keys_followed",
        "Keys made, changed or deleted as another member has them.",
        Source::Report(|sample| sample.following.followed),
    ),
    gauge(
        "keys_behind",
        "Keys that another member has in a newer version.",
        Source::Report(|sample| sample.following.behind as u64),
    ),
    gauge(
        "keys_unordered",
        "Handles that name another key on another member.",
        Source::Report(|sample| sample.following.unordered as u64),
    ),
    gauge(
        "members_unreached",
        "Members with which the last replication exchange failed.",
        Source::Report(|sample| sample.following.unreached as u64),
    ),
    gauge("takes_changes", "Whether the HSM takes changes.", Source::Status(takes_changes)),
    gauge("logged_in_sessions", "Connections with a login.", Source::Totals(|totals| totals.logins as u64)),
    gauge("users", "Users of all types.", Source::Totals(|totals| totals.users as u64)),
    gauge("locked_out_users", "Users locked out.", Source::Totals(|totals| totals.locked_out as u64)),
    gauge("keys", "Token and session keys.", Source::Totals(|totals| totals.keys as u64)),
    gauge("tokens", "Quorum tokens held.", Source::Totals(|totals| totals.tokens as u64)),
    gauge(
        "audit_sequence",
        "Number of the last audit record.",
        Source::Totals(|totals| totals.audit_sequence),
    ),
    counter("reboots", "Starts since the HSM was made.", Source::Totals(|totals| totals.reboots.into())),
    counter(
        "login_failures",
        "Failed logins that count towards a lockout.",
        Source::Counters(|counters| counters.login_failures),
    ),
    counter("store_commits", "Commits of the store.", Source::Counters(|counters| counters.commits)),
    counter("store_failures", "Failures of the store.", Source::Counters(|counters| counters.store_failures)),
];

const fn gauge(name: &'static str, help: &'static str, source: Source) -> Metric {
    Metric { name, help, kind: Kind::Gauge, source }
}

const fn counter(name: &'static str, help: &'static str, source: Source) -> Metric {
    Metric { name, help, kind: Kind::Counter, source }
}

fn takes_changes(status: &Status) -> u64 {
    u64::from(status.changes == WriteState::Writable)
}

/// Renders the metrics in the OpenMetrics text format.
pub fn metrics(samples: Vec<ProbeReport>) -> Result<String, fmt::Error> {
    let mut registry = Registry::with_prefix("hsmd");
    registry.register_collector(Box::new(Page(samples)));
    let mut page = String::new();
    text::encode(&mut page, &registry)?;
    Ok(page)
}

/// Whether an HSM that is still waiting for its cluster to be initialized counts as healthy.
#[derive(Clone, Copy)]
pub enum Waiting {
    /// Unhealthy: the cluster is expected to be in use.
    IsUnhealthy,
    /// Healthy: the cluster may be new.
    IsHealthy,
}

/// Returns a line for each HSM that is not fully usable, or an empty string if all are healthy.
pub fn health_problems(samples: &[ProbeReport], waiting: Waiting) -> String {
    let lines = samples.iter().filter_map(|sample| {
        let write_state = sample.status.map(|status| status.changes);
        let problem = match (write_state, waiting) {
            (Some(WriteState::Writable), _) | (Some(WriteState::NotInitialized), Waiting::IsHealthy) => {
                return None;
            }
            (Some(WriteState::NotInitialized), Waiting::IsUnhealthy) => "not initialized",
            (Some(WriteState::StoreFailed), _) => {
                "the store failed, as on a full disk; no changes until it works again, reads go on"
            }
            (Some(WriteState::StoreLost), _) => {
                "the store has been deleted or replaced; no changes until a restart, reads go on"
            }
            (None, _) => "does not answer",
        };
        Some(format!("{}: {problem}\n", sample.hsm_id))
    });
    lines.collect()
}

/// The metrics page, which consists of one sample for each HSM.
#[derive(Debug)]
struct Page(Vec<ProbeReport>);

impl Collector for Page {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        // OpenMetrics has the type `info` for a metric such as `build_info`. Prometheus's own text format, which
        // promtool reads, lacks that type, so the metric is a gauge that is always 1.
        let mut build = encoder.encode_descriptor("build_info", "The program.", None, MetricType::Gauge)?;
        ConstGauge::new(1_u64).encode(build.encode_family(&[("version", env!("CARGO_PKG_VERSION"))])?)?;
        for definition in &METRICS {
            self.encode_metric(definition, &mut encoder)?;
        }
        self.encode_request_counts(&mut encoder)
    }
}

impl Page {
    fn encode_metric(&self, definition: &Metric, encoder: &mut DescriptorEncoder<'_>) -> fmt::Result {
        let Metric { name, help, kind, source } = definition;
        let metric_type = match kind {
            Kind::Gauge => MetricType::Gauge,
            Kind::Counter => MetricType::Counter,
        };
        let mut family = encoder.encode_descriptor(name, help, None, metric_type)?;
        for sample in &self.0 {
            let Some(value) = source.value(sample) else { continue };
            let labels = [("hsm", sample.hsm_id.as_str())];
            let metric = family.encode_family(&labels)?;
            match kind {
                Kind::Gauge => ConstGauge::new(value).encode(metric)?,
                Kind::Counter => ConstCounter::new(value).encode(metric)?,
            }
        }
        Ok(())
    }

    fn encode_request_counts(&self, encoder: &mut DescriptorEncoder<'_>) -> fmt::Result {
        let help = "Answered requests by operation and outcome.";
        let mut family = encoder.encode_descriptor("requests", help, None, MetricType::Counter)?;
        for sample in &self.0 {
            for count in &sample.requests {
                let hsm = ("hsm", sample.hsm_id.as_str());
                let labels = [hsm, ("operation", count.operation), ("outcome", count.outcome)];
                ConstCounter::new(count.times).encode(family.encode_family(&labels)?)?;
            }
        }
        Ok(())
    }
}

impl Source {
    /// Returns the metric's value in a sample, or `None` if that needs the status and the sample has none.
    fn value(&self, sample: &ProbeReport) -> Option<u64> {
        let status = sample.status.as_ref();
        match self {
            Self::Report(read) => Some(read(sample)),
            Self::Status(read) => Some(read(status?)),
            Self::Totals(read) => Some(read(&status?.totals)),
            Self::Counters(read) => Some(read(&status?.counters)),
        }
    }
}
