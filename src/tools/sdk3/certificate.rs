//! The certificate type argument of `getCert`.

use crate::tools::grammar::{Argument, ParsedArgs, UsageError};
use protocol::certificate::CertificateKind;

/// Parses a certificate type by its number.
pub(crate) fn certificate_kind(
    args: &ParsedArgs<'_>,
    argument: &Argument,
) -> Result<CertificateKind, UsageError> {
    let word = args.word(argument)?;
    let kind = word.parse().ok().and_then(CertificateKind::of_number);
    kind.ok_or_else(|| args.invalid(argument, word, "1, 2, 4, 8 or 16"))
}
