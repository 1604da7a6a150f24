//! Request frames as the daemon decodes them: a call, optionally followed by its terms.

use wire::frame::{MAX_CALL, decode_call, encode, with_terms};

/// Checks that a decoded frame survives encoding and decoding, and does not grow.
pub(crate) fn run(frame: &[u8]) {
    if frame.len() > MAX_CALL {
        return;
    }
    let Ok((call, terms)) = decode_call(frame) else { return };
    let encoded = with_terms(encode(&call).unwrap(), &terms).unwrap();
    assert!(encoded.len() <= frame.len(), "{} bytes became {}", frame.len(), encoded.len());

    let (decoded_call, decoded_terms) = decode_call(&encoded).unwrap();
    assert_eq!(encode(&decoded_call).unwrap(), encode(&call).unwrap());
    assert_eq!(decoded_terms, terms);
    assert!(decode_call(&[frame, &[0xff]].concat()).is_err(), "a trailing byte was accepted");
}
