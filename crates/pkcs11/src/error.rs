//! The errors of calls: a return value for the application, and the cause and remedy for the log.

use std::fmt::Display;

use cryptoki_sys::*;
use rustix::io::Errno;

use client::ops::{Direction, InputError};
use protocol::Refusal;

use crate::names;

/// Expands to a return value and its name.
macro_rules! code {
    ($code:ident) => {
        ($code, stringify!($code))
    };
}

/// Defines [`Error`] from the table below, in which each row gives a variant its return value and its message. The
/// variants that have fields are defined in the macro itself.
macro_rules! errors {
    ($($name:ident = $code:ident, $text:literal;)*) => {
        /// The error of a call.
        #[derive(Debug, thiserror::Error)]
        pub enum Error {
            $(#[doc = $text] #[error($text)] $name,)*
            /// The configuration is missing or unusable.
            #[error("{0}")]
            NotConfigured(String),
            /// An HSM has refused the request.
            #[error("{}; {}", .0.text().trim_end_matches('.'), remedy(*.0))]
            Refused(Refusal),
            /// Only some HSMs have accepted a login. The fields are the first refusal, and the whole message.
            #[error("{1}")]
            PartialLogin(Refusal, String),
            /// An HSM that is needed does not respond, or no connection to it can be opened.
            #[error("{0}{advice}", advice = outage_advice(.0))]
            NoHsm(String),
            /// The caller's buffer is too short. The field is the number of elements that it needs.
            #[error("the buffer is too short; repeat the call with space for {0} elements")]
            TooShort(usize),
            /// A key is on fewer than the two HSMs that the key availability check requires. The field names the key.
            #[error(
                "{0} does not meet the availability requirements - The key must be available on at least 2 HSMs before \
                 being used. Add an HSM, or run configure-pkcs11 --disable-key-availability-check"
            )]
            Unavailable(String),
            /// An error, with the attribute, mechanism or parameter at fault.
            #[error("{0}: {1}")]
            About(String, Box<Self>),
        }

        impl Error {
            /// Returns the `CK_RV` of the error, and its name.
            pub(crate) fn named_code(&self) -> (CK_RV, &'static str) {
                match self {
                    $(Self::$name => code!($code),)*
                    Self::NotConfigured(_) => code!(CKR_GENERAL_ERROR),
                    Self::Refused(refusal) | Self::PartialLogin(refusal, _) => {
                        let (named_code, _) = explain(*refusal);
                        named_code
                    }
                    Self::NoHsm(_) => code!(CKR_DEVICE_ERROR),
                    Self::TooShort(_) => code!(CKR_BUFFER_TOO_SMALL),
                    Self::Unavailable(_) => code!(CKR_FUNCTION_FAILED),
                    Self::About(_, error) => error.named_code(),
                }
            }
        }
    };
}

