//! The transport key for imports. An HSM accepts secret and private keys only by unwrapping them, so it first encrypts
//! the value with a session key of its own.

use client::{Connection, Error, Key};
use protocol::cipher::{CipherMechanism, Encrypt};
use protocol::creation::{CreateKeys, KeySource};
use protocol::flags::Flags;
use protocol::key::{GenerateByTemplate, KeySpec, KeyTemplate, Lifetime};
use protocol::wrapping::{Gcm, WrapMechanism};
use protocol::{Refusal, SecretBytes};

/// An AES key that lasts for one login. It cannot decrypt or be extracted.
#[derive(Clone)]
pub(crate) struct Carrier {
    pub(crate) key: Key,
}

impl Carrier {
    pub(crate) async fn make(cluster: &mut Connection) -> Result<Self, Error> {
        let template = KeyTemplate {
            label: String::new(),
            id: String::new(),
            flags: Flags { encrypt: true, unwrap: true, ..Flags::default() },
            extractable: false,
            lifetime: Lifetime::Session,
        };
        let generate = GenerateByTemplate { spec: KeySpec::Aes { bytes: 32 }, templates: vec![template] };
        let create = CreateKeys { source: KeySource::Generate(generate), properties: Vec::new() };
        let key = cluster.create(&[], &create).await?.pop();
        Ok(Self { key: key.ok_or(Error::Refused(Refusal::InvalidHandle))? })
    }

    /// The request that encrypts a value, and the mechanism that unwraps the result.
    pub(crate) fn wrap(&self, value: &[u8]) -> (Encrypt, WrapMechanism) {
        let (mechanism, data) =
            (CipherMechanism::AesGcm(Gcm::default()), SecretBytes::new(value.to_vec().into()));
        (Encrypt { key: self.key.handle, mechanism, data }, WrapMechanism::AesGcm(Gcm::default()))
    }
}
