//! Reads the caller's `CK_MECHANISM` and its parameter.
//!
//! Some parameters contain further pointers, such as `pAAD` in `CK_GCM_PARAMS`. Such a pointer is followed only after a
//! check that the mechanism's type has this kind of parameter.

use std::marker::PhantomData;
use std::ptr::{NonNull, null_mut};

use cryptoki_sys::{
    CK_AES_CTR_PARAMS, CK_ECDH1_DERIVE_PARAMS, CK_EDDSA_PARAMS, CK_GCM_PARAMS, CK_MECHANISM,
    CK_MECHANISM_TYPE, CK_RSA_AES_KEY_WRAP_PARAMS, CK_RSA_PKCS_OAEP_PARAMS, CK_RSA_PKCS_PSS_PARAMS, CK_ULONG,
    CKM_AES_GCM, CKM_ECDH1_DERIVE, CKM_RSA_AES_KEY_WRAP,
};

use client::ops::GCM_IV_LEN;

use super::{In, slice_at};
use crate::buffer::count;
use crate::error::Error;
use crate::vendor::{CKM_CLOUDHSM_AES_GCM, CKM_CLOUDHSM_SP800_108_COUNTER_KDF};

/// A mechanism in the caller's memory.
#[repr(transparent)]
#[derive(Clone, Copy)]
pub struct RawMechanism<'call>(CK_MECHANISM, PhantomData<&'call [u8]>);

/// One part of the input of the counter-mode KDF: a `CK_PRF_DATA_PARAM`. That struct has the same layout as
/// `CK_MECHANISM` (a type, a pointer and a length), so it is read as a [`RawMechanism`].
pub(crate) struct KdfPart<'call>(RawMechanism<'call>);

/// `CK_ECDH1_DERIVE_PARAMS`
pub(crate) struct EcdhParameters<'call> {
    pub(crate) kdf: CK_ULONG,
    pub(crate) shared_info: &'call [u8],
    pub(crate) public: &'call [u8],
}

/// The `pIv` of AES-GCM. For decryption it has the caller's IV, and for encryption it receives the IV that an HSM
/// generates.
///
/// This is the only pointer that outlives its call: as with AWS's library, `C_Encrypt` writes to the buffer that
/// `C_EncryptInit` was given.
#[derive(Clone, Copy)]
pub(crate) struct IvBuffer {
    target: NonNull<[u8; GCM_IV_LEN]>,
    given: [u8; GCM_IV_LEN],
}

// SAFETY: the caller keeps the buffer until the operation ends, whichever of its threads continues the operation.
unsafe impl Send for IvBuffer {}

/// `CK_SP800_108_KDF_PARAMS`, as in the header of AWS's package.
#[repr(C)]
#[derive(Clone, Copy)]
struct CounterKdfParameters {
    prf: CK_MECHANISM_TYPE,
    count: CK_ULONG,
    parts: *const CK_MECHANISM,
}

/// A type for which every bit pattern is a valid value.
///
/// # Safety
///
/// The type must consist of numbers and raw pointers only.
pub(crate) unsafe trait Plain: Copy {}

// SAFETY: all of these are numbers and raw pointers.
unsafe impl Plain for u8 {}
unsafe impl Plain for CK_ULONG {}
unsafe impl<T: Plain, const N: usize> Plain for [T; N] {}
unsafe impl Plain for CK_AES_CTR_PARAMS {}
unsafe impl Plain for CK_ECDH1_DERIVE_PARAMS {}
unsafe impl Plain for CK_EDDSA_PARAMS {}
unsafe impl Plain for CK_GCM_PARAMS {}
unsafe impl Plain for CK_RSA_AES_KEY_WRAP_PARAMS {}
unsafe impl Plain for CK_RSA_PKCS_OAEP_PARAMS {}
unsafe impl Plain for CK_RSA_PKCS_PSS_PARAMS {}
unsafe impl Plain for CounterKdfParameters {}

impl<'call> In<'call, RawMechanism<'call>> {
    /// Reads only the mechanism's type, and returns a mechanism of that type that has no parameter. The caller's other
    /// two fields may be uninitialized.
    pub(crate) fn read_without_parameter(&self) -> Result<RawMechanism<'call>, Error> {
        // The type is the first field of `CK_MECHANISM`.
        let mechanism = In(self.0.cast::<CK_MECHANISM_TYPE>(), PhantomData).read()?;
        Ok(RawMechanism(CK_MECHANISM { mechanism, pParameter: null_mut(), ulParameterLen: 0 }, PhantomData))
    }
}

impl<'call> RawMechanism<'call> {
    pub(crate) fn kind(&self) -> CK_MECHANISM_TYPE {
        self.0.mechanism
    }

    /// Returns a copy of the parameter, if it has the size of `P`.
    pub(crate) fn parameter<P: Plain>(&self) -> Result<P, Error> {
        if self.0.ulParameterLen != count(size_of::<P>()) {
            return Err(Error::parameter(format_args!("ulParameterLen must be {}", size_of::<P>())));
        }
        In(self.0.pParameter.cast::<P>(), PhantomData)
            .read()
            .map_err(|_| Error::parameter("pParameter is NULL"))
    }

