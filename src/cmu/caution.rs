//! The original's banner before a change, and the question that follows it.

use super::question::{CONTINUE, Confirmed, Unanswered};
use super::{Caution, Session, Stop};

/// The trailing blanks are the original's.
const CAUTION: &str = "\
*************************CAUTION********************************
This is a CRITICAL operation, should be done on all nodes in the
cluster. AWS does NOT synchronize these changes automatically with the \n\
nodes on which this operation is not executed or failed, please \n\
ensure this operation is executed on all nodes in the cluster.  \n\
****************************************************************

";

/// Shows the banner and asks whether to continue. End of input means no.
pub(super) fn confirm(session: &mut Session<'_>) -> Result<(), Stop> {
    // Ctrl-C has ended a query that the command needs.
    if session.interrupt.is_raised() {
        return Err(Stop::not_confirmed("interrupted"));
    }
    session.console.print(CAUTION);
    confirmed(session)
}

/// Asks whether to continue. End of input means no.
pub(super) fn confirmed(session: &mut Session<'_>) -> Result<(), Stop> {
    let (console, tally) = (&mut *session.core.console, &mut session.tally);
    let confirmed = match session.caution {
        Caution::Taken => Ok(CONTINUE.settle(Confirmed::Yes, console, tally)),
        Caution::Asked => CONTINUE.ask(console, tally),
    };
    match confirmed {
        Ok(Confirmed::Yes) => {
            session.log.note("Do you want to continue(y/n)?y");
            Ok(())
        }
        Ok(Confirmed::No) => {
            session.log.note("Do you want to continue(y/n)?n");
            Err(Stop::Declined)
        }
        Err(Unanswered::NotExpected) => Err(Stop::NotExpected),
        Err(Unanswered::Interrupted) => Err(Stop::Interrupted),
        // A signal that ends the program ends the input, too.
        Err(Unanswered::Ended) if session.interrupt.is_raised() => Err(Stop::not_confirmed("interrupted")),
        Err(Unanswered::Ended) => Err(Stop::not_confirmed("the input has ended")),
    }
}
