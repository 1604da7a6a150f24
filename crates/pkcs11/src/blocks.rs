//! AES and triple DES in CBC, CTR and ECB mode: an HSM gets whole blocks, and the rest waits here for the next part.

use protocol::cipher::{CipherMechanism, MAX_DATA};

use crate::error::Error;

/// The end of the data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum End {
    /// Nothing: without a counter, the data ends with a block.
    Bare,
    /// The padding of PKCS #7.
    Padding,
}

/// The direction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Way {
    Encrypt,
    Decrypt,
}

/// Data on its way through a block cipher.
#[derive(Clone)]
pub(crate) struct Blocks {
    /// With the IV or counter of the next block.
    mechanism: CipherMechanism,
    end: End,
    way: Way,
    waiting: Vec<u8>,
    /// The blocks until a counter overflows.
    left: u128,
}

/// Has an HSM encrypt or decrypt some blocks.
type Compute<'a> = &'a dyn Fn(CipherMechanism, &[u8]) -> Result<Vec<u8>, Error>;

impl Blocks {
    pub(crate) fn new(mechanism: CipherMechanism, end: End, way: Way) -> Self {
        Self { mechanism, end, way, waiting: Vec::new(), left: u128::MAX }
    }

    pub(crate) fn at_most(self, blocks: u128) -> Self {
        Self { left: blocks, ..self }
    }

    pub(crate) fn mechanism(&self) -> &CipherMechanism {
        &self.mechanism
    }

    /// How many bytes come out for a part of this length.
    pub(crate) fn length_of(&self, part: usize) -> usize {
        let all = self.waiting.len().saturating_add(part);
        // The last block may be padding, and is not given away before it is known to be the last.
        let held = if self.holds_last() { all.saturating_sub(1) } else { all };
        held.saturating_sub(held % self.mechanism.block())
    }

    /// The most bytes that come out at the end.
    pub(crate) fn length_of_rest(&self) -> usize {
        if self.end == End::Padding { self.mechanism.block() } else { self.waiting.len() }
    }

    /// Takes a part of the data.
    pub(crate) fn update(&mut self, part: &[u8], compute: Compute<'_>) -> Result<Vec<u8>, Error> {
        let length = self.length_of(part.len());
        // Bulk data is not copied first.
        if let (true, Some((whole, rest))) = (self.waiting.is_empty(), part.split_at_checked(length)) {
            self.waiting = rest.to_vec();
            return self.pass(whole, compute);
        }
        self.waiting.extend_from_slice(part);
        let rest = self.waiting.split_off(length);
        let whole = std::mem::replace(&mut self.waiting, rest);
        self.pass(&whole, compute)
    }

    /// Ends with what is left.
    pub(crate) fn finish(mut self, compute: Compute<'_>) -> Result<Vec<u8>, Error> {
        let mut rest = std::mem::take(&mut self.waiting);
        let block = self.mechanism.block();
        match (self.end, self.way) {
            (End::Bare, _) if matches!(self.mechanism, CipherMechanism::AesCtr(_)) => {
                self.pass(&rest, compute)
            }
            (End::Bare, _) if rest.is_empty() => Ok(rest),
            (End::Bare, _) => Err(self.length_error()),
            (End::Padding, Way::Encrypt) => {
                let padding = block.saturating_sub(rest.len());
                rest.resize(block, u8::try_from(padding).map_err(|_| Error::DataLength)?);
                self.pass(&rest, compute)
            }
            (End::Padding, Way::Decrypt) if rest.len() != block => Err(Error::EncryptedDataLength),
            (End::Padding, Way::Decrypt) => without_padding(self.pass(&rest, compute)?),
        }
    }

    fn length_error(&self) -> Error {
        match self.way {
            Way::Encrypt => Error::DataLength,
            Way::Decrypt => Error::EncryptedDataLength,
        }
    }

    fn holds_last(&self) -> bool {
        (self.end, self.way) == (End::Padding, Way::Decrypt)
    }

    /// Sends blocks through an HSM, as many at a time as it takes.
    fn pass(&mut self, blocks: &[u8], compute: Compute<'_>) -> Result<Vec<u8>, Error> {
        let left = self.left.checked_sub(blocks.len().div_ceil(self.mechanism.block()) as u128);
        self.left =
            left.ok_or_else(|| self.length_error().about("the counter of ulCounterBits would overflow"))?;
        // With room for the final block.
        let mut passed = Vec::with_capacity(blocks.len().saturating_add(self.mechanism.block()));
        // AWS limits the length of a call for unpadded CBC only. The HSM cannot tell the two apart, so padded data stays below it.
        let piece = if self.end == End::Padding { 16_272 } else { MAX_DATA };
        for some in blocks.chunks(piece) {
            let out = compute(self.mechanism.clone(), some)?;
            let encrypted = if self.way == Way::Encrypt { &out } else { some };
            go_on(&mut self.mechanism, encrypted);
            passed.extend(out);
        }
        Ok(passed)
    }
}

