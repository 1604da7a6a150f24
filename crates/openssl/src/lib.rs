//! The OpenSSL engine and provider `cloudhsm`, with which programs sign with a key in the HSMs.
//!
//! A program reads a *reference file* as its private key. That file has the format of a private key and the real public
//! numbers, but its private number is a *placeholder*, which contains the handle of a key in the HSMs. A key that was
//! read from such a file is called a [reference](key_file::fake_pem::Reference).
//!
//! The engine and the provider both install copies of OpenSSL's own RSA and EC methods, with the private key operations
//! replaced. The replacements pass an ordinary key on to OpenSSL, and a reference to [`client::Client`].
//!
//! | module | has |
//! | --- | --- |
//! | `ffi` | the entry points and callbacks, and all `unsafe` code |
//! | `setup` | the configuration and the PIN (`user:password`), which are read when OpenSSL loads the library |
//! | `session` | the login of one process, and its keys |
//!
//! The library links no libcrypto. It calls the one that loaded it, so one build serves OpenSSL 1.1.1 and all later versions.

mod error;
mod ffi;
mod session;
mod setup;
