//! `key generate-file` and `key import pem`, which write and read PEM files.
//!
//! A private key stays in the HSMs. Its file is only a *reference*: it has the form of a private key, but holds the
//! key's handle.

use std::collections::BTreeSet;

use clap::{Args, Subcommand, ValueEnum, ValueHint};
use serde::Serialize;

use super::KeyFilter;
use super::attributes::{Setting, new_key};
use super::create::{CreationOptions, create_keys};
use super::view::KeyView;
use crate::tools::cli::response::{CliError, CliResult, success, success_with};
use crate::tools::cli::session::Session;
use crate::tools::outcome::Origin;
use files::Content;
use key_file::encoding::public_key_of;
use key_file::{check_referable, encode, fake_pem, key_reference, public_key, write};
use protocol::attribute::Attributes;
use protocol::key::{FindKeys, KeyClass, KeyType, Lifetime};
use protocol::search::SearchKeys;

#[derive(Args)]
pub(super) struct GenerateFile {
    #[command(flatten)]
    key_filter: KeyFilter,
    /// Output format
    #[arg(long)]
    encoding: Encoding,
    /// Output file; overwritten if it exists, unless it holds another private key
    #[arg(long, value_hint = ValueHint::FilePath)]
    path: String,
}

#[derive(Clone, Copy, ValueEnum)]
enum Encoding {
    /// A reference to a private key, formatted as a private key
    ReferencePem,
    /// A reference to a private Ed25519 or ML-DSA key
    CloudhsmReferencePem,
    /// A public key
    Pem,
}

impl GenerateFile {
    pub(super) fn run(&self, session: &mut Session<'_>) -> CliResult {
        let key = self.key_filter.find(session)?;
        let handle = key.handle;
        let attributes = session.run(async |cluster| cluster.attributes(&key).await)?;

        let text = match self.encoding {
            Encoding::Pem if attributes.class == KeyClass::Public => {
                session.result.record_origin(Origin::Key(handle));
                let spki = session.run(async |cluster| cluster.public_key(&key).await)?;
                Some(encode("PUBLIC KEY", &spki))
            }
            Encoding::ReferencePem if attributes.class == KeyClass::Private => {
                fake_pem::encode(handle, &attributes)
            }
            Encoding::CloudhsmReferencePem if attributes.class == KeyClass::Private => {
                let spki = public_half(session, &attributes)?;
                key_reference::encode(handle, &attributes, spki.as_deref())
            }
            Encoding::Pem | Encoding::ReferencePem | Encoding::CloudhsmReferencePem => None,
        };
        let text = text.ok_or_else(|| {
            CliError::new(
                "pem is for public keys, reference-pem for private RSA and EC keys, cloudhsm-reference-pem for private \
                 Ed25519 and ML-DSA keys",
            )
        })?;

        let path = &self.path;
        check_referable(path, &attributes)
            .and_then(|()| write(path, text.as_bytes(), Content::Public))
            .map_err(|error| CliError(format!("cannot write {path}: {error}")))?;
        success_with("message", "Successfully generated key file")
    }
}

/// Returns the SubjectPublicKeyInfo of a private key, or `None` if it is unknown.
///
/// The attributes of a private ML-DSA key lack the public key, and have only the key check value (KCV). So this
/// function searches the cluster for public keys with that KCV, and has a result only if they are all the same key.
fn public_half(session: &mut Session<'_>, private: &Attributes) -> Result<Option<Vec<u8>>, CliError> {
    let (KeyType::MlDsa, Some(kcv)) = (private.key_type, private.kcv) else {
        return Ok(public_key_of(private));
    };
    let search = SearchKeys::Usable(FindKeys {
        class: Some(KeyClass::Public),
        key_type: Some(KeyType::MlDsa),
        kcv: Some(kcv.to_vec()),
        ..FindKeys::default()
    });
    let mut candidates = BTreeSet::new();
    for key in session.run(async |cluster| cluster.find(&search).await)? {
        candidates.insert(session.run(async |cluster| cluster.public_key(&key).await)?);
    }
    Ok(if candidates.len() == 1 { candidates.pop_first() } else { None })
}

/// `key import`
#[derive(Subcommand)]
pub enum Import {
    /// Import a public key from a PEM file
    Pem(ImportPem),
}

#[derive(Args)]
pub(super) struct ImportPem {
    /// PEM file to import
    #[arg(long, value_hint = ValueHint::FilePath)]
    path: String,
    /// Label of the key
    #[arg(long)]
    label: String,
    /// Type and class of the key in the file
    #[arg(long)]
    key_type_class: PublicKind,
    /// Additional attributes, such as verify=true
    #[arg(long, num_args = 0.., value_name = "NAME=VALUE")]
    attributes: Vec<Setting>,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
enum PublicKind {
    EcPublic,
    RsaPublic,
}

#[derive(Serialize)]
pub(super) struct KeyAndMessage {
    pub(super) key: Option<KeyView>,
    pub(super) message: &'static str,
}

impl Import {
    pub(super) fn run(self, session: &mut Session<'_>) -> CliResult {
        session.result.record_origin(Origin::Input);
        let Self::Pem(ImportPem { path, label, key_type_class, attributes }) = self;
        let spki = public_key(&path).map_err(|error| CliError(format!("{path}: {error}")))?;
        if let Some(unsupported) = key_file::UnsupportedKeyError::of_public_key(&spki) {
            return Err(CliError(format!("{path}: {unsupported}")));
        }
        let wanted = if key_type_class == PublicKind::RsaPublic { KeyType::Rsa } else { KeyType::Ec };
        if key_file::type_of_public(&spki) != Some(wanted) {
            return Err(CliError(format!("{path} holds another type of key than --key-type-class says")));
        }
        let key = new_key(KeyClass::Public, &label, Lifetime::Token, &attributes)?;
        let created = create_keys(
            session,
            [(KeyClass::Public, key)],
            &CreationOptions::default(),
            None,
            async |cluster, [key]| Ok([cluster.import_public_key(&spki, key).await?]),
        )?;
        success(KeyAndMessage { key: created.into_iter().next(), message: "Successfully imported key" })
    }
}
