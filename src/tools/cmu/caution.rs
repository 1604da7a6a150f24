//! The banner and confirmation prompt that AWS's CMU shows before a change.

use super::advice::forgotten_login::hint_at_missing_login;
use super::prompt::{CONTINUE, Confirmed, PromptError};
use super::{Caution, Session, Stop};

/// The banner, including the trailing spaces that AWS's CMU prints.
const CAUTION: &str = "\
*************************CAUTION********************************
This is a CRITICAL operation, should be done on all nodes in the
cluster. AWS does NOT synchronize these changes automatically with the \n\
nodes on which this operation is not executed or failed, please \n\
ensure this operation is executed on all nodes in the cluster.  \n\
****************************************************************

";

/// Shows the banner and prompts for confirmation. Any result but yes stops the command, as in [`proceed_after`].
pub(super) fn confirm_with_banner(session: &mut Session<'_>) -> Result<(), Stop> {
    // If Ctrl-C has interrupted an earlier request that the command depends on, there is nothing left to confirm.
    if session.interrupt.is_raised() {
        return Err(Stop::not_confirmed("interrupted"));
    }
    session.print_unless_quiet(CAUTION);
    confirm_without_banner(session)
}

/// Prompts for confirmation without the banner. With `--yes`, the prompt is answered without reading any input.
pub(super) fn confirm_without_banner(session: &mut Session<'_>) -> Result<(), Stop> {
    if session.caution == Caution::Asked {
        hint_at_missing_login(session);
    }

    let verbosity = session.verbosity;
    let console = &mut *session.core.console;
    let tally = &mut session.tally;
    let confirmed = match session.caution {
        Caution::Taken => Ok(CONTINUE.answer_with(Confirmed::Yes, console, verbosity, tally)),
        Caution::Asked => CONTINUE.ask(Caution::Asked, console, verbosity, tally),
    };

    match confirmed {
        Ok(Confirmed::Yes) => session.log.note("Do you want to continue(y/n)?y"),
        Ok(Confirmed::No) => session.log.note("Do you want to continue(y/n)?n"),
        // A terminating signal also ends the input. In that case, report the interrupt and not the end of input.
        Err(PromptError::Ended) if session.interrupt.is_raised() => {
            return Err(Stop::not_confirmed("interrupted"));
        }
        Err(_) => {}
    }
    proceed_after(confirmed)
}

/// Stops a command unless its prompt was answered with yes. The answer no is not a failure, but a missing answer is.
pub(super) fn proceed_after(answer: Result<Confirmed, PromptError>) -> Result<(), Stop> {
    match answer {
        Ok(Confirmed::Yes) => Ok(()),
        Ok(Confirmed::No) => Err(Stop::Declined),
        Err(PromptError::NotExpected) => Err(Stop::NotExpected),
        Err(PromptError::Interrupted) => Err(Stop::Interrupted),
        Err(PromptError::Ended) => Err(Stop::not_confirmed("the input has ended")),
    }
}