errors! {
    AlreadyInitialized = CKR_CRYPTOKI_ALREADY_INITIALIZED, "the library is already initialized; call C_Initialize once \
        per process";
    AlreadyLoggedIn = CKR_USER_ALREADY_LOGGED_IN, "a login covers all sessions of the slot; call C_Logout to change \
        the user";
    ArgumentsBad = CKR_ARGUMENTS_BAD, "a pointer is null or a length is impossible; check the arguments";
    AttributeReadOnly = CKR_ATTRIBUTE_READ_ONLY, "only the HSM sets this attribute; remove it from the template";
    AttributeSensitive = CKR_ATTRIBUTE_SENSITIVE, "this value cannot be read; export the key with C_WrapKey";
    AttributeTypeInvalid = CKR_ATTRIBUTE_TYPE_INVALID, "this object has no such attribute; leave it out";
    AttributeValueInvalid = CKR_ATTRIBUTE_VALUE_INVALID, "invalid or unsupported value; check its length and encoding";
    BadReply = CKR_DEVICE_ERROR, "an HSM's response does not match the request; check the HSM's log";
    Callback = CKR_ARGUMENTS_BAD, "BP000: Notify callback function is not supported, please pass in NULL_PTR for both \
        pApplication and Notify";
    CantLock = CKR_CANT_LOCK, "the library cannot use the application's mutexes; set CKF_OS_LOCKING_OK";
    Cryptography = CKR_GENERAL_ERROR, "AWS-LC failed; check the system's memory and random number source";
    DataLength = CKR_DATA_LEN_RANGE, "the data has the wrong length for this mechanism and key; pass whole blocks, a \
        digest, or less data";
    EncryptedData = CKR_ENCRYPTED_DATA_INVALID, "the padding is invalid; check the key, the IV and the ciphertext";
    EncryptedDataLength = CKR_ENCRYPTED_DATA_LEN_RANGE, "the ciphertext has the wrong length; pass all of it, within the \
        mechanism's limit";
    IvLength = CKR_MECHANISM_PARAM_INVALID, "pIv must point to 12 bytes, with ulIvLen 12, ulIvBits 96, or both";
    IvNotZero = CKR_MECHANISM_PARAM_INVALID, "Iv invalid. Reason: Expect IV to be all 0; pass 12 zero bytes, which the \
        HSM overwrites with the IV that it generates";
    KdfNeeded = CKR_MECHANISM_PARAM_INVALID, "CKD_NULL is disabled; choose a KDF, or run configure-pkcs11 \
        --enable-ecdh-without-kdf";
    KeyHandle = CKR_KEY_HANDLE_INVALID, "no key has this handle; search again after a logout, and keep the session of \
        a session key open";
    KeyType = CKR_KEY_TYPE_INCONSISTENT, "the mechanism does not support this key type or curve; use a matching key";
    MechanismInvalid = CKR_MECHANISM_INVALID, "the mechanism is not supported for this function; see C_GetMechanismList \
        and C_GetMechanismInfo";
    MechanismParameter = CKR_MECHANISM_PARAM_INVALID, "correct the mechanism's parameter";
    NoCertificates = CKR_ATTRIBUTE_VALUE_INVALID, "certificate storage is disabled; run configure-pkcs11 \
        --enable-certificate-storage";
    NoEd25519 = CKR_ATTRIBUTE_VALUE_INVALID, "Ed25519 key generation not available in FIPS mode; use ECDSA, or a \
        NON_FIPS cluster";
    NoParameter = CKR_MECHANISM_PARAM_INVALID, "this mechanism takes no parameter; set pParameter to NULL";
    NotInitialized = CKR_CRYPTOKI_NOT_INITIALIZED, "call C_Initialize first, also in a forked child";
    NotLoggedIn = CKR_USER_NOT_LOGGED_IN, "call C_Login first";
    NotParallel = CKR_FUNCTION_NOT_PARALLEL, "no function runs in parallel with its caller; remove this call";
    NotPermitted = CKR_KEY_FUNCTION_NOT_PERMITTED, "this usage attribute is false; set it in the key's template, or with \
        cloudhsm-cli key set-attribute";
    NotPrivate = CKR_ATTRIBUTE_VALUE_INVALID, "must be true, also for a public key; pkcs11-tool needs --private";
    NotSensitive = CKR_ATTRIBUTE_VALUE_INVALID, "must be true; pkcs11-tool needs --sensitive";
    NotSupported = CKR_FUNCTION_NOT_SUPPORTED, "Client SDK 5 does not support this function; manage users and key \
        attributes with cloudhsm-cli";
    ObjectHandle = CKR_OBJECT_HANDLE_INVALID, "no object has this handle; search for the object again";
    OperationActive = CKR_OPERATION_ACTIVE, "an operation of this kind is active; finish it, or use one session per \
        thread";
    OperationNotInitialized = CKR_OPERATION_NOT_INITIALIZED, "no such operation is active; call its Init function, also \
        after an error";
    Panic = CKR_GENERAL_ERROR, "a bug in this library; report the message on standard error";
    PinIncorrect = CKR_PIN_INCORRECT, "pass `user:password` of a crypto user as the PIN";
    SessionCount = CKR_SESSION_COUNT, "the process has 1,024 open sessions; close or reuse one";
    SessionHandle = CKR_SESSION_HANDLE_INVALID, "no session has this handle; call C_OpenSession";
    SessionNotSerial = CKR_SESSION_PARALLEL_NOT_SUPPORTED, "pass CKF_SERIAL_SESSION to C_OpenSession";
    SessionReadOnly = CKR_SESSION_READ_ONLY, "pass CKF_RW_SESSION to C_OpenSession, also for session keys";
    SignatureLength = CKR_SIGNATURE_LEN_RANGE, "the signature has the wrong length for this key; pass ECDSA's as r and \
        s, not in DER";
    SinglePartAfterUpdate = CKR_OPERATION_ACTIVE, "a multi-part operation must end with its Final function";
    SinglePartOnly = CKR_MECHANISM_INVALID, "the mechanism is single-part only; pass all data in one call, without Update";
    SlotId = CKR_SLOT_ID_INVALID, "no slot has this id; use the 64-bit id from C_GetSlotList";
    TemplateIncomplete = CKR_TEMPLATE_INCOMPLETE, "add this attribute to the template";
    TemplateInconsistent = CKR_TEMPLATE_INCONSISTENT, "conflicts with the kind of object or with another attribute; \
        remove or correct it";
    Trusted = CKR_ATTRIBUTE_VALUE_INVALID, "only an admin can mark a key as trusted; use cloudhsm-cli key set-attribute";
    UnwrappingKeyHandle = CKR_UNWRAPPING_KEY_HANDLE_INVALID, "no key has the handle of the unwrapping key; search for \
        it again";
    UserType = CKR_USER_TYPE_INVALID, "log in as CKU_USER";
    WrappedKey = CKR_WRAPPED_KEY_INVALID, "the wrapped key is invalid; check the unwrapping key, the IV, the AAD and \
        the key type";
    WrappingKeyHandle = CKR_WRAPPING_KEY_HANDLE_INVALID, "no key has the handle of the wrapping key; search for it again";
}

