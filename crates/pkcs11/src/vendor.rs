//! The mechanisms and the attribute that AWS adds to PKCS #11, as in `include/cloudhsm_pkcs11_vendor_defs.h`. PKCS #11
//! reserves 0x80000000 and all higher numbers for vendors.

use cryptoki_sys::{CK_ATTRIBUTE_TYPE, CK_MECHANISM_TYPE};

/// AES-GCM with the IV in front of the ciphertext.
pub(crate) const CKM_CLOUDHSM_AES_GCM: CK_MECHANISM_TYPE = 0x8000_1087;
/// NIST SP 800-108 in counter mode.
pub(crate) const CKM_CLOUDHSM_SP800_108_COUNTER_KDF: CK_MECHANISM_TYPE = 0x8000_0001;
/// Ed25519 signatures. The input is the message, and not a digest.
pub(crate) const CKM_CLOUDHSM_EDDSA: CK_MECHANISM_TYPE = 0x8000_1057;
/// AES key wrap (RFC 3394).
pub(crate) const CKM_CLOUDHSM_AES_KEY_WRAP_NO_PAD: CK_MECHANISM_TYPE = 0x8000_2109;
/// PKCS #5 padding, then AES key wrap.
pub(crate) const CKM_CLOUDHSM_AES_KEY_WRAP_PKCS5_PAD: CK_MECHANISM_TYPE = 0x8000_210a;
/// AES key wrap with padding (RFC 5649).
pub(crate) const CKM_CLOUDHSM_AES_KEY_WRAP_ZERO_PAD: CK_MECHANISM_TYPE = 0x8000_216f;
/// Generates ML-DSA key pairs.
pub(crate) const CKM_CLOUDHSM_ML_DSA_KEY_PAIR_GEN: CK_MECHANISM_TYPE = 0x8000_001c;
/// ML-DSA signatures of a message. AWS has not published this number or the next two, so programs take them from the
/// header.
pub(crate) const CKM_CLOUDHSM_ML_DSA: CK_MECHANISM_TYPE = 0x8000_001d;
/// ML-DSA signatures of a message representative that the caller has computed: the 64 bytes that FIPS 204 calls µ.
pub(crate) const CKM_CLOUDHSM_EXT_MU_ML_DSA: CK_MECHANISM_TYPE = 0x8000_001e;
/// The parameter set of an ML-DSA key: 1, 2 or 3 for ML-DSA-44, -65 or -87.
pub(crate) const CKA_CLOUDHSM_PARAMETER_SET: CK_ATTRIBUTE_TYPE = 0x8000_061d;
