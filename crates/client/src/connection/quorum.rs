//! Sets the M values of a cluster. An M value is the number of officers who must approve the operations of one
//! *service*, such as user management.

use super::{Connection, Coverage};
use crate::Error;
use crate::cluster::PreparedRequest;
use protocol::Operation;
use protocol::device::DescribePartition;
use protocol::mutual_tls::DescribeMutualTls;
use protocol::quorum::{Service, SetMValue};

impl Connection {
    /// Sets an M value.
    ///
    /// An earlier attempt may have reached only some members, and an HSM may refuse to set the value a second time. So
    /// if some members have exactly this value already, it is set only on the others. If all members have it, they all
    /// get the request.
    ///
    /// # Errors
    ///
    /// If a member refuses the change, or misses it.
    pub async fn set_m_value(&mut self, set: SetMValue, coverage: Coverage) -> Result<(), Error> {
        self.prepare_for(coverage).await;

        let SetMValue { service, m } = set;
        // HSMs report the M value of the service `Cluster` with their mutual TLS settings.
        let with_value = if service == Service::Cluster {
            self.members_where(DescribeMutualTls, |found| found.m_value == m).await?
        } else {
            self.members_where(DescribePartition, |found| found.m_values.contains(&(service, m))).await?
        };

        let is_everywhere = with_value.len() == self.members().len();
        self.change_except(if is_everywhere { &[] } else { &with_value }, set, coverage).await
    }

    /// Sends `read` to the members, and returns those whose reply satisfies `is_selected`. The request does not count
    /// toward a test's injected fault, such as `server 1 dies after 2`, so that tests that were recorded with earlier
    /// releases still pass.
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
