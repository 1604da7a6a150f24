//! The `getMValue` command. A *service* is a class of operations, such as user management, and its *M value* is the
//! number of approvals that each of those operations needs.

use crate::tools::cmu::arguments::{SERVICE, parse_service};
use crate::tools::cmu::fan_out::read::read_and_print;
use crate::tools::cmu::{Action, Command, Intent, Session, Stop, Successor};
use crate::tools::grammar::Permission;
use protocol::quorum;

pub(super) static COMMAND: Command = Command {
    name: "getMValue",
    intent: Intent::Read,
    arguments: &[SERVICE],
    summary: "Show how many COs must approve a service's operations",
    description: "\
Shows, for each server, how many COs must approve an operation of the service. 1 means that no approval is needed.
The services are 3 (USER_MGMT: createUser, deleteUser, syncUser, and changePswd for another user) and 4 (MISC_CO:
setMValue). Each key has its own M value, which getKeyInfo shows.",
    example: "getMValue 3",
    successor: Successor::Is("quorum token-sign list-quorum-values"),
    permission: Some(Permission::of::<quorum::GetMValue>()),
    build: |args| Ok(Box::new(GetMValue(quorum::GetMValue { service: parse_service(args)? }))),
};

struct GetMValue(quorum::GetMValue);

impl Action for GetMValue {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> Result<(), Stop> {
        let service = self.0.service;
        let number = service.number();
        let name = service.name();
        read_and_print(session, COMMAND.name, self.0, |server, m| {
            format!("MValue of service {number}[{name}] on server {} : [{m}]\n", server.number())
        })
    }
}
