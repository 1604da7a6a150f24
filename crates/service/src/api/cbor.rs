//! Reads a CBOR body as a JSON value.
//!
//! The protocol requires unknown members of any type to be skipped. ciborium's own reader fails on some types, so this
//! one uses its low-level decoder.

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
    let mut reader = Reader(Decoder::from(body));
    let header = reader.0.pull()?;
    let value = reader.value(header, 0)?;
    if reader.0.offset() == body.len() { Ok(value) } else { Err(CborError::Trailing) }
}

/// Returns a placeholder for a value that JSON cannot represent. No input member is a list of lists of lists, so a
/// known member rejects it and an unknown one is skipped.
fn placeholder() -> Value {
    json!([[[]]])
}

struct Reader<'a>(Decoder<&'a [u8]>);

impl Reader<'_> {
    fn value(&mut self, header: Header, depth: usize) -> Result<Value, CborError> {
        let depth =
            Some(depth.saturating_add(1)).filter(|depth| *depth <= MAX_DEPTH).ok_or(CborError::TooDeep)?;
        Ok(match header {
            Header::Positive(number) => number.into(),
            Header::Negative(number) => {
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
                let header = self.0.pull()?;
                self.value(header, depth).map(|_| placeholder())?
            }
            Header::Array(length) => self.items(length, depth)?.into(),
            Header::Map(length) => {
                let items = self.items(length.map(|pairs| pairs.saturating_mul(2)), depth)?;
                self.structure(items)?
            }
            Header::Break => return Err(CborError::Syntax(self.0.offset())),
        })
    }

    /// Reads `length` values or, for an indefinite length, all values up to a break.
    fn items(&mut self, length: Option<usize>, depth: usize) -> Result<Vec<Value>, CborError> {
        let mut items = Vec::new();
        while Some(items.len()) != length {
            match self.0.pull()? {
                Header::Break if length.is_none() => break,
                header => items.push(self.value(header, depth)?),
            }
        }
        Ok(items)
    }

    /// Pairs keys with their values.
    fn structure(&mut self, items: Vec<Value>) -> Result<Value, CborError> {
        if !items.len().is_multiple_of(2) {
            return Err(CborError::Syntax(self.0.offset()));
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
        let mut segments = self.0.text(length);
        while let Some(mut segment) = segments.pull()? {
            while let Some(chunk) = segment.pull(&mut buffer)? {
                text.push_str(chunk);
            }
        }
        Ok(text)
    }

    fn skip_bytes(&mut self, length: Option<usize>) -> Result<(), CborError> {
        let mut buffer = [0; 256];
        let mut segments = self.0.bytes(length);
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
