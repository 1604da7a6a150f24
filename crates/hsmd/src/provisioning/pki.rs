//! Generates the key and the certificates of a new cluster.
//!
//! Two chains certify the cluster's key. The owner's chain exists once the owner has signed, and is the one
//! that clients trust. The manufacturer's chain starts with a CA that is new for each cluster: it issues each
//! HSM's hardware certificate, and the hardware certifies the cluster's key. This chain stands in for that of
//! AWS's manufacturer. It proves only that the files were created together, because its private keys are
//! discarded after signing.

use aws_lc_rs::digest::{SHA256, digest};
use data_encoding::HEXUPPER;
use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DistinguishedName, DnType, Error, IsCa,
    KeyIdMethod, KeyPair, KeyUsagePurpose, PKCS_ECDSA_P256_SHA256, PKCS_RSA_SHA256, RsaKeySize,
};
use time::{Duration, OffsetDateTime};

use hsm::Identity;
use wire::certificate::SUBJECT;

/// The cluster's key and the certificates for it, all in PEM.
pub(super) struct ClusterPki {
    /// The private key that all HSMs of the cluster share.
    pub(super) key: String,
    pub(super) manufacturer: ManufacturerPki,
    pub(super) owner: OwnerPki,
}

/// One HSM's certificates.
pub(super) struct Hardware {
    /// The hardware certificate, issued by the manufacturer's CA.
    pub(super) certificate: String,
    /// The cluster's certificate, issued by the hardware.
    pub(super) cluster: String,
}

/// The owner's chain, or the CSR from which the owner will create it.
pub(super) enum OwnerPki {
    /// A CA generated with the cluster.
    Ca {
        /// The CA certificate, `customerCA.crt`.
        ca: String,
        /// The CA's private key; no HSM needs it.
        ca_key: String,
        /// The cluster certificate, signed by the CA.
        certificate: String,
    },
    /// A CSR for the owner to sign.
    Csr(String),
}

/// Which CA certifies a new cluster's key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CaChoice {
    /// A CA generated with the cluster. Its private key is in the subdirectory `owner` of the cluster's directory.
    MadeHere,
    /// The owner's own CA, which signs a CSR. The cluster is uninitialized until the certificate is
    /// installed.
    SignsCsr,
}

/// The validity period, which is that of the customer CA in the example in AWS's guide.
const VALIDITY: Duration = Duration::days(3652);

impl ClusterPki {
    /// Generates the key and all certificates. The subjects of the CAs and of the cluster are derived from the ID of
    /// the cluster's first HSM.
    pub(super) fn generate(hsms: &[Identity], ca_choice: CaChoice) -> Result<Self, Error> {
        let first_hsm_id = hsms.first().map_or("", |first| &first.hsm_id);
        let key = cluster_key(ca_choice)?;
        let manufacturer = ManufacturerPki::sign(hsms, &key)?;
        let owner = OwnerPki::generate(first_hsm_id, &key, ca_choice)?;
        Ok(Self { key: key.serialize_pem(), manufacturer, owner })
    }
}

/// The manufacturer's chain for a set of HSMs.
pub(super) struct ManufacturerPki {
    /// The manufacturer's CA certificate, in PEM.
    pub(super) root: String,
    /// The certificates of each HSM, in order.
    pub(super) hardware: Vec<Hardware>,
}

impl ManufacturerPki {
    /// Issues the certificates of new HSMs for an existing cluster key, given in PEM.
    pub(super) fn certify(hsms: &[Identity], cluster_key: &str) -> Result<Self, Error> {
        Self::sign(hsms, &KeyPair::from_pem(cluster_key)?)
    }

    fn sign(hsms: &[Identity], cluster_key: &KeyPair) -> Result<Self, Error> {
        let first_hsm_id = hsms.first().map_or("", |first| &first.hsm_id);
        let root = ca_params(
            &format!("hsmd manufacturer root of {first_hsm_id}"),
            BasicConstraints::Constrained(1),
        )?;
        let root = CertifiedIssuer::self_signed(root, generate_key()?)?;
        let hardware = hsms.iter().map(|hsm| Hardware::generate(hsm, first_hsm_id, cluster_key, &root));
        Ok(Self { hardware: hardware.collect::<Result<_, _>>()?, root: root.pem() })
    }
}