impl Error {
    /// Returns the `CK_RV` of the error.
    #[must_use]
    pub fn code(&self) -> CK_RV {
        let (code, _) = self.named_code();
        code
    }

    /// Returns whether the error says that a handle refers to no key, either in the library or on an HSM.
    pub(crate) fn is_missing_key(&self) -> bool {
        matches!(self, Self::KeyHandle | Self::Refused(Refusal::InvalidHandle | Refusal::KeyAccessDenied))
    }

    /// Converts the client's error for a function that takes any object, and not only keys. If the object no longer
    /// exists, the error is about an object handle instead of a key handle.
    pub(crate) fn from_object_error(error: client::Error) -> Self {
        if error.is_gone() { Self::ObjectHandle } else { error.into() }
    }

    /// Returns the error for an attribute that does not belong in a template. The error depends on whether the library
    /// knows the attribute at all.
    pub(crate) fn misplaced(kind: CK_ATTRIBUTE_TYPE) -> Self {
        if names::attribute(kind).is_some() { Self::TemplateInconsistent } else { Self::AttributeTypeInvalid }
    }

    /// Returns the error for a mechanism's parameter that violates this rule.
    pub(crate) fn parameter(rule: impl Display) -> Self {
        Self::MechanismParameter.about(rule)
    }

    /// Names the attribute at fault.
    pub(crate) fn at(self, kind: CK_ATTRIBUTE_TYPE) -> Self {
        self.about(names::attribute(kind).map_or_else(|| format!("attribute {kind:#x}"), str::to_owned))
    }

    /// Puts `subject` in front of the error's message. [`Error::TooShort`] stays as it is, because other code matches
    /// that variant to report the required length to the caller.
    pub(crate) fn about(self, subject: impl Display) -> Self {
        if matches!(self, Self::TooShort(_)) {
            self
        } else {
            Self::About(subject.to_string(), Box::new(self))
        }
    }
}

/// Returns what to append to the reason why HSMs were not reached. If the process has run out of file descriptors, the
/// HSMs are not at fault, and the reason has its own advice. The client passes reasons on only as text.
fn outage_advice(reason: &str) -> &'static str {
    if reason.contains(&files::os_error_text(&Errno::MFILE.into())) {
        return "";
    }
    "; check that the HSMs are running and reachable, then repeat the call"
}

fn remedy(refusal: Refusal) -> &'static str {
    let (_, remedy) = explain(refusal);
    remedy
}

