//! A loaded PKCS #11 library, on which the workloads run.

use std::time::Duration;

use cryptoki::context::{CInitializeArgs, CInitializeFlags, Pkcs11};
use cryptoki::mechanism::Mechanism;
use cryptoki::object::{Attribute, ObjectHandle};
use cryptoki::session::{Session, UserType};
use cryptoki::slot::Slot;
use cryptoki::types::AuthPin;

const P256: &[u8] = b"\x06\x08\x2a\x86\x48\xce\x3d\x03\x01\x07";

/// The application's loaded library.
pub(crate) struct Library {
    pkcs11: Pkcs11,
    slot: Slot,
    /// A logged-in session.
    pub(crate) session: Session,
    pin: AuthPin,
}

/// A workload: runs the given number of times, and returns the mean time.
pub(crate) type Work<'a> = Box<dyn FnMut(u32) -> Duration + 'a>;

impl Library {
    /// Loads a library, and logs in.
    pub(crate) fn open(module: &str, pin: &str) -> Self {
        let pkcs11 = Pkcs11::new(module).unwrap();
        pkcs11.initialize(CInitializeArgs::new(CInitializeFlags::OS_LOCKING_OK)).unwrap();
        let slot = pkcs11.get_slots_with_initialized_token().unwrap()[0];
        let session = pkcs11.open_rw_session(slot).unwrap();
        let library = Self { pkcs11, slot, session, pin: AuthPin::new(pin.into()) };
        library.log_in();
        library
    }

    pub(crate) fn log_in(&self) {
        self.session.login(UserType::User, Some(&self.pin)).unwrap();
    }

    /// Makes the cheapest call that reaches an HSM.
    pub(crate) fn round_trip(&self) {
        self.session.generate_random_slice(&mut [0; 16]).unwrap();
    }

    pub(crate) fn open_session(&self) -> Session {
        self.pkcs11.open_rw_session(self.slot).unwrap()
    }

    /// Generates an `rsa` or `ec` key pair, and returns the private key.
    pub(crate) fn generate_key_pair(&self, kind: &str) -> ObjectHandle {
        let (mechanism, kind) = match kind {
            "rsa" => {
                let exponent = Attribute::PublicExponent(vec![1, 0, 1]);
                (Mechanism::RsaPkcsKeyPairGen, vec![Attribute::ModulusBits(2048.into()), exponent])
            }
            _ => (Mechanism::EccKeyPairGen, vec![Attribute::EcParams(P256.to_vec())]),
        };
        let token = || Attribute::Token(true);
        let public = [kind, vec![token(), Attribute::Verify(true)]].concat();
        self.session.generate_key_pair(&mechanism, &public, &[token(), Attribute::Sign(true)]).unwrap().1
    }
}
