//! The pair that carries a program's keys into the HSMs: they are encrypted by its public half, and only one HSM has the
//! other.

use client::{Connection, Error, Key};
use protocol::Refusal;
use protocol::creation::{CreateKeys, KeySource};
use protocol::flags::Flags;
use protocol::key::{GenerateByTemplate, KeySpec, KeyTemplate, Lifetime, ReadPublicKey};

/// A pair for this session of the program.
#[derive(Clone)]
pub(crate) struct Carrier {
    pub(crate) private_key: Key,
    /// A SubjectPublicKeyInfo.
    pub(crate) public_key: Vec<u8>,
}

impl Carrier {
    pub(crate) async fn make(cluster: &mut Connection) -> Result<Self, Error> {
        let half = |flags| KeyTemplate {
            label: String::new(),
            id: String::new(),
            flags,
            extractable: false,
            lifetime: Lifetime::Session,
        };
        let templates = vec![half(Flags::default()), half(Flags { unwrap: true, ..Flags::default() })];
        let generate = GenerateByTemplate { spec: KeySpec::Rsa { bits: 2048 }, templates };
        let pair = cluster
            .create(&[], &CreateKeys { source: KeySource::Generate(generate), properties: Vec::new() })
            .await?;
        let [public, private_key] =
            <[Key; 2]>::try_from(pair).map_err(|_| Error::Refused(Refusal::InvalidHandle))?;
        let public_key = cluster.ask(&[&public], ReadPublicKey { handle: public.handle }).await?.0;
        Ok(Self { private_key, public_key })
    }
}
