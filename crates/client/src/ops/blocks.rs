//! Chaining and padding for AES and triple DES in ECB, CBC and CTR mode. An HSM keeps no state between requests and takes
//! only whole blocks, so the client carries the IV and any incomplete block from one part to the next.
//!
//! A *call* is one call of the application, such as `C_EncryptUpdate`, and a *part* is the data of that call. A long
//! part takes several requests.

use crate::Error;
use crate::input_error::{Direction, InputError};
use protocol::cipher::{CipherMechanism, MAX_DATA, MAX_MORE_DATA};

/// The most bytes in a call's first request if the data is padded.
///
/// AWS limits a call to this length for unpadded AES-CBC only, and an HSM checks the limit on the call's first request.
/// The HSM cannot tell padded data from unpadded data, because the client does the padding. So the first request for
/// padded data must stay within the limit.
const MAX_FIRST_PADDED: usize = 16_272;

/// The padding of a block cipher.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Padding {
    /// The data must be a whole number of blocks.
    None,
    /// The padding of PKCS #7, which Java calls PKCS #5.
    Pkcs7,
}

/// The state of a block cipher between two parts of the data.
#[derive(Clone)]
pub(super) struct BlockCipher {
    /// The mechanism, with the IV or counter of the next block.
    mechanism: CipherMechanism,
    padding: Padding,
    direction: Direction,
    /// The input that has not been sent yet: an incomplete block, or a last block that may contain padding.
    buffered: Vec<u8>,
    /// The number of blocks until the counter overflows.
    blocks_left: u128,
}

/// The position of a request among those of one call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Position {
    /// The first request. The HSM checks AWS's limit on the length of a call against this request.
    First,
    /// A later request, which is exempt from that limit and may be longer.
    More,
}

/// A function that makes an HSM encrypt or decrypt some blocks.
type Transform<'a> = &'a dyn Fn(CipherMechanism, &[u8], Position) -> Result<Vec<u8>, Error>;

impl BlockCipher {
    pub(super) fn new(mechanism: CipherMechanism, padding: Padding, direction: Direction) -> Self {
        Self { mechanism, padding, direction, buffered: Vec::new(), blocks_left: u128::MAX }
    }

    /// Starts AES-CTR with the counter block `first`, of which the low `bits` are the counter.
    ///
    /// HSMs always increment all 128 bits. That gives the same blocks as a shorter counter until the shorter counter
    /// overflows, so the client only has to refuse data beyond that point.
    pub(super) fn counter(first: [u8; 16], bits: u8, direction: Direction) -> Result<Self, InputError> {
        let blocks_left = match bits {
            128 => u128::MAX,
            1..128 => (1 << bits) - u128::from_be_bytes(first) % (1 << bits),
            _ => return Err(InputError::Parameter("the counter must have 1 to 128 bits")),
        };
        Ok(Self { blocks_left, ..Self::new(CipherMechanism::AesCtr(first), Padding::None, direction) })
    }

    pub(super) fn mechanism(&self) -> &CipherMechanism {
        &self.mechanism
    }

    /// Returns how many bytes `update` produces from a part of this length.
    pub(super) fn update_len(&self, part_len: usize) -> usize {
        let total = self.buffered.len().saturating_add(part_len);
        // The last block may be padding, so a block is held back until more data follows it.
        let holds_last = (self.padding, self.direction) == (Padding::Pkcs7, Direction::Decrypt);
        let available = if holds_last { total.saturating_sub(1) } else { total };
        available.saturating_sub(available % self.mechanism.block())
    }

    /// Returns the most bytes that `finish` produces now.
    pub(super) fn finish_len(&self) -> usize {
        if self.padding == Padding::Pkcs7 { self.mechanism.block() } else { self.buffered.len() }
    }

    /// Returns the most bytes that `update` and `finish` together produce from a last part of this length.
    pub(super) fn output_len(&self, last_len: usize) -> usize {
        match self.padding {
            Padding::None => self.buffered.len().saturating_add(last_len),
            Padding::Pkcs7 => self.update_len(last_len).saturating_add(self.mechanism.block()),
        }
    }

