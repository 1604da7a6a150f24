//! The options with which `wrapKey` and `unWrapKey` select a wrapping mechanism and its parameters.
//!
//! By default, a wrapped key file begins with a header that records the mechanism. With `-noheader`, the options alone
//! determine the mechanism.

use super::frame::line;
use super::stop::Stop;
use super::transport::read_file;
use crate::tools::grammar::{Argument, Kind, ParsedArgs, UsageError};
use crate::ui::hex;
use protocol::key::Hash;
use protocol::wrapping::{Gcm, TagLength, WrapMechanism};

pub(super) const MECHANISM: Argument =
    Argument::option("-m", "wrapping-mechanism", Kind::Number, "Wrapping mechanism").help(MECHANISM_HELP);
pub(super) const AAD: Argument = Argument::option("-aad", "file", Kind::File, "AAD file")
    .help("file with the additional authenticated data, for AES_GCM and CLOUDHSM_AES_GCM");
pub(super) const HASH: Argument = Argument::option("-t", "hash-type", Kind::Number, "Hash type")
    .help("for RSA_AES and RSA_OAEP: 2 = SHA1 (default), 3 = SHA256, 4 = SHA384, 5 = SHA512, 6 = SHA224");
pub(super) const IV: Argument = Argument::option("-i", "IV", Kind::Text, "IV")
    .help("A6A6A6A6A6A6A6A6, the default and only IV; with -noheader and mechanism 4 or 5");
pub(super) const TAG_SIZE: Argument =
    Argument::option("-tag_size", "number of tag bytes", Kind::Number, "Tag size")
        .help("for AES_GCM and CLOUDHSM_AES_GCM: 8 to 16 (default)");
pub(super) const NO_HEADER: Argument =
    Argument::switch("-noheader").help("the file contains only the wrapped bytes");

const MECHANISM_HELP: &str = "4 AES wrap (default), 5 unpadded, 6 RFC 5649, 7 RSA_AES, 8 RSA_OAEP, 10 AES_GCM, \
                          11 CLOUDHSM_AES_GCM, 12 RSA_PKCS";

/// The default IV of AES key wrap. The HSMs accept no other.
pub(super) const DEFAULT_IV: [u8; 8] = [0xA6; 8];

/// The options that select a wrapping mechanism and its parameters.
#[derive(Clone, Debug, Default)]
pub(super) struct WrapOptions {
    kind: Option<MechanismKind>,
    hash: Option<Hash>,
    tag: Option<TagLength>,
    /// The path of the file with the additional authenticated data (AAD).
    pub(super) aad_file: Option<String>,
    /// Whether `-i` is given. Its value is not kept, because it can only be [`DEFAULT_IV`].
    has_iv: bool,
}

/// A mechanism without its parameters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum MechanismKind {
    AesWrapPkcs5,
    AesWrap,
    AesWrapPad,
    RsaAes,
    RsaOaep,
    AesGcm,
    CloudHsmAesGcm,
    RsaPkcs,
}

/// The mechanisms, by their numbers in [`MECHANISM`].
const MECHANISM_NUMBERS: [(u32, MechanismKind); 8] = [
    (4, MechanismKind::AesWrapPkcs5),
    (5, MechanismKind::AesWrap),
    (6, MechanismKind::AesWrapPad),
    (7, MechanismKind::RsaAes),
    (8, MechanismKind::RsaOaep),
    (10, MechanismKind::AesGcm),
    (11, MechanismKind::CloudHsmAesGcm),
    (12, MechanismKind::RsaPkcs),
];

/// The hash functions, by their numbers in [`HASH`].
const HASH_NUMBERS: [(u32, Hash); 5] =
    [(2, Hash::Sha1), (3, Hash::Sha256), (4, Hash::Sha384), (5, Hash::Sha512), (6, Hash::Sha224)];

impl WrapOptions {
    pub(super) fn parse(args: &ParsedArgs<'_>) -> Result<Self, UsageError> {
        Ok(Self {
            kind: parse_choice(
                args,
                &MECHANISM,
                &MECHANISM_NUMBERS,
                "Invalid wrapping mechanism specified.",
            )?,
            hash: parse_choice(args, &HASH, &HASH_NUMBERS, "Invalid hash type specified.")?,
            tag: args.optional_value(&TAG_SIZE, parse_tag_length)?,
            aad_file: args.optional_value(&AAD, ParsedArgs::text)?,
            has_iv: args.optional_value(&IV, check_default_iv)?.is_some(),
        })
    }

    /// Returns the mechanism that the options select, for wrapping a key or for a file without a header.
    pub(super) fn selected(&self) -> Result<WrapMechanism, Stop> {
        self.mechanism_of_kind(self.kind.unwrap_or(MechanismKind::AesWrapPkcs5))
    }

    /// Returns the mechanism for unwrapping a file whose header records the mechanism `header`.
    ///
    /// The header supplies whichever of `-m`, `-t` and `-tag_size` are omitted, and those that are given must agree
    /// with it. The AAD always comes from `-aad`.
    pub(super) fn for_header(self, header: &WrapMechanism) -> Result<WrapMechanism, Stop> {
        let (kind, hash, tag) = kind_hash_and_tag(header);
        let merged = Self { hash: self.hash.or(hash), tag: self.tag.or(tag), ..self };
        let mechanism = merged.mechanism_of_kind(merged.kind.unwrap_or(kind))?;
        if kind_hash_and_tag(&mechanism) == (kind, hash, tag) {
            Ok(mechanism)
        } else {
            let number = mechanism_number(kind);
            Err(Stop::failed(line(&format!(
                "Error: -m, -t or -tag_size contradicts the file's header, which has mechanism {number}."
            ))))
        }
    }

