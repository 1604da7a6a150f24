//! Password hashing with Argon2id.

use argon2::password_hash::phc::{self, Output, ParamsString, Salt};
use argon2::{Algorithm, Argon2, Block, Params, Version};

use super::settings::HashCost;
use hsm::PasswordHash;
use protocol::Secret;

/// The length of a new hash, in bytes.
const HASH_LENGTH: usize = 32;

/// Hashes and verifies passwords.
#[derive(Clone)]
pub struct Hasher(Params);

/// Reusable working memory for hashing. If each hash allocated its own memory, the allocator would keep some of
/// the freed memory for every thread that has ever hashed.
#[derive(Default)]
pub struct Memory(Vec<Block>);

/// The error for parameters that Argon2 rejects.
#[derive(Debug, thiserror::Error)]
#[error("password_hash: not a set of Argon2 parameters")]
pub struct HashCostError;

impl Hasher {
    /// Creates a hasher that hashes new passwords at this cost. Verification uses the cost recorded in the
    /// hash.
    ///
    /// # Errors
    ///
    /// Fails if Argon2 does not accept the parameters.
    pub fn new(cost: HashCost) -> Result<Self, HashCostError> {
        let HashCost { memory_kib, iterations, parallelism } = cost;
        Params::new(memory_kib, iterations, parallelism, Some(HASH_LENGTH))
            .map(Self)
            .map_err(|_| HashCostError)
    }

    /// Hashes a password. Returns `None` if there is not enough memory.
    #[must_use]
    pub fn hash(&self, password: &Secret, salt: &[u8; 16], memory: &mut Memory) -> Option<PasswordHash> {
        let salt = Salt::new(salt).ok()?;
        let hash = phc::PasswordHash {
            algorithm: Algorithm::Argon2id.ident(),
            version: Some(Version::V0x13.into()),
            params: ParamsString::try_from(&self.0).ok()?,
            salt: Some(salt),
            hash: Some(memory.hash(Algorithm::Argon2id, Version::V0x13, &self.0, password, &salt)?),
        };
        Some(PasswordHash(hash.to_string()))
    }

    /// Returns whether a password matches a hash. The result is also `false` if there is not enough memory to find out.
    #[must_use]
    pub fn matches(&self, hash: &PasswordHash, password: &Secret, memory: &mut Memory) -> bool {
        verify(hash, password, memory).unwrap_or(false)
    }
}

/// Returns whether a password matches a hash, or `None` if there is not enough memory to find out. A malformed hash
/// matches no password.
pub(crate) fn verify(hash: &PasswordHash, password: &Secret, memory: &mut Memory) -> Option<bool> {
    let Ok(hash) = phc::PasswordHash::new(&hash.0) else { return Some(false) };
    let Ok(params) = Params::try_from(&hash) else { return Some(false) };
    // Once the memory is reserved, only a malformed hash can make the comparison fail.
    memory.reserve(params.block_count())?;
    Some(rehash_and_compare(&hash, &params, password, memory).unwrap_or(false))
}

/// Hashes a password with the parameters of `hash`, and compares the result with `hash`. Returns `None` if hashing
/// fails.
fn rehash_and_compare(
    hash: &phc::PasswordHash,
    params: &Params,
    password: &Secret,
    memory: &mut Memory,
) -> Option<bool> {
    let algorithm = Algorithm::try_from(hash.algorithm.as_str()).ok()?;
    let version = hash.version.map_or(Ok(Version::default()), Version::try_from).ok()?;
    let computed = memory.hash(algorithm, version, params, password, hash.salt.as_ref()?)?;
    // `Output` compares in constant time.
    Some(computed == hash.hash?)
}

/// More bytes of stack than hashing takes, also without optimization.
const HASHING_STACK: usize = 64 * 1024;

/// Argon2 leaves a copy of the password on the stack. It must be below the caller's frame, so that the caller can wipe it.
#[inline(never)]
fn hash_into(
    argon2: &Argon2<'_>,
    password: &Secret,
    salt: &Salt,
    output: &mut [u8],
    blocks: &mut [Block],
) -> argon2::Result<()> {
    argon2.hash_password_into_with_memory(password.expose().as_bytes(), salt, output, blocks)
}

impl Memory {
    /// Computes a hash in this memory, and wipes the memory afterwards, even if hashing has failed.
    fn hash(
        &mut self,
        algorithm: Algorithm,
        version: Version,
        params: &Params,
        password: &Secret,
        salt: &Salt,
    ) -> Option<Output> {
        let blocks = self.reserve(params.block_count())?;
        let length = params.output_len().unwrap_or(Params::DEFAULT_OUTPUT_LEN);
        let mut bytes = [0; Output::MAX_LENGTH];
        let output = bytes.get_mut(..length)?;
        let argon2 = Argon2::new(algorithm, version, params.clone());
        let hashed = hash_into(&argon2, password, salt, output, blocks);
        zeroize::zeroize_stack::<HASHING_STACK>();
        // The barrier keeps the compiler from removing these writes. `Zeroize` would write one word at a time.
        blocks.fill(Block::new());
        zeroize::optimization_barrier(blocks);
        hashed.ok()?;
        Output::new(output).ok()
    }

    /// Returns this many blocks, and grows the memory if necessary. Returns `None` if the allocation fails.
    fn reserve(&mut self, blocks: usize) -> Option<&mut [Block]> {
        let missing = blocks.saturating_sub(self.0.len());
        self.0.try_reserve_exact(missing).ok()?;
        self.0.resize(self.0.len().max(blocks), Block::new());
        self.0.get_mut(..blocks)
    }
}

#[cfg(test)]
mod tests {
    use argon2::{Algorithm, Argon2, Params, PasswordHasher, PasswordVerifier, Version};

    use super::{Hasher, Memory};
    use crate::storage::settings::HashCost;
    use hsm::PasswordHash;
    use protocol::Secret;

    fn secret(text: &str) -> Secret {
        Secret::new(text.to_owned())
    }

    #[test]
    fn memory_is_reused_across_costs_and_wiped_after_each_hash() {
        let mut memory = Memory::default();
        for memory_kib in [64, 8, 32] {
            let cost = HashCost { memory_kib, iterations: 1, parallelism: 1 };
            let hasher = Hasher::new(cost).unwrap();
            let hash = hasher.hash(&secret("password1"), &[7; 16], &mut memory).unwrap();
            assert!(hasher.matches(&hash, &secret("password1"), &mut memory));
            assert!(!hasher.matches(&hash, &secret("password2"), &mut memory));
            assert!(memory.0.iter().all(|block| block.as_ref().iter().all(|word| *word == 0)));
        }
        assert_eq!(memory.0.len(), 64);
    }

    #[test]
    fn hashes_interoperate_with_the_argon2_crate() {
        let argon2 =
            Argon2::new(Algorithm::Argon2i, Version::V0x10, Params::new(16, 3, 2, Some(20)).unwrap());
        let other = argon2.hash_password(b"password1").unwrap().to_string();
        let hasher = Hasher::new(HashCost { memory_kib: 8, ..HashCost::default() }).unwrap();
        let mut memory = Memory::default();
        assert!(hasher.matches(&PasswordHash(other), &secret("password1"), &mut memory));
        let own = hasher.hash(&secret("password1"), &[7; 16], &mut memory).unwrap();
        assert!(Argon2::default().verify_password(b"password1", own.0.as_str()).is_ok());
    }
}
