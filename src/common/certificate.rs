//! The certificate type argument of `getCert`.

use crate::command::{Argument, Given, Usage};
use protocol::certificate::CertificateKind;

/// Parses a certificate type by its number.
pub(crate) fn certificate_kind(given: &Given<'_>, argument: &Argument) -> Result<CertificateKind, Usage> {
    let word = given.word(argument)?;
    let kind = word.parse().ok().and_then(CertificateKind::of_number);
    kind.ok_or_else(|| given.invalid(argument, word, "1, 2, 4, 8 or 16"))
}
