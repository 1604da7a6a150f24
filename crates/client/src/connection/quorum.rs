//! Sets the M values of a cluster.

use super::{Connection, Coverage};
use crate::Error;
use crate::cluster::PreparedRequest;
use protocol::Operation;
use protocol::device::DescribePartition;
use protocol::mutual_tls::DescribeMutualTls;
use protocol::quorum::{Service, SetMValue};

impl Connection {
    /// Sets an M value. If only some members have exactly this value, it is set on the others: an HSM may refuse to set
    /// it twice, so a partial change could not be completed otherwise.
    ///
    /// # Errors
    ///
    /// If a member refuses the change, or misses it.
    pub async fn set_m_value(&mut self, set: SetMValue, coverage: Coverage) -> Result<(), Error> {
        self.prepare_for(coverage).await;

        let SetMValue { service, m } = set;
        let holding = if service == Service::Cluster {
            self.members_where(DescribeMutualTls, |found| found.m_value == m).await?
        } else {
            self.members_where(DescribePartition, |found| found.m_values.contains(&(service, m))).await?
        };

        let is_everywhere = holding.len() == self.members().len();
        self.change_except(if is_everywhere { &[] } else { &holding }, set, coverage).await
    }

    /// Returns the members whose reply satisfies a predicate. The request does not count toward a fault's `after N`, so
    /// that transcripts of earlier releases still pass.
    async fn members_where<O: Operation>(
        &mut self,
        read: O,
        is_selected: impl Fn(&O::Reply) -> bool,
    ) -> Result<Vec<usize>, Error> {
        let replies = self.send_uncounted(&PreparedRequest::new(read)?).await;
        let selected = replies.iter().filter(|(_, reply)| is_selected(reply));
        Ok(selected.map(|(number, _)| *number).collect())
    }
}