/// Sets the IV or counter for what follows these encrypted blocks.
fn go_on(mechanism: &mut CipherMechanism, encrypted: &[u8]) {
    match mechanism {
        CipherMechanism::AesCbc(iv) => *iv = encrypted.last_chunk().copied().unwrap_or(*iv),
        CipherMechanism::TripleDesCbc(iv) => *iv = encrypted.last_chunk().copied().unwrap_or(*iv),
        CipherMechanism::AesCtr(counter) => {
            let blocks = encrypted.len() / counter.len();
            *counter = u128::from_be_bytes(*counter).wrapping_add(blocks as u128).to_be_bytes();
        }
        CipherMechanism::AesEcb
        | CipherMechanism::TripleDesEcb
        | CipherMechanism::AesGcm(_)
        | CipherMechanism::RsaPkcs
        | CipherMechanism::RsaOaep(_)
        | CipherMechanism::RsaRaw => {}
    }
}

fn without_padding(mut data: Vec<u8>) -> Result<Vec<u8>, Error> {
    let padding = data.last().copied().ok_or(Error::EncryptedData)?;
    let length = data.len().checked_sub(usize::from(padding)).ok_or(Error::EncryptedData)?;
    let is_padding = padding != 0 && data.iter().skip(length).all(|byte| *byte == padding);
    if !is_padding {
        return Err(Error::EncryptedData);
    }
    data.truncate(length);
    Ok(data)
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use super::{Blocks, CipherMechanism, End, MAX_DATA, Way};

    const ECB: CipherMechanism = CipherMechanism::AesEcb;
    const CBC: CipherMechanism = CipherMechanism::AesCbc([0; 16]);
    const CTR: CipherMechanism = CipherMechanism::AesCtr([0; 16]);
    const TRIPLE_DES: CipherMechanism = CipherMechanism::TripleDesCbc([0; 8]);

    /// An "HSM" that returns the blocks, and the mechanisms that it was asked for.
    fn pass(
        (mechanism, end): (&CipherMechanism, End),
        way: Way,
        parts: &[&[u8]],
    ) -> (Result<Vec<u8>, String>, Vec<CipherMechanism>) {
        let asked = RefCell::new(Vec::new());
        let compute = |mechanism, blocks: &[u8]| {
            asked.borrow_mut().push(mechanism);
            Ok(blocks.to_vec())
        };
        let mut blocks = Blocks::new(mechanism.clone(), end, way);
        let mut out = Vec::new();
        for part in parts {
            let expected = blocks.length_of(part.len());
            let some = blocks.update(part, &compute).unwrap();
            assert_eq!(some.len(), expected);
            out.extend(some);
        }
        let rest = blocks.finish(&compute).map_err(|error| error.to_string());
        (rest.map(|rest| [out, rest].concat()), asked.into_inner())
    }

    #[test]
    fn parts_of_any_length_are_joined_to_blocks() {
        let data: Vec<u8> = (0..48).collect();
        for cut in 0..=48 {
            let (one, other) = data.split_at(cut);
            for mechanism in [ECB, CBC, CTR, CipherMechanism::TripleDesEcb, TRIPLE_DES] {
                let passed = pass((&mechanism, End::Bare), Way::Encrypt, &[one, other]).0;
                assert_eq!(passed.as_ref(), Ok(&data), "{mechanism:?} {cut}");
            }
            for (mechanism, padding) in [(CBC, vec![16; 16]), (TRIPLE_DES, vec![8; 8])] {
                let padded = pass((&mechanism, End::Padding), Way::Encrypt, &[one, other]).0.unwrap();
                assert_eq!(padded, [&data[..], &padding].concat());
                let (one, other) = padded.split_at(cut);
                let passed = pass((&mechanism, End::Padding), Way::Decrypt, &[one, other]).0;
                assert_eq!(passed.as_ref(), Ok(&data));
            }
        }
        let encrypt = |mechanism, data: &[u8]| pass((&mechanism, End::Bare), Way::Encrypt, &[data]).0;
        assert!(encrypt(CBC, &data[..40]).is_err(), "it does not end with a block");
        assert!(encrypt(TRIPLE_DES, &data[..40]).is_ok(), "it does");
        assert_eq!(encrypt(CTR, &data[..47]).unwrap(), &data[..47]);
    }

    #[test]
    fn the_next_blocks_go_on_where_the_last_ended() {
        let long = vec![7; MAX_DATA + 16];
        let asked = |mechanism, way| pass((&mechanism, End::Bare), way, &[&long]).1;
        assert_eq!(asked(CBC, Way::Encrypt), [CBC, CipherMechanism::AesCbc([7; 16])]);
        assert_eq!(asked(TRIPLE_DES, Way::Decrypt), [TRIPLE_DES, CipherMechanism::TripleDesCbc([7; 8])]);
        let counter = (MAX_DATA as u128 / 16).to_be_bytes();
        assert_eq!(asked(CTR, Way::Decrypt), [CTR, CipherMechanism::AesCtr(counter)]);
    }

    #[test]
    fn bad_padding_is_refused() {
        let decrypt = |data: &[u8]| pass((&CBC, End::Padding), Way::Decrypt, &[data]).0;
        for last in [0, 17, 2] {
            let mut data = vec![9; 16];
            data[15] = last;
            assert!(decrypt(&data).is_err(), "{last}");
        }
        assert!(decrypt(&[]).is_err());
    }
}