    /// Processes the blocks that this part completes, and buffers the rest.
    pub(super) fn update(&mut self, part: &[u8], transform: Transform<'_>) -> Result<Vec<u8>, Error> {
        let length = self.update_len(part.len());
        // If nothing is buffered, the blocks are taken straight from `part`, which avoids copying bulk data.
        if self.buffered.is_empty()
            && let Some((whole, rest)) = part.split_at_checked(length)
        {
            self.buffered = rest.to_vec();
            return self.process(whole, transform);
        }
        self.buffered.extend_from_slice(part);
        let rest = self.buffered.split_off(length);
        let whole = std::mem::replace(&mut self.buffered, rest);
        self.process(&whole, transform)
    }

    /// Processes the buffered bytes, and adds or removes the padding.
    pub(super) fn finish(mut self, transform: Transform<'_>) -> Result<Vec<u8>, Error> {
        let mut rest = std::mem::take(&mut self.buffered);
        let block = self.mechanism.block();
        match (self.padding, self.direction) {
            // CTR is the only mode whose last block may be incomplete.
            (Padding::None, _) if matches!(self.mechanism, CipherMechanism::AesCtr(_)) => {
                self.process(&rest, transform)
            }
            (Padding::None, _) if rest.is_empty() => Ok(rest),
            (Padding::None, Direction::Encrypt) => Err(InputError::DataLength.into()),
            (Padding::Pkcs7, Direction::Encrypt) => {
                let padding = block.saturating_sub(rest.len());
                rest.resize(block, u8::try_from(padding).map_err(|_| InputError::DataLength)?);
                self.process(&rest, transform)
            }
            (Padding::Pkcs7, Direction::Decrypt) if rest.len() == block => {
                Ok(unpad(self.process(&rest, transform)?).ok_or(InputError::Padding)?)
            }
            (_, Direction::Decrypt) => Err(InputError::CiphertextLength.into()),
        }
    }

    /// Sends blocks to an HSM, in as few requests as its limit allows.
    fn process(&mut self, blocks: &[u8], transform: Transform<'_>) -> Result<Vec<u8>, Error> {
        let count = blocks.len().div_ceil(self.mechanism.block()) as u128;
        self.blocks_left =
            self.blocks_left.checked_sub(count).ok_or(InputError::CounterOverflow(self.direction))?;

        // The spare capacity is for the final block, which the caller may append.
        let mut output = Vec::with_capacity(blocks.len().saturating_add(self.mechanism.block()));
        let first_len = if self.padding == Padding::Pkcs7 { MAX_FIRST_PADDED } else { MAX_DATA };
        let mut position = Position::First;
        let mut rest = blocks;

        while !rest.is_empty() {
            let length = if position == Position::First { first_len } else { MAX_MORE_DATA };
            let (chunk, after) = rest.split_at(length.min(rest.len()));
            let transformed = transform(self.mechanism.clone(), chunk, position)?;
            let ciphertext = if self.direction == Direction::Encrypt { &transformed } else { chunk };
            advance(&mut self.mechanism, ciphertext);
            output.extend(transformed);
            rest = after;
            position = Position::More;
        }

        Ok(output)
    }
}

