//! The mechanisms that AWS defines.

use cryptoki_sys::CK_MECHANISM_TYPE;

/// AES-GCM with the IV in front of the encrypted bytes. The numbers from 0x80000000 are the original's own.
pub(crate) const CKM_CLOUDHSM_AES_GCM: CK_MECHANISM_TYPE = 0x8000_1087;
/// NIST SP 800-108 in counter mode.
pub(crate) const CKM_CLOUDHSM_SP800_108_COUNTER_KDF: CK_MECHANISM_TYPE = 0x8000_0001;
/// Ed25519 of the data itself.
pub(crate) const CKM_CLOUDHSM_EDDSA: CK_MECHANISM_TYPE = 0x8000_1057;
/// AES key wrap (RFC 3394).
pub(crate) const CKM_CLOUDHSM_AES_KEY_WRAP_NO_PAD: CK_MECHANISM_TYPE = 0x8000_2109;
/// PKCS #5 padding, then AES key wrap.
pub(crate) const CKM_CLOUDHSM_AES_KEY_WRAP_PKCS5_PAD: CK_MECHANISM_TYPE = 0x8000_210a;
/// AES key wrap with padding (RFC 5649).
pub(crate) const CKM_CLOUDHSM_AES_KEY_WRAP_ZERO_PAD: CK_MECHANISM_TYPE = 0x8000_216f;
