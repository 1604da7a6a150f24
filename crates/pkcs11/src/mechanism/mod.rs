//! The mechanisms that the library offers. `C_GetMechanismList`, `C_GetMechanismInfo` and the functions that use a
//! mechanism all read the same [`table`]. A slot can still list a mechanism that it rejects, such as
//! `CKM_AES_KEY_WRAP`, because AWS's library does so; see [`listed`].

mod table;

use cryptoki_sys::{
    CK_MECHANISM_INFO, CK_MECHANISM_TYPE, CK_ULONG, CKF_HW, CKM_AES_KEY_WRAP, CKM_AES_KEY_WRAP_PAD,
};

use client::ops::SignatureAlgorithm;
use files::config::KeyWrapMapping;
use protocol::key::Hash;

use crate::abi::RawMechanism;
use crate::cipher::CipherMode;
use crate::derive::Kdf;
use crate::error::Error;
use crate::generate::{PairGenerator, SecretGenerator};
use crate::slot::Slot;
use crate::wrap::KeyWrap;
use table::{MECHANISMS, Operation, Parser, Row, SECRET};

/// The smallest and largest generic secret at AWS, in bytes.
const AWS_SECRET_SIZES: (CK_ULONG, CK_ULONG) = (1, 800);

/// A caller's mechanism that has a row in the table. There is one method for each operation, such as `digest` or
/// `signature`, which fails unless the row has that operation.
pub(crate) struct Mechanism<'a> {
    row: &'static Row,
    slot: &'a Slot,
    raw: &'a RawMechanism<'a>,
}

/// Defines one method of [`Mechanism`] for each line of the form `method: Operation -> Type;`. The method finds that
/// operation in the row, and parses the caller's parameter into that type.
macro_rules! operations {
    ($($method:ident: $operation:ident -> $parsed:ty;)*) => {
        impl Mechanism<'_> {
            $(pub(crate) fn $method(&self) -> Result<$parsed, Error> {
                self.parse(|operation| match operation {
                    Operation::$operation(parser) => Some(parser),
                    _ => None,
                })
            })*
        }
    };
}

operations! {
    secret_generator: Generate -> SecretGenerator;
    pair_generator: GeneratePair -> PairGenerator;
    digest: Digest -> Hash;
    signature: Sign -> SignatureAlgorithm;
    cipher: Encrypt -> CipherMode;
    key_wrap: Wrap -> KeyWrap;
    kdf: Derive -> Kdf;
}

/// Returns the result of `C_GetMechanismList`.
pub(crate) fn list(slot: &Slot) -> Vec<CK_MECHANISM_TYPE> {
    listed(slot).map(|row| row.kind).collect()
}

/// Returns the result of `C_GetMechanismInfo`.
pub(crate) fn info(slot: &Slot, kind: CK_MECHANISM_TYPE) -> Result<CK_MECHANISM_INFO, Error> {
    let row = listed(slot).find(|row| row.kind == kind).ok_or_else(|| unknown(kind))?;
    let (min, max) = if row.sizes == SECRET && slot.has_aws_type() { AWS_SECRET_SIZES } else { row.sizes };
    Ok(CK_MECHANISM_INFO { ulMinKeySize: min, ulMaxKeySize: max, flags: row.flags() | CKF_HW })
}

/// Runs `work` with a mechanism, and adds the mechanism's name to an error.
pub(crate) fn with<T>(
    slot: &Slot,
    raw: &RawMechanism,
    work: impl FnOnce(&Mechanism) -> Result<T, Error>,
) -> Result<T, Error> {
    let row = Row::of(raw.kind()).ok_or_else(|| unknown(raw.kind()))?;
    work(&Mechanism { row, slot, raw }).map_err(|error| error.about(row.name))
}

impl Mechanism<'_> {
    /// Parses the caller's parameter for one operation. `parser_of` returns the parser of that operation, and `None`
    /// for all others.
    fn parse<T: Clone + 'static>(
        &self,
        parser_of: fn(&'static Operation) -> Option<&'static Parser<T>>,
    ) -> Result<T, Error> {
        match self.row.operations.iter().find_map(parser_of).ok_or(Error::MechanismInvalid)? {
            Parser::Fixed(_) if self.raw.has_parameter() => Err(Error::NoParameter),
            Parser::Fixed(parsed) => Ok(parsed.clone()),
            Parser::Reads(parse) => parse(self.slot, self.raw),
        }
    }
}

/// Returns the rows that a slot lists.
///
/// `CKM_AES_KEY_WRAP` and `CKM_AES_KEY_WRAP_PAD` work only if the configuration has a key wrap mapping. AWS's library
/// lists them even while it rejects them, and so does a slot whose cluster emulates one of AWS's types. Any other slot
/// lists them only if they work.
fn listed(slot: &Slot) -> impl Iterator<Item = &'static Row> + use<> {
    let lists_all = slot.has_aws_type() || slot.config.key_wrap_mapping() != KeyWrapMapping::None;
    MECHANISMS
        .iter()
        .filter(move |row| lists_all || !matches!(row.kind, CKM_AES_KEY_WRAP | CKM_AES_KEY_WRAP_PAD))
}

fn unknown(kind: CK_MECHANISM_TYPE) -> Error {
    let name = Row::of(kind).map_or_else(|| format!("mechanism {kind:#x}"), |row| row.name.to_owned());
    Error::MechanismInvalid.about(name)
}
