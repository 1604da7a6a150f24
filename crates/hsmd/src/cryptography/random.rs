//! A random number generator for the RustCrypto crates.

use aws_lc_rs::error::Unspecified;
use aws_lc_rs::rand;
use rsa::rand_core::utils::next_word_via_fill;
use rsa::rand_core::{TryCryptoRng, TryRng};

/// Adapts the aws-lc-rs generator to `rand_core`, so that all keys come from one source.
pub(super) struct Random;

impl TryRng for Random {
    type Error = Unspecified;

    fn try_next_u32(&mut self) -> Result<u32, Unspecified> {
        next_word_via_fill(self)
    }

    fn try_next_u64(&mut self) -> Result<u64, Unspecified> {
        next_word_via_fill(self)
    }

    fn try_fill_bytes(&mut self, bytes: &mut [u8]) -> Result<(), Unspecified> {
        rand::fill(bytes)
    }
}

impl TryCryptoRng for Random {}
