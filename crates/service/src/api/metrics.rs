//! The API's own metrics: the calls by operation and outcome, and the HSMs by state.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric, text};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::gauge::ConstGauge;
use prometheus_client::registry::Registry;

use super::request_error::RequestError;
use crate::account::operation::Operation;

/// Lock-free counters of the calls completed since the program started.
#[derive(Clone, Debug, Default)]
pub(super) struct CallMetrics(Arc<Counters>);

/// The counters of each operation, in the order of `Operation::ALL`.
type Counters = [Outcomes; Operation::ALL.len()];

#[derive(Debug, Default)]
struct Outcomes {
    ok: AtomicU64,
    /// The calls that ended with a client error (HTTP 4xx).
    refused: AtomicU64,
    /// The calls that ended with a server error (HTTP 5xx).
    failed: AtomicU64,
}

impl CallMetrics {
    pub(super) fn count(&self, operation: Operation, error: Option<&RequestError>) {
        let counters = self.by_operation().find(|(candidate, _)| *candidate == operation);
        let Some((_, Outcomes { ok, refused, failed })) = counters else { return };
        let counter = match error {
            None => ok,
            Some(error) if error.status().is_server_error() => failed,
            Some(_) => refused,
        };
        counter.fetch_add(1, Ordering::Relaxed);
    }

    /// Renders the metrics in the OpenMetrics text format. `hsms` has the numbers of ACTIVE and DEGRADED HSMs.
    pub(super) fn render(&self, hsms: (usize, usize)) -> Result<String, fmt::Error> {
        let mut registry = Registry::with_prefix("hsmd_service");
        registry.register_collector(Box::new(MetricsCollector { calls: self.clone(), hsms }));
        let mut page = String::new();
        text::encode(&mut page, &registry)?;
        Ok(page)
    }

    fn by_operation(&self) -> impl Iterator<Item = (Operation, &Outcomes)> {
        Operation::ALL.iter().copied().zip(self.0.iter())
    }
}

/// Supplies the values for one rendering of the metrics.
#[derive(Debug)]
struct MetricsCollector {
    calls: CallMetrics,
    /// The numbers of ACTIVE and DEGRADED HSMs.
    hsms: (usize, usize),
}

impl Collector for MetricsCollector {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let mut family = encoder.encode_descriptor("hsms", "HSMs by state.", None, MetricType::Gauge)?;
        let (active, degraded) = self.hsms;
        for (state, number) in [("ACTIVE", active), ("DEGRADED", degraded)] {
            ConstGauge::new(number as u64).encode(family.encode_family(&[("state", state)])?)?;
        }
        self.calls.encode(&mut encoder)
    }
}

impl CallMetrics {
    /// Encodes every counter, even at zero, so that monitoring can detect its first increase.
    fn encode(&self, encoder: &mut DescriptorEncoder<'_>) -> fmt::Result {
        let help = "Answered calls by operation and outcome.";
        let mut family = encoder.encode_descriptor("calls", help, None, MetricType::Counter)?;
        for (operation, Outcomes { ok, refused, failed }) in self.by_operation() {
            for (outcome, counter) in [("ok", ok), ("refused", refused), ("failed", failed)] {
                let labels = [("operation", operation.name()), ("outcome", outcome)];
                let times = counter.load(Ordering::Relaxed);
                ConstCounter::new(times).encode(family.encode_family(&labels)?)?;
            }
        }
        Ok(())
    }
}
