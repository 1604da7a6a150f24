//! Arguments that several commands take: how each is declared, parsed, checked and completed.
//!
//! The simple arguments are declared here. An argument with rules of its own, such as a password, has its own module.

pub(super) mod attribute;
pub(super) mod destinations;
pub(super) mod password;
pub(super) mod rules;
pub(super) mod user_ref;

use crate::tools::grammar::{Argument, Kind, ParsedArgs, UsageError};
use protocol::quorum::Service;

pub(super) const USER_TYPE: Argument = Argument::word("user-type", Kind::UserType);
pub(super) const USER_NAME: Argument = Argument::word("user-name", Kind::UserName);
pub(super) const USER_ID: Argument = Argument::word("user-id", Kind::UserId);
pub(super) const KEY_HANDLE: Argument = Argument::word("key-handle", Kind::Handle);
pub(super) const SERVER: Argument = Argument::word("server-number", Kind::Server);
pub(super) const SOURCE_SERVER: Argument =
    Argument { name: "source-server", what: "source-server", ..SERVER }.optional();
pub(super) const SERVICE: Argument = Argument::word("service", Kind::Service);
pub(super) const SHARING: Argument =
    Argument { what: "share/unshare key? 1/0", ..Argument::word("(share/unshare key?) 1/0", Kind::Number) };
pub(super) const ABANDON_KEYS: Argument = Argument::switch("-abandonKeys").overriding();
pub(super) const OUTPUT_FILE: Argument = Argument::word("output-file", Kind::File).optional();

/// Parses the [`SERVICE`] argument.
pub(super) fn parse_service(args: &ParsedArgs<'_>) -> Result<Service, UsageError> {
    let word = args.word(&SERVICE)?;
    let service = word.parse().ok().and_then(Service::numbered);
    service.ok_or_else(|| {
        args.invalid(&SERVICE, word, "a service, 0 to 6, such as 3 (USER_MGMT) or 4 (MISC_CO)")
    })
}
