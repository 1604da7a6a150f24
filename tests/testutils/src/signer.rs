//! Creates keys and signs through a `Client`. The signatures are verified outside the HSMs.

use aws_lc_rs::digest::{SHA256, digest};
use aws_lc_rs::signature::{ECDSA_P256_SHA256_ASN1, UnparsedPublicKey};
use client::{Connection, Error, Key};
use protocol::creation::{CreateKeys, KeySource, Property};
use protocol::flags::Flags;
use protocol::key::{
    Curve, GenerateByTemplate, Hash, KeySpec, KeyTemplate, Lifetime, ReadAttributes, Sign, SignMechanism,
    SignScheme,
};

/// Creates an EC pair whose label and id are `name`, and returns its private half.
pub async fn create(cluster: &mut Connection, name: &str, properties: Vec<Property>) -> Result<Key, Error> {
    let flags = Flags { sign: true, destroyable: true, ..Flags::default() };
    let half = KeyTemplate {
        label: name.to_owned(),
        id: name.to_owned(),
        flags,
        extractable: false,
        lifetime: Lifetime::Token,
    };
    let source =
        KeySource::Generate(GenerateByTemplate { spec: KeySpec::Ec(Curve::P256), templates: vec![half; 2] });
    Ok(cluster.create(&[], &CreateKeys { source, properties: vec![Vec::new(), properties] }).await?.remove(1))
}

/// Signs, and asserts that the signature is by the key with this id.
pub async fn sign(cluster: &mut Connection, key: &Key, name: &str) -> Result<(), Error> {
    let mechanism = SignMechanism { scheme: SignScheme::Ecdsa, hash: Hash::Sha256 };
    let hash = digest(&SHA256, b"data").as_ref().to_vec();
    let signature = cluster.send(&[key], Sign { handle: key.handle, mechanism, hash }).await?;
    let attributes = cluster.send(&[key], ReadAttributes { handle: key.handle }).await?;
    assert_eq!(attributes.id, name);
    UnparsedPublicKey::new(&ECDSA_P256_SHA256_ASN1, attributes.modulus.unwrap())
        .verify(b"data", &signature.0)
        .unwrap();
    Ok(())
}
