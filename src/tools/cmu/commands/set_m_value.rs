//! The `setMValue` command. A *service* is a class of operations, such as user management, and its *M value* is the
//! number of approvals that each of those operations needs.

use crate::tools::cmu::arguments::{SERVICE, parse_service};
use crate::tools::cmu::caution::confirm_with_banner;
use crate::tools::cmu::fan_out::change::Change;
use crate::tools::cmu::{Action, Command, Intent, Session, Stop, Successor, SyntaxCheck};
use crate::tools::grammar::{Argument, Kind, Permission};
use protocol::quorum;

pub(super) static COMMAND: Command = Command {
    name: "setMValue",
    intent: Intent::Change,
    arguments: &[SERVICE, M],
    summary: "Set how many COs must approve a service's operations",
    description: "\
Sets how many COs must approve each operation of service 3 (USER_MGMT) or 4 (MISC_CO). M must be 2 to 8 and no more
than the number of COs. Nothing can be approved until that many COs have registered a key (MofnPubKey in listUsers).
Approvals cannot be turned off again.

The value of service 3 can be changed only after that of service 4 has been set, and service 4's value must never be
lower than service 3's. Once it is set, setMValue needs an approved token for service 4.",
    example: "setMValue 3 2",
    successor: Successor::Is("quorum token-sign set-quorum-value --service <service> --value <m>"),
    permission: Some(Permission::of::<quorum::SetMValue>()),
    build: |args| {
        let service = parse_service(args)?;
        // The HSM validates the range. A number that does not fit a byte is sent as 255, which the HSM rejects too.
        let m = args.number::<u32>(&M)?.try_into().unwrap_or(u8::MAX);
        Ok(Box::new(SetMValue(quorum::SetMValue { service, m })))
    },
};

const M: Argument = Argument::word("m", Kind::Number);

struct SetMValue(quorum::SetMValue);

impl Action for SetMValue {
    fn run(self: Box<Self>, session: &mut Session<'_>) -> Result<(), Stop> {
        session.console.advise("Approvals cannot be switched off again: M stays at 2 or more");
        confirm_with_banner(session)?;
        let quorum::SetMValue { service, m } = self.0;
        let number = service.number();
        let repeat_line = format!("{} {number} {m}", COMMAND.name);
        let verify_command = "getMValue";
        Change {
            heading: Some(format!("Setting M Value({m}) for {number}")),
            ..Change::new(COMMAND.name, repeat_line, verify_command)
        }
        .run(session, self.0)
    }

    fn check(&self, check: &mut SyntaxCheck) -> Result<(), Stop> {
        check.confirm()
    }
}
