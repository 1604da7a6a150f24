//! The border to C: OpenSSL's pointers become safe types here, and errors and panics become entries of its error queue.
#![expect(unsafe_code, reason = "OpenSSL passes pointers, and its functions are found at run time")]

mod bignum;
mod ec;
mod engine;
mod error_queue;
mod host;
mod libcrypto;
mod provider;
mod rsa;