/// Sets the IV or counter for the blocks that follow this ciphertext.
fn advance(mechanism: &mut CipherMechanism, ciphertext: &[u8]) {
    match mechanism {
        CipherMechanism::AesCbc(iv) => *iv = ciphertext.last_chunk().copied().unwrap_or(*iv),
        CipherMechanism::TripleDesCbc(iv) => *iv = ciphertext.last_chunk().copied().unwrap_or(*iv),
        CipherMechanism::AesCtr(counter) => {
            let blocks = ciphertext.len() / counter.len();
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

/// Removes the PKCS #7 padding from the last block, or returns `None` if the padding is invalid.
fn unpad(mut block: Vec<u8>) -> Option<Vec<u8>> {
    let padding = block.last().copied().filter(|padding| *padding != 0)?;
    let length = block.len().checked_sub(usize::from(padding))?;
    block.split_off(length).iter().all(|byte| *byte == padding).then_some(block)
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use super::{BlockCipher, CipherMechanism, Direction, MAX_DATA, MAX_MORE_DATA, Padding};

    const ECB: CipherMechanism = CipherMechanism::AesEcb;
    const CBC: CipherMechanism = CipherMechanism::AesCbc([0; 16]);
    const CTR: CipherMechanism = CipherMechanism::AesCtr([0; 16]);
    const TRIPLE_DES: CipherMechanism = CipherMechanism::TripleDesCbc([0; 8]);

    /// Runs the parts through an identity transform. Returns the output, and the mechanism of each request.
    fn run(
        mechanism: &CipherMechanism,
        padding: Padding,
        direction: Direction,
        parts: &[&[u8]],
    ) -> (Result<Vec<u8>, String>, Vec<CipherMechanism>) {
        let requests = RefCell::new(Vec::new());
        let transform = |mechanism, blocks: &[u8], _| {
            requests.borrow_mut().push(mechanism);
            Ok(blocks.to_vec())
        };
        let mut cipher = BlockCipher::new(mechanism.clone(), padding, direction);
        let mut output = Vec::new();
        let mut bound = 0;
        for part in parts {
            bound = output.len() + cipher.output_len(part.len());
            let expected = cipher.update_len(part.len());
            let blocks = cipher.update(part, &transform).unwrap();
            assert_eq!(blocks.len(), expected);
            output.extend(blocks);
        }
        let rest = cipher.finish(&transform).map_err(|error| error.to_string());
        let output = rest.map(|rest| [output, rest].concat());
        assert!(output.as_ref().map_or(0, Vec::len) <= bound);
        (output, requests.into_inner())
    }

    #[test]
    fn parts_of_any_length_are_joined_to_blocks() {
        let data: Vec<u8> = (0..48).collect();
        for cut in 0..=48 {
            let (first, second) = data.split_at(cut);
            for mechanism in [ECB, CBC, CTR, CipherMechanism::TripleDesEcb, TRIPLE_DES] {
                let output = run(&mechanism, Padding::None, Direction::Encrypt, &[first, second]).0;
                assert_eq!(output.as_ref(), Ok(&data), "{mechanism:?} {cut}");
            }
            for (mechanism, padding) in [(CBC, vec![16; 16]), (TRIPLE_DES, vec![8; 8])] {
                let padded = run(&mechanism, Padding::Pkcs7, Direction::Encrypt, &[first, second]).0.unwrap();
                assert_eq!(padded, [&data[..], &padding].concat());
                let (first, second) = padded.split_at(cut);
                let output = run(&mechanism, Padding::Pkcs7, Direction::Decrypt, &[first, second]).0;
                assert_eq!(output.as_ref(), Ok(&data));
            }
        }
        let encrypt =
            |mechanism, parts: &[&[u8]]| run(&mechanism, Padding::None, Direction::Encrypt, parts).0;
        assert!(encrypt(CBC, &[&data[..40]]).is_err(), "40 bytes are not whole AES blocks");
        assert!(encrypt(TRIPLE_DES, &[&data[..40]]).is_ok());
        assert_eq!(encrypt(CTR, &[&data[..5], &data[5..47]]).unwrap(), &data[..47]);
    }

    #[test]
    fn each_request_continues_the_chain() {
        let long = vec![7; MAX_DATA + 16];
        let requests = |mechanism, direction| run(&mechanism, Padding::None, direction, &[&long]).1;
        assert_eq!(requests(CBC, Direction::Encrypt), [CBC, CipherMechanism::AesCbc([7; 16])]);
        assert_eq!(
            requests(TRIPLE_DES, Direction::Decrypt),
            [TRIPLE_DES, CipherMechanism::TripleDesCbc([7; 8])]
        );
        let counter = (MAX_DATA as u128 / 16).to_be_bytes();
        assert_eq!(requests(CTR, Direction::Decrypt), [CTR, CipherMechanism::AesCtr(counter)]);
    }

    #[test]
    fn requests_after_the_first_are_longer() {
        let data = vec![7; MAX_DATA + MAX_MORE_DATA + 16];
        let lengths = RefCell::new(Vec::new());
        let transform = |_, blocks: &[u8], _| {
            lengths.borrow_mut().push(blocks.len());
            Ok(blocks.to_vec())
        };
        let output = BlockCipher::new(CBC, Padding::None, Direction::Encrypt).update(&data, &transform);
        assert_eq!(output.unwrap(), data);
        assert_eq!(lengths.into_inner(), [MAX_DATA, MAX_MORE_DATA, 16]);
    }

    #[test]
    fn bad_padding_is_refused() {
        let decrypt = |data: &[u8]| run(&CBC, Padding::Pkcs7, Direction::Decrypt, &[data]).0;
        for last in [0, 17, 2] {
            let mut data = vec![9; 16];
            data[15] = last;
            assert!(decrypt(&data).is_err(), "{last}");
        }
        assert!(decrypt(&[]).is_err());
    }
}