impl Hardware {
    /// Issues one HSM's certificates.
    ///
    /// Clients accept a server's certificate only if its common name begins with [`SUBJECT`]. The hardware's common
    /// name lacks that prefix on purpose. Otherwise a client that trusted the manufacturer's CA would accept the
    /// hardware's key, which signs certificates, as the cluster's key.
    fn generate(
        hsm: &Identity,
        first_hsm_id: &str,
        cluster_key: &KeyPair,
        root: &CertifiedIssuer<'_, KeyPair>,
    ) -> Result<Self, Error> {
        let mut hardware =
            ca_params(&format!("hsmd hardware {}", hsm.serial_number), BasicConstraints::Constrained(0))?;
        hardware.use_authority_key_identifier_extension = true;
        let hardware = CertifiedIssuer::signed_by(hardware, generate_key()?, root)?;
        let mut cluster = params(cluster_subject(&subject_digits(first_hsm_id)))?;
        cluster.use_authority_key_identifier_extension = true;
        let cluster = cluster.signed_by(cluster_key, &hardware)?;
        Ok(Self { certificate: hardware.pem(), cluster: cluster.pem() })
    }
}

impl OwnerPki {
    fn generate(first_hsm_id: &str, cluster_key: &KeyPair, ca_choice: CaChoice) -> Result<Self, Error> {
        let cluster = params(cluster_subject(&subject_digits(first_hsm_id)))?;
        match ca_choice {
            CaChoice::MadeHere => {
                let ca =
                    ca_params(&format!("customerCA of {first_hsm_id}"), BasicConstraints::Unconstrained)?;
                let ca = CertifiedIssuer::self_signed(ca, generate_key()?)?;
                Ok(Self::Ca {
                    ca: ca.pem(),
                    ca_key: ca.key().serialize_pem(),
                    certificate: cluster.signed_by(cluster_key, &ca)?.pem(),
                })
            }
            CaChoice::SignsCsr => Ok(Self::Csr(cluster.serialize_request(cluster_key)?.pem()?)),
        }
    }
}

/// Creates a CSR for an existing cluster key, given in PEM. `digits` is the part of the common name that identifies the
/// cluster, taken from an earlier certificate. See [`cluster_subject`].
pub(super) fn request(cluster_key: &str, digits: &str) -> Result<String, Error> {
    let key = KeyPair::from_pem(cluster_key)?;
    params(cluster_subject(digits))?.serialize_request(&key)?.pem()
}

/// Generates a key for a certificate. The curve is P-256, because a test cluster with P-384 starts a third
/// slower.
pub(crate) fn generate_key() -> Result<KeyPair, Error> {
    KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)
}

/// Generates the cluster's key. If the key is for a CSR, it is RSA-2048, as at AWS.
fn cluster_key(ca_choice: CaChoice) -> Result<KeyPair, Error> {
    match ca_choice {
        CaChoice::MadeHere => generate_key(),
        CaChoice::SignsCsr => KeyPair::generate_rsa_for(&PKCS_RSA_SHA256, RsaKeySize::_2048),
    }
}

/// Derives the thirty hexadecimal digits that identify a cluster in its [subject](cluster_subject).
fn subject_digits(first_hsm_id: &str) -> String {
    let mut digits = HEXUPPER.encode(digest(&SHA256, first_hsm_id.as_bytes()).as_ref());
    digits.truncate(30);
    digits
}

/// Returns the subject of a cluster's certificate, in the form that AWS's CSR has. The common name is
/// `HSM:<digits>:PARTN:4, for FIPS mode`.
fn cluster_subject(digits: &str) -> DistinguishedName {
    let common_name = format!("{SUBJECT}{digits}:PARTN:4, for FIPS mode");
    let mut name = DistinguishedName::new();
    for (kind, value) in [
        (DnType::CountryName, "US"),
        (DnType::StateOrProvinceName, "CA"),
        (DnType::OrganizationName, "Cavium"),
        (DnType::OrganizationalUnitName, "N3FIPS"),
        (DnType::LocalityName, "SanJose"),
        (DnType::CommonName, &common_name),
    ] {
        name.push(kind, value);
    }
    name
}

fn ca_params(common_name: &str, constraints: BasicConstraints) -> Result<CertificateParams, Error> {
    let mut name = DistinguishedName::new();
    name.push(DnType::CommonName, common_name);
    let mut params = params(name)?;
    params.is_ca = IsCa::Ca(constraints);
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::DigitalSignature];
    Ok(params)
}

fn params(name: DistinguishedName) -> Result<CertificateParams, Error> {
    let mut params = CertificateParams::new(Vec::new())?;
    params.distinguished_name = name;
    params.key_identifier_method = KeyIdMethod::Sha256;
    // Backdate by a day, for clients whose clock is behind.
    params.not_before = OffsetDateTime::now_utc() - Duration::DAY;
    params.not_after = params.not_before + VALIDITY;
    Ok(params)
}
