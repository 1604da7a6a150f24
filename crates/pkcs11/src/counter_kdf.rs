//! Parses the parameter of the counter-mode KDF of NIST SP 800-108.
//!
//! The KDF computes MACs of an input that contains a counter. The application describes that input as a list of parts,
//! such as the counter's format, a label, a context and the length of the derived key.

use cryptoki_sys::CK_ULONG;

use protocol::cipher::MacMechanism;
use protocol::derivation::Derivation;
use protocol::restriction::Rule;

use crate::abi::KdfPart;
use crate::error::Error;
use crate::slot::Slot;

// The types of `CK_PRF_DATA_PARAM`, as AWS's header numbers them. Our `cloudhsm_pkcs11_vendor_defs.h` has two sets of
// names, `CK_SP800_108_*` for 1 to 3 and `SP800_108_*` for 4 to 8, so several types here mean the same.
const ITERATION_VARIABLE: CK_ULONG = 1;
const KEY_LENGTH: CK_ULONG = 2;
const BYTES: CK_ULONG = 3;
const COUNTER_FORMAT: CK_ULONG = 4;
const LABEL: CK_ULONG = 5;
const CONTEXT: CK_ULONG = 6;
const KEY_LENGTH_FORMAT: CK_ULONG = 7;
const BYTE_ARRAY: CK_ULONG = 8;

// The values of `dkmLengthMethod`.
const SUM_OF_KEYS: CK_ULONG = 1;
const SUM_OF_SEGMENTS: CK_ULONG = 2;

const MAX_COUNTER_BYTES: u8 = 4;
const MAX_KEY_LENGTH_FIELD_BYTES: u8 = 8;

/// A pseudorandom function (PRF) and its input: the fields `before`, a counter of `counter_bytes` bytes, and the fields
/// `after`.
#[derive(Clone)]
pub(crate) struct CounterKdf {
    prf: MacMechanism,
    before: Vec<Field>,
    counter_bytes: u8,
    after: Vec<Field>,
}

/// A part of the input.
#[derive(Clone)]
enum Field {
    Bytes(Vec<u8>),
    /// The length of the derived key. The length is rounded up to a multiple of `unit` bytes, converted to bits, and
    /// written as a big-endian number of `width` bytes. For a key of 24 bytes, a `unit` of 16 gives 256.
    KeyLength {
        unit: u64,
        width: u8,
    },
}

impl CounterKdf {
    pub(crate) fn parse(slot: &Slot, prf: MacMechanism, parts: &[KdfPart]) -> Result<Self, Error> {
        let mut before = Vec::new();
        let mut after = Vec::new();
        let mut counter = None;

        for part in in_order(parts) {
            let field = match part.map(|part| (part.kind(), part)) {
                // The zero byte that separates the label from the context.
                None => Field::Bytes(vec![0]),
                Some((ITERATION_VARIABLE | COUNTER_FORMAT, part)) if counter.is_none() => {
                    counter = Some(width_in_bytes(part.value()?, MAX_COUNTER_BYTES)?);
                    continue;
                }
                Some((KEY_LENGTH | KEY_LENGTH_FORMAT, part)) => Field::key_length(part.value()?, prf)?,
                Some((BYTES | LABEL | CONTEXT | BYTE_ARRAY, part)) => Field::Bytes(part.bytes()?.to_vec()),
                Some((kind, _)) => {
                    let rule = format!("pDataParams has an unknown or repeated type {kind}");
                    return Err(Error::parameter(rule));
                }
            };
            if counter.is_none() {
                before.push(field);
            } else {
                after.push(field);
            }
        }

        let counter_bytes = counter.ok_or_else(|| Error::parameter("pDataParams lacks a counter format"))?;
        // AWS accepts fewer widths. `enforce` fails only if the cluster imitates one of AWS's HSM types.
        let has_unusual_width =
            |field: &Field| matches!(field, Field::KeyLength { width, .. } if !width.is_power_of_two());
        if !matches!(counter_bytes, 2 | 4) || before.iter().chain(&after).any(has_unusual_width) {
            let rule = "ulWidthInBits must be 16 or 32 for the counter, and 8, 16, 32 or 64 for the length";
            slot.enforce(Rule::KdfFieldWidth, Error::parameter(rule))?;
        }

        Ok(Self { prf, before, counter_bytes, after })
    }

    /// Returns the derivation of a key of this length.
    pub(crate) fn derivation(&self, key_bytes: u32) -> Result<Derivation, Error> {
        let join = |fields: &[Field]| {
            let parts = fields.iter().map(|field| field.bytes(key_bytes));
            parts.collect::<Result<Vec<_>, _>>().map(|parts| parts.concat())
        };
        Ok(Derivation::Counter {
            mechanism: self.prf,
            before: join(&self.before)?,
            counter_bytes: self.counter_bytes,
            after: join(&self.after)?,
        })
    }
}

impl Field {
    /// Parses `CK_SP800_108_DKM_LENGTH_FORMAT`. The method says whether the field has the length of the key itself, or
    /// the total length of the MACs from which the key is cut.
    fn key_length([method, bits]: [CK_ULONG; 2], prf: MacMechanism) -> Result<Self, Error> {
        let unit = match method {
            SUM_OF_KEYS => 1,
            SUM_OF_SEGMENTS => prf.bytes() as u64,
            _ => return Err(Error::parameter("dkmLengthMethod must be 1 or 2")),
        };
        Ok(Self::KeyLength { unit, width: width_in_bytes(bits, MAX_KEY_LENGTH_FIELD_BYTES)? })
    }

    fn bytes(&self, key_bytes: u32) -> Result<Vec<u8>, Error> {
        let (unit, width) = match self {
            Self::Bytes(bytes) => return Ok(bytes.clone()),
            Self::KeyLength { unit, width } => (*unit, usize::from(*width)),
        };
        let bits = u64::from(key_bytes).next_multiple_of(unit).saturating_mul(8).to_be_bytes();
        let (high, low) = bits.split_at(bits.len().saturating_sub(width));
        if high.iter().all(|byte| *byte == 0) {
            Ok(low.to_vec())
        } else {
            Err(Error::parameter("the key length does not fit in ulWidthInBits"))
        }
    }
}

/// Returns the parts in the order in which they are concatenated. That is normally the caller's order.
///
/// If the parts include a label or a context but no byte array, the order is fixed instead: the counter, the label, a
/// zero byte, the context and the key length. `None` stands for that zero byte.
fn in_order<'a, 'call>(parts: &'a [KdfPart<'call>]) -> Vec<Option<&'a KdfPart<'call>>> {
    let has = |kinds: [CK_ULONG; 2]| parts.iter().any(|part| kinds.contains(&part.kind()));
    let mut ordered: Vec<_> = parts.iter().map(Some).collect();
    if has([LABEL, CONTEXT]) && !has([BYTES, BYTE_ARRAY]) {
        ordered.push(None);
        ordered.sort_by_key(|part| match part.map(KdfPart::kind) {
            Some(ITERATION_VARIABLE | COUNTER_FORMAT) => 0,
            Some(LABEL) => 1,
            None => 2,
            Some(CONTEXT) => 3,
            Some(_) => 4,
        });
    }
    ordered
}

/// Converts a width in bits to 1 to `max` whole bytes.
fn width_in_bytes(bits: CK_ULONG, max: u8) -> Result<u8, Error> {
    let bytes =
        u8::try_from(bits / 8).ok().filter(|bytes| bits.is_multiple_of(8) && (1..=max).contains(bytes));
    bytes.ok_or_else(|| Error::parameter(format_args!("ulWidthInBits must be 1 to {max} whole bytes")))
}
