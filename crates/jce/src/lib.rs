//! The native library of the JCE provider, whose Java classes are in `java/`.
//!
//! Java calls one function, with a request in CBOR, and gets a response in CBOR. Each request translates to calls of
//! [`client::Client`]. A request has all the input of its operation, so the library keeps no state for a Java `Cipher`
//! or `Signature` between requests.
//!
//! | module | subject |
//! | --- | --- |
//! | `jni` | the exported function, and the only `unsafe` code |
//! | `request`, `response`, `error` | the messages |
//! | `registry` | the open clusters |
//! | `cluster` | the operations on one cluster |
//! | `key_table` | the keys that Java refers to, and searches |
//! | `template` | the JCE's defaults for new keys |

mod cluster;
mod error;
mod jni;
mod key_table;
mod registry;
mod request;
mod response;
mod template;
