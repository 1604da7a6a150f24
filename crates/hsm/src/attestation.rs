//! The rule for attestation: the HSM signs a statement of its ID, the caller's nonce and the attributes of some keys.

use super::{Accepted, Context, Decide, RuleError, RuleResult, Work, WorkOutput};
use protocol::Refusal;
use protocol::attestation::{Attest, Attestation, MAX_ATTESTED, Statement};

impl Decide for Attest {
    fn decide(&self, context: &Context<'_>) -> RuleResult<Attestation> {
        if !(1..=MAX_ATTESTED).contains(&self.handles.len()) {
            return Err(Refusal::InvalidInput.into());
        }
        let attributes = |handle| Ok((handle, context.usable_key(handle)?.attributes.clone()));
        let keys = self.handles.iter().copied().map(attributes).collect::<Result<_, Refusal>>()?;
        let hsm_id = context.hsm.identity.hsm_id.clone();
        let statement = Statement { nonce: self.nonce, hsm_id, keys }.encode();
        // The first attempt asks for the signature, and the request is then decided again. If a key has changed in
        // between, the signature is for another statement, and a new one is needed.
        match context.env.worked {
            Some(WorkOutput::Attested { statement: signed, signature }) if *signed == statement => {
                Ok(Accepted::read(Attestation { statement, signature: signature.clone() }))
            }
            _ => Err(RuleError::Needs(Work::Attest(statement))),
        }
    }
}
