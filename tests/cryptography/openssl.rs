//! Runs openssl in a temporary directory, and provides key pairs that it generated.

use std::collections::BTreeMap;
use std::fs;
use std::sync::Mutex;

use data_encoding::HEXLOWER;
use protocol::key::KeyType;
use tempfile::TempDir;
use testutils::environment::clean_command;
use testutils::test_keys::nth_pem_key;

pub(crate) struct Openssl {
    dir: TempDir,
    /// The number of stored pairs of each kind that have been handed out.
    used: Mutex<BTreeMap<&'static str, usize>>,
}

impl Openssl {
    pub(crate) fn new() -> Self {
        Self { dir: tempfile::tempdir().unwrap(), used: Mutex::default() }
    }

    /// Runs openssl with whitespace-separated arguments, and returns its output.
    pub(crate) fn run(&self, words: &str) -> Vec<u8> {
        let mut command = clean_command("openssl");
        let done = command.args(words.split_whitespace()).current_dir(self.dir.path()).output().unwrap();
        assert!(done.status.success(), "openssl {words}: {}", String::from_utf8_lossy(&done.stderr));
        done.stdout
    }

    pub(crate) fn write(&self, name: &str, bytes: &[u8]) {
        fs::write(self.dir.path().join(name), bytes).unwrap();
    }

    /// Returns a key pair that this instance has not returned before.
    pub(crate) fn pair(&self, kind: Kind) -> Pair {
        match kind.source {
            Source::Stored(name) => self.write("pair.pem", self.next_key_of(name).as_bytes()),
            Source::Curve(curve) => {
                self.run(&format!("genpkey -algorithm EC -pkeyopt ec_paramgen_curve:{curve} -out pair.pem"));
            }
        }
        let private = self.run("pkcs8 -topk8 -nocrypt -in pair.pem -outform DER");
        Pair { kind, private, public: self.run("pkey -in pair.pem -pubout -outform DER") }
    }

    fn next_key_of(&self, kind: &'static str) -> String {
        let mut used = self.used.lock().unwrap();
        let used = used.entry(kind).or_default();
        *used += 1;
        nth_pem_key(kind, *used - 1)
    }
}

/// A kind of key pair, and its source.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Kind {
    pub(crate) key_type: KeyType,
    pub(crate) bits: u32,
    pub(crate) source: Source,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Source {
    /// A file of `tests/keys`.
    Stored(&'static str),
    /// The curve of a newly generated pair, optionally followed by more openssl options.
    Curve(&'static str),
}

const fn rsa(bits: u32, name: &'static str) -> Kind {
    Kind { key_type: KeyType::Rsa, bits, source: Source::Stored(name) }
}

const fn ec(bits: u32, curve: &'static str) -> Kind {
    Kind { key_type: KeyType::Ec, bits, source: Source::Curve(curve) }
}

const fn dsa(bits: u32, name: &'static str) -> Kind {
    Kind { key_type: KeyType::Dsa, bits, source: Source::Stored(name) }
}

pub(crate) const RSA_2048: Kind = rsa(2048, "rsa-2048");
pub(crate) const P256: Kind = ec(256, "P-256");
pub(crate) const DSA_2048: Kind = dsa(2048, "dsa-2048-256");

/// The kinds that an HSM supports.
pub(crate) const KINDS: [Kind; 11] = [
    RSA_2048,
    rsa(2056, "rsa-2056-e195193"),
    rsa(3072, "rsa-3072-e2147483647"),
    rsa(4096, "rsa-4096"),
    ec(224, "P-224"),
    P256,
    ec(384, "P-384"),
    ec(521, "P-521"),
    ec(256, "secp256k1"),
    DSA_2048,
    dsa(2048, "dsa-2048-224"),
];

/// Kinds that an HSM does not support.
pub(crate) const UNSUPPORTED: [Kind; 9] = [
    rsa(1024, "rsa-1024"),
    rsa(2040, "rsa-2040"),
    rsa(4104, "rsa-4104"),
    rsa(2048, "rsa-2048-e3"),
    rsa(2048, "rsa-2048-e4294967297"),
    rsa(2048, "rsa-pss-2048"),
    ec(192, "P-192"),
    ec(256, "P-256 -pkeyopt ec_param_enc:explicit"),
    dsa(1024, "dsa-1024-160"),
];

/// A key pair in DER.
#[derive(Clone)]
pub(crate) struct Pair {
    pub(crate) kind: Kind,
    /// PKCS #8.
    pub(crate) private: Vec<u8>,
    /// SubjectPublicKeyInfo.
    pub(crate) public: Vec<u8>,
}

pub(crate) fn hex(bytes: &[u8]) -> String {
    HEXLOWER.encode(bytes)
}
