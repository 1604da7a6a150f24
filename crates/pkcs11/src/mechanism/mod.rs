//! The mechanisms that the library offers. Listing and dispatch read the same [`table`], so they cannot disagree.

mod table;

use cryptoki_sys::{CK_MECHANISM_INFO, CK_MECHANISM_TYPE, CKF_HW, CKM_AES_KEY_WRAP, CKM_AES_KEY_WRAP_PAD};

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

/// A caller's mechanism that has a row in the table. Each method fails unless the row has that operation.
pub(crate) struct Mechanism<'a> {
    row: &'static Row,
    slot: &'a Slot,
    raw: &'a RawMechanism<'a>,
}

/// Defines the method that finds an operation in the row and parses the caller's parameter for it.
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
    let (min, max) = if row.sizes == SECRET && slot.has_aws_type() { (1, 800) } else { row.sizes };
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
    fn parse<T: Clone + 'static>(
        &self,
        parser: fn(&'static Operation) -> Option<&'static Parser<T>>,
    ) -> Result<T, Error> {
        match self.row.operations.iter().find_map(parser).ok_or(Error::MechanismInvalid)? {
            Parser::Fixed(_) if self.raw.has_parameter() => Err(Error::NoParameter),
            Parser::Fixed(parsed) => Ok(parsed.clone()),
            Parser::Reads(parse) => parse(self.slot, self.raw),
        }
    }
}

/// AWS's library lists the standard's key wraps even while it rejects them.
fn listed(slot: &Slot) -> impl Iterator<Item = &'static Row> + use<> {
    let has_all = slot.has_aws_type() || slot.key_wrap_mapping != KeyWrapMapping::None;
    MECHANISMS
        .iter()
        .filter(move |row| has_all || !matches!(row.kind, CKM_AES_KEY_WRAP | CKM_AES_KEY_WRAP_PAD))
}

fn unknown(kind: CK_MECHANISM_TYPE) -> Error {
    let name = Row::of(kind).map_or_else(|| format!("mechanism {kind:#x}"), |row| row.name.to_owned());
    Error::MechanismInvalid.about(name)
}