    pub(crate) fn has_parameter(&self) -> bool {
        !self.0.pParameter.is_null() && self.0.ulParameterLen > 0
    }

    /// Returns the additional data of AES-GCM, and the bits of its tag.
    pub(crate) fn gcm(&self) -> Result<(&'call [u8], CK_ULONG), Error> {
        let gcm: CK_GCM_PARAMS = self.parameter_of(&[CKM_AES_GCM, CKM_CLOUDHSM_AES_GCM])?;
        // SAFETY: `ulAADLen` is the length of `pAAD`.
        Ok((unsafe { slice_at(gcm.pAAD, gcm.ulAADLen) }?, gcm.ulTagBits))
    }

    /// Returns the IV of AES-GCM, or `None` if the caller has passed none. An IV must have 12 bytes. The caller may
    /// state that as 12 in `ulIvLen`, as 96 in `ulIvBits`, or in both fields.
    pub(crate) fn gcm_iv(&self) -> Result<Option<IvBuffer>, Error> {
        let gcm: CK_GCM_PARAMS = self.parameter_of(&[CKM_AES_GCM, CKM_CLOUDHSM_AES_GCM])?;
        match (NonNull::<[u8; GCM_IV_LEN]>::new(gcm.pIv.cast()), gcm.ulIvLen, gcm.ulIvBits) {
            (None, 0 | 12, 0 | 96) => Ok(None),
            // SAFETY: the caller has declared a buffer of 12 bytes.
            (Some(target), 12, 0 | 96) | (Some(target), 0, 96) => {
                Ok(Some(IvBuffer { target, given: unsafe { target.read() } }))
            }
            // PKCS #11 bindings for other languages pass an empty array as a pointer that is not null.
            (Some(_), 0, 0) => Ok(None),
            _ => Err(Error::IvLength),
        }
    }

    /// Returns the size of the AES key in bits, and the parameters with which RSA encrypts it.
    pub(crate) fn rsa_aes(&self) -> Result<(CK_ULONG, CK_RSA_PKCS_OAEP_PARAMS), Error> {
        let parameters: CK_RSA_AES_KEY_WRAP_PARAMS = self.parameter_of(&[CKM_RSA_AES_KEY_WRAP])?;
        Ok((
            parameters.ulAESKeyBits,
            In(parameters.pOAEPParams, PhantomData)
                .read()
                .map_err(|_| Error::parameter("pOAEPParams is NULL"))?,
        ))
    }

    pub(crate) fn ecdh(&self) -> Result<EcdhParameters<'call>, Error> {
        let ecdh: CK_ECDH1_DERIVE_PARAMS = self.parameter_of(&[CKM_ECDH1_DERIVE])?;
        // SAFETY: each pointer is paired with its own length.
        let (shared_info, public) = unsafe {
            (
                slice_at(ecdh.pSharedData, ecdh.ulSharedDataLen)?,
                slice_at(ecdh.pPublicData, ecdh.ulPublicDataLen)?,
            )
        };
        Ok(EcdhParameters { kdf: ecdh.kdf, shared_info, public })
    }

    /// Returns the pseudorandom function of the counter-mode KDF, and the parts of its input.
    pub(crate) fn counter_kdf(&self) -> Result<(CK_MECHANISM_TYPE, Vec<KdfPart<'call>>), Error> {
        let kdf: CounterKdfParameters = self.parameter_of(&[CKM_CLOUDHSM_SP800_108_COUNTER_KDF])?;
        // SAFETY: `count` is the length of `parts`.
        let parts = unsafe { slice_at(kdf.parts, kdf.count) }?;
        Ok((kdf.prf, parts.iter().map(|part| KdfPart(Self(*part, PhantomData))).collect()))
    }

    /// Returns a copy of the parameter, if the mechanism is one of `kinds`.
    fn parameter_of<P: Plain>(&self, kinds: &[CK_MECHANISM_TYPE]) -> Result<P, Error> {
        if kinds.contains(&self.kind()) { self.parameter() } else { Err(Error::MechanismInvalid) }
    }
}

impl KdfPart<'_> {
    pub(crate) fn kind(&self) -> CK_ULONG {
        self.0.kind()
    }

    pub(crate) fn value<P: Plain>(&self) -> Result<P, Error> {
        self.0.parameter()
    }

    pub(crate) fn bytes(&self) -> Result<&[u8], Error> {
        // SAFETY: `ulParameterLen` is the length of `pParameter`.
        unsafe { slice_at(self.0.0.pParameter.cast(), self.0.0.ulParameterLen) }
    }
}

impl IvBuffer {
    /// Returns what the buffer held when the operation began.
    pub(crate) fn given(self) -> [u8; GCM_IV_LEN] {
        self.given
    }

    pub(crate) fn write(self, iv: &[u8]) -> Result<(), Error> {
        let iv = iv.try_into().map_err(|_| Error::BadReply)?;
        // SAFETY: the caller keeps the buffer until the operation ends, and this call ends it.
        unsafe { self.target.write(iv) };
        Ok(())
    }
}