    /// Builds a mechanism of this kind with the parameters in the options. Fails if an option does not apply to the
    /// kind, as `-aad` does not apply to RSA-OAEP.
    fn mechanism_of_kind(&self, kind: MechanismKind) -> Result<WrapMechanism, Stop> {
        let is_gcm = matches!(kind, MechanismKind::AesGcm | MechanismKind::CloudHsmAesGcm);
        let takes_hash = matches!(kind, MechanismKind::RsaAes | MechanismKind::RsaOaep);
        let takes_iv = matches!(kind, MechanismKind::AesWrapPkcs5 | MechanismKind::AesWrap);
        let misplaced_options = [
            (self.aad_file.is_some() && !is_gcm, "-aad"),
            (self.tag.is_some() && !is_gcm, "-tag_size"),
            (self.hash.is_some() && !takes_hash, "-t"),
            (self.has_iv && !takes_iv, "-i"),
        ];
        if let Some((_, option)) = misplaced_options.iter().find(|(is_misplaced, _)| *is_misplaced) {
            let number = mechanism_number(kind);
            return Err(Stop::failed(line(&format!("Error: Mechanism {number} does not take {option}."))));
        }

        let hash = self.hash.unwrap_or(Hash::Sha1);
        Ok(match kind {
            MechanismKind::AesWrapPkcs5 => WrapMechanism::AesWrapPkcs5,
            MechanismKind::AesWrap => WrapMechanism::AesWrap,
            MechanismKind::AesWrapPad => WrapMechanism::AesWrapPad,
            MechanismKind::RsaAes => WrapMechanism::RsaAes(hash),
            MechanismKind::RsaOaep => WrapMechanism::RsaOaep(hash),
            MechanismKind::AesGcm => WrapMechanism::AesGcm(self.gcm()?),
            MechanismKind::CloudHsmAesGcm => WrapMechanism::CloudHsmAesGcm(self.gcm()?),
            MechanismKind::RsaPkcs => WrapMechanism::RsaPkcs,
        })
    }

    fn gcm(&self) -> Result<Gcm, Stop> {
        let aad = match &self.aad_file {
            Some(path) => read_file(path, MAX_AAD)?,
            None => Vec::new(),
        };
        Ok(Gcm { aad, tag: self.tag.unwrap_or_default() })
    }
}

/// The maximum size of the AAD file, in bytes.
const MAX_AAD: u64 = 16 * 1024;

fn kind_hash_and_tag(mechanism: &WrapMechanism) -> (MechanismKind, Option<Hash>, Option<TagLength>) {
    match mechanism {
        WrapMechanism::AesWrapPkcs5 => (MechanismKind::AesWrapPkcs5, None, None),
        WrapMechanism::AesWrap => (MechanismKind::AesWrap, None, None),
        WrapMechanism::AesWrapPad => (MechanismKind::AesWrapPad, None, None),
        WrapMechanism::RsaAes(hash) => (MechanismKind::RsaAes, Some(*hash), None),
        WrapMechanism::RsaOaep(hash) => (MechanismKind::RsaOaep, Some(*hash), None),
        WrapMechanism::AesGcm(gcm) => (MechanismKind::AesGcm, None, Some(gcm.tag)),
        WrapMechanism::CloudHsmAesGcm(gcm) => (MechanismKind::CloudHsmAesGcm, None, Some(gcm.tag)),
        WrapMechanism::RsaPkcs => (MechanismKind::RsaPkcs, None, None),
    }
}

/// Returns the number with which `-m` selects this kind. Every kind is in the table, so the fallback of 0 is never
/// used.
fn mechanism_number(kind: MechanismKind) -> u32 {
    MECHANISM_NUMBERS.iter().find(|(_, other)| *other == kind).map_or(0, |(number, _)| *number)
}

/// Parses an option whose number selects one of `choices`. Returns `None` if the option is omitted, and fails with
/// `message` if no choice has the number.
pub(super) fn parse_choice<T: Copy>(
    args: &ParsedArgs<'_>,
    option: &Argument,
    choices: &[(u32, T)],
    message: &'static str,
) -> Result<Option<T>, UsageError> {
    let Some(number) = args.optional_value(option, ParsedArgs::number::<u32>)? else { return Ok(None) };
    let choice = choices.iter().find(|(choice, _)| *choice == number).map(|(_, choice)| *choice);
    choice.map(Some).ok_or(UsageError::Wrong(message))
}

fn parse_tag_length(args: &ParsedArgs<'_>, option: &Argument) -> Result<TagLength, UsageError> {
    let bytes: u8 = args.number(option)?;
    TagLength::try_from(bytes)
        .map_err(|_| UsageError::Wrong("Invalid tag size specified.\n\tValid tag size range is 8 to 16"))
}

/// Checks that the option gives the default IV.
pub(super) fn check_default_iv(args: &ParsedArgs<'_>, option: &Argument) -> Result<(), UsageError> {
    let iv = hex::parse_bytes(args.word(option)?).unwrap_or_default();
    if iv == DEFAULT_IV {
        Ok(())
    } else {
        Err(UsageError::Wrong("Invalid IV specified.\n\tOnly A6A6A6A6A6A6A6A6 is accepted"))
    }
}
