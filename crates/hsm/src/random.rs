//! The rule for random number generation.

use super::{Case, Computation, Computed, Decide, Decided, Ruling};
use protocol::random::{GenerateRandom, MAX_RANDOM, RandomBytes};
use protocol::{Refusal, SecretBytes};

impl Decide for GenerateRandom {
    fn decide(&self, case: &Case<'_>) -> Ruling<RandomBytes> {
        if self.bytes > MAX_RANDOM {
            return Err(Refusal::InvalidInput.into());
        }
        let random = case.computed(Computation::Random(self.bytes), Computed::bytes)?;
        Ok(Decided::read(RandomBytes(SecretBytes::new(random.clone().into()))))
    }
}
