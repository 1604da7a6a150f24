//! The OpenSSL engine and provider `cloudhsm`: programs sign with a key in the HSMs by reading a reference file as their key.
//!
//! Both install copies of OpenSSL's own RSA and EC methods, with the private key operations replaced. These pass an ordinary
//! key on to OpenSSL, and a [reference](key_file::fake_pem::Reference) to [`client::Client`].
//!
//! | module | has |
//! | --- | --- |
//! | `ffi` | the entry points and callbacks, and all `unsafe` code |
//! | `setup` | the configuration and the PIN, which are read when OpenSSL loads the library |
//! | `session` | the login of one process, and its keys |
//!
//! The library links no libcrypto. It calls the one that loaded it, so one build serves OpenSSL 1.1.1 and all later versions.

mod error;
mod ffi;
mod session;
mod setup;
