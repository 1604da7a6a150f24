//! The pair that carries a program's keys into the HSMs: they are encrypted by its public half, and only one HSM has the
//! other.

use client::ask::by_login;
use client::cluster::Cluster;
use client::keys::{Created, NotCreated, Reach, create};
use protocol::flags::Flags;
use protocol::key::{GenerateByTemplate, KeyHandle, KeySpec, KeyTemplate, Lifetime, ReadPublicKey};

use crate::error::Error;

/// A pair for this session of the program.
#[derive(Clone)]
pub(crate) struct Carrier {
    /// The one HSM that has it.
    pub(crate) holders: Vec<usize>,
    pub(crate) private_key: KeyHandle,
    /// A SubjectPublicKeyInfo.
    pub(crate) public_key: Vec<u8>,
}

impl Carrier {
    pub(crate) async fn make(cluster: &mut Cluster) -> Result<Self, Error> {
        let half = |flags| KeyTemplate {
            label: String::new(),
            id: String::new(),
            flags,
            extractable: false,
            lifetime: Lifetime::Session,
        };
        let templates = vec![half(Flags::default()), half(Flags { unwrap: true, ..Flags::default() })];
        let generate = GenerateByTemplate { spec: KeySpec::Rsa { bits: 2048 }, templates };
        let makers = by_login(cluster);
        let made = create(cluster, &makers, generate, Vec::clone, Reach::OneHsm, &mut |_| ()).await;
        let Created { handles, copies } = made.map_err(|reason| match reason {
            NotCreated::NotMade(reason) => Error::from(reason),
            NotCreated::TooFew { .. } => Error::BadReply,
        })?;
        let [public, private_key] = *handles.as_slice() else { return Err(Error::BadReply) };
        let holders = copies.holders();
        let (_, key) = client::ask::ask_one(cluster, &holders, ReadPublicKey { handle: public }).await?;
        Ok(Self { holders, private_key, public_key: key.0 })
    }
}
