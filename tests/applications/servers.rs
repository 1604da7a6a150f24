//! Applications that handle one request for each line of standard input. Another test starts and drives each one.

use std::io::stdin;

use cryptoki::mechanism::Mechanism;
use cryptoki::object::{Attribute, ObjectClass};

use crate::scenarios::{ec_pair, initialize, log_in};

/// Signs once for each line of standard input.
#[test]
#[ignore = "run by another test"]
fn signing_server() {
    let (pkcs11, slot) = initialize();
    let session = log_in(&pkcs11, slot);
    let (_, private) = ec_pair(&session, true, b"server");
    for line in stdin().lines() {
        let signed = session.sign(&Mechanism::EcdsaSha256, private, line.unwrap().as_bytes());
        #[expect(clippy::print_stdout, reason = "another test reads it")]
        match signed {
            Ok(_) => println!("signed"),
            Err(error) => println!("not signed: {error}"),
        }
    }
}

/// Signs with the private key whose label is on each line of standard input.
#[test]
#[ignore = "run by another test"]
fn sign_by_label() {
    let (pkcs11, slot) = initialize();
    let session = log_in(&pkcs11, slot);
    for line in stdin().lines() {
        let label = Attribute::Label(line.unwrap().into_bytes());
        let found = session.find_objects(&[Attribute::Class(ObjectClass::PRIVATE_KEY), label]).unwrap();
        let signed = found.first().map(|key| session.sign(&Mechanism::EcdsaSha256, *key, b"data"));
        #[expect(clippy::print_stdout, reason = "another test reads it")]
        match signed {
            None => println!("no such key"),
            Some(Ok(_)) => println!("signed"),
            Some(Err(error)) => println!("not signed: {error:?}"),
        }
    }
}

/// Generates a key with the label on each line of standard input, and prints how many keys have that label.
#[test]
#[ignore = "run by another test"]
fn generate_by_label() {
    let (pkcs11, slot) = initialize();
    let session = log_in(&pkcs11, slot);
    for line in stdin().lines() {
        let label = Attribute::Label(line.unwrap().into_bytes());
        let template = [Attribute::ValueLen(32.into()), Attribute::Token(true), label.clone()];
        let created = session.generate_key(&Mechanism::AesKeyGen, &template);
        #[expect(clippy::print_stdout, reason = "another test reads it")]
        {
            println!("{created:?}, found {}", session.find_objects(&[label]).unwrap().len());
        }
    }
}
