//! Code shared by `sign` and `verify`: the mechanism numbers, and hashing a file.

use std::io::{self, Read};

use aws_lc_rs::digest::Context;
use crypto::digest::algorithm;

use super::Session;
use super::frame::line;
use super::stop::Stop;
use super::transport::{attributes, read_error};
use crate::tools::grammar::{Argument, Kind, ParsedArgs, UsageError};
use files::os_error_text;
use protocol::attribute::Attributes;
use protocol::key::{Hash, KeyHandle, SignMechanism, SignScheme};

pub(super) const MECHANISM: Argument =
    Argument::flag("-m", "signature mechanism", Kind::Number, "Mechanism").help(MECHANISMS);

const MECHANISMS: &str = "RSA PKCS #1: 0 SHA1, 1 SHA256, 2 SHA384, 3 SHA512, 4 SHA224; RSA PSS: 5 to 9, in this order; \
                          ECDSA: 15 SHA1, 16 SHA224, 17 SHA256, 18 SHA384, 19 SHA512";

/// The mechanisms, by their numbers in [`MECHANISM`].
const NUMBERS: [(u32, SignScheme, Hash); 15] = [
    (0, SignScheme::RsaPkcs, Hash::Sha1),
    (1, SignScheme::RsaPkcs, Hash::Sha256),
    (2, SignScheme::RsaPkcs, Hash::Sha384),
    (3, SignScheme::RsaPkcs, Hash::Sha512),
    (4, SignScheme::RsaPkcs, Hash::Sha224),
    (5, SignScheme::RsaPss, Hash::Sha1),
    (6, SignScheme::RsaPss, Hash::Sha256),
    (7, SignScheme::RsaPss, Hash::Sha384),
    (8, SignScheme::RsaPss, Hash::Sha512),
    (9, SignScheme::RsaPss, Hash::Sha224),
    (15, SignScheme::Ecdsa, Hash::Sha1),
    (16, SignScheme::Ecdsa, Hash::Sha224),
    (17, SignScheme::Ecdsa, Hash::Sha256),
    (18, SignScheme::Ecdsa, Hash::Sha384),
    (19, SignScheme::Ecdsa, Hash::Sha512),
];

/// Parses [`MECHANISM`]. Returns `None` if no mechanism has that number.
pub(super) fn mechanism(args: &ParsedArgs<'_>) -> Result<Option<SignMechanism>, UsageError> {
    let number: u32 = args.number(&MECHANISM)?;
    let known = NUMBERS.iter().find(|(known, ..)| *known == number);
    Ok(known.map(|(_, scheme, hash)| SignMechanism { scheme: *scheme, hash: *hash }))
}

/// Returns the mechanism if it exists and suits the key's type. If no HSM returns the key's attributes, the mechanism
/// passes, and the HSMs judge the request itself.
pub(super) fn checked_mechanism(
    session: &mut Session<'_>,
    mechanism: Option<SignMechanism>,
    key: KeyHandle,
) -> Result<SignMechanism, Stop> {
    let message = "Unsupported hash type/provided key not valid for signature mechanism";
    let unsupported = || Stop::failed(line(message));
    let mechanism = mechanism.ok_or_else(unsupported)?;
    let has_right_type = |key: Attributes| key.key_type == mechanism.scheme.key_type();
    let fits = attributes(session, key).is_none_or(has_right_type);
    if fits { Ok(mechanism) } else { Err(unsupported()) }
}

/// Hashes a file. Only the hash is sent to the HSM, so the file can be of any size.
pub(super) fn hash(path: &str, hash: Hash) -> Result<Vec<u8>, Stop> {
    digest(path, hash).map_err(|error| read_error(path, &os_error_text(&error)))
}

fn digest(path: &str, hash: Hash) -> io::Result<Vec<u8>> {
    let mut file = files::open(path)?;
    let mut context = Context::new(algorithm(hash));
    let mut buffer = [0; 64 * 1024];
    loop {
        match file.read(&mut buffer)? {
            0 => return Ok(context.finish().as_ref().to_vec()),
            length => context.update(buffer.get(..length).unwrap_or_default()),
        }
    }
}
