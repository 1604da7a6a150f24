//! Reads a CBOR body as a JSON value, so that the inputs of both protocols can be decoded in the same way.
//!
//! Smithy RPC v2 CBOR requires a server to skip the members of an input that it does not know, whatever their type.
//! ciborium's own reader fails on some types, so this module uses ciborium's low-level decoder.

use ciborium_ll::{Decoder, Header, simple};
use serde_json::{Map, Value, json};

/// An error reading a CBOR body.
#[derive(Debug, thiserror::Error)]
pub(super) enum CborError {
    #[error("it ends too early")]
    Truncated,
    #[error("it is not well-formed at byte {0}")]
    Syntax(usize),
    #[error("it is nested more than {MAX_DEPTH} levels deep")]
    TooDeep,
    #[error("bytes follow it")]
    Trailing,
}

/// The nesting limit, which equals serde_json's.
const MAX_DEPTH: usize = 128;

pub(super) fn read(body: &[u8]) -> Result<Value, CborError> {
    let mut reader = Reader { decoder: Decoder::from(body) };
    let header = reader.decoder.pull()?;
    let value = reader.value(header, 0)?;
    if reader.decoder.offset() == body.len() { Ok(value) } else { Err(CborError::Trailing) }
}

/// Returns a placeholder for a value that JSON cannot represent, such as a byte string. No member of any input is a
/// list of lists of lists. So if the member is known, the placeholder causes a type error later, and if the member is
/// unknown, it is skipped.
fn placeholder() -> Value {
    json!([[[]]])
}

struct Reader<'a> {
    decoder: Decoder<&'a [u8]>,
}

impl Reader<'_> {
    /// Reads the value whose `header` has just been read. `depth` is the number of values that enclose it.
    fn value(&mut self, header: Header, depth: usize) -> Result<Value, CborError> {
        let depth = depth.saturating_add(1);
        if depth > MAX_DEPTH {
            return Err(CborError::TooDeep);
        }
        Ok(match header {
            Header::Positive(number) => number.into(),
            Header::Negative(number) => {
                // CBOR stores a negative integer as n, which stands for -1 - n. That equals `!n`.
                i64::try_from(number).map_or_else(|_| placeholder(), |number| (!number).into())
            }
            Header::Float(number) if number.is_finite() => number.into(),
            Header::Simple(simple::FALSE) => false.into(),
            Header::Simple(simple::TRUE) => true.into(),
            Header::Simple(simple::NULL | simple::UNDEFINED) => Value::Null,
            Header::Float(_) | Header::Simple(_) => placeholder(),
            Header::Text(length) => self.text(length)?.into(),
            Header::Bytes(length) => self.skip_bytes(length).map(|()| placeholder())?,
            Header::Tag(_) => {
                let header = self.decoder.pull()?;
                self.value(header, depth).map(|_| placeholder())?
            }
            Header::Array(length) => self.items(length, depth)?.into(),
            Header::Map(length) => {
                let items = self.items(length.map(|pairs| pairs.saturating_mul(2)), depth)?;
                self.structure(items)?
            }
            Header::Break => return Err(CborError::Syntax(self.decoder.offset())),
        })
    }

    /// Reads `length` values or, for an indefinite length, all values up to a break.
    fn items(&mut self, length: Option<usize>, depth: usize) -> Result<Vec<Value>, CborError> {
        let mut items = Vec::new();
        while Some(items.len()) != length {
            match self.decoder.pull()? {
                Header::Break if length.is_none() => break,
                header => items.push(self.value(header, depth)?),
            }
        }
        Ok(items)
    }

    /// Builds an object from a map's items, in which keys and values alternate. If a key is not a string, the whole map
    /// becomes a placeholder.
    fn structure(&mut self, items: Vec<Value>) -> Result<Value, CborError> {
        if !items.len().is_multiple_of(2) {
            return Err(CborError::Syntax(self.decoder.offset()));
        }
        let mut items = items.into_iter();
        let mut members = Map::new();
        while let Some((key, value)) = items.next().zip(items.next()) {
            let Value::String(key) = key else { return Ok(placeholder()) };
            members.insert(key, value);
        }
        Ok(members.into())
    }

    fn text(&mut self, length: Option<usize>) -> Result<String, CborError> {
        let mut text = String::new();
        let mut buffer = [0; 256];
        let mut segments = self.decoder.text(length);
        while let Some(mut segment) = segments.pull()? {
            while let Some(chunk) = segment.pull(&mut buffer)? {
                text.push_str(chunk);
            }
        }
        Ok(text)
    }

    fn skip_bytes(&mut self, length: Option<usize>) -> Result<(), CborError> {
        let mut buffer = [0; 256];
        let mut segments = self.decoder.bytes(length);
        while let Some(mut segment) = segments.pull()? {
            while segment.pull(&mut buffer)?.is_some() {}
        }
        Ok(())
    }
}

impl<T> From<ciborium_ll::Error<T>> for CborError {
    fn from(error: ciborium_ll::Error<T>) -> Self {
        match error {
            ciborium_ll::Error::Io(_) => Self::Truncated,
            ciborium_ll::Error::Syntax(offset) => Self::Syntax(offset),
        }
    }
}