/// Returns the `CK_RV` for an HSM's refusal together with its name, and then the remedy for the log.
fn explain(refusal: Refusal) -> ((CK_RV, &'static str), &'static str) {
    use Refusal::*;
    const SIZES: &str = "check CKA_VALUE_LEN, CKA_MODULUS_BITS, CKA_PUBLIC_EXPONENT or the key's value against \
        C_GetMechanismInfo";
    const USAGE: &str =
        "check the key's type and its CKA_WRAP, CKA_UNWRAP, CKA_DERIVE or other usage attribute";
    const BUSY: &str = "Received error response code from Server. Response Code: 187; This operation is already in \
        progress. Internal error code: 0x000000BB; retry with backoff";
    const WEAK: &str = "use a longer hash, or run configure-pkcs11 --enable-ecdsa-with-weak-hash-function";

    match refusal {
        LoginFailure | NoSuchUser => {
            (code!(CKR_PIN_INCORRECT), "pass `user:password` of a crypto user as the PIN")
        }
        UserLockedOut => {
            (code!(CKR_PIN_LOCKED), "have an admin reset the password, or run hsmd unlock to keep it")
        }
        InvalidInput => (code!(CKR_ARGUMENTS_BAD), "check the lengths of the data, CKA_LABEL and CKA_ID"),
        NotLoggedIn => (code!(CKR_USER_NOT_LOGGED_IN), "call C_Login"),
        InvalidHandle | KeyAccessDenied => {
            (code!(CKR_KEY_HANDLE_INVALID), "search for the key again, as its owner")
        }
        PolicyViolation => (code!(CKR_ATTRIBUTE_VALUE_INVALID), SIZES),
        KeyNotDestroyable => {
            (code!(CKR_ACTION_PROHIBITED), "set CKA_DESTROYABLE with cloudhsm-cli key set-attribute")
        }
        KeyUnfit => (code!(CKR_KEY_FUNCTION_NOT_PERMITTED), USAGE),
        // The handle is valid, but PKCS #11 prescribes this return value for a key that does not match the wrap
        // template.
        TemplateExcludesKey => (code!(CKR_KEY_HANDLE_INVALID), "check the wrapping key's CKA_WRAP_TEMPLATE"),
        TrustedKeyDecrypts => (
            code!(CKR_KEY_FUNCTION_NOT_PERMITTED),
            "it is or was trusted, or a trusted RSA key unwrapped it by plain OAEP; use a separate key for data, \
             and transfer it with CKM_RSA_AES_KEY_WRAP",
        ),
        KeyNotExtractable => (code!(CKR_KEY_UNEXTRACTABLE), "create the key with CKA_EXTRACTABLE"),
        TrustedKeyNeeded => (code!(CKR_KEY_NOT_WRAPPABLE), "wrap it with a key that has CKA_TRUSTED"),
        WrappedKeyInvalid => {
            (code!(CKR_ENCRYPTED_DATA_INVALID), "check the key, the IV, the AAD and the ciphertext")
        }
        BadSignature => (code!(CKR_SIGNATURE_INVALID), "check the key, the mechanism and the data"),
        MxnAuthFailed => (code!(CKR_FUNCTION_REJECTED), "use a key without a quorum value"),
        TooManyKeys => (code!(CKR_DEVICE_MEMORY), "delete unused keys"),
        RsaPkcs1InFipsMode => (code!(CKR_ENCRYPTED_DATA_INVALID), "choose CKM_RSA_PKCS_OAEP"),
        DataTooLong => (code!(CKR_DATA_LEN_RANGE), "pass at most 16,224 bytes"),
        DuplicateKeyId => (code!(CKR_ATTRIBUTE_VALUE_INVALID), "choose a unique CKA_ID"),
        StoreFailure | ShuttingDown => (code!(CKR_DEVICE_ERROR), "check the HSM's log, then repeat the call"),
        TooManyCertificates => (code!(CKR_FUNCTION_FAILED), "delete unused certificates"),
        Busy => (code!(CKR_FUNCTION_FAILED), BUSY),
        WeakHash => (code!(CKR_FUNCTION_FAILED), WEAK),
        NotInFipsMode => (code!(CKR_FUNCTION_FAILED), "use AES or ECDSA, or a NON_FIPS cluster"),
        NeedsHsm2m => (code!(CKR_FUNCTION_FAILED), "use a cluster of that type"),
        OlderRelease => (code!(CKR_FUNCTION_FAILED), "upgrade hsmd"),
        _ => (code!(CKR_FUNCTION_FAILED), "check the HSM's log"),
    }
}

impl From<client::Error> for Error {
    fn from(error: client::Error) -> Self {
        match error {
            client::Error::Refused(refusal) => Self::Refused(refusal),
            client::Error::Unaskable(reason) => Self::Refused(reason.refusal()),
            client::Error::Unavailable => Self::Unavailable("The key".to_owned()),
            client::Error::Input(error) => error.into(),
            client::Error::BadResponse => Self::BadReply,
            client::Error::Random => Self::Cryptography,
            other => match other.refusal() {
                Some(refusal) => Self::PartialLogin(refusal, other.to_string()),
                None => Self::NoHsm(other.to_string()),
            },
        }
    }
}

impl From<InputError> for Error {
    fn from(error: InputError) -> Self {
        const OVERFLOW: &str = "the counter of ulCounterBits would overflow";
        match error {
            InputError::KeyType => Self::KeyType,
            InputError::NotPermitted(usage) => Self::NotPermitted.at(names::usage_attribute(usage)),
            InputError::DataLength => Self::DataLength,
            InputError::CiphertextLength => Self::EncryptedDataLength,
            InputError::Padding => Self::EncryptedData,
            InputError::CounterOverflow(Direction::Encrypt) => Self::DataLength.about(OVERFLOW),
            InputError::CounterOverflow(Direction::Decrypt) => Self::EncryptedDataLength.about(OVERFLOW),
            InputError::SinglePartOnly => Self::SinglePartOnly,
            other => Self::parameter(other),
        }
    }
}

impl From<der::Error> for Error {
    fn from(_: der::Error) -> Self {
        Self::AttributeValueInvalid
    }
}
