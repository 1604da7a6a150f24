//! The rule for random number generation.

use super::{Accepted, Computation, ComputationOutput, Context, Decide, RuleResult};
use protocol::random::{GenerateRandom, MAX_RANDOM, RandomBytes};
use protocol::{Refusal, SecretBytes};

impl Decide for GenerateRandom {
    fn decide(&self, context: &Context<'_>) -> RuleResult<RandomBytes> {
        if self.bytes > MAX_RANDOM {
            return Err(Refusal::InvalidInput.into());
        }
        let random = context.computed(Computation::Random(self.bytes), ComputationOutput::bytes)?;
        Ok(Accepted::read(RandomBytes(SecretBytes::new(random.clone().into()))))
    }
}
